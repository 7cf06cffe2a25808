package rtc

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/internal/network/memnet"
	"rotunda/node/media"
	"rotunda/node/media/ingest"
)

// world is a simulated network with a server and a place for a client, 20 ms apart, inside a synctest bubble.
type world struct {
	net    *memnet.Net
	server *media.Server
	stop   func() // the server
	client ClientConfig
	e      *endpoint
	cut    atomic.Bool // nothing arrives anywhere any more
}

func newWorld(t *testing.T, open func(*media.Server) func(context.Context, string) (*media.Session, string, error)) *world {
	t.Helper()
	w := &world{}
	w.net = memnet.New(memnet.Config{
		Delay: func(_, _ netip.Addr) time.Duration { return 10 * time.Millisecond },
		Drop:  func(_, _ netip.AddrPort, _ []byte) bool { return w.cut.Load() },
	})
	at := netip.MustParseAddrPort("192.0.2.1:8081")
	there, here := w.net.AddHost("node.test", at.Addr()), w.net.AddHost("client.test", at.Addr().Next())
	conn, err := there.ListenPacket(at.String())
	if err != nil {
		t.Fatal(err)
	}
	w.server, w.stop = running(t, media.Config{Conn: conn, Addresses: []netip.AddrPort{at}})
	w.e = &endpoint{sessions: make(chan *media.Session, 8)}
	w.client = ClientConfig{URL: "http://node.test/", Network: here, HTTP: &http.Client{Transport: inProcess{w.e.handler(open(w.server))}}}
	return w
}

func (w *world) end(t *testing.T) {
	t.Helper()
	w.stop()
	w.net.Close()
}

// publishing opens sessions whose audio nobody takes.
func publishing(s *media.Server) func(context.Context, string) (*media.Session, string, error) {
	return func(ctx context.Context, offer string) (*media.Session, string, error) {
		return s.Publish(ctx, offer, ingest.PacketWriterFunc(func(ingest.Packet) {}))
	}
}

// A publisher who vanishes without a word is gone after ten seconds; a bubble that ends proves that nothing is left.
func TestVanishedPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, publishing)
		p, err := DialPublisher(t.Context(), w.client)
		if err != nil {
			t.Fatal(err)
		}
		session := <-w.e.sessions
		time.Sleep(time.Minute) // of silence: the path checks alone keep a session
		select {
		case <-session.Done():
			t.Fatal("the session of a silent speaker ended")
		default:
		}
		w.cut.Store(true)
		start := time.Now()
		<-session.Done()
		if d := time.Since(start); d < 10*time.Second-keepaliveEvery || d > 12*time.Second {
			t.Errorf("the session ended %v after its peer, want about ten seconds", d)
		}
		<-p.Done() // and the client has noticed by itself, too
		p.Close(t.Context())
		w.end(t)
	})
}

// A client is connected after some trips, and does not wait for its agent's next look at the checks.
func TestDialHurries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, publishing)
		start := time.Now()
		p, err := DialPublisher(t.Context(), w.client)
		if err != nil {
			t.Fatal(err)
		}
		if d := time.Since(start); d >= 150*time.Millisecond {
			t.Errorf("connected after %v, with a round trip of 20 ms", d)
		}
		p.Close(t.Context())
		<-(<-w.e.sessions).Done()
		w.end(t)
	})
}

// A speaker is shown all the time that the node lives, though they say nothing, and sees at once when it is not.
func TestPulse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, publishing)
		p, err := DialPublisher(t.Context(), w.client)
		if err != nil {
			t.Fatal(err)
		}
		const pulseEvery = 140 * time.Millisecond
		time.Sleep(pulseEvery) // the handshake is over on both sides
		for i := range 100 {
			before := p.Came()
			time.Sleep(2 * pulseEvery)
			if p.Came() == before {
				t.Errorf("nothing came after %v", time.Duration(2*i)*pulseEvery)
			}
		}
		w.cut.Store(true)
		time.Sleep(pulseEvery)
		before := p.Came()
		time.Sleep(time.Second)
		if p.Came() != before {
			t.Error("something comes from a server that is cut off")
		}
		p.Close(t.Context())
		<-(<-w.e.sessions).Done()
		w.end(t)
	})
}

// A client that says goodbye in DTLS only (a closed browser tab) ends its session at once.
func TestClosedTab(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, publishing)
		p, err := DialPublisher(t.Context(), w.client)
		if err != nil {
			t.Fatal(err)
		}
		session := <-w.e.sessions
		p.resource = "" // no DELETE
		start := time.Now()
		p.Close(t.Context())
		<-session.Done()
		if d := time.Since(start); d > time.Second {
			t.Errorf("the session ended %v after its peer", d)
		}
		w.end(t)
	})
}

// Closing the server ends the sessions on it, and opens no new one.
func TestServerClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, publishing)
		p, err := DialPublisher(t.Context(), w.client)
		if err != nil {
			t.Fatal(err)
		}
		session := <-w.e.sessions
		w.end(t)
		<-session.Done()
		if _, _, err := w.server.Publish(t.Context(), chromium, nil); err != media.ErrClosed {
			t.Errorf("Publish after the end: %v", err)
		}
		p.Close(t.Context())
	})
}

func TestSessionsMax(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, stop := running(t, media.Config{
			Conn: &recorder{at: net.IPv4zero, closed: make(chan struct{})}, Addresses: []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:1")}, SpeakersMax: 2,
		})
		var first *media.Session
		for i, want := range []error{nil, nil, media.ErrBusy} {
			n, _, err := s.Publish(t.Context(), chromium, nil)
			if err != want {
				t.Errorf("session %d: error %v, want %v", i, err, want)
			}
			if i == 0 {
				first = n
			}
		}
		first.Close()
		<-first.Done()
		if _, _, err := s.Publish(t.Context(), chromium, nil); err != nil {
			t.Errorf("a place was free: %v", err)
		}
		if _, _, err := s.Play(t.Context(), s.Room(), chromium); err != nil {
			t.Errorf("speakers took a listener's place: %v", err)
		}
		stop()
	})
}
