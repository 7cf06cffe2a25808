package meshtest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/network/memnet"
	"rotunda/internal/replay"
	"rotunda/internal/wait"
)

// cause is a set of things that are wrong. Unless it includes unreachable, audio, joins and restrictions must work as usual.
type cause uint

const (
	unreachable cause = 1 << iota // a node is down or slow, or nodes do not reach each other
	logDown
	diskFails
	fileLost
	dnsFails
	clockWrong
	maintenance // a command of the operator

	anyCause = ^cause(0)
)

const (
	faultsPerStory    = 4
	faultsBeginWithin = 30 * time.Second
	// startMax is how long a node may take to start.
	startMax = 3 * time.Second
)

// faultKind is a kind of fault. begin starts the fault, and narrows its servers to the affected ones.
type faultKind struct {
	name     string
	cause    cause
	nodesMin int
	exact    bool // it needs tools/replay
	begin    func(s *story, r *rand.Rand, f *fault) (end func())
}

// fault is a fault or a command that has begun.
type fault struct {
	faultKind
	period                // to is zero until it has ended; guarded by history.mu
	length  time.Duration // as planned
	servers []*storyServer
	offset  time.Duration // of a clock
}

// effect returns the period in which users may notice f.
func (f *fault) effect() period {
	if f.to.IsZero() {
		return period{f.from, time.Now().Add(time.Hour)}
	}
	return period{f.from, f.to.Add(recoverWithin)}
}

func (f *fault) ids() (ids []rotunda.NodeID) {
	for _, at := range f.servers {
		ids = append(ids, at.ID)
	}
	return ids
}

// take makes f affect only its first n servers, and returns their nodes.
func (f *fault) take(n int) (nodes []*Node) {
	f.servers = f.servers[:min(n, len(f.servers))]
	for _, at := range f.servers {
		nodes = append(nodes, at.Node())
	}
	return nodes
}

// oneOrAll makes f affect one server or all of them.
func (f *fault) oneOrAll(r *rand.Rand) { f.take(pick(r, []int{1, len(f.servers)})) }

// each begins a fault at each of f's servers.
func (f *fault) each(begin func(*storyServer) (end func())) (end func()) {
	var ends []func()
	for _, at := range f.servers {
		ends = append(ends, begin(at))
	}
	return func() {
		for _, end := range ends {
			end()
		}
	}
}

const (
	killEdges = "kill the edges"
	powerCut  = "power cut"
)

var faultKinds = []faultKind{
	{"kill", unreachable, 1, false, func(_ *story, _ *rand.Rand, f *fault) func() { f.take(1); return f.kill() }},
	{killEdges, unreachable, 2, false, func(_ *story, _ *rand.Rand, f *fault) func() { f.servers = withRole(f.servers, true); return f.kill() }},
	{powerCut, unreachable, 1, true, func(_ *story, r *rand.Rand, f *fault) func() { f.oneOrAll(r); return f.kill() }},
	{"stop", unreachable, 1, false, func(s *story, _ *rand.Rand, f *fault) func() { f.take(1); return s.terminate(f) }},
	{"stop two core nodes", unreachable, 3, false, func(s *story, _ *rand.Rand, f *fault) func() {
		f.servers = withRole(f.servers, false)
		f.take(2)
		return s.terminate(f)
	}},
	{"freeze", unreachable, 1, false, func(s *story, _ *rand.Rand, f *fault) func() { return s.Freeze(f.take(1)[0]) }},
	{"pause", unreachable, 1, true, pause},
	{"short of CPU", unreachable, 1, true, slowDown},

	{"partition", unreachable, 2, false, func(s *story, r *rand.Rand, f *fault) func() { return s.Partition(f.take(1 + r.IntN(2))...) }},
	{"loss", unreachable, 2, false, func(s *story, r *rand.Rand, f *fault) func() {
		nodes := f.take(2)
		return s.Lose(nodes[0], nodes[1], r.Float64()/2)
	}},
	{"one-way loss", unreachable, 2, false, func(s *story, r *rand.Rand, f *fault) func() {
		nodes := f.take(2 + r.IntN(len(f.servers)-1))
		return s.LoseFrom(nodes[0], nodes[1:], pick(r, []float64{0.3, 0.7, 1, 1}))
	}},
	{"one address family blocked", unreachable, 2, false, func(s *story, r *rand.Rand, f *fault) func() {
		return s.BlockFamily(f.take(1)[0], pick(r, []memnet.Family{memnet.IPv4, memnet.IPv6}))
	}},
	{"congestion", unreachable, 2, false, congest},
	{"smaller MTU", 0, 1, false, shrinkMTU},
	{"late packets", 0, 2, false, func(s *story, r *rand.Rand, f *fault) func() {
		return s.disorder(r, f, memnet.Disorder{Late: pick(r, []float64{.01, .05}), LateMax: 300 * time.Millisecond})
	}},
	{"duplicated packets", 0, 2, false, func(s *story, r *rand.Rand, f *fault) func() {
		return s.disorder(r, f, memnet.Disorder{Duplicate: pick(r, []float64{.02, .5}), LateMax: 300 * time.Millisecond})
	}},
	{"longer route", 0, 2, false, func(s *story, r *rand.Rand, f *fault) func() {
		return s.disorder(r, f, memnet.Disorder{Detour: between(r, 20*time.Millisecond, 100*time.Millisecond)})
	}},

	{"DNS fails", dnsFails, 2, false, func(_ *story, r *rand.Rand, f *fault) func() {
		f.oneOrAll(r)
		return f.each(func(at *storyServer) func() { return at.host.FailDNS() })
	}},
	{"DNS is silent", dnsFails, 2, false, func(_ *story, r *rand.Rand, f *fault) func() {
		f.oneOrAll(r)
		return f.each(func(at *storyServer) func() { return at.host.SilenceDNS() })
	}},
	{"DNS is wrong", dnsFails, 2, false, func(s *story, _ *rand.Rand, f *fault) func() {
		return s.net.Misdirect(string(f.take(1)[0].ID), netip.AddrFrom4([4]byte{198, 51, 100, 254}))
	}},
	{"new address", unreachable | dnsFails, 2, false, func(s *story, _ *rand.Rand, f *fault) func() {
		defer s.Renumber(f.take(1)[0])
		return f.kill()
	}},

	{"stop the log", logDown, 1, false, func(s *story, _ *rand.Rand, _ *fault) func() { return s.StopLog() }},
	{"stalled disk", diskFails | logDown, 1, false, func(s *story, _ *rand.Rand, f *fault) func() { return s.StallDisk(f.take(1)[0]) }},
	{"full disk", diskFails, 1, true, func(s *story, _ *rand.Rand, f *fault) func() { return s.failDisk(f, &f.servers[0].files.full) }},
	{"read-only disk", diskFails, 1, true, func(s *story, _ *rand.Rand, f *fault) func() { return s.failDisk(f, &f.servers[0].files.readOnly) }},
	{"damaged file", fileLost, 1, false, func(_ *story, r *rand.Rand, f *fault) func() {
		f.take(1)
		f.name += ": " + f.servers[0].files.damage(r, pick(r, []string{"", "recordings"}))
		return func() {}
	}},

	{"clock steps", clockWrong, 1, true, func(_ *story, r *rand.Rand, f *fault) func() { f.oneOrAll(r); return f.setClock(r, time.Minute) }},
	{"clock is hours off", clockWrong, 1, true, func(_ *story, r *rand.Rand, f *fault) func() { f.take(1); return f.setClock(r, 2*time.Hour) }},
}

// startFaults starts random faults, which often overlap. One of them lasts longer than harmMax. DNS and clocks may stay wrong
// until the mesh has recovered from the others.
func (s *story) startFaults(g *group) {
	kinds := slices.DeleteFunc(slices.Clone(faultKinds), func(k faultKind) bool { return k.nodesMin > len(s.servers) || k.exact && !replay.Enabled })
	var planned []*fault
	var last time.Time
	for i := range faultsPerStory {
		f := &fault{faultKind: pick(s.random, kinds), length: between(s.random, 100*time.Millisecond, 15*time.Second)}
		if f.from = time.Now().Add(between(s.random, 0, faultsBeginWithin)); i == 0 {
			f.length = harmMax + 6*time.Second
		}
		if !f.mayLast() {
			last = later(last, f.from.Add(f.length))
		}
		planned = append(planned, f)
	}
	for _, f := range planned {
		if f.mayLast() && s.random.IntN(2) == 0 {
			f.length = max(f.length, last.Sub(f.from)+startMax+recoverWithin+2*rejoinMax)
		}
		g.start(func(ctx context.Context, r *rand.Rand) {
			if wait.Sleep(ctx, time.Until(f.from)) {
				s.inject(ctx, r, f)
			}
		})
	}
}

func (k faultKind) mayLast() bool { return k.cause == dnsFails || k.cause == clockWrong }

// inject runs a fault from its start to its end, and records it.
func (s *story) inject(ctx context.Context, r *rand.Rand, f *fault) {
	f.servers = s.members()
	if len(f.servers) < f.nodesMin {
		return
	}
	r.Shuffle(len(f.servers), func(i, j int) { f.servers[i], f.servers[j] = f.servers[j], f.servers[i] })
	s.history.mu.Lock()
	end := f.begin(s, r, f)
	s.history.mu.Unlock()
	defer s.record(f)()
	wait.Sleep(ctx, f.length)
	end()
}

// record adds a fault to the history, and returns the function that marks its end.
func (s *story) record(f *fault) (ended func()) {
	s.history.mu.Lock()
	defer s.history.mu.Unlock()
	f.from, s.faults = time.Now(), append(s.faults, f)
	s.logger().Info("story: begin", "fault", f.name, "nodes", f.ids())
	return func() {
		s.history.mu.Lock()
		defer s.history.mu.Unlock()
		f.to = time.Now()
		s.logger().Info("story: end", "fault", f.name, "nodes", f.ids())
	}
}

// keepOff ends the processes of f's servers with stop, and starts them again at the end of the fault.
func (f *fault) keepOff(stop func(*storyServer)) (end func()) {
	start := f.each(func(at *storyServer) func() {
		defer stop(at)
		return at.off.close()
	})
	return func() {
		for _, at := range f.servers {
			at.awaitExit()
		}
		start()
		time.Sleep(startMax)
	}
}

func (f *fault) kill() (end func()) {
	return f.keepOff(func(at *storyServer) { at.kill(f.name == powerCut) })
}

func (s *story) terminate(f *fault) (end func()) {
	return f.keepOff(func(at *storyServer) { at.terminate(s.t.Context()) })
}

// pause stops all goroutines of a node, as SIGSTOP or the migration of a virtual machine does.
func pause(_ *story, _ *rand.Rand, f *fault) (end func()) {
	on := &f.take(1)[0].hardware
	on.PausedUntil = max(on.PausedUntil, time.Now().Add(f.length).UnixNano())
	return func() {}
}

// slowDown gives a node's work a price. A node of the story wakes up about 1,500 times a second.
func slowDown(_ *story, r *rand.Rand, f *fault) (end func()) {
	on, cost := &f.take(1)[0].hardware, pick(r, []time.Duration{200, 500, 1000, 3000})*time.Microsecond
	f.name += ", " + cost.String()
	on.Cost += int64(cost)
	return func() { on.Cost -= int64(cost) }
}

// setClock steps the time of day forward or back, and corrects it at the end.
func (f *fault) setClock(r *rand.Rand, by time.Duration) (end func()) {
	f.offset = pick(r, []time.Duration{by, -by})
	f.name += ", " + f.offset.String()
	return f.each(func(at *storyServer) func() {
		at.hardware.Clock += int64(f.offset)
		return func() { at.hardware.Clock -= int64(f.offset) }
	})
}

// failDisk makes the first server's disk fail. If that is the only core node, the log fails with it.
func (s *story) failDisk(f *fault, count *int) (end func()) {
	f.take(1)
	at := f.servers[0]
	undo := []func(){at.files.fail(count)}
	if cores := withRole(s.members(), false); len(cores) == 1 && cores[0] == at {
		f.cause, undo = f.cause|logDown, append(undo, s.StopLog())
	}
	return s.fault(f.name, []*Node{at.Node()}, undo...)
}

// congest limits one direction between two nodes, and stalls or interrupts it.
func congest(_ *story, r *rand.Rand, f *fault) (end func()) {
	nodes := f.take(2)
	link, length := nodes[0].LinkTo(nodes[1]), between(r, 500*time.Millisecond, 10*time.Second)
	link.SetLimits(memnet.Limits{Rate: 500_000 << r.IntN(4), Queue: 16_000 << r.IntN(4)})
	pick(r, []func(time.Duration){link.Stall, link.Interrupt})(length)
	f.length = max(f.length, length)
	return func() { link.SetLimits(memnet.Limits{}) }
}

// disorder disturbs the packets between one node and the others, in both directions.
func (s *story) disorder(r *rand.Rand, f *fault, d memnet.Disorder) (end func()) {
	nodes := f.take(len(f.servers))
	f.take(1)
	f.name += fmt.Sprintf(", %g %% late, %g %% twice, %v longer", 100*d.Late, 100*d.Duplicate, d.Detour)
	d.Random = rand.New(rand.NewPCG(r.Uint64(), 0))
	var undo []func()
	for _, other := range nodes[1:] {
		undo = append(undo, s.Disturb(nodes[0], other, d))
	}
	return s.fault(f.name, nodes[:1], undo...)
}

// shrinkMTU puts one node behind a tunnel.
func shrinkMTU(_ *story, r *rand.Rand, f *fault) (end func()) {
	host := f.take(1)[0].host
	set := func(mtu int) {
		host.Uplink().SetLimits(memnet.Limits{MTU: mtu})
		host.Downlink().SetLimits(memnet.Limits{MTU: mtu})
	}
	set(pick(r, []int{1280, 1420}))
	return func() { set(0) }
}
