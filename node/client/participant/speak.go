package participant

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/client/api"
	"rotunda/node/client/rtc"
	"rotunda/node/client/source"
)

const (
	lastWords   = time.Second      // from the end of the sound to the end of the room, so that everybody hears all of it
	goodbye     = 3 * time.Second  // for everything that is owed to the node at the end
	connectTime = 15 * time.Second // for a media connection to come up
)

// SpeakOptions say who speaks where, and what.
type SpeakOptions struct {
	At    api.Place // without a room: a node, where the speaker opens a new one
	Name  string    // of a guest, if At has no token
	Sound source.Options
	Agree bool // consent to be recorded
	Log   *slog.Logger
	Placement

	// What follows is for a new room only.
	Title      string
	Regions    []string          // that it stays in; none: it may be anywhere
	Hitless    string            // "program" or "off"; empty: as each node is configured
	Visibility string            // public, unlisted or private; empty: the mesh's default
	Keep       bool              // leave it open at the end
	Opened     func(link string) // called with its link before anything is said
}

// Speak says a sound in a room. A speaker who is not on stage asks a host first, or uses the link for speakers. Speak returns at the end of
// the sound, or without an error when ctx ends. The error for a bad tone is say.ErrTone, for a bad token an api.TokenError.
func Speak(ctx context.Context, o SpeakOptions) (err error) {
	s, err := source.Open(ctx, o.Sound)
	if err != nil {
		return unlessAsked(ctx, err)
	}
	c, err := api.Enter(ctx, o.At, o.Name)
	if err != nil {
		return err
	}
	p := &speaker{Client: c, room: o.At.Room, key: o.At.Key, placement: o.Placement, log: o.Log}
	if p.room == "" {
		var link string
		if link, err = p.open(ctx, o); err != nil {
			return err
		}
		o.Opened(link)
		if !o.Keep {
			defer func() { err = errors.Join(err, p.end(ctx)) }()
		}
	}
	if o.Agree {
		if err := p.Call(ctx, http.MethodPut, api.RoomPath(p.room, "/recording/agreement"), nil, nil); err != nil {
			return unlessAsked(ctx, fmt.Errorf("consent to be recorded: %w", err))
		}
	}
	return unlessAsked(ctx, p.speak(ctx, s))
}

// speak connects, says the sound, and leaves the stage muted.
func (p *speaker) speak(ctx context.Context, s source.Sound) error {
	connection, err := p.connect(ctx)
	if err != nil {
		return err
	}
	v := newMouth(ctx, p, connection)
	muted, err := p.taken(ctx)
	if err == nil && muted { // the room mutes newcomers, or a host muted the speaker earlier
		err = p.setMuted(ctx, false)
	}
	if err != nil {
		v.leave(connection)
		v.leaving.Wait()
		return fmt.Errorf("unmute: %w", err)
	}
	p.log.Info("speaking", "room", p.room, "node", connection.NodeURL())
	said, err := v.say(ctx, s)
	p.Client = p.At(v.route.base())
	gctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), goodbye)
	defer cancel()
	if !errors.Is(err, errElsewhere) { // muting would silence the person's other device too
		_ = p.setMuted(gctx, true) // leaving mutes as well
	}
	v.leave(v.session())
	v.leaving.Wait()
	if err == nil {
		p.log.Info("done", "said", said.String())
	}
	return err
}

// taken waits until the room's log has the microphone, and reports whether the speaker is muted. A room that mutes newcomers has done it by
// then.
func (p *speaker) taken(ctx context.Context) (muted bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, connectTime)
	defer cancel()
	err = p.Watch(ctx, p.room, api.Events{Changed: func(v room.View) (more bool, err error) {
		if v.State == room.Ended {
			return false, errEnded
		}
		muted = v.Participants[p.User].Muted
		return !v.Participants[p.User].Live, nil
	}})
	return muted, err
}

// setMuted mutes or unmutes the speaker in the room's log.
func (p *speaker) setMuted(ctx context.Context, muted bool) error {
	method := http.MethodDelete
	if muted {
		method = http.MethodPost
	}
	return p.Call(ctx, method, api.RoomPath(p.room, "/participants/"+string(p.User)+"/mute"), nil, nil)
}

// unlessAsked returns err, or nil if ctx has ended: being asked to stop is no error.
func unlessAsked(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// speaker is a person who wants to speak in a room.
type speaker struct {
	*api.Client
	room rotunda.RoomID
	key  string // of the room's link for speakers; empty: they have another link
	log  *slog.Logger

	placement Placement
	leftOut   bool // the room is being recorded without this speaker
}

// warnIfLeftOut logs a warning when the room starts to be recorded without the speaker.
func (p *speaker) warnIfLeftOut(v room.View) {
	leftOut := v.Recording != nil && v.Recording.On && !slices.Contains(v.Recording.Agreed, p.User)
	if leftOut && !p.leftOut {
		p.log.Warn("the room is being recorded without your audio; use --agree to be included")
	}
	p.leftOut = leftOut
}

// open opens a room with the speaker as its host, and returns its link. A private room gets an invitation link.
func (p *speaker) open(ctx context.Context, o SpeakOptions) (link string, err error) {
	var v room.View
	asked := struct {
		Title      string   `json:"title"`
		Regions    []string `json:"regions,omitempty"`
		Hitless    string   `json:"hitless,omitempty"`
		Visibility string   `json:"visibility,omitempty"`
	}{o.Title, o.Regions, o.Hitless, o.Visibility}
	if err := p.Call(ctx, http.MethodPost, "/v1/rooms", asked, &v); err != nil {
		return "", fmt.Errorf("open a room: %w", err)
	}
	p.room = v.ID
	if !p.room.Private() {
		return p.Link(p.room), nil
	}
	key := rand.Text()
	if err := p.Call(ctx, http.MethodPatch, api.RoomPath(p.room, "/admission"), map[string]string{"key": key}, nil); err != nil {
		return "", fmt.Errorf("create an invitation link: %w", err)
	}
	return p.Link(p.room) + "#key=" + key, nil
}

// end ends the room after everybody has heard its last words.
func (p *speaker) end(ctx context.Context) error {
	select {
	case <-time.After(lastWords):
	case <-ctx.Done(): // the person does not want to wait
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), goodbye)
	defer cancel()
	if err := p.Call(ctx, http.MethodPost, api.RoomPath(p.room, "/end"), nil, nil); err != nil {
		return fmt.Errorf("end the room: %w", err)
	}
	return nil
}

// connect opens the speaker's media connection. It brings them on stage first if they are not there.
func (p *speaker) connect(ctx context.Context) (*rtc.Publisher, error) {
	v, err := p.Room(ctx, p.room)
	if err != nil {
		return nil, err
	}
	if says := p.Claims(); !v.Participants[p.User].Role.OnStage() && !(says.Room == p.room && says.Role.OnStage()) {
		if err := p.come(ctx); err != nil {
			return nil, err
		}
	}
	query := sessionQuery(p.placement.Pin, content, "", p.Base)
	connection, err := p.publish(ctx, p.Base, query)
	if refusal, ok := errors.AsType[*rtc.HTTPError](err); ok && refusal.Status == http.StatusForbidden { // the token says speaker, but a host has decided otherwise
		if err := p.come(ctx); err != nil {
			return nil, err
		}
		return p.publish(ctx, p.Base, query)
	}
	return connection, err
}

// publish opens a WHIP session at base.
func (p *speaker) publish(ctx context.Context, base string, query url.Values) (*rtc.Publisher, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTime)
	defer cancel()
	pub, err := rtc.DialPublisher(ctx, rtc.ClientConfig{URL: p.At(base).URL(withQuery(api.RoomPath(p.room, "/whip"), query)), Token: p.Token(), Logger: p.log})
	if err != nil {
		return nil, err
	}
	if err := checkPin(query, base, pub.NodeURL()); err != nil {
		return nil, errors.Join(err, pub.Close(ctx))
	}
	return pub, nil
}

// come brings the speaker on stage, by the room's link for speakers or by asking a host.
func (p *speaker) come(ctx context.Context) error {
	if p.key == "" {
		return p.ask(ctx)
	}
	if err := p.Call(ctx, http.MethodPost, api.RoomPath(p.room, "/speaker-link"), map[string]string{"key": p.key}, nil); err != nil {
		return fmt.Errorf("come by the link for speakers: %w", err)
	}
	if err := p.Call(ctx, http.MethodPost, api.RoomPath(p.room, "/invitations/"+string(p.User)+"/accept"), struct{}{}, nil); err != nil {
		return fmt.Errorf("accept the invitation of the link for speakers: %w", err)
	}
	return nil
}

// ask asks to speak and waits for a host's answer.
func (p *speaker) ask(ctx context.Context) error {
	var asked room.View // with the request in it; a view that is older says nothing of the answer
	if err := p.Call(ctx, http.MethodPost, api.RoomPath(p.room, "/requests"), struct{}{}, &asked); err != nil {
		return fmt.Errorf("ask to speak: %w", err)
	}
	p.log.Info("asked to speak: waiting for a host's approval", "room", p.Link(p.room))
	err := p.Watch(ctx, p.room, api.Events{Changed: func(v room.View) (more bool, err error) {
		_, waiting := v.Requests[p.User]
		switch {
		case v.Participants[p.User].Role.OnStage():
			return false, nil
		case v.State == room.Ended:
			return false, errors.New("the room has ended")
		case !waiting && v.Seq >= asked.Seq:
			return false, errors.New("the host declined")
		}
		return true, nil
	}})
	if ctx.Err() != nil { // take the request back
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), goodbye)
		defer cancel()
		_ = p.Call(ctx, http.MethodDelete, api.RoomPath(p.room, "/requests"), nil, nil) // the host may have answered meanwhile
	}
	return err
}
