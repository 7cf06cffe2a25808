package sim

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"rotunda/client/nearest"
)

// NearestOptions configure Nearest. The simulated mesh has nodes in all RegionsMax regions.
type NearestOptions struct {
	Seed      uint64
	Nodes     int // at least RegionsMax
	Listeners int
}

// NearestResult reports how well listeners found their nearest node.
type NearestResult struct {
	Listeners int
	Near      int // listeners within NearestSlack of their best node after NearestDeadline
	Requests  int // the most probe requests of any listener
}

// A listener counts towards NearestResult.Near if it is within NearestSlack of its best node after NearestDeadline.
const (
	NearestSlack    = 10 * time.Millisecond
	NearestDeadline = 10 * time.Second
)

const (
	coldTrips       = 4    // round trips of the first request to a node: DNS, TCP, TLS and the request
	sessionTrips    = 7    // round trips of a new session: preflight, offer, ICE, DTLS and first audio
	coordinateError = 0.11 // error of network coordinates, as measured after two minutes of gossip
	stallChance     = 0.03 // probability that a request waits for a retransmission or a slow name server
	deadChance      = 0.01 // probability that a listed node does not answer
)

// nearestNode is a node of the simulated mesh.
type nearestNode struct {
	nearest.Node
	place int
	extra time.Duration // round trip within its region
	dead  bool
}

// Nearest simulates the nearest-node search for listeners all over the world. Each listener starts at a random node.
func Nearest(o NearestOptions) NearestResult {
	d := &dice{o.Seed}
	regions := nearestMesh(d, o.Nodes)
	result := NearestResult{Listeners: o.Listeners}
	for range o.Listeners {
		l := newSeeker(d)
		entry := pickNode(d, regions[d.n(RegionsMax)])
		for entry.dead {
			entry = pickNode(d, regions[d.n(RegionsMax)])
		}
		end, took := l.search(entry, regions)
		best := time.Duration(math.MaxInt64)
		for _, n := range slices.Concat(regions...) {
			best = min(best, l.rtt(n))
		}
		if l.rtt(end)-best <= NearestSlack && (end == entry || took <= NearestDeadline) {
			result.Near++
		}
		result.Requests = max(result.Requests, l.requests)
	}
	return result
}

// nearestMesh distributes nodes over the regions. Their network coordinates have converged, each with a random error.
func nearestMesh(d *dice, nodes int) [][]*nearestNode {
	places := make([]int, RegionsMax)
	for i := range places {
		places[i] = i
	}
	settled, regions := settle(places), make([][]*nearestNode, RegionsMax)
	for i := range nodes {
		place := i % RegionsMax
		at := settled[place]
		for axis := range at.Vec {
			at.Vec[axis] *= 1 + coordinateError*(2*d.unit()-1)
		}
		regions[place] = append(regions[place], &nearestNode{
			Base: fmt.Sprint("node-", i), Region: string(Places[place].Region), Load: d.n(50), Position: at.Position(),
			place: place, extra: d.time(0, 4*withinRegion), dead: d.is(deadChance),
		})
	}
	return regions
}

func pickNode(d *dice, nodes []*nearestNode) *nearestNode { return nodes[d.n(len(nodes))] }

// seeker is a listener that searches for its nearest node.
type seeker struct {
	dice     *dice
	distance [RegionsMax]time.Duration // round trip to each region, with the access delay
	jitter   time.Duration             // mean extra delay of a request
	warm     map[*nearestNode]bool
	requests int
}

// newSeeker places a listener between a region and one of its three closest neighbours. The listener reaches every
// other region through the better of those two, on a route that is up to a tenth longer than the backbone's.
func newSeeker(d *dice) *seeker {
	home, others := d.n(RegionsMax), d.some(RegionsMax, RegionsMax)
	slices.SortStableFunc(others, func(a, b int) int { return cmp.Compare(OneWay(home, a), OneWay(home, b)) })
	next := others[1+d.n(3)]
	between := 2 * OneWay(home, next)
	toHome, access := d.time(0, between/2), d.time(10*time.Millisecond, 150*time.Millisecond)
	l := &seeker{dice: d, jitter: 2*time.Millisecond + access/10, warm: map[*nearestNode]bool{}}
	for place := range l.distance {
		way := min(toHome+2*OneWay(home, place), between-toHome+2*OneWay(next, place))
		l.distance[place] = access + way + d.time(0, way/10)
	}
	return l
}

func (l *seeker) rtt(n *nearestNode) time.Duration { return l.distance[n.place] + n.extra }

// trips returns a randomized total time for count round trips to a node.
func (l *seeker) trips(n *nearestNode, count int) (sum time.Duration) {
	for range count {
		sum += l.rtt(n) + l.dice.exponential(l.jitter)
	}
	if l.dice.is(stallChance) {
		sum += l.dice.time(200*time.Millisecond, time.Second)
	}
	return sum
}

// search returns the node that the listener finally uses, and how long it took to get there. The search starts once
// audio plays at the entry node.
func (l *seeker) search(entry *nearestNode, regions [][]*nearestNode) (end *nearestNode, took time.Duration) {
	listed, byBase := []nearest.Node{}, map[string]*nearestNode{entry.Base: entry}
	for place, nodes := range regions {
		if n := pickNode(l.dice, nodes); place != entry.place {
			listed, byBase[n.Base] = append(listed, n.Node), n
		}
	}
	l.warm[entry] = true
	took = l.trips(entry, sessionTrips-2) // no preflight at the page's own node; the list is fetched meanwhile
	s := nearest.NewSearch(entry.Node, listed, nearest.Hint{})
	type running struct {
		nearest.Probe
		times []time.Duration
		ends  time.Duration
	}
	var all []running
	for {
		for _, p := range s.Next() {
			times, spent := l.probe(byBase[p.Base], p)
			all = append(all, running{p, times, took + spent})
		}
		if len(all) == 0 {
			break
		}
		slices.SortStableFunc(all, func(a, b running) int { return cmp.Compare(a.ends, b.ends) })
		s.Observe(all[0].Probe, all[0].times)
		took, all = all[0].ends, all[1:]
	}
	end = byBase[s.Result(new(nearest.Policy).Margin(time.Time{})).Node.Base]
	if end != entry {
		took += l.trips(end, sessionTrips)
	}
	return end, took
}

func (l *seeker) probe(n *nearestNode, p nearest.Probe) (times []time.Duration, spent time.Duration) {
	for range p.Requests {
		l.requests++
		t := l.trips(n, 1)
		if !l.warm[n] {
			t, l.warm[n] = t+l.trips(n, coldTrips-1), true
		}
		if n.dead || t > nearest.Timeout {
			return times, spent + nearest.Timeout
		}
		times, spent = append(times, t), spent+t
	}
	return times, spent
}
