package probe

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/control/room"
)

const (
	// roomLife is the maximum age of the probe's room. Replacing and erasing the room bounds the size of its log.
	// Guest tokens last 12 hours, so the previous host can still erase it.
	roomLife = 6 * time.Hour
	// suspectRoomLife replaces roomLife after a round in which the probe could not speak, in case the room is at fault.
	suspectRoomLife = 10 * time.Minute
)

// hostedRoom is a room that the probe has opened. The zero value means none.
type hostedRoom struct {
	id      rotunda.RoomID
	host    *api.Client // at the node that answered last
	opened  time.Time
	suspect bool
}

// due reports whether the room should be replaced. It uses the wall clock, which keeps running while a machine sleeps.
func (r hostedRoom) due(now time.Time) bool {
	age := now.Round(0).Sub(r.opened)
	return age > roomLife || r.suspect && age > suspectRoomLife
}

// prepareRoom makes sure that the probe has valid tokens and a live room. If a room is due to be replaced but the mesh
// cannot open another, the probe keeps it.
func (p *Probe) prepareRoom(ctx context.Context, base string) error {
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Timeout)
	defer cancel()
	if p.cfg.Tokens != nil {
		tokens, err := p.cfg.Tokens()
		if err == nil {
			p.host, p.listener, err = signIn(ctx, base, tokens)
		}
		if err != nil {
			return err
		}
	}
	usable, err := p.roomUsable(ctx, base)
	if err != nil || usable && !p.room.due(time.Now()) {
		return err
	}
	if err := p.replaceRoom(ctx, base); err != nil {
		if !usable {
			return err
		}
		p.cfg.Log.Warn("cannot replace the probe's room; keeping it", "room", p.room.id, "error", err)
	}
	return nil
}

// roomUsable reports whether the probe's room is live and the probe is still its host. It returns an error if the node
// cannot tell.
func (p *Probe) roomUsable(ctx context.Context, base string) (bool, error) {
	if p.room.id == "" || p.room.host.User != p.host.User {
		return false, nil
	}
	var v room.View
	err := p.host.At(base).Call(ctx, http.MethodGet, api.RoomPath(p.room.id, ""), nil, &v)
	if err != nil && !api.HasStatus(err, http.StatusNotFound) && !api.HasStatus(err, http.StatusUnauthorized) {
		return false, fmt.Errorf("read the probe's room: %w", err)
	}
	p.room.host = p.host.At(base)
	return err == nil && v.State == room.Live && v.Participants[p.host.User].Role == rotunda.Host, nil
}

// replaceRoom opens a new room and erases the previous one. Guests sign in again, which renews their tokens.
func (p *Probe) replaceRoom(ctx context.Context, base string) (err error) {
	host, listener := p.host, p.listener
	if p.cfg.Tokens == nil {
		if host, listener, err = signIn(ctx, base, Tokens{}); err != nil {
			return err
		}
	}
	var v room.View
	details := map[string]string{"title": "Rotunda probe", "visibility": "unlisted"}
	if err := host.At(base).Call(ctx, http.MethodPost, "/v1/rooms", details, &v); err != nil {
		return fmt.Errorf("open a room: %w", err)
	}
	previous := p.room
	p.host, p.listener, p.room = host, listener, hostedRoom{id: v.ID, host: host.At(base), opened: time.Now()}
	p.cfg.Log.Debug("opened a room", "room", v.ID)
	if err := p.erase(context.WithoutCancel(ctx), previous); err != nil {
		p.cfg.Log.Warn("cannot erase the previous room", "error", err)
	}
	return nil
}

// signIn returns clients for the probe's two users. An empty token signs in as a new guest.
func signIn(ctx context.Context, base string, tokens Tokens) (host, listener *api.Client, err error) {
	if host, err = api.SignIn(ctx, api.Target{Base: base, Token: tokens.Speaker}, "Probe"); err == nil {
		listener, err = api.SignIn(ctx, api.Target{Base: base, Token: tokens.Listener}, "Probe listener")
	}
	switch {
	case api.HasStatus(err, http.StatusForbidden), api.HasStatus(err, http.StatusUnauthorized):
		return nil, nil, fmt.Errorf("%s does not allow guests: use --key or --tokens", base)
	case err != nil:
		return nil, nil, err
	case host.User == listener.User:
		return nil, nil, errors.New("the speaker's and the listener's tokens must be for different users")
	}
	return host, listener, nil
}

// erase ends a room and deletes its data. It tries another node if the first one fails.
func (p *Probe) erase(ctx context.Context, r hostedRoom) (err error) {
	if r.id == "" {
		return nil
	}
	bases := []string{r.host.Base}
	for _, region := range p.directory.names() {
		for _, n := range p.directory.next(region) {
			if n.URL != r.host.Base && !n.failed {
				bases = append(bases, n.URL)
			}
		}
	}
	for _, base := range bases[:min(len(bases), attemptsMax)] {
		ctx, cancel := context.WithTimeout(ctx, p.cfg.requestTimeout())
		err = r.host.At(base).Call(ctx, http.MethodDelete, api.RoomPath(r.id, ""), nil, nil)
		cancel()
		if err == nil || api.HasStatus(err, http.StatusNotFound) {
			return nil
		}
	}
	return fmt.Errorf("erase room %s, which will end by itself: %w", r.id, err)
}

// unmute waits until the room has accepted the speaker's session, and unmutes the speaker if necessary.
func (p *Probe) unmute(ctx context.Context, base string) error {
	host := p.host.At(base)
	var self room.ViewParticipant
	err := host.Watch(ctx, p.room.id, api.Events{Changed: func(v room.View) (more bool, err error) {
		self = v.Participants[host.User]
		return !self.Live, nil
	}})
	if err == nil && self.Muted {
		err = host.Call(ctx, http.MethodDelete, api.RoomPath(p.room.id, "/participants/"+string(host.User)+"/mute"), nil, nil)
	}
	if err != nil {
		return fmt.Errorf("unmute the speaker: %w", err)
	}
	return nil
}
