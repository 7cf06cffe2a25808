package rooms

import (
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/cascade/plan"
	"rotunda/control/room"
	"rotunda/internal/health"
	"rotunda/node/rooms/desired"
)

// silentAfter is how long listeners must wait for the program before they count as silent. A home sends a frame every
// 400 ms even if nobody speaks, so a quiet room does not count. A failover takes less than this.
const silentAfter = 5 * time.Second

// silence measures how long a room's listeners on this node have waited for the program. The wait belongs to the room
// rather than to a session, because clients reconnect when they receive nothing. Time without listeners does not count.
type silence struct {
	measured  time.Time     // time of the previous measurement
	waited    time.Duration // since the last frame
	listeners int           // how many are silent; 0 while waited is less than silentAfter
}

// measure updates the wait, given the arrival time of the last frame and the current number of listeners. It returns
// the silence per listener that no earlier call has returned.
func (s *silence) measure(now, lastFrame time.Time, listeners int) (added time.Duration) {
	previous, before := s.measured, s.waited
	s.measured, s.listeners = now, 0
	switch {
	case previous.IsZero(), lastFrame.After(previous):
		s.waited = 0
		return 0
	case listeners == 0:
		return 0
	}
	if s.waited += now.Sub(previous); s.waited < silentAfter {
		return 0
	}
	if s.listeners = listeners; before < silentAfter {
		return s.waited
	}
	return s.waited - before
}

// MeasureSilence updates the metrics of silence, and returns the number of listeners whose live room does not reach this
// node, in total and by the room's home. Call it about once a second.
func (rs *Rooms) MeasureSilence(now time.Time) (silent int, byHome map[rotunda.NodeID]int) {
	rs.mu.Lock()
	servers := slices.Collect(maps.Values(rs.served))
	rs.mu.Unlock()
	byHome = map[rotunda.NodeID]int{}
	partition := rs.lastingPartition()
	for _, r := range servers {
		if listeners, home := r.measureSilence(now, partition); listeners > 0 {
			silent += listeners
			byHome[home] += listeners
		}
	}
	rs.cfg.Metrics.SilentListeners.Set(float64(silent))
	return silent, byHome
}

// lastingPartition describes the current partition. Unlike the monitor's view, it does not lapse when gossip drops the
// dead members.
func (rs *Rooms) lastingPartition() plan.Partition {
	if rs.cfg.Members == nil {
		return rs.cfg.partition()
	}
	p := plan.Partition{Unreachable: map[rotunda.NodeID]plan.Probe{}}
	for _, m := range rs.cfg.Members() {
		if m.ID == rs.cfg.Node {
			p.Isolated = m.Health.Isolated
		} else if !health.Reachable(m) {
			p.Unreachable[m.ID] = plan.Silent
		}
	}
	return p
}

func (r *server) measureSilence(now time.Time, partition plan.Partition) (silent int, home rotunda.NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	listeners, lastAudio := r.receivers.waiting(r.wait.measured)
	switch {
	case r.state == nil || r.state.Phase != room.Live:
		listeners = 0
	case r.unmixed, partition.Isolated:
		if stranded := strandedListeners(desiredRoom(r.state), partition, r.receivers.users()); stranded > 0 {
			listeners, lastAudio = stranded, time.Time{}
		} else if r.unmixed {
			lastAudio = now
		}
	}
	added := r.wait.measure(now, lastAudio, listeners)
	if r.wait.listeners == 0 {
		return 0, ""
	}
	r.cfg.Metrics.Silence.Add(added.Seconds() * float64(listeners))
	for _, p := range *r.receivers.players.load() {
		if !p.silentJoin && p.joined.After(p.delivery.lastFrame()) && p.hears() == desired.Mixed {
			p.silentJoin = true
			r.cfg.Metrics.SilentJoins.Inc()
		}
	}
	return listeners, r.state.Home
}

// strandedListeners returns the number of listeners if there are unmuted speakers and none is reachable, and otherwise 0.
// Such listeners hear nothing, even if a standby on their side of the partition sends them an empty program.
func strandedListeners(v desired.Room, p plan.Partition, players []rotunda.UserID) (listeners int) {
	unmuted := slices.DeleteFunc(slices.Clone(v.Speakers), func(s desired.Speaker) bool { return s.Muted || s.Language != "" })
	if len(unmuted) == 0 || slices.ContainsFunc(unmuted, func(s desired.Speaker) bool { return p.Reaches(s.Node) }) {
		return 0
	}
	for _, u := range players {
		if v.Hears(u) == desired.Mixed {
			listeners++
		}
	}
	return listeners
}

// silentListeners returns the result of the last measurement.
func (r *server) silentListeners() (listeners int, waited time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.wait.listeners == 0 {
		return 0, 0
	}
	return r.wait.listeners, r.wait.waited
}

// waiting returns the number of listeners whose program has had no frame after since. If there are none, it returns when
// the last frame of any program arrived. The caller holds server.mu.
func (a *receivers) waiting(since time.Time) (listeners int, lastFrame time.Time) {
	for _, d := range *a.deliveries.Load() {
		if arrived := d.lastFrame(); !arrived.After(since) {
			listeners += d.listeners
		} else if arrived.After(lastFrame) {
			lastFrame = arrived
		}
	}
	if listeners > 0 {
		return listeners, time.Time{}
	}
	return 0, lastFrame
}

// lastFrame returns when the last frame of the program arrived, or the zero time if none has.
func (d *delivery) lastFrame() time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.arrived
}
