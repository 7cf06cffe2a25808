package gossip

import (
	"math/rand/v2"
	"time"

	"github.com/hashicorp/memberlist"

	"rotunda"
)

// Every announcement reaches each member about ten times, so announcements make up most of the gossip traffic. A node
// therefore announces its record promptly only if the change can affect a decision of another node. The other intervals
// grow with the mesh, so that the rate of announcements in the whole mesh stays the same.
const (
	// announceMin is the shortest interval between announcements, except for immediate changes.
	announceMin = 2 * time.Second
	// settleFor is how long a node's coordinate takes to converge after it starts. The node announces itself once afterwards.
	// Later, the replies to pings keep the coordinate up to date.
	settleFor = 15 * time.Second

	// Gossip has room for the significant changes of promptMembers nodes every announceMin. Each further member adds changeSpacing,
	// so that they take at most half of its capacity.
	promptMembers, changeSpacing = 24, 200 * time.Millisecond
	// A minor change waits for up to minorSpacing for each member, and a settled coordinate as long for each member that is settling.
	// Without a change, it is idleSpacing.
	minorSpacing, idleSpacing = 4 * time.Second, 2 * time.Minute

	// Clients avoid nodes whose load is above highLoad. Below it, the load only breaks ties, so the smallest change
	// that is announced promptly is larger there.
	highLoad          = 0.5
	lowStep, highStep = 0.1, 0.02
	// A node is full from fullLoad, and has recovered below recoveredLoad.
	fullLoad, recoveredLoad = 0.85, 0.7
)

// urgency classifies the change between two records.
type urgency int

const (
	unchanged   urgency = iota
	minor               // a count differs by less than a tenth
	significant         // it can affect a decision of another node
	urgent              // the node has become full or isolated, or a problem that it has announced is over
	immediate           // it is rare in a node's life
)

func urgencyOf(was, is rotunda.Member) urgency {
	a, b := was.Health, is.Health
	switch {
	case was.State != is.State, a.NotReady != b.NotReady,
		was.Info.Log != is.Info.Log, was.Info.StoresLog != is.Info.StoresLog, was.Info.EmptyLog != is.Info.EmptyLog:
		return immediate
	case fills(was.Load, is.Load), runsOut(was.Load, is.Load), was.Load.Utilization >= fullLoad && is.Load.Utilization < recoveredLoad,
		a.Isolated != b.Isolated, a.NoLog && !b.NoLog, a.Silent > 0 && b.Silent == 0, was.Control != is.Control:
		return urgent
	case was.Info != is.Info, healthDiffers(a, b), utilizationDiffers(was.Load.Utilization, is.Load.Utilization),
		countDiffers(was.Load.Listeners, is.Load.Listeners), countDiffers(was.Load.Speakers, is.Load.Speakers), placesDiffer(was.Load, is.Load):
		return significant
	case was.Load.Listeners != is.Load.Listeners, was.Load.Speakers != is.Load.Speakers, a != b:
		return minor
	}
	return unchanged
}

// schedule decides when a node announces its record.
type schedule struct {
	announced record
	at        time.Time // of the last announcement; zero forces the next
	began     time.Time // of the first, or when the node was last busy or unhealthy while it settled
	crowd     int       // the most members that were settling at the same time as this node
	draw      float64   // a random number in [0, 1) that spreads the nodes' next announcements
	// repeat is the urgency with which the last change is announced again. Even without packet loss, it may have reached nobody:
	// memberlist's queue reuses IDs, so one broadcast can overwrite another.
	repeat  urgency
	pending urgency   // at the last call of due
	since   time.Time // when pending last changed
}

// census counts the running members, including this node.
type census struct{ members, settling int }

func (s *schedule) settling(now time.Time) bool { return now.Sub(s.began) < settleFor }

// pace returns how much longer than announceMin each of n nodes must wait between announcements.
func pace(n int) time.Duration { return time.Duration(max(n-promptMembers, 0)) * changeSpacing }

// restraint is the pace of an edge that is starting together with many others, and 0 for any other node. Their core nodes
// may be overloaded, and announcing every consequence of that would keep them so.
func (s *schedule) restraint(now time.Time) time.Duration {
	if !s.announced.member.Edge || !s.settling(now) {
		return 0
	}
	return 2 * pace(s.crowd)
}

// due reports whether to announce current now. The delays are random, because a show changes the load of all nodes at the same time.
func (s *schedule) due(now time.Time, current rotunda.Member, c census) bool {
	u := max(urgencyOf(s.announced.member, current), s.repeat)
	if s.crowd = max(s.crowd, c.settling); u != s.pending {
		s.pending, s.since = u, now
	}
	waited := func(from time.Time, limit time.Duration) bool { return float64(now.Sub(from)) >= s.draw*float64(limit) }
	age, members := now.Sub(s.at), time.Duration(c.members)
	switch was := s.announced.member; {
	case s.at.IsZero():
		return true
	case age < s.restraint(now) && current.State == rotunda.Alive && current.Load.Listeners == 0 && was.State == rotunda.Alive:
		return false
	case u == immediate:
		return true
	case age < announceMin:
		return false
	case u == urgent, was.Settling && waited(s.began.Add(settleFor), time.Duration(s.crowd)*minorSpacing):
		return true
	case u == significant:
		return age >= announceMin+pace(c.members) && waited(s.since, pace(c.members))
	}
	return u == minor && waited(s.since, members*minorSpacing) || waited(s.at, members*idleSpacing)
}

// next records an announcement of current, and returns the record to send. draw is a random number in [0, 1).
func (s *schedule) next(now time.Time, current rotunda.Member, draw float64) record {
	switch was := s.announced.member; {
	case s.began.IsZero(): // the state exchanges of a new node repeat its record
		s.began = now
	case s.at.IsZero(), was.State != current.State, was.Info.Log != current.Info.Log, fills(was.Load, current.Load):
		s.repeat = urgent
	default:
		s.repeat = min(urgencyOf(was, current), significant)
	}
	current.Settling = s.settling(now)
	s.announced = record{member: current, signed: max(now.UnixMilli(), s.announced.signed+1)}
	s.at, s.draw, s.pending = now, draw, unchanged
	return s.announced
}

func fills(was, is rotunda.Load) bool {
	return was.Utilization < fullLoad && is.Utilization >= fullLoad
}

// runsOut reports whether a node that has announced free places has a line instead. The places that it offers next are only
// a significant change, so a node at its limit cannot announce itself faster than that.
func runsOut(was, is rotunda.Load) bool {
	return is.Waiting > 0 && (was.Free > 0 && is.Free == 0 || was.FreePlayers > 0 && is.FreePlayers == 0)
}

// placesDiffer reports whether the free or the awaited places differ by at least a tenth.
func placesDiffer(a, b rotunda.Load) bool {
	return countDiffers(a.Free, b.Free) || countDiffers(a.FreePlayers, b.FreePlayers) || countDiffers(a.Waiting, b.Waiting)
}

// healthDiffers reports whether a flag differs, or the number of silent listeners differs by at least a tenth.
func healthDiffers(a, b rotunda.Health) bool {
	silent := countDiffers(a.Silent, b.Silent)
	a.Silent, b.Silent = 0, 0
	return silent || a != b
}

func utilizationDiffers(a, b float32) bool {
	low, high := min(a, b), max(a, b)
	return high-low >= lowStep || high > highLoad && high-low >= highStep
}

// countDiffers reports whether two counts differ by at least a tenth of the larger one.
func countDiffers(a, b uint32) bool {
	low, high := uint64(min(a, b)), uint64(max(a, b))
	return low != high && 10*(high-low) >= high
}

// takeCensus counts the members. The caller holds g.mu.
func (g *Gossip) takeCensus() census {
	c := census{1, 1}
	for _, e := range g.sorted {
		if e.running() {
			if c.members++; e.pending.member.Settling {
				c.settling++
			}
		}
	}
	return c
}

// refresh signs and announces this node's record if that is due.
func (g *Gossip) refresh(ml *memberlist.Memberlist, now time.Time) {
	busy := g.Busy()
	g.mu.Lock()
	if g.schedule.settling(now) && (busy || g.self.Health.NotReady || g.self.Health.NoLog) {
		g.schedule.began = now
	}
	due := g.schedule.due(now, g.self, g.takeCensus())
	if due && g.self.Health.Isolated { // its UDP traffic may be blocked
		g.samples = samples
	}
	g.mu.Unlock()
	if !due {
		return
	}
	if err := g.reseal(now); err != nil {
		g.log.Error("cannot sign this node's gossip record", "err", err)
		return
	}
	// Concurrent calls of UpdateNode race, so only the loop calls it. UpdateNode queues the broadcast and waits for it.
	// The short timeout skips the wait (0 means no timeout), so an error is expected.
	_ = ml.UpdateNode(time.Nanosecond)
}

// reseal signs this node's current record.
func (g *Gossip) reseal(now time.Time) (err error) {
	place := ours(g.vivaldi.GetCoordinate())
	g.mu.Lock()
	defer g.mu.Unlock()
	g.self.Coordinate = place
	sealed, err := g.schedule.next(now, g.self, rand.Float64()).seal(g.key)
	if err == nil {
		g.sealed = sealed
	}
	return err
}
