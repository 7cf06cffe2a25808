package participant

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rotunda/client/api"
	"rotunda/client/liveness"
	"rotunda/control/auth/token"
	"rotunda/node/media"
	"rotunda/node/media/ingest"
	"rotunda/node/media/whip"
)

// stage is a fake node that accepts WHIP sessions. The test decides when a session is replaced, as the room's log
// would.
type stage struct {
	url      string
	sessions chan *media.Session
	hold     atomic.Pointer[func(context.Context)] // runs instead of answering the next offer
}

func newStage(t *testing.T) *stage {
	t.Helper()
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	server, err := media.New(media.Config{Conn: conn, Addresses: []netip.AddrPort{conn.LocalAddr().(*net.UDPAddr).AddrPort()}})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { _ = server.Run(t.Context()) })
	t.Cleanup(running.Wait)

	s := &stage{sessions: make(chan *media.Session, 8)}
	sessions := whip.New(whip.Config{
		Claims: func(*http.Request) token.Claims { return token.Claims{User: "ada"} },
		Problem: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, err.Error(), http.StatusBadGateway)
		},
		Open: func(ctx context.Context, q whip.Request) (whip.Session, string, error) {
			if hold := s.hold.Swap(nil); hold != nil {
				(*hold)(ctx)
				return nil, "", ctx.Err()
			}
			session, answer, err := server.Publish(ctx, q.Offer, ingest.PacketWriterFunc(func(ingest.Packet) {}))
			if err != nil {
				return nil, "", err
			}
			s.sessions <- session
			return session, answer, nil
		},
	})
	mux := http.NewServeMux()
	mux.HandleFunc("/v1/rooms/{room}/whip", func(w http.ResponseWriter, r *http.Request) { sessions.Endpoint(w, r, whip.Publish) })
	mux.HandleFunc("/v1/rooms/{room}/whip/{session}", func(w http.ResponseWriter, r *http.Request) { sessions.Resource(w, r, whip.Publish) })
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{}`) })
	front := httptest.NewServer(mux)
	t.Cleanup(front.Close)
	s.url = front.URL
	return s
}

// replace ends the oldest remaining session, as a node does when the log accepts a newer one.
func (s *stage) replace() {
	session := <-s.sessions
	session.Because(whip.Replaced)
	session.Close()
}

// speakAt opens a speaker's session at a node.
func speakAt(t *testing.T, s *stage) *publisher {
	t.Helper()
	p := &speaker{Client: api.New(s.url, &http.Client{}), room: "k3v9q7m2x4ab", log: slog.New(slog.DiscardHandler)}
	first, err := p.publish(t.Context(), attempt{base: p.Base, within: connectTimeout})
	if err != nil {
		t.Fatal(err)
	}
	v := newPublisher(t.Context(), p, first)
	t.Cleanup(func() {
		v.leave(v.session())
		v.leaving.Wait()
	})
	return v
}

// fakeSession receives data between any two checks, unless it is silent.
type fakeSession struct {
	silent atomic.Bool
	bytes  uint64
}

func (p *fakeSession) Came() uint64 {
	if !p.silent.Load() {
		p.bytes++
	}
	return p.bytes
}

func (*fakeSession) Done() <-chan struct{} { return nil }

// silentMonitor returns the monitor of a session that received data for three seconds and was then found silent.
func silentMonitor(t *testing.T, session *fakeSession) *monitor {
	t.Helper()
	mon, began := newMonitor(session), time.Now().Add(-4*time.Second)
	for at := time.Duration(0); at < 4*time.Second; at += checkEvery {
		session.silent.Store(at > 3*time.Second)
		if mon.poll(began.Add(at)) == liveness.Silent {
			return mon
		}
	}
	t.Fatal("the session was not found silent")
	return nil
}

// A speaker abandons a switchover because the old node recovers, but the log has already accepted the new session. The
// old session then ends as replaced. The speaker must reconnect, and must still yield to another device afterwards.
func TestReplacedByItsOwnAttempt(t *testing.T) {
	t.Parallel()
	s, old := newStage(t), &fakeSession{}
	v := speakAt(t, s)
	recoverOld := func(ctx context.Context) {
		old.silent.Store(false)
		<-ctx.Done()
	}
	s.hold.Store(&recoverOld)
	first := v.session()
	if err := v.replace(t.Context(), silent, silentMonitor(t, old)); err != nil || v.session() != first {
		t.Fatalf("the speaker did not stay: %v", err)
	}
	s.replace()
	if why, _ := v.awaitChange(t.Context(), v.p.Client, newMonitor(old)); why != lost {
		t.Fatalf("after its own attempt the session is %q, want %q", why, lost)
	}
	if err := v.replace(t.Context(), lost, newMonitor(first)); err != nil {
		t.Fatal(err)
	}
	s.replace()
	if err := v.maintain(t.Context()); !errors.Is(err, errElsewhere) {
		t.Errorf("after another device took over: got %v, want errElsewhere", err)
	}
}

func TestSpeakerStopsWhenTheRoomEnds(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	v := speakAt(t, s)
	session := <-s.sessions
	session.Because(whip.RoomOver)
	session.Close()
	if err := v.maintain(t.Context()); !errors.Is(err, errEnded) || len(s.sessions) > 0 {
		t.Errorf("got %v and %d new sessions, want errEnded and none", err, len(s.sessions))
	}
}

func TestBannedSpeakerReportsOneError(t *testing.T) {
	t.Parallel()
	p := &speaker{Client: api.New("http://node", &http.Client{Transport: statusByHost{"node": http.StatusForbidden}}), room: "k3v9q7m2x4ab"}
	if err := p.finish(t.Context(), errLost); err.Error() != errLost.Error() {
		t.Errorf("got %q, want only %q", err, errLost)
	}
	if err := p.finish(t.Context(), nil); !api.HasStatus(err, http.StatusForbidden) {
		t.Errorf("without an earlier error: got %v, want status 403", err)
	}
}
