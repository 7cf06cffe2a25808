package link_test

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/cascade/link"
	"rotunda/cascade/peerauth"
	"rotunda/cascade/peerauth/certtest"
	"rotunda/cascade/wire"
	"rotunda/internal/network/memnet"
	"rotunda/internal/seed"
	"rotunda/metrics"
)

// lossy drops a share of the packets, either independently or in bursts. Bursts follow the Gilbert-Elliott model in time: nothing is
// lost outside a burst, and everything inside.
type lossy struct {
	burst time.Duration // mean length; 0: independent losses

	mu      sync.Mutex
	share   float64
	extra   time.Duration // added to the one-way delay
	downTo  time.Time     // the sender's packets are dropped until then
	rng     *rand.Rand
	ways    map[netip.AddrPort]*way // by sender
	forward int                     // of the sender's packets, with IP and UDP headers
}

type way struct {
	bad   bool
	until time.Time
}

var senderIP, receiverIP = netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")

func (n *lossy) drop(from, _ netip.AddrPort, data []byte) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if from.Addr() == senderIP {
		if n.forward += len(data) + 28; time.Now().Before(n.downTo) {
			return true
		}
	}
	if n.burst == 0 || n.share == 0 {
		return n.rng.Float64() < n.share
	}
	w := n.ways[from]
	if w == nil {
		w = &way{bad: true, until: time.Now()}
		n.ways[from] = w
	}
	for !time.Now().Before(w.until) {
		w.bad = !w.bad
		mean := float64(n.burst)
		if !w.bad {
			mean *= (1 - n.share) / n.share
		}
		w.until = w.until.Add(time.Duration(n.rng.ExpFloat64() * mean))
	}
	return w.bad
}

// locked runs f with n's lock held.
func (n *lossy) locked(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

// trial is one run of a link in virtual time. Each stream sends 100 bytes every 20 ms. A stream's room has as many listeners as its alias.
type trial struct {
	share   float64 // of packets that are lost, in both directions
	burst   time.Duration
	rtt     time.Duration
	streams int
	spare   int  // how many of the streams, those with the lowest aliases, are second paths
	mutes   bool // mutes are sent while frames are counted, as they are on a path that shrinks
	frames  int  // that are counted, of all streams
	seed    uint64
	idle    time.Duration // before the streams begin
	settle  time.Duration // from then until frames are counted; 0: settled

	// When frames begin to count, the path shrinks to this share of the traffic of the last second, with a queue of this length.
	capacity float64
	queue    time.Duration
	// muteRate is the number of mutes per second. The default is 2.
	muteRate int
	// grace is a further time after which frames begin to count.
	grace time.Duration
	// relief, if not 0, is the time after which the path's capacity is unlimited again.
	relief time.Duration
	// detour is added to the round trip when frames begin to count.
	detour time.Duration
	// outage is for how long the path then drops all of the sender's packets.
	outage time.Duration

	// late is the share of packets that are up to lateMax late, and duplicate the share that arrives twice, in both directions.
	late, duplicate float64
	// step is added to the one-way delay and removed again, in turns of stepEvery.
	step time.Duration
}

const lateMax, stepEvery = 300 * time.Millisecond, 7 * time.Second

func (c trial) String() string {
	text := fmt.Sprintf("%d streams, %v, %g %% loss", c.streams, c.rtt, c.share*100)
	for _, part := range []struct {
		is   bool
		text string
	}{
		{c.burst > 0, fmt.Sprintf(" in bursts of %v", c.burst)}, {c.spare > 0, fmt.Sprintf(", %d second paths", c.spare)},
		{c.capacity > 0, fmt.Sprintf(", capacity %g %% with a queue of %v", c.capacity*100, c.queue)},
		{c.late > 0, fmt.Sprintf(", %g %% late", c.late*100)}, {c.duplicate > 0, fmt.Sprintf(", %g %% twice", c.duplicate*100)},
		{c.step > 0, fmt.Sprintf(", steps of %v", c.step)},
	} {
		if part.is {
			text += part.text
		}
	}
	return text
}

// result describes the counted frames, apart from those of second paths. Delays exclude the one-way latency.
type result struct {
	missing          float64 // share of frames
	run              int     // longest, of one stream
	p99, max         time.Duration
	byStream         []float64     // missing, by alias - 1, including second paths
	repeated         float64       // copies per frame
	answered         float64       // frames that were sent again on request, per frame
	traffic          float64       // bytes per second that the sender sent while frames were counted
	control          time.Duration // longest delay of a control message
	mutes, lateMutes int
	lanes            int         // connections at the end
	sender           link.Status // at the end
	receiver         link.Status
	worst            wire.Condition // of the sender at any time
	limited          bool           // the sender had a rate limit at some time
	unusable         float64        // share of frames that were missing, or later than lateGoal and the step
	disturbed        memnet.Disturbed
}

// tally receives a link's frames. Origin holds the time at which each was sent.
type tally struct {
	oneWay time.Duration
	first  rotunda.Seq // earlier frames are not counted
	spare  int
	step   time.Duration
	// draining is the number of frames whose delay is not counted, because they wait in the queue of a path that has just shrunk.
	draining int

	mu    sync.Mutex
	late  map[wire.Alias][]time.Duration // by seq-first; -1: missing
	mutes []time.Duration
}

func (t *tally) Suspect(bool) {}

func (t *tally) Control(m wire.Message) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if m, ok := m.(wire.Flood); ok { // it stands for a mute, and begins with the time
		t.mutes = append(t.mutes, time.Duration(time.Now().UnixNano()-int64(binary.BigEndian.Uint64(m.Payload)))-t.oneWay)
	}
	return nil
}

func (t *tally) Frame(a wire.Alias, f *rotunda.Frame) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l := t.late[a]; f.Seq >= t.first && l[f.Seq-t.first] < 0 {
		l[f.Seq-t.first] = time.Duration(time.Now().UnixNano()-f.Origin) - t.oneWay
	}
}

// summarize fills in the fields of r that concern frames.
func (t *tally) summarize(r *result) {
	var all []time.Duration
	total, received, usable := 0, 0, 0
	r.byStream, r.run, r.mutes, r.lateMutes = make([]float64, len(t.late)), 0, len(t.mutes), 0
	for _, d := range t.mutes {
		if r.control = max(r.control, d); d > muteGoal {
			r.lateMutes++
		}
	}
	for a, l := range t.late {
		run, counts := 0, int(a) > t.spare
		for i, d := range l {
			if run++; d >= 0 {
				run = 0
			} else {
				r.byStream[a-1] += 1 / float64(len(l))
			}
			if !counts {
				continue
			}
			if total++; d >= 0 {
				received++
			}
			if d >= 0 && d <= lateGoal+t.step {
				usable++
			}
			if d >= 0 && i >= t.draining {
				all = append(all, d)
			}
			r.run = max(r.run, run)
		}
	}
	r.missing, r.unusable = 1-float64(received)/float64(total), 1-float64(usable)/float64(total)
	if slices.Sort(all); len(all) > 0 {
		r.p99, r.max = all[len(all)*99/100], all[len(all)-1]
	}
}

const (
	// settled is the default of trial.settle. The loss is known much earlier, but its bursts are not.
	settled    = 15 * time.Second
	frameEvery = 20 * time.Millisecond

	ocean = 250 * time.Millisecond
	// lateGoal is how much later than on a perfect path all but one in a hundred frames are.
	lateGoal = 60 * time.Millisecond
	// muteGoal is the time that a mute may take beyond the latency of an ocean link.
	muteGoal = 250*time.Millisecond - ocean/2
)

// before returns how many frames of a stream are not counted.
func (c trial) before() int { return int((cmp.Or(c.settle, settled) + c.grace) / frameEvery) }

// lasting returns c with enough frames for the given time.
func (c trial) lasting(d time.Duration) trial {
	c.frames = c.streams * int(d/frameEvery)
	return c
}

func (c trial) run(t *testing.T) result {
	c.seed = seed.Fixed(t, c.seed)
	r, _ := c.hear(t)
	return r
}

// both combines two paths, each of which loses packets as the trial says. The first copy of a frame counts.
func (c trial) both(t *testing.T) result {
	c.seed = seed.Fixed(t, c.seed)
	r, heard := c.hear(t)
	c.seed++
	two, other := c.hear(t)
	for a, l := range heard.late {
		for i, d := range other.late[a] {
			if d >= 0 && (l[i] < 0 || d < l[i]) {
				l[i] = d
			}
		}
	}
	heard.summarize(&r)
	r.repeated = (r.repeated + two.repeated) / 2
	return r
}

// rig is a running trial.
type rig struct {
	trial
	network          *lossy
	path, back       *memnet.Link
	random           *rand.Rand // of the disorder
	sender, receiver *link.Link
	counted          *node // the sender's metrics
}

func (c trial) hear(t *testing.T) (r result, ear *tally) {
	synctest.Test(t, func(t *testing.T) {
		ear = c.tally()
		g, stop := c.start(t, ear)
		g.network.locked(func() { g.network.share = c.share })
		time.Sleep(c.idle)
		g.speak(t, int(ear.first)+len(ear.late[1]), &r)
		time.Sleep(c.rtt + time.Second)
		stop()
		ear.summarize(&r)
		frames := g.counted.count(t, `rotunda_cascade_frames_total{direction="out"}`)
		r.repeated = g.counted.count(t, "rotunda_cascade_repeated_frames_total") / frames
		r.answered = g.counted.count(t, `rotunda_cascade_rerequested_frames_total{direction="in"}`) / frames
	})
	t.Logf("%v: missing %.4f %%, unusable %.4f %%, run %d, p99 %v, max %v, control %v, %.2f copies a frame, %.1f Mbit/s, %d connections, at worst %q, finally %q", c,
		r.missing*100, r.unusable*100, r.run, r.p99, r.max, r.control, r.repeated, r.traffic*8/1e6, r.lanes, r.worst, r.sender.Condition)
	return r, ear
}

func (c trial) start(t *testing.T, ear *tally) (g *rig, stop func()) {
	g = &rig{trial: c, network: &lossy{burst: c.burst, rng: rand.New(rand.NewPCG(c.seed, 0)), ways: map[netip.AddrPort]*way{}}}
	network := memnet.New(memnet.Config{Drop: g.network.drop, Delay: func(_, _ netip.Addr) (d time.Duration) {
		g.network.locked(func() { d = c.rtt/2 + g.network.extra })
		return d
	}})
	ca := certtest.NewCA()
	end := func(id rotunda.NodeID, ip netip.Addr) (*link.Endpoint, *memnet.Host, *metrics.Set) {
		host, m := network.AddHost(string(id), ip), metrics.New("", "")
		conn, err := host.ListenPacket(netip.AddrPortFrom(ip, 1).String())
		if err != nil {
			t.Fatal(err)
		}
		e, err := link.New(link.Config{Conn: conn, Self: peerauth.Identity{Region: "eu", ID: id}, Certificate: ca.Node("eu", id), Roots: ca.Roots(), Metrics: m})
		if err != nil {
			t.Fatal(err)
		}
		return e, host, m
	}
	a, from, counted := end("a", senderIP)
	b, to, _ := end("b", receiverIP)
	g.path, g.back, g.counted = from.LinkTo(to), to.LinkTo(from), &node{metrics: counted}
	g.random = rand.New(rand.NewPCG(c.seed, 1))
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	accepted := make(chan *link.Link, 1)
	running.Go(func() { _ = b.Run(ctx, func(l *link.Link) { accepted <- l }) })
	var err error
	if g.sender, err = a.Dial(ctx, netip.AddrPortFrom(receiverIP, 1).String(), peerauth.Identity{Region: "eu", ID: "b"}); err != nil {
		t.Fatal(err)
	}
	g.receiver = <-accepted
	for l, h := range map[*link.Link]*tally{g.sender: {}, g.receiver: ear} {
		l.SetBusy(true)
		running.Go(func() {
			if err := l.Run(ctx, h); ctx.Err() == nil {
				t.Errorf("%v: %v", c, err)
			}
		})
	}
	return g, func() {
		cancel()
		running.Wait()
		a.Close()
		b.Close()
		network.Close()
	}
}

func (c trial) tally() *tally {
	t := &tally{oneWay: (c.rtt + c.detour) / 2, first: rotunda.Seq(c.before()), spare: c.spare, step: c.step, late: map[wire.Alias][]time.Duration{}}
	if c.capacity > 0 {
		t.draining = int(max(4*time.Second-c.grace, 0) / frameEvery)
	}
	for s := range c.streams {
		t.late[wire.Alias(s+1)] = slices.Repeat([]time.Duration{-1}, c.frames/c.streams)
	}
	return t
}

// speak sends n frames of each stream, and changes the path on the way. The streams are spread over the 20 ms, in up to 40 steps.
func (g *rig) speak(t *testing.T, n int, r *result) {
	const perSecond = int(time.Second / frameEvery)
	f := &rotunda.Frame{Payload: make([]byte, 100)} // 40 kbit/s
	ranks := make([]wire.Rank, g.streams)
	for s := range ranks {
		ranks[s] = wire.RankOf(s+1, uint64(s*511/g.streams)).AsSpare(s < g.spare)
	}
	sent := func() (bytes int) {
		g.network.locked(func() { bytes, g.network.forward = g.network.forward, 0 })
		return bytes
	}
	start, steps, change := time.Now(), min(g.streams, 40), g.before()-int(g.grace/frameEvery)
	for seq := range n {
		if turn := int(stepEvery / frameEvery); seq%turn == 0 {
			d := memnet.Disorder{Detour: g.step * time.Duration(seq/turn%2), Late: g.late, LateMax: lateMax, Duplicate: g.duplicate, Random: g.random}
			g.path.SetDisorder(d)
			g.back.SetDisorder(d)
		}
		if seq == change-perSecond {
			sent()
		}
		if seq == change {
			g.changePath(g.capacity * float64(sent()))
		}
		if seq == g.before() {
			sent()
		}
		if g.relief > 0 && seq == change+int(g.relief/frameEvery) {
			g.path.SetLimits(memnet.Limits{})
		}
		if (g.mutes || g.capacity > 0) && seq%(perSecond/cmp.Or(g.muteRate, 2)) == 0 && seq >= g.before() {
			g.sender.Flood(wire.Flood{Payload: append(binary.BigEndian.AppendUint64(nil, uint64(time.Now().UnixNano())), make([]byte, 800)...)})
		}
		for s := range g.streams {
			time.Sleep(time.Until(start.Add(time.Duration(seq)*frameEvery + frameEvery*time.Duration(s*steps/g.streams)/time.Duration(steps))))
			f.Seq, f.Origin = rotunda.Seq(seq), time.Now().UnixNano()
			g.sender.Send(wire.Alias(s+1), ranks[s], f)
		}
		status := g.sender.Status()
		r.worst, r.limited = max(r.worst, status.Condition), r.limited || status.Limit > 0
	}
	r.disturbed = g.path.Disturbed()
	r.traffic = float64(sent()) * float64(perSecond) / float64(n-g.before())
	r.sender, r.receiver, r.lanes = g.sender.Status(), g.receiver.Status(), 1+int(g.counted.count(t, `rotunda_cascade_lanes{direction="out"}`))
}

// changePath applies the trial's detour and outage, and limits the path to rate bytes per second unless that is 0.
func (g *rig) changePath(rate float64) {
	g.network.locked(func() { g.network.extra, g.network.downTo = g.detour/2, time.Now().Add(g.outage) })
	if rate > 0 {
		g.path.SetLimits(memnet.Limits{Rate: int(8 * rate), Queue: int(rate * g.queue.Seconds())})
	}
}
