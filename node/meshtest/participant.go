package meshtest

import (
	"context"
	"io"
	"log/slog"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/participant"
	"rotunda/client/sink"
)

// Participant is a running client of `rotunda speak` or `rotunda listen`. If it ends with an error that the test does not
// collect with Wait, the test fails.
type Participant struct {
	user   *User
	log    logBuffer
	cancel context.CancelFunc
	done   chan struct{}
	err    error // set before done is closed
	waited bool
}

// participate runs a client until it ends, it is stopped or the test ends.
func (u *User) participate(run func(context.Context, *slog.Logger) error) *Participant {
	t := u.mesh.t
	ctx, cancel := context.WithCancel(t.Context())
	p := &Participant{user: u, cancel: cancel, done: make(chan struct{})}
	logger := slog.New(slog.NewTextHandler(io.MultiWriter(u.mesh.output, &p.log), nil)).With("user", u.name)
	go func() {
		defer close(p.done)
		p.err = run(ctx, logger)
	}()
	t.Cleanup(func() {
		<-p.done
		if p.err != nil && !p.waited {
			t.Errorf("%s's client failed: %v", u.name, p.err)
		}
	})
	return p
}

// Wait waits until the client ends by itself, and returns its error.
func (p *Participant) Wait() error {
	t := p.user.mesh.t
	t.Helper()
	select {
	case <-p.done:
	case <-time.After(WaitMax):
		t.Fatalf("%s's client has not ended after %v", p.user.name, WaitMax)
	}
	p.waited = true
	return p.err
}

// Stop ends the client as SIGINT does, and fails the test if the client returns an error.
func (p *Participant) Stop() {
	p.user.mesh.t.Helper()
	p.cancel()
	p.user.mesh.check(p.Wait())
}

// Logged returns how often text occurs in the client's log.
func (p *Participant) Logged(text string) int { return p.log.count(text) }

func (u *User) target(id rotunda.RoomID) api.Target {
	return api.Target{Base: u.Base, Room: id, Token: u.Token(), Invitation: u.Key, Network: u.Network}
}

// SpeakWithFailover sends a tone with the client of `rotunda speak`. It starts at u's node, and moves if that node fails
// or another one is nearer.
func (u *User) SpeakWithFailover(id rotunda.RoomID, hertz int) *Participant {
	return u.SpeakWith(id, participant.SpeakOptions{Source: u.ToneFile(hertz)})
}

// SpeakWith is like SpeakWithFailover, with options. It sets o.At and o.Log.
func (u *User) SpeakWith(id rotunda.RoomID, o participant.SpeakOptions) *Participant {
	return u.participate(func(ctx context.Context, log *slog.Logger) error {
		o.At, o.Log = u.target(id), log
		return participant.Speak(ctx, o)
	})
}

// FailoverListener is a running client of `rotunda listen`.
type FailoverListener struct {
	*Participant
	summary *sink.Summary // set before done is closed
}

// ListenWithFailover listens with the client of `rotunda listen`, and returns when it has connected or ended. It starts
// at u's node, and moves if that node fails, is drained, or is not the nearest.
func (u *User) ListenWithFailover(id rotunda.RoomID) *FailoverListener {
	u.mesh.t.Helper()
	return u.ListenWith(id, participant.ListenOptions{})
}

// ListenWith is like ListenWithFailover, with options. It sets o.At and o.Log.
func (u *User) ListenWith(id rotunda.RoomID, o participant.ListenOptions) *FailoverListener {
	u.mesh.t.Helper()
	l := u.startListening(id, o)
	u.mesh.Await(u.name+" listens", func() bool { return l.Logged("msg=listening") > 0 || HasEnded(l.done) })
	return l
}

// StartListening is like ListenWithFailover, but does not wait until the client listens.
func (u *User) StartListening(id rotunda.RoomID) *FailoverListener {
	return u.startListening(id, participant.ListenOptions{})
}

func (u *User) startListening(id rotunda.RoomID, o participant.ListenOptions) *FailoverListener {
	l := &FailoverListener{}
	l.Participant = u.participate(func(ctx context.Context, log *slog.Logger) (err error) {
		o.At, o.Log = u.target(id), log
		l.summary, err = participant.Listen(ctx, o)
		return err
	})
	return l
}

// Stop ends the client and returns its summary. It fails the test if the client returns an error or received no audio.
func (l *FailoverListener) Stop() sink.Summary {
	t := l.user.mesh.t
	t.Helper()
	l.Participant.Stop()
	if l.summary == nil {
		t.Fatalf("%s received no audio", l.user.name)
	}
	s := *l.summary
	t.Logf("%s had %d sessions, the last at %s; %d of %d packets are missing, and the longest gap is %.0f ms",
		l.user.name, s.Sessions, s.Node, s.Missing, s.Expected, s.LongestGap)
	return s
}
