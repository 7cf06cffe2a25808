package participant

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/client/source"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

const (
	endDelay       = time.Second      // wait before ending the room, so that listeners hear all of the audio
	cleanupTimeout = 3 * time.Second  // timeout for cleanup requests
	connectTimeout = 15 * time.Second // timeout for establishing a media connection
)

// SpeakOptions configure Speak.
type SpeakOptions struct {
	At      api.Target // if it names no room, Speak creates one at that node
	Name    string     // guest name, used if At has no token
	Source  source.Options
	Consent bool // consent to be recorded
	Log     *slog.Logger
	Placement

	// The remaining fields apply only to a new room.
	Title      string
	Regions    []string          // regions that the room is restricted to; empty: no restriction
	Hitless    string            // "program" or "off"; empty: as each node is configured
	Visibility string            // public, unlisted or private; empty: the mesh's default
	Keep       bool              // leave the room open at the end
	Opened     func(link string) // called with the room's link before any audio is sent
}

// Speak sends audio to a room. A speaker who is not on stage first asks a host or uses the speaker link. Speak returns
// at the end of the audio, or with a nil error when ctx ends. It returns [source.ErrTone] for an invalid tone, and an
// [api.TokenError] for a malformed token.
func Speak(ctx context.Context, o SpeakOptions) (err error) {
	sctx, closeSource := context.WithCancel(ctx)
	defer closeSource()
	s, err := source.Open(sctx, o.Source)
	if err != nil {
		return unlessCanceled(ctx, err)
	}
	c, err := api.SignIn(ctx, o.At, o.Name)
	if err != nil {
		return err
	}
	p := &speaker{Client: c, room: o.At.Room, key: o.At.Key, placement: o.Placement, log: o.Log}
	if o.At.Transport != nil {
		p.signalling = &http.Client{Transport: o.At.Transport}
	}
	if p.room == "" {
		var link string
		if link, err = p.open(ctx, o); err != nil {
			return err
		}
		o.Opened(link)
		if !o.Keep {
			defer func() { err = p.finish(ctx, err) }()
		}
	}
	if o.Consent {
		if err := p.consent(ctx); err != nil {
			return unlessCanceled(ctx, fmt.Errorf("consent to be recorded: %w", err))
		}
	}
	return unlessCanceled(ctx, p.speak(ctx, s))
}

// consent accepts the terms that the web page would show. They include keeping a published replay, if the mesh and the room allow that.
func (p *speaker) consent(ctx context.Context) error {
	var terms struct{ KeepsPublished bool }
	if err := p.Call(ctx, http.MethodGet, "/v1/door", nil, &terms); err != nil {
		return err
	}
	path := "/recording/agreement"
	if terms.KeepsPublished && !p.room.Private() {
		path += "?whilePublished=true"
		p.log.Info("consenting to be recorded; if the replay is published, it can stay until it is unpublished")
	}
	return p.Call(ctx, http.MethodPut, api.RoomPath(p.room, path), nil, nil)
}

// speak connects, sends the audio, and then mutes the speaker and disconnects.
func (p *speaker) speak(ctx context.Context, s source.Source) error {
	connection, err := p.connect(ctx)
	if err != nil {
		return err
	}
	v := newPublisher(ctx, p, connection)
	muted, err := p.awaitLive(ctx)
	if err == nil && muted { // the room mutes newcomers, or a host muted the speaker earlier
		err = p.setMuted(ctx, false)
	}
	if err != nil {
		v.leave(connection)
		v.leaving.Wait()
		return fmt.Errorf("unmute: %w", err)
	}
	p.log.Info("speaking", "room", p.room, "node", connection.NodeURL())
	sent, err := v.play(ctx, s)
	p.Client = p.At(v.route.base())
	gctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	if !errors.Is(err, errElsewhere) { // muting would silence the user's other device too
		_ = p.setMuted(gctx, true) // on error, disconnecting mutes the speaker anyway
	}
	v.leave(v.session())
	v.leaving.Wait()
	if err == nil {
		p.log.Info("done", "said", sent.String())
	}
	return err
}

// awaitLive waits until the room's log has accepted the session, and reports whether the speaker is muted. A room that
// mutes new speakers has done so by then.
func (p *speaker) awaitLive(ctx context.Context) (muted bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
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

// unlessCanceled returns err, or nil if ctx has ended, because a requested stop is not an error.
func unlessCanceled(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// speaker is the state of one call to Speak.
type speaker struct {
	*api.Client
	room rotunda.RoomID
	key  string // key of the room's speaker link; empty: none
	log  *slog.Logger

	signalling *http.Client // sends the WHIP requests; nil: each session has its own connections
	placement  Placement
	unrecorded bool // the room is being recorded without this speaker
	audible    bool // the last view showed the speaker unmuted
	loud       bool // the node last reported the speaker as too loud
}

// warnIfLoud logs a warning when the node starts to report the speaker as too loud.
func (p *speaker) warnIfLoud(loud bool) {
	if loud && !p.loud {
		p.log.Warn("your audio is too loud and is being turned down; use --level for speech, or ask a host to allow loud audio")
	}
	p.loud = loud
}

// warnIfMuted logs a warning when the speaker is muted, by a host or by another interpreter's takeover.
func (p *speaker) warnIfMuted(v room.View) {
	self, onStage := v.Participants[p.User]
	if p.audible && self.Muted {
		p.log.Warn("you were muted: listeners no longer hear you")
	}
	p.audible = onStage && !self.Muted
}

// warnIfUnrecorded logs a warning when the room starts to be recorded without the speaker.
func (p *speaker) warnIfUnrecorded(v room.View) {
	leftOut := v.Recording != nil && v.Recording.On && !slices.Contains(v.Recording.Agreed, p.User)
	if leftOut && !p.unrecorded {
		p.log.Warn("the room is being recorded without your audio; use --agree to be included")
	}
	p.unrecorded = leftOut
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
		return p.Link(ctx, p.room), nil
	}
	key := rand.Text()
	if err := p.Call(ctx, http.MethodPatch, api.RoomPath(p.room, "/admission"), map[string]string{"key": key}, nil); err != nil {
		return "", fmt.Errorf("create an invitation link: %w", err)
	}
	return p.Link(ctx, p.room) + "#key=" + key, nil
}

// finish ends the room that the speaker opened, and returns the result of Speak. err is the result of speaking.
func (p *speaker) finish(ctx context.Context, err error) error {
	if errors.Is(err, errEnded) {
		return err
	}
	endErr := p.end(ctx)
	if err != nil && api.HasStatus(endErr, http.StatusForbidden) { // the speaker was banned or removed, which err reports
		return err
	}
	return errors.Join(err, endErr)
}

// end ends the room after listeners have had time to hear the last audio.
func (p *speaker) end(ctx context.Context) error {
	wait.Sleep(ctx, endDelay) // the user interrupted the wait
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	if err := p.Call(ctx, http.MethodPost, api.RoomPath(p.room, "/end"), nil, nil); err != nil {
		return fmt.Errorf("end the room: %w", err)
	}
	return nil
}

// connect opens the speaker's media connection, after joining the stage if necessary.
func (p *speaker) connect(ctx context.Context) (*rtc.Publisher, error) {
	v, err := p.Room(ctx, p.room)
	if err != nil {
		return nil, err
	}
	if v.State == room.Ended {
		return nil, errEnded
	}
	if claims := p.Claims(); !v.Participants[p.User].Role.OnStage() && !(claims.Room == p.room && claims.Role.OnStage()) {
		if err := p.joinStage(ctx); err != nil {
			return nil, err
		}
	}
	publish := func() (*rtc.Publisher, error) {
		return openFirst(ctx, p.Client, p.room, p.placement.Pin, p.log, func(a attempt) (*rtc.Publisher, error) { return p.publish(ctx, a) })
	}
	connection, err := publish()
	if refusal, ok := errors.AsType[*rtc.HTTPError](err); ok && refusal.Status == http.StatusForbidden { // a host has overridden the token's speaker role
		if err := p.joinStage(ctx); err != nil {
			return nil, err
		}
		return publish()
	}
	return connection, err
}

// publish opens a WHIP session.
func (p *speaker) publish(ctx context.Context, a attempt) (*rtc.Publisher, error) {
	ctx, cancel := context.WithTimeout(ctx, a.within)
	defer cancel()
	whip := p.At(a.base).URL(withQuery(api.RoomPath(p.room, "/whip"), a.query))
	pub, err := rtc.DialPublisher(ctx, rtc.ClientConfig{
		URL: whip, Token: p.Token(), HTTP: p.signalling, Guard: p.Guard, Network: p.Network, Logger: p.log, MediaTimeout: a.media,
	})
	if err != nil {
		return nil, err
	}
	if err := checkPin(a.query, a.base, pub.NodeURL()); err != nil {
		return nil, errors.Join(err, pub.Close(ctx))
	}
	return pub, nil
}

// joinStage puts the speaker on stage, with the speaker link or by asking a host.
func (p *speaker) joinStage(ctx context.Context) error {
	if p.key == "" {
		return p.requestToSpeak(ctx)
	}
	if err := p.Call(ctx, http.MethodPost, api.RoomPath(p.room, "/speaker-link"), map[string]string{"key": p.key}, nil); err != nil {
		return fmt.Errorf("cannot use the speaker link: %w", err)
	}
	if err := p.Call(ctx, http.MethodPost, api.RoomPath(p.room, "/invitations/"+string(p.User)+"/accept"), struct{}{}, nil); err != nil {
		return fmt.Errorf("accept the speaker link's invitation: %w", err)
	}
	return nil
}

// requestToSpeak asks to speak and waits for a host's decision.
func (p *speaker) requestToSpeak(ctx context.Context) error {
	var asked room.View // the room just after the request; older views cannot show the decision
	if err := p.Call(ctx, http.MethodPost, api.RoomPath(p.room, "/requests"), struct{}{}, &asked); err != nil {
		if api.HasStatus(err, http.StatusConflict) { // an approval may have arrived since the room was read
			if v, err := p.Room(ctx, p.room); err == nil && v.State != room.Ended && v.Participants[p.User].Role.OnStage() {
				return nil
			}
		}
		return fmt.Errorf("ask to speak: %w", err)
	}
	if !asked.Participants[p.User].Role.OnStage() { // invited users and interpreters need no approval
		p.log.Info("asked to speak: waiting for a host's approval; your audio goes live as soon as you are on stage", "room", p.Link(ctx, p.room))
	}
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
	if ctx.Err() != nil { // withdraw the request
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		defer cancel()
		_ = p.Call(ctx, http.MethodDelete, api.RoomPath(p.room, "/requests"), nil, nil) // the host may have answered meanwhile
	}
	return err
}
