package media

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node/media/egress"
	"rotunda/node/media/rtp"
	"rotunda/node/media/srtp"
	"rotunda/node/media/uplink"
)

// bottleneck is a socket whose path drops the packets that do not fit into its queue.
type bottleneck struct {
	wireSocket
	rate    float64 // bytes per second; 0 means unlimited
	queue   time.Duration
	free    time.Time
	offered int // bytes
}

func (b *bottleneck) send(batch *batch) int {
	now := time.Now()
	for i := range batch.n {
		size := batch.lengths[i] + udpOverhead
		if b.offered += size; b.rate > 0 {
			if b.free.Before(now) {
				b.free = now
			}
			if b.free.Sub(now) > b.queue {
				continue
			}
			b.free = b.free.Add(time.Duration(float64(size) / b.rate * float64(time.Second)))
		}
		b.w.keep(batch.slots[i][:batch.lengths[i]], batch.peers[i].at)
	}
	return 0
}

// shrinker stands in for the Opus transcoder: it makes a frame as short as one of 12 kbit/s.
type shrinker struct{}

func (shrinker) Transcode(p []byte) ([]byte, error) { return p[:30], nil }
func (shrinker) Recover(p []byte) ([]byte, error)   { return p[:30], nil }

// uplinkRoom is a room whose listeners are on different networks and share a bottleneck. They report every five seconds, as browsers do.
type uplinkRoom struct {
	*Server
	path      *bottleneck
	room      *Room
	listeners []*uplinkListener
	frames    int
}

type uplinkListener struct {
	*testReceiver
	highest, packets, first uint32
	heard                   int // frames
}

func newUplinkRoom(t *testing.T, listeners int) *uplinkRoom {
	s, w := still(t, nil, 1)
	r := &uplinkRoom{Server: s, room: s.Room(), path: &bottleneck{w: w, queue: 70 * time.Millisecond}}
	s.newTranscoder = func() (Transcoder, error) { return shrinker{}, nil }
	s.shards[0].sender, s.shards[0].mayPause, s.bandwidth.measured = r.path, true, time.Now()
	for i := range listeners {
		l := join(t, s, w, r.room, offered(), srtp.GCM)
		l.at = netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, byte(i), 0, 1}), 1)
		l.n.tracks[0].ssrc = uint32(i) * 0x9e3779b9 // decides who is restricted first
		l.n.to.Store(s.socket.peer(origin{at: l.at}))
		r.listeners = append(r.listeners, &uplinkListener{testReceiver: l})
	}
	return r
}

// play plays speech of 32 kbit/s. It returns the share of it that the worst listener received, and the offered bytes per second.
func (r *uplinkRoom) play(seconds int) (worst, rate float64) {
	r.path.offered, worst = 0, 1
	for _, l := range r.listeners {
		l.heard = 0
	}
	for next, end := time.Now(), r.frames+50*seconds; r.frames < end; {
		p := speech(r.frames)
		p.Payload = append(p.Payload, make([]byte, 72)...)
		r.room.Program(time.Now(), p)
		r.work()
		next = next.Add(rotunda.FrameDuration)
		time.Sleep(time.Until(next))
		if r.frames++; r.frames%50 == 0 {
			for i, l := range r.listeners {
				l.receive((r.frames/50+i)%5 == 0)
			}
			r.controlBandwidth(time.Now())
		}
	}
	for _, l := range r.listeners {
		worst = min(worst, float64(l.heard)/float64(50*seconds))
	}
	return worst, float64(r.path.offered) / float64(seconds)
}

func (l *uplinkListener) receive(report bool) {
	l.n.markHeard(time.Now())
	for _, p := range l.got() {
		if l.packets++; l.packets == 1 {
			l.first, l.highest = uint32(p.seq), uint32(p.seq)
		}
		l.highest += uint32(p.seq - uint16(l.highest))
		if l.heard++; p.pt != 63 && p.payload[0]&3 == 3 {
			l.heard += int(p.payload[1]&63) - 1
		}
	}
	if report {
		l.n.report(time.Now(), 0, rtp.Report{HighestIndex: l.highest, LostInAll: l.highest - l.first + 1 - l.packets})
	}
}

func TestFullUplink(t *testing.T) {
	for share, step := range map[float64]uplink.Step{.9: uplink.Merged, .5: uplink.LowBitrate} {
		synctest.Test(t, func(t *testing.T) {
			r := newUplinkRoom(t, 100)
			_, demand := r.play(10)
			r.path.rate = share * demand
			r.play(15)
			worst, rate := r.play(15)
			if state := r.Uplink(); worst < .99 || rate > r.path.rate || !state.Restriction.Reaches(step) {
				t.Errorf("at %g of the demand: a listener receives %.3f, the node offers %.2f of the capacity, %+v", share, worst, rate/r.path.rate, state)
			}
			if step == uplink.LowBitrate && r.FreePlaces() > 0 {
				t.Error("a node at the low bitrate admits listeners")
			}
			for _, l := range r.listeners {
				if l.n.quality.downlink.State() == egress.Congested {
					t.Fatalf("at %g of the demand, a listener's own downlink counts as congested", share)
				}
			}
			r.path.rate = 0
			if r.play(150); r.Uplink().Restriction > 0 || r.FreePlaces() == 0 {
				t.Errorf("after the uplink has recovered: %+v", r.Uplink())
			}
		})
	}
}

// With a limit, even a queue that is shorter than a fan-out drops nothing.
func TestBandwidthLimitPacesTheFanOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newUplinkRoom(t, 250)
		_, demand := r.play(2)
		r.SetBandwidth(int64(.8 * demand))
		r.play(4)
		r.path.rate, r.path.queue = .82*demand, 25*time.Millisecond
		if worst, rate := r.play(10); worst < .99 || rate > .8*demand || r.shards[0].full() {
			t.Errorf("a listener receives %.3f at %.2f of the demand, and the shard is %v late", worst, rate/demand, r.shards[0].late())
		}
		if got, want := r.listenersLimit(), int(.8*demand/lowRate); got != want {
			t.Errorf("the server admits %d listeners, want %d", got, want)
		}
	})
}
