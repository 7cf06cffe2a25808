package media

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node/media/srtp"
)

// smallRooms is a server with many small rooms, and one observed listener.
type smallRooms struct {
	*Server
	room           *Room
	listener       *testReceiver
	now            time.Time
	sent           int // frames sent so far
	framesReceived int
	used           time.Duration // CPU time of the process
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
	s.process = processLoad{cpu: func() time.Duration { return r.used }, cores: 2}
	r.listener = join(t, s, w, r.room, offered(), srtp.GCM)
	s.work()
	s.controlOverload(r.now)
	return r
}

// second runs overload control with the given reader utilization and then plays one second of audio. It checks that no
// frame is missing and returns the last packet.
func (r *smallRooms) second(t *testing.T, busy float64, batch int) (last gotPacket) {
	t.Helper()
	for range backlogMin {
		r.backlog.record(batch, time.Duration(busy*float64(time.Second)/backlogMin))
	}
	r.now = r.now.Add(time.Second)
	r.checkDrops(r.now)
	r.controlOverload(r.now)
	for range 50 {
		r.room.Program(time.Now(), speech(r.sent))
		r.sent++
		r.work()
	}
	for _, last = range r.listener.got() {
		if last.pt == 63 { // redundant
			r.framesReceived++
			continue
		}
		for _, n := range framesOf(t, last) {
			if n != r.framesReceived {
				t.Fatalf("frame %d, want %d", n, r.framesReceived)
			}
			r.framesReceived++
		}
	}
	if r.sent-r.framesReceived >= int(r.frames.Load()) {
		t.Fatalf("%d of %d frames arrived", r.framesReceived, r.sent)
	}
	return last
}

// part returns the given fraction of a second as a duration.
func part(share float64) time.Duration { return time.Duration(share * float64(time.Second)) }

func TestABusyNodeSendsFewerPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSmallRooms(t, overloadSessionsMin)
		for _, c := range []struct {
			name                     string
			reader, sending, process float64
			want                     int
		}{
			{"light load", .65, .4, .7, 1},
			{"the reader is busy", .8, .5, .7, 2},
			{"single frames would not fit", .45, .3, .5, 2},
			{"the reader is busy again", .9, .3, .5, 3},
			{"two frames would not fit", .6, .3, .6, 3},
			{"two frames fit", .5, .3, .5, 2},
			{"single frames fit", .4, .2, .4, 1},
			{"the garbage collector runs", .5, .3, .95, 1},
			{"it has finished", .5, .3, .6, 1},
			{"other work begins", .5, .3, .85, 1},
			{"it lasts", .5, .3, .85, 2},
			{"it still lasts", .5, .3, .8, 3},
			{"the core is full for a moment", .6, .3, .98, 3},
			{"it stays full", .6, .3, .98, 4},
			{"it is still full", .6, .24, .98, 5},
			{"four frames would not fit", .6, .2, .82, 5},
			{"four frames fit", .6, .2, .75, 4},
			{"three frames would not fit", .6, .25, .8, 4},
			{"the fourth frame saves little", .6, .03, .88, 3},
			{"other work fills the core", .3, .1, .98, 3},
			{"longer packets would save little", .3, .1, .98, 3},
			{"the load ends", .2, .1, .3, 1},
			{"many users join", .3, .1, .85, 1},
			{"they keep joining, and sending is not the cause", .3, .1, .85, 1},
		} {
			r.shards[0].busy.Add(int64(part(c.sending)))
			r.used += 2 * part(c.process)
			if got := len(framesOf(t, r.second(t, c.reader, 1))); got != c.want {
				t.Errorf("%s: %d frames in a packet, want %d", c.name, got, c.want)
			}
		}
	})
}

func TestABusyNodeWaitsForLateFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSmallRooms(t, overloadSessionsMin)
		r.second(t, 1, 1)
		sendFrame := func(after time.Duration) {
			r.room.Program(time.Now(), speech(r.sent))
			r.sent++
			time.Sleep(after)
			synctest.Wait()
			r.work()
		}
		sendFrame(rotunda.FrameDuration + overloadGrace)
		sendFrame(0)
		if got := r.listener.got(); len(got) != 1 || len(framesOf(t, got[0])) != 2 {
			t.Errorf("got %d packets for a frame and a late frame, want one packet with both", len(got))
		}
		sendFrame(2*rotunda.FrameDuration + overloadGrace)
		if got := r.listener.got(); len(got) != 1 {
			t.Errorf("the last frame before a pause made %d packets, want 1", len(got))
		}
	})
}

func TestFewSessionsKeepSingleFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if got := len(framesOf(t, newSmallRooms(t, overloadSessionsMin/2).second(t, 1, 1))); got != 1 {
			t.Errorf("%d frames in a packet, want 1", got)
		}
	})
}

// A reader that is behind drops packets of every room, and all listeners report that loss.
func TestNoRedundancyWhileTheReaderIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSmallRooms(t, overloadSessionsMin)
		r.listener.n.lossy.Store(true)
		if p := r.second(t, .3, 1); p.pt != 63 {
			t.Error("a lightly loaded node sent no redundancy to a lossy listener")
		}
		if p := r.second(t, 1, receiveLen); p.pt == 63 {
			t.Error("a listener gets redundancy while the reader is behind")
		}
		if p := r.second(t, .3, 1); p.pt != 63 {
			t.Error("redundancy does not return when the reader has caught up")
		}
	})
}

// When the node itself drops packets, its listeners report loss. Sending them all redundancy would make it drop more.
func TestNoRedundancyUnderOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSmallRooms(t, overloadSessionsMin)
		socket := &overflowing{socket: r.socket}
		r.socket = socket
		r.listener.n.lossy.Store(true)
		for _, c := range []struct {
			name    string
			process float64
			dropped uint32
			want    bool
		}{
			{"light load", .3, 0, true},
			{"the load grows", .8, 0, true},
			{"the socket overflows", .8, 5, false},
			{"the load stays", .8, 0, false},
			{"the load ends", .3, 0, true},
			{"the cores fill", .95, 0, true},
			{"they stay full", .95, 0, false},
		} {
			r.used += 2 * part(c.process)
			socket.n += c.dropped
			if got := r.second(t, .3, 1).pt == 63; got != c.want {
				t.Errorf("%s: redundancy is %v, want %v", c.name, got, c.want)
			}
		}
	})
}

func TestLocalDropsDoNotMarkListenersLossy(t *testing.T) {
	for name, lose := range map[string]func(*smallRooms){
		"the socket overflows": func(r *smallRooms) {
			r.socket = &overflowing{socket: r.socket, n: 1}
			r.checkDrops(time.Now())
		},
		"a packet waits too long": func(r *smallRooms) {
			r.room.Program(time.Now().Add(-2*staleAfter), speech(0))
			r.work()
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newSmallRooms(t, 0)
			var reports reporter
			lossy := func(lost uint32) bool {
				for range 20 {
					reports.report(r.listener.n, 256, lost)
				}
				return r.listener.n.lossy.Load() || r.listener.n.congested.Load()
			}
			lose(r)
			if lossy(128) {
				t.Errorf("%s: the listener was marked lossy", name)
			}
			time.Sleep(ownLossFor)
			if !lossy(51) {
				t.Errorf("%s: later loss at the listener was ignored", name)
			}
			r.shards[0].lose(time.Now())
			if lossy(0) {
				t.Errorf("%s: a listener without loss stayed lossy while the node dropped packets", name)
			}
		})
	}
}

// slowSocket delivers a thousand batches, one per millisecond, and reports that it had to wait for every fourth one.
type slowSocket struct {
	socket
	calls int
}

func (s *slowSocket) receiver() receiver { return s }

func (s *slowSocket) receive(take func([]byte, origin)) (waited bool, err error) {
	time.Sleep(time.Millisecond)
	take(nil, origin{at: there})
	if s.calls++; s.calls == 1000 {
		err = net.ErrClosed
	}
	return s.calls%4 == 0, err
}

func TestTheReaderIsBusyUnlessItWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := still(t, nil, 1)
		s.socket = &slowSocket{socket: s.socket}
		s.backlog.evaluate(time.Now())
		if err := s.readSocket(); err != nil {
			t.Fatal(err)
		}
		if busy := s.backlog.evaluate(time.Now()); busy != .75 {
			t.Errorf("the reader was busy for %v of the time, want 0.75", busy)
		}
	})
}
