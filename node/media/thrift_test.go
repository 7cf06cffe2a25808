package media

import (
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/node/media/srtp"
)

// smallRooms is a server with enough sessions to be short of time, and a listener of a small room.
type smallRooms struct {
	*Server
	room  *Room
	ear   *ear
	now   time.Time
	sent  int // frames
	heard int
}

func newSmallRooms(t *testing.T, others int) *smallRooms {
	t.Helper()
	s, w := still(t, nil, 1)
	for range others {
		if _, _, err := s.Play(t.Context(), s.Room(), offered()); err != nil {
			t.Fatal(err)
		}
	}
	r := &smallRooms{Server: s, room: s.Room(), now: time.Now()}
	r.ear = join(t, s, w, r.room, offered(), srtp.GCM)
	s.work()
	s.judge(r.now)
	return r
}

// second plays a second after one in which the reader was that busy. It returns the last packet, and checks that no frame is missing.
func (r *smallRooms) second(t *testing.T, busy float64, batch int) (last gotPacket) {
	t.Helper()
	for range backlogLeast {
		r.backlog.read(batch, time.Duration(busy*float64(time.Second)/backlogLeast))
	}
	r.now = r.now.Add(time.Second)
	r.judge(r.now)
	for range 50 {
		r.room.Program(time.Now(), speech(r.sent))
		r.sent++
		r.work()
	}
	for _, last = range r.ear.got() {
		if last.pt == 63 { // redundant
			r.heard++
			continue
		}
		for _, n := range framesOf(t, last) {
			if n != r.heard {
				t.Fatalf("frame %d, want %d", n, r.heard)
			}
			r.heard++
		}
	}
	if r.sent-r.heard > 2 {
		t.Fatalf("%d of %d frames arrived", r.heard, r.sent)
	}
	return last
}

func TestABusyNodeSendsFewerPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSmallRooms(t, thriftFrom)
		for i, c := range []struct {
			busy float64
			want int
		}{{.65, 1}, {.75, 2}, {.8, 2}, {.45, 2}, {.9, 3}, {.65, 3}, {.55, 2}, {.35, 1}, {1, 2}, {1, 3}, {.3, 1}} {
			if got := len(framesOf(t, r.second(t, c.busy, 1))); got != c.want {
				t.Errorf("second %d, busy for %v of it: %d frames in a packet, want %d", i, c.busy, got, c.want)
			}
		}
	})
}

func TestFewSessionsKeepSingleFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if got := len(framesOf(t, newSmallRooms(t, thriftFrom/2).second(t, 1, 1))); got != 1 {
			t.Errorf("%d frames in a packet, want 1", got)
		}
	})
}

// A reader that is behind loses packets of every room, and all listeners report that.
func TestTheReadersLossBringsNoRedundancy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSmallRooms(t, thriftFrom)
		r.ear.n.lossy.Store(true)
		if p := r.second(t, .3, 1); p.pt != 63 {
			t.Error("a listener who loses packets gets no redundancy from a calm node")
		}
		if p := r.second(t, 1, receiveLen); p.pt == 63 {
			t.Error("a listener gets redundancy while the reader is behind")
		}
		if p := r.second(t, .3, 1); p.pt != 63 {
			t.Error("redundancy does not return when the reader has caught up")
		}
	})
}

// slowSocket takes a millisecond for each of a thousand batches, and has the reader wait for every fourth.
type slowSocket struct {
	socket
	calls int
}

func (s *slowSocket) receiver() receiver { return s }

func (s *slowSocket) receive(take func([]byte, netip.AddrPort)) (waited bool, err error) {
	time.Sleep(time.Millisecond)
	take(nil, there)
	if s.calls++; s.calls == 1000 {
		err = net.ErrClosed
	}
	return s.calls%4 == 0, err
}

func TestTheReaderIsBusyUnlessItWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := still(t, nil, 1)
		s.socket = &slowSocket{socket: s.socket}
		s.backlog.judge(time.Now())
		if err := s.read(); err != nil {
			t.Fatal(err)
		}
		if busy := s.backlog.judge(time.Now()); busy != .75 {
			t.Errorf("the reader was busy for %v of the time, want 0.75", busy)
		}
	})
}
