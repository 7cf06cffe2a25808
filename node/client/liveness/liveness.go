// Package liveness is the clients' rule for a silent node: when to doubt it, which nodes to ask instead, and how long to wait between
// tries. The web page has the same rule in src/core/vigil.ts and src/core/backoff.ts; testdata/stories.json tests both.
//
// A live node sends something every 140 ms, if only a sign of life. A client doubts a node that was silent for 300 to 400 ms. It
// asks a few other nodes at once and opens a second session at the first that answers. It leaves the silent node only when the
// new session is heard. If the silent node is heard again first, the client stays, and waits twice as long next time. So on a
// network with holes a false alarm costs a few small requests, and happens less and less often.
//
// Everything here is pure: time and randomness are arguments. A Watch belongs to one goroutine.
package liveness

import (
	"slices"
	"time"
)

const (
	// PatienceMin is the least silence after which a node is doubted: two signs of life and the network's delay. Each session
	// adds up to a third of its own, so that a node's listeners do not all act at once.
	PatienceMin = 300 * time.Millisecond
	// PatienceMax bounds how patient false alarms make a session.
	PatienceMax = 16 * PatienceMin
	// calmAfter is how long after its last false alarm a session is as impatient as at the start.
	calmAfter = time.Minute
	// lookMax is the most silence that one look counts. If looks are further apart, the client itself stood still.
	lookMax = 150 * time.Millisecond
)

// Verdict is the result of a look.
type Verdict string

// A Watch returns each of these once; most looks return "".
const (
	Silent Verdict = "silent" // doubt the node: find another
	Back   Verdict = "back"   // a false alarm: stay
)

// Watch watches one session. Make it with NewWatch.
type Watch struct {
	spread   float64 // 0 to 1, drawn for the session
	patience time.Duration
	quiet    time.Duration // silence seen so far
	looked   time.Time
	alarmed  time.Time // time of the last false alarm
	silent   bool
}

// NewWatch watches a session that begins now. random is uniform in [0, 1).
func NewWatch(random float64) *Watch { return &Watch{spread: random, patience: PatienceMin} }

// Look returns what follows from whether something arrived since the last look. Call it every 50 ms.
func (w *Watch) Look(now time.Time, came bool) Verdict {
	passed := now.Sub(w.looked)
	if w.looked.IsZero() {
		passed = 0
	}
	w.looked = now
	if !w.alarmed.IsZero() && now.Sub(w.alarmed) >= calmAfter {
		w.patience, w.alarmed = PatienceMin, time.Time{}
	}
	if came {
		w.quiet = 0
		if !w.silent {
			return ""
		}
		w.silent, w.alarmed = false, now
		w.patience = min(2*w.patience, PatienceMax)
		return Back
	}
	w.quiet += min(passed, lookMax)
	if w.silent || w.quiet < w.patience+time.Duration(w.spread*float64(w.patience)/3) {
		return ""
	}
	w.silent = true
	return Silent
}

// Silent reports whether the node is doubted.
func (w *Watch) Silent() bool { return w.silent }

// AskMax is how many nodes are asked at once.
const AskMax = 3

// Node is a node that could serve.
type Node struct {
	Base   string // its origin
	Region string // empty: not known
}

// Order returns the order in which to ask the nodes when base falls silent: the best guesses first, AskMax at a time. Each
// client draws its own order, in which better guesses are likelier to come early, so that the listeners of a lost node do not
// all go to one. One of the first AskMax is in another region if there is one, because a whole region may be lost. randoms are
// uniform in [0, 1), one for each node.
func Order(nodes []Node, base string, randoms func() float64) (bases []string) {
	var left []Node
	region := ""
	for _, n := range nodes {
		if n.Base == base {
			region = n.Region
		} else {
			left = append(left, n)
		}
	}
	var order []Node
	for len(left) > 0 {
		// Half of the clients take the first, half of the rest the next, and so on.
		i, r := 0, randoms()
		for ; r >= 0.5 && i < len(left)-1; i++ {
			r = 2*r - 1
		}
		order = append(order, left[i])
		left = slices.Delete(left, i, i+1)
	}
	away := slices.IndexFunc(order, func(n Node) bool { return n.Region != region })
	if away >= AskMax {
		n := order[away]
		order = slices.Insert(slices.Delete(order, away, away+1), AskMax-1, n)
	}
	for _, n := range order {
		bases = append(bases, n.Base)
	}
	return bases
}

// Again is how long to wait before a node that has gone, and in whose place there is no other, is asked again: within some 3 % of the time that it
// has been away, and 0.3 to 15 s. So whoever waits for a restart is back soon after it, and a node that stays away is asked less and less often. random is
// uniform in [0, 1).
func Again(away time.Duration, random float64) time.Duration {
	return spread(min(max(away/32, againMin), waitMax), random)
}

const (
	waitFirst = 400 * time.Millisecond
	againMin  = 300 * time.Millisecond
	waitMax   = 15 * time.Second
)

// Wait is how long to wait before try n (1 is the first retry): twice as long each time up to a bound, and anywhere in the upper half
// of that, so that ten thousand listeners of a dead node do not come back together. random is uniform in [0, 1).
func Wait(n int, random float64) time.Duration {
	return spread(min(waitFirst<<min(max(0, n-1), 10), waitMax), random)
}

// spread returns a time in the upper half of whole.
func spread(whole time.Duration, random float64) time.Duration {
	return (whole/2 + time.Duration(random*float64(whole)/2)).Round(time.Millisecond)
}
