// Package nearest decides which node of a mesh a client should use. A Search measures a few regions and converges on
// the nearest one, as in Meridian (Wong, Slivkins and Sirer, SIGCOMM 2005). A Policy decides when to search again and
// how much a move must gain.
//
// The package does no I/O: the caller sends the probes and reports their times. The web client has the same logic in
// client/web/src/client/core/nearest.ts, and both pass testdata/vectors.json. Values are not safe for concurrent use.
package nearest

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// RequestsMax is the most probe requests that one search sends.
const RequestsMax = 60

// Timeout limits one probe request. A cold request takes about four round trips.
const Timeout = 2500 * time.Millisecond

const (
	// spreadNodes is how many nodes the first round probes. They are chosen to be far apart from each other.
	spreadNodes = 6
	// exploreRequests is the number of requests to each new node. The first request includes DNS, TCP and TLS setup, so
	// only the second measures distance.
	exploreRequests = 2
	// freeLoad is the load, in percent, up to which a node has no penalty. Each further percent counts as one millisecond.
	freeLoad = 50
	// noise is the largest difference at which two measurements of one node are considered equal.
	noise = 10 * time.Millisecond
)

// Node is a node that a client may use.
type Node struct {
	Base     string // origin of its HTTP API
	Region   string
	Load     int   // CPU utilization in percent
	Position []int // network coordinates in milliseconds; only a hint for which node to probe next, and may be empty
}

// Hint is the result of an earlier search. The zero value is no hint.
type Hint struct {
	Region string
	RTT    time.Duration
}

// Agrees reports whether two hints name the same region with about the same round trip.
func (h Hint) Agrees(other Hint) bool {
	return h.Region == other.Region && (h.RTT-other.RTT).Abs() <= noise
}

// Probe asks the caller to send requests to one node, one after another. The caller stops at the first one that fails
// or times out.
type Probe struct {
	Base     string
	Requests int
}

// Result is the outcome of a search.
type Result struct {
	Node Node          // the node to use
	RTT  time.Duration // round-trip time to Node; 0 if the current node did not answer
	Move bool          // Node is not the current node
	// Unsure reports that a node did not answer or that the times were noisy, so the search should be repeated soon.
	Unsure bool
}

// step is one round of a search: which nodes to probe, and how often.
type step struct {
	pick     func(s *Search, n int) []*candidate
	nodes    int
	requests int
}

// The rounds of a search. Together they send at most RequestsMax requests.
var (
	hinted  = step{(*Search).hinted, 1, exploreRequests}
	explore = []step{{(*Search).spread, spreadNodes, exploreRequests}, {(*Search).neighbours, 6, exploreRequests}, {(*Search).neighbours, 6, exploreRequests}}
	confirm = []step{{(*Search).leaders, 5, 2}, {(*Search).leaders, 3, 2}}
)

// candidate is a node with its measurements.
type candidate struct {
	Node
	probed bool
	busy   bool // a probe is running
	failed bool
	times  []time.Duration // in ascending order
}

// usable reports whether the node has answered every request.
func (c *candidate) usable() bool { return !c.failed && len(c.times) > 0 }

// cost is the shortest round trip plus a penalty for load. Queues only ever add delay, so the minimum is the best
// estimate of distance.
func (c *candidate) cost() time.Duration {
	return c.times[0] + time.Duration(max(0, c.Load-freeLoad))*time.Millisecond
}

// noisy reports whether the two shortest times differ by more than noise, or there is only one.
func (c *candidate) noisy() bool { return len(c.times) < 2 || c.times[1]-c.times[0] > noise }

// Search is one search for the nearest node. Call Next and start its probes in parallel. Whenever one ends, report it
// with Observe and call Next again. When no probe is running any more, call Result.
type Search struct {
	all   []*candidate // the current node first
	hint  Hint
	steps []step       // steps that have not started
	round []*candidate // nodes probed by the latest step
	// checksHint is set during the first round if that round verifies the hint.
	checksHint bool
}

// NewSearch starts a search among nodes, usually one for each region, for a client that uses current.
func NewSearch(current Node, nodes []Node, hint Hint) *Search {
	s := &Search{all: []*candidate{{Node: current}}, hint: hint, steps: slices.Concat(explore, confirm)}
	for _, n := range nodes {
		if s.find(n.Base) == nil {
			s.all = append(s.all, &candidate{Node: n})
		}
	}
	if s.checksHint = s.remembered() != nil; s.checksHint {
		s.steps = slices.Insert(s.steps, 0, hinted)
	}
	return s
}

// Next returns the probes to start now, if any.
func (s *Search) Next() (probes []Probe) {
	current := s.all[0]
	for len(probes) == 0 && len(s.steps) > 0 && !current.failed && s.ready() {
		if c := s.remembered(); s.checksHint && current.probed {
			s.checksHint = false
			if c.usable() && s.hint.Agrees(Hint{c.Region, c.times[0]}) {
				s.steps = confirm // the hint is still valid, so only the confirming rounds remain
				continue
			}
		}
		step := s.steps[0]
		s.steps, s.round = s.steps[1:], step.pick(s, step.nodes)
		if !current.probed && !slices.Contains(s.round, current) {
			s.round = slices.Insert(s.round, 0, current)
		}
		for _, c := range s.round {
			c.probed, c.busy = true, true
			probes = append(probes, Probe{Base: c.Base, Requests: step.requests})
		}
	}
	return probes
}

// ready reports whether the next step of the search can start. Near nodes answer first, so a step starts as soon as a
// third of the previous round's probes have ended. The slower probes keep running, and their times are used when they
// arrive.
func (s *Search) ready() bool {
	ended, ranked := 0, s.ranked()
	for _, c := range s.round {
		if !c.busy {
			ended++
		}
	}
	switch {
	case !s.all[0].probed:
		return true
	case len(ranked) == 0:
		return false
	case s.checksHint:
		return !s.remembered().busy
	case len(s.steps) <= len(confirm) && (s.all[0].busy || ranked[0].busy):
		return false // wait, because a confirming round must probe both the current and the best node
	case len(s.steps) == 1 && ranked[0] == s.all[0]:
		return s.first(func(c *candidate) bool { return c.busy }) == nil // wait for all probes, because a near node's first request may be slow
	}
	return 3*ended >= len(s.round)
}

// Observe records the times of the requests that were answered. Fewer times than requests mean that the node failed.
func (s *Search) Observe(p Probe, times []time.Duration) {
	if c := s.find(p.Base); c != nil {
		c.busy, c.failed = false, c.failed || len(times) < p.Requests
		c.times = append(c.times, times...)
		slices.Sort(c.times)
	}
}

// Result returns the best node. This is the current node unless another is better by at least margin. The client also
// stays if the current node does not answer, because failover is responsible for replacing a dead node.
func (s *Search) Result(margin time.Duration) Result {
	current := s.all[0]
	if !current.usable() {
		return Result{Node: current.Node, Unsure: true}
	}
	best := s.ranked()[0]
	unsure := current.noisy() || best.noisy() || slices.ContainsFunc(s.all, func(c *candidate) bool { return c.failed })
	if current.cost()-best.cost() < margin {
		best = current
	}
	return Result{Node: best.Node, RTT: best.times[0], Move: best != current, Unsure: unsure}
}

func (s *Search) find(base string) *candidate {
	return s.first(func(c *candidate) bool { return c.Base == base })
}

func (s *Search) first(match func(*candidate) bool) *candidate {
	if i := slices.IndexFunc(s.all, match); i >= 0 {
		return s.all[i]
	}
	return nil
}

func (s *Search) filter(match func(*candidate) bool) []*candidate {
	return slices.DeleteFunc(slices.Clone(s.all), func(c *candidate) bool { return !match(c) })
}

// remembered returns a node in the hint's region, or nil.
func (s *Search) remembered() *candidate {
	return s.first(func(c *candidate) bool { return s.hint.Region != "" && c.Region == s.hint.Region })
}

// ranked returns the usable nodes, the best first.
func (s *Search) ranked() []*candidate {
	ranked := s.filter((*candidate).usable)
	slices.SortStableFunc(ranked, func(a, b *candidate) int { return cmp.Compare(a.cost(), b.cost()) })
	return ranked
}

func (s *Search) hinted(int) []*candidate { return []*candidate{s.remembered()} }

// spread picks up to n unprobed nodes, each as far as possible from the nodes already probed or picked (farthest-point
// sampling).
func (s *Search) spread(n int) (picked []*candidate) {
	known := s.filter(func(c *candidate) bool { return c.probed || c == s.all[0] })
	left := s.filter(func(c *candidate) bool { return !slices.Contains(known, c) })
	gap := func(c *candidate) int {
		least := math.MaxInt
		for _, k := range known {
			least = min(least, squaredDistance(c.Node, k.Node))
		}
		return least
	}
	for len(picked) < n && len(left) > 0 {
		slices.SortStableFunc(left, func(a, b *candidate) int { return cmp.Compare(gap(b), gap(a)) })
		picked, known, left = append(picked, left[0]), append(known, left[0]), left[1:]
	}
	return picked
}

// neighbours picks up to n unprobed nodes that are closest to the best node so far.
func (s *Search) neighbours(n int) []*candidate {
	best, left := s.ranked()[0].Node, s.filter(func(c *candidate) bool { return !c.probed })
	slices.SortStableFunc(left, func(a, b *candidate) int {
		return cmp.Compare(squaredDistance(a.Node, best), squaredDistance(b.Node, best))
	})
	return left[:min(n, len(left))]
}

// leaders picks the current node and the n best other nodes. They are measured again because one slow request can make
// a near node look far away.
func (s *Search) leaders(n int) []*candidate {
	picked := []*candidate{s.all[0]}
	for _, c := range s.ranked() {
		if c != s.all[0] && !c.busy && len(picked) <= n {
			picked = append(picked, c)
		}
	}
	return picked
}

func squaredDistance(a, b Node) (sum int) {
	for i := range min(len(a.Position), len(b.Position)) {
		d := a.Position[i] - b.Position[i]
		sum += d * d
	}
	return sum
}
