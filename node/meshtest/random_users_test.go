package meshtest

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/internal/wait"
)

// storySpeaker is a user with a voice of their own. Frame n of the voice is spoken n frames after the story began, in any session.
type storySpeaker struct {
	*User
	voice Voice
	ssrc  rotunda.SSRC

	// The remaining fields are set after the room has ended.
	heard    map[int]string // by frame, where and when
	recorded frames
	track    []byte   // the last download
	symbols  []Symbol // in track
}

// call sends a request about the room to a node, and records it.
func (s *story) call(ctx context.Context, r request, by *User, at *storyServer, method, path string, body any) outcome {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
	defer cancel()
	r.node, r.from = at.ID, time.Now()
	r.err = by.At(at.Node()).Call(ctx, method, api.RoomPath(s.room, path), body, nil)
	r.to, r.outcome = time.Now(), unknown
	if by != s.host.User && ctx.Err() != nil { // a stalled uplink delivers the request after its timeout
		r.to = r.from.Add(stallMax + enforceWithin)
	}
	if e, ok := errors.AsType[*api.Error](r.err); ok && e.Status < http.StatusInternalServerError {
		r.outcome = refused
	} else if r.err == nil {
		r.outcome = acknowledged
	}
	s.addRequest(r)
	return r.outcome
}

// retitle makes the host give the room one unique title after another.
func (s *story) retitle(ctx context.Context, r *rand.Rand) {
	for i := 0; wait.Sleep(ctx, between(r, time.Second, 6*time.Second)); i++ {
		title, from := fmt.Sprint("Title ", i), time.Now()
		at := s.anyServer(r)
		result := s.call(ctx, request{action: retitle, title: title}, s.host.User, at, http.MethodPatch, "", map[string]string{"title": title})
		left := at.isLeaving() && !at.Node().Running() // its removal has taken effect, although the command may have failed
		if result != acknowledged && !left && !s.isDisturbed(from, unreachable|logDown) {
			s.t.Errorf("%s: the host could not set %q, although the nodes and the log are reachable", clock(from), title)
		}
	}
}

// moderate restricts a speaker and lifts the restrictions, in random order. Turns are short, because mixing takes most of a story's CPU time.
func (s *story) moderate(ctx context.Context, r *rand.Rand, p *storySpeaker) {
	path, talks := "/participants/"+p.ID(), true
	for wait.Sleep(ctx, between(r, time.Second, 6*time.Second)) {
		q, at := request{action: pick(r, []action{mute, mute, unmute, unmute, demote, promote, promote}), ssrc: p.ssrc}, s.anyServer(r)
		if talks {
			q.action = pick(r, []action{mute, mute, mute, demote})
		}
		talks = q.action == unmute || q.action == promote
		switch q.action {
		case mute:
			s.call(ctx, q, s.host.User, at, http.MethodPost, path+"/mute", struct{}{})
		case unmute:
			s.call(ctx, q, p.User, at, http.MethodDelete, path+"/mute", nil)
		case demote:
			s.demote(ctx, p, at)
		case promote:
			s.call(ctx, q, p.User, at, http.MethodPost, "/requests", struct{}{})
			s.call(ctx, q, s.host.User, at, http.MethodPost, "/requests/"+p.ID()+"/approve", struct{}{})
		}
	}
}

// changeConsent makes a speaker consent to the recording, and sometimes withdraw.
func (s *story) changeConsent(ctx context.Context, r *rand.Rand, p *storySpeaker) {
	for delay := between(r, 0, 5*time.Second); wait.Sleep(ctx, delay); delay = between(r, time.Second, 30*time.Second) {
		q, method := request{action: consent, ssrc: p.ssrc}, http.MethodPut
		if r.IntN(5) == 0 {
			q.action, method = withdraw, http.MethodDelete
		}
		s.call(ctx, q, p.User, s.anyServer(r), method, "/recording/agreement", nil)
	}
}

// demote makes the host move a speaker to the audience.
func (s *story) demote(ctx context.Context, p *storySpeaker, at *storyServer) {
	role := map[string]rotunda.Role{"role": rotunda.Listener}
	s.call(ctx, request{action: demote, ssrc: p.ssrc}, s.host.User, at, http.MethodPut, "/participants/"+p.ID()+"/role", role)
}

// banLater makes the host ban a listener during the faults.
func (s *story) banLater(ctx context.Context, r *rand.Rand) {
	if wait.Sleep(ctx, between(r, 5*time.Second, faultsBeginWithin)) {
		s.ban(ctx, s.anyServer(r))
	}
}

func (s *story) ban(ctx context.Context, at *storyServer) {
	s.call(ctx, request{action: ban}, s.host.User, at, http.MethodDelete, "/participants/"+s.banned.ID(), map[string]bool{"ban": true})
}

// speak sends audio until ctx ends. It connects to a random node, with new habits, whenever its session has ended.
func (s *story) speak(ctx context.Context, r *rand.Rand, p *storySpeaker) {
	tried := map[*storyServer]bool{} // like a real client, the speaker tries the other nodes before one that has failed
	for wait.Sleep(ctx, time.Second) {
		nodes := slices.DeleteFunc(s.members(), (*storyServer).isLeaving)
		if !slices.ContainsFunc(nodes, func(at *storyServer) bool { return !tried[at] }) {
			clear(tried)
		}
		at, from := pick(r, slices.DeleteFunc(nodes, func(at *storyServer) bool { return tried[at] })), time.Now()
		running := at.Node().Running()
		publisher, err := s.publish(ctx, p.User, at)
		if p == s.host {
			s.history.mu.Lock()
			if s.hostTried = at.ID; err == nil || running && at.Node().Running() {
				if s.hostAt, s.hostRefused = at.ID, time.Now(); err == nil {
					s.hostRefused = time.Time{}
				}
			}
			s.history.mu.Unlock()
		}
		if tried[at] = true; err != nil {
			continue
		}
		clear(tried)
		var habits Habits // the host's audio is the reference for the other checks
		if p != s.host {
			habits = RandomHabits(r)
			habits.At += time.Duration(r.IntN(8)) * Phrase
		}
		speaker := p.newSpeaker(p.voice, habits)
		speaker.began, speaker.from = s.began, time.Since(s.began).Truncate(speaker.habits.Packet)+speaker.habits.Packet
		sending, cancel := at.whileStaying(ctx)
		if err := speaker.send(sending, publisher, math.MaxInt64); err != nil && p == s.host {
			s.wantReason(from, "the host's session", at)
		}
		cancel()
		hangUp(ctx, publisher.Close)
	}
}

// wantReason checks that a session has not ended in a mesh whose nodes all ran and reached each other.
func (s *story) wantReason(began time.Time, session string, at *storyServer) {
	const noticedWithin = 35 * time.Second // by a client whose node is silent
	if from := time.Now().Add(-noticedWithin); !s.isDisturbed(later(from, began), unreachable) {
		s.t.Errorf("%s: %s on %s has ended without a reason", clock(time.Now()), session, at.ID)
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// publish opens a microphone session. A user's first session since they came on stage unmutes them, so it is recorded as
// a request to unmute. Later sessions must not lift a mute.
func (s *story) publish(ctx context.Context, u *User, at *storyServer) (*rtc.Publisher, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	u = u.At(at.Node())
	v, err := u.Room(ctx, s.room)
	if err != nil {
		return nil, err
	}
	me, onStage := v.Participants[u.User]
	if !onStage {
		return nil, errors.New("not on stage")
	}
	from := time.Now()
	p, err := rtc.DialPublisher(ctx, u.session(s.room, "/whip"))
	if me.Node == "" { // the node unmutes after the session has connected, with a command that the client cannot observe
		s.addRequest(request{period: period{from, time.Now().Add(requestTimeout)}, action: unmute, node: at.ID, ssrc: me.SSRC, outcome: unknown, err: err})
	}
	return p, err
}

// listen opens one session after another at a node, until ctx ends or the node is being removed.
func (s *story) listen(ctx context.Context, r *rand.Rand, u *User, at *storyServer) {
	for wait.Sleep(ctx, time.Second) && !at.isLeaving() {
		dialing, cancel := context.WithTimeout(ctx, requestTimeout)
		from := time.Now()
		p, err := rtc.DialPlayer(dialing, u.At(at.Node()).session(s.room, "/whep"), s.addSession(u.User, at.ID, s.host.ssrc))
		cancel()
		if err != nil {
			if u != s.banned {
				s.logger().Info("story: a listener cannot connect", "node", at.ID, "error", err)
			}
			continue
		}
		select {
		case <-ctx.Done():
		case <-at.leaving.Done():
		case <-p.Done():
			if u != s.banned {
				s.wantReason(from, "a listener's session", at)
			}
		case <-time.After(between(r, 5*time.Second, time.Minute)):
		}
		hangUp(ctx, p.Close)
	}
}

// hangUp closes a session whose node may have failed.
func hangUp(ctx context.Context, closeSession func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = closeSession(ctx)
}
