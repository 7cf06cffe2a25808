package media

import (
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/node/media/egress"
	"rotunda/node/media/srtp"
)

// measureAt gives c one second of batches with the given time per packet. The scheduler interrupts every third batch.
func (c *capacity) measureAt(perPacket time.Duration) {
	for i := range 2 * costSamples {
		took := batchLen * perPacket
		if i%3 == 0 {
			took += 10 * time.Millisecond
		}
		c.record(took)
	}
	c.evaluate()
}

func TestCapacityFollowsTheMedianCost(t *testing.T) {
	var c capacity
	c.record(time.Second)
	if c.evaluate(); c.listeners() != math.MaxInt32 || c.longFrames(1e6, 3) != 0 {
		t.Errorf("one batch gives a capacity of %d", c.listeners())
	}
	near := func(when string, want int) {
		t.Helper()
		if got := c.listeners(); got < want*99/100 || got > want {
			t.Errorf("%s, the capacity is %d, want %d", when, got, want)
		}
	}
	c.measureAt(4 * time.Microsecond)
	near("at 4 µs a packet", 15_000)
	c.measureAt(8 * time.Microsecond)
	near("after one second at half the speed", 12_000)
	c.measureAt(time.Second)
	near("on a stalled machine", capacityMin)
	for range 90 {
		c.measureAt(4 * time.Microsecond)
	}
	near("after the stall", 15_000)
}

func TestLongFrames(t *testing.T) {
	var c capacity
	c.measureAt(5 * time.Microsecond)
	for _, step := range []struct{ listeners, current, want int }{
		{5900, 3, 0}, {6100, 3, 4}, {5900, 4, 4}, {5300, 4, 0},
		{8100, 1, 5}, {7900, 5, 5}, {7100, 5, 4}, {5300, 5, 0}, {20_000, 5, 5},
	} {
		if got := c.longFrames(step.listeners, step.current); got != step.want {
			t.Errorf("%d listeners with %d frames need %d, want %d", step.listeners, step.current, got, step.want)
		}
	}
}

// slowSender takes a fixed time for each packet.
type slowSender time.Duration

func (s slowSender) send(b *batch) int {
	time.Sleep(time.Duration(b.n) * time.Duration(s))
	return 0
}

// Listeners who wait for a room's start receive only keepalives. The server still admits no more than it can serve afterwards,
// and has chosen long enough packets before the first word.
func TestSilentRoomAdmitsOnlyWhatItCanServe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const perPacket, want = 49 * time.Microsecond, 1224 // 60 % of 100 ms
		s, w := still(t, nil, 1)
		w.silent = true
		sh, r := s.shards[0], s.Room()
		sh.sender = slowSender(perPacket)
		for range want - 1 {
			join(t, s, w, r, offered(), srtp.GCM)
			s.work()
		}
		for range 10 {
			time.Sleep(keepaliveAfter)
			sh.sendKeepalives(time.Now())
		}
		s.controlOverload(time.Now())
		if free, frames := s.FreePlaces(), s.frames.Load(); free != 1 || frames != egress.MergeMax {
			t.Errorf("with %d listeners, %d places are free and packets have %d frames, want 1 and %d", want-1, free, frames, egress.MergeMax)
		}
		join(t, s, w, r, offered(), srtp.GCM)
		if _, _, err := s.Play(t.Context(), r, offered()); !errors.Is(err, ErrBusy) {
			t.Errorf("listener %d gets %v, want ErrBusy", want+1, err)
		}
		if s.SetMax(10, 10); s.listenersLimit() != 10 {
			t.Errorf("the limit is %d, want the configured 10", s.listenersLimit())
		}
	})
}

// Packets grow beyond 60 ms and shrink again without a missing frame. They stay at 60 ms if too many listeners would
// otherwise need single frames.
func TestLongPackets(t *testing.T) {
	for name, c := range map[string]struct{ limited, want int }{"no limits": {0, 5}, "one limit": {1, 5}, "many limits": {3, 3}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newSmallRooms(t, overloadSessionsMin)
				for i := range 19 {
					offer := offered()
					if i < c.limited {
						offer = offered("a=maxptime:60")
					}
					join(t, r.Server, r.listener.w, r.room, offer, srtp.GCM)
				}
				r.capacity.measureAt(time.Millisecond)
				if got := len(framesOf(t, r.second(t, 0, 1))); got != c.want {
					t.Errorf("a slow node sends %d frames in a packet, want %d", got, c.want)
				}
				for range 90 {
					r.capacity.measureAt(time.Microsecond)
				}
				if got := len(framesOf(t, r.second(t, 0, 1))); got != 1 {
					t.Errorf("a fast node sends %d frames in a packet, want 1", got)
				}
			})
		})
	}
}

// A newcomer's single frames queue behind the room's merged packet. That is not a sign of overload.
func TestOwnFanOutIsNoLateness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const crowd, perPacket = 500, 100 * time.Microsecond
		s, w := still(t, nil, 1)
		w.silent = true
		sh, r := s.shards[0], s.Room()
		r.SetFramesMin(usualFramesMax)
		for range crowd {
			join(t, s, w, r, offered(), srtp.GCM)
		}
		for i := range 10 {
			r.Program(time.Now(), speech(i))
			s.work()
		}
		s.capacity.samples = nil
		s.capacity.measureAt(perPacket)
		for _, c := range []struct {
			of     rendition
			waited time.Duration
			late   bool
		}{{singleFrames, crowd * perPacket, false}, {singleFrames, 2 * crowd * perPacket, true}, {mergedFrames, crowd * perPacket, true}} {
			sh.begun(time.Now(), &job{room: r, rendition: c.of, queuedAt: time.Now().Add(-c.waited)})
			if s.Late() != c.late {
				t.Errorf("%s frames wait for %v: Late returns %v", renditionLabels[c.of], c.waited, s.Late())
			}
		}
	})
}

func TestShortPacketsTakeMoreCapacity(t *testing.T) {
	s, w := still(t, nil, 1)
	s.capacity.measureAt(time.Millisecond)
	r := s.Room()
	for _, c := range []struct {
		offer  string
		places int // that three such listeners take
	}{{offered(), 3}, {offered("a=maxptime:60"), 5}, {offered("a=maxptime:20"), 15}} {
		limit, listeners := s.listenersLimit(), []*testReceiver{}
		for range 3 {
			listeners = append(listeners, join(t, s, w, r, c.offer, srtp.GCM))
		}
		if got := 3 + limit - s.listenersLimit(); got != c.places {
			t.Errorf("three listeners take %d places, want %d", got, c.places)
		}
		for _, l := range listeners {
			l.n.Close()
		}
		if s.work(); s.listenersLimit() != limit {
			t.Errorf("after they have left, the limit is %d, want %d", s.listenersLimit(), limit)
		}
	}
}
