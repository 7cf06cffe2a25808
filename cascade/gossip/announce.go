package gossip

import (
	"math/rand/v2"
	"time"

	"github.com/hashicorp/memberlist"

	"rotunda"
)

// Every announcement reaches each member about ten times, so announcements make up most of the gossip traffic. A node
// therefore announces its record promptly only if the change can affect a decision of another node. Beyond smallMesh, the
// intervals grow with the mesh, so that the rate of announcements in the whole mesh stays the same.
const (
	smallMesh = 24

	// announceMin and announceMax bound the interval between announcements in a small mesh.
	announceMin = 2 * time.Second
	announceMax = time.Minute
	// settleFor is how long a node's coordinate takes to converge after it starts. In a small mesh, the node announces itself every
	// announceMin meanwhile. In a large one, it does so once afterwards. Later, the replies to pings keep the coordinate up to date.
	settleFor = 15 * time.Second
	// countsEvery is the interval in a small mesh while the numbers of listeners and speakers change by less than a tenth.
	countsEvery = 15 * time.Second

	// These are the mean intervals between two announcements of a kind anywhere in a large mesh: of significant changes if all
	// nodes have some, which takes half of gossip's capacity; of nodes that have settled; of small changes in counts; and of all others.
	changeSpacing, settleSpacing, countsSpacing, idleSpacing = 200 * time.Millisecond, 4 * time.Second, 4 * time.Second, time.Minute

	// Clients avoid nodes whose load is above highLoad. Below it, the load only breaks ties, so the smallest change
	// that is announced promptly is larger there.
	highLoad          = 0.5
	lowStep, highStep = 0.1, 0.02
	// A node is full from fullLoad, and has recovered below recoveredLoad.
	fullLoad, recoveredLoad = 0.85, 0.7
)

// schedule decides when a node announces its record.
type schedule struct {
	announced record
	at        time.Time // of the last announcement; zero forces the next
	stateAt   time.Time // when the announced state, readiness, isolation or the certificate last changed
	// repeat is set if the last announcement had a change that must not be missed. Even without packet loss, it may reach
	// nobody: memberlist's queue reuses IDs, so one broadcast can overwrite another.
	repeat   bool
	changeAt time.Time // when a pending significant change is due in a large mesh; zero if there is none
	drawnAt  time.Time // of the last draw for an optional announcement
}

// census counts the running members, including this node.
type census struct {
	members  int
	settling int  // of them, those whose records are marked so
	old      bool // a node of release 0.6.0 is running or has failed recently
}

// due reports whether to announce current now. draw is a random number in [0, 1).
func (s *schedule) due(now time.Time, current rotunda.Member, c census, draw float64) bool {
	was, age := s.announced.member, now.Sub(s.at)
	switch {
	case s.at.IsZero(), immediate(was, current):
		return true
	case c.members <= smallMesh:
		return age >= announceInterval(was, current, now.Sub(s.stateAt), s.repeat)
	case s.repeat, urgent(was, current):
		return age >= announceMin
	case significant(was, current):
		if s.changeAt.IsZero() { // the delay is random, because a show changes the load of all nodes at the same time
			pace := time.Duration(c.members-smallMesh) * changeSpacing
			s.changeAt = now.Add(max(time.Duration(draw*float64(pace)), announceMin+pace-age))
		}
		return !now.Before(s.changeAt)
	}
	s.changeAt = time.Time{}
	mean := time.Duration(c.members) * idleSpacing
	if s.announced.settling && now.Sub(s.stateAt) >= settleFor {
		mean = time.Duration(max(c.settling, 1)) * settleSpacing
	} else if countsChanged(was, current) {
		mean = time.Duration(c.members) * countsSpacing
	}
	elapsed := min(now.Sub(s.drawnAt), time.Second)
	s.drawnAt = now
	return draw*float64(mean) < float64(elapsed)
}

// next records an announcement of current, and returns the record to send.
func (s *schedule) next(now time.Time, current rotunda.Member, c census) record {
	was := s.announced.member
	if current.State != was.State || current.Health.NotReady != was.Health.NotReady || current.Health.Isolated != was.Health.Isolated {
		s.stateAt = now
	}
	s.repeat = fills(was.Load, current.Load) || c.members <= smallMesh && significant(was, current) ||
		current.Info.StoresLog && immediate(was, current) // a stale claim to have no log could let other nodes create one
	s.announced = record{member: current, signed: max(now.UnixMilli(), s.announced.signed+1), settling: now.Sub(s.stateAt) < settleFor}
	s.at, s.changeAt = now, time.Time{}
	return s.announced
}

// announceInterval returns the time between a node's last announcement and its next in a small mesh. announced and current are its
// record then and now. stable is the time since schedule.stateAt.
func announceInterval(announced, current rotunda.Member, stable time.Duration, repeat bool) time.Duration {
	interval := min(stable/2, announceMax) // doubles with each announcement
	switch {
	case repeat, stable < settleFor, significant(announced, current):
		return announceMin
	case countsChanged(announced, current):
		return min(interval, countsEvery)
	}
	return interval
}

func countsChanged(was, is rotunda.Member) bool {
	return was.Load.Listeners != is.Load.Listeners || was.Load.Speakers != is.Load.Speakers || was.Health != is.Health
}

// immediate reports whether a change must be announced at once. Each of these is rare in a node's life.
func immediate(was, is rotunda.Member) bool {
	a, b := was.Info, is.Info
	return was.State != is.State || was.Health.NotReady != is.Health.NotReady || a.Known && !b.Known ||
		a.Known && (a.Log != b.Log || a.StoresLog != b.StoresLog || a.EmptyLog != b.EmptyLog)
}

// urgent reports whether a change must be announced within announceMin in a mesh of any size: the node has become full or
// isolated, or a problem that it has announced is over.
func urgent(was, is rotunda.Member) bool {
	a, b := was.Health, is.Health
	return fills(was.Load, is.Load) || was.Load.Utilization >= fullLoad && is.Load.Utilization < recoveredLoad ||
		a.Isolated != b.Isolated || a.NoLog && !b.NoLog || a.Silent > 0 && b.Silent == 0 || was.Control != is.Control
}

func fills(was, is rotunda.Load) bool {
	return was.Utilization < fullLoad && is.Utilization >= fullLoad
}

// significant reports whether the change between two records can affect a decision of another node.
func significant(a, b rotunda.Member) bool {
	return a.Info != b.Info || urgent(a, b) || healthDiffers(a.Health, b.Health) || utilizationDiffers(a.Load.Utilization, b.Load.Utilization) ||
		countDiffers(a.Load.Listeners, b.Load.Listeners) || countDiffers(a.Load.Speakers, b.Load.Speakers)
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
	c := census{members: 1}
	for _, e := range g.entries {
		c.old = c.old || e.old && (e.believed || !e.gone)
		if e.joined && !e.gone {
			if c.members++; e.settling {
				c.settling++
			}
		}
	}
	return c
}

// current returns this node as it would announce itself now. The caller holds g.mu.
//
// A node of release 0.6.0 rejects the extensible form, so all nodes use the old one while they know of such a node. That holds
// even before its record is verified, because it sends its certificate only to nodes whose records it has accepted.
func (g *Gossip) current(c census) rotunda.Member {
	m := g.self
	if m.Info.Known = true; c.old || m.Capability < rotunda.CapabilityMin {
		m.Info = rotunda.NodeInfo{}
	}
	return m
}

// refresh signs and announces this node's record if that is due.
func (g *Gossip) refresh(ml *memberlist.Memberlist, now time.Time) {
	g.mu.Lock()
	c := g.takeCensus()
	due := g.schedule.due(now, g.current(c), c, rand.Float64())
	isolated := g.self.Health.Isolated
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
	if isolated { // its UDP traffic may be blocked
		g.exchange(ml, func(m rotunda.Member) bool { return m.Region != g.self.Region })
	}
}

// reseal signs this node's current record.
func (g *Gossip) reseal(now time.Time) (err error) {
	place := ours(g.vivaldi.GetCoordinate())
	g.mu.Lock()
	defer g.mu.Unlock()
	g.self.Coordinate = place
	c := g.takeCensus()
	sealed, err := g.schedule.next(now, g.current(c), c).seal(g.key)
	if err == nil {
		g.sealed = sealed
	}
	return err
}
