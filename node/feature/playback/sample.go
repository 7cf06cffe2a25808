package playback

import (
	"context"
	"maps"
	"math"
	"sync"
	"time"

	"rotunda"
	"rotunda/internal/wait"
	"rotunda/node/feature/playback/quality"
	"rotunda/node/rooms"
)

const (
	// While a node has live rooms, it wakes up every watchEvery. If that is stoppedAfter late, the node counts as having been stopped.
	watchEvery, stoppedAfter = 100 * time.Millisecond, 200 * time.Millisecond
	// reporterLife is how long a listener's last report counts in the room's current state.
	reporterLife = quality.Every + 10*time.Second
	// liveLife is how long a room's timeline outlasts its last sample, for the final reports of its listeners.
	liveLife = 30 * time.Second
	// An overload is reported for overloadLife, which exceeds the time that a poor uplink needs to count as good again.
	overloadLife = 30 * time.Second
)

// The counts that the nodes of a room sum up. They are sent between nodes, so their names must not change.
const (
	countLost, countStalled                                             = "l", "s" // the speakers' uplinks in the last second, in ms
	countListeners, countSpeaker, countMesh, countNetwork, countBlocked = "a", "b", "c", "d", "e"
)

// liveRoom is the state of a room that this node serves. service.mu guards it.
type liveRoom struct {
	timeline  quality.Timeline
	reporters map[string]reporter // by user, or by address for anonymous listeners
	roster    quality.Roster
	sampled   time.Time
}

// liveRoom returns a room's state, and creates it if necessary. The caller holds s.mu.
func (s *service) liveRoom(now time.Time, id rotunda.RoomID) *liveRoom {
	if s.live[id] == nil {
		s.live[id] = &liveRoom{reporters: map[string]reporter{}, roster: quality.Roster{}, sampled: now}
	}
	return s.live[id]
}

// run samples the node's rooms at the start of every second, and deletes obsolete sessions, until ctx ends.
func (s *service) run(ctx context.Context) error {
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() { s.purgeLoop(ctx) })
	step, stopped := time.Second, false
	for last := time.Now(); ; {
		due := time.Now()
		due = due.Add(due.Truncate(step).Add(step).Sub(due)) // Truncate alone would drop the monotonic reading
		if !wait.Sleep(ctx, time.Until(due)) {
			return nil
		}
		now := time.Now()
		if stopped = stopped || now.Sub(due) > stoppedAfter; now.Unix() == last.Unix() {
			continue
		}
		if step = time.Second; s.sample(last, now, stopped) > 0 {
			step = watchEvery
		}
		last, stopped = now, false
	}
}

// sample records the time between two calls in each room's timeline, and publishes this node's counts. It returns the number of rooms.
func (s *service) sample(last, now time.Time, stopped bool) int {
	samples, overloaded := s.host.Rooms.SampleAudio(now)
	counts := make(map[rotunda.RoomID]map[string]int, len(samples))
	self, _ := s.member(s.host.Config.ID)
	for id := range samples {
		s.scratch = s.observeListeners(now, id, nil, s.scratch)
	}
	s.mu.Lock()
	if overloaded || stopped {
		s.overloadedAt = now
	}
	for id, a := range samples {
		live, second := s.liveRoom(now, id), secondOf(a)
		live.roster.Expire(now)
		second.Absent = second.Absent || self.Health.Isolated && !a.Receives
		second.Overloaded, second.Stopped, live.sampled = overloaded, stopped, now
		live.timeline.Set(last, second)
		for at := now.Add(-time.Second); stopped && at.After(last) && now.Sub(at) < 2*time.Minute; at = at.Add(-time.Second) {
			live.timeline.Set(at, quality.Second{Stopped: true})
		}
		if stopped { // the node has missed its speakers' packets itself
			a.UplinkLost, a.UplinkStalled = 0, 0
		}
		counts[id] = live.counts(now, a)
	}
	maps.DeleteFunc(s.live, func(_ rotunda.RoomID, live *liveRoom) bool { return now.Sub(live.sampled) > liveLife })
	affected := s.quota.Affected(now)
	s.mu.Unlock()
	s.host.Metrics.Playback.Affected.Set(float64(affected))
	for id, c := range counts {
		s.host.Rooms.SetCounts(id, c)
	}
	return len(samples)
}

// wasOverloaded reports whether the node has recently delayed or dropped packets itself, or has had no CPU time.
func (s *service) wasOverloaded(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return now.Sub(s.overloadedAt) < overloadLife
}

func secondOf(a rooms.AudioSample) quality.Second {
	return quality.Second{
		Receives: a.Receives, Speech: a.Speech, Gaps: a.Gaps, Absent: a.Absent, UplinkPoor: a.PoorUplink,
		UplinkLost:    min(time.Duration(a.Counts[countLost])*time.Millisecond, time.Second),
		UplinkStalled: time.Duration(a.Counts[countStalled]) * time.Millisecond,
	}
}

// counts returns this node's part of a room's counts. It omits zeros, and is nil if all are.
func (r *liveRoom) counts(now time.Time, a rooms.AudioSample) (counts map[string]int) {
	if len(r.reporters) == 0 && a.UplinkLost == 0 && a.UplinkStalled == 0 {
		return nil
	}
	sums := map[string]float64{}
	for who, each := range r.reporters {
		if now.Sub(each.at) > reporterLife || each.cause == quality.Unknown && !each.blocked { // the latter fits no count
			delete(r.reporters, who)
			continue
		}
		switch sums[countListeners] += each.weight; {
		case each.blocked:
			sums[countBlocked] += each.weight
		case each.cause == quality.Speaker:
			sums[countSpeaker] += each.weight
		case each.cause.OfMesh():
			sums[countMesh] += each.weight
		case each.cause == quality.Network:
			sums[countNetwork] += each.weight
		}
	}
	present := min(1, float64(a.Listeners)/max(1, sums[countListeners])) // some reporters may have left
	counts = map[string]int{countLost: int(a.UplinkLost.Milliseconds()), countStalled: int(a.UplinkStalled.Milliseconds())}
	for name, sum := range sums {
		counts[name] = int(math.Round(sum * present))
	}
	maps.DeleteFunc(counts, func(_ string, n int) bool { return n <= 0 })
	return counts
}
