package rooms

import (
	"maps"
	"slices"

	"rotunda/control/room"
)

// BufferAtHomes makes this node buffer the programs that it mixes for listeners at other nodes. A listener whose node is cut off from
// the cascade can then catch up here. Half of the buffers are reserved for rooms with local listeners. Call it about once a second.
func (rs *Rooms) BufferAtHomes() {
	rs.mu.Lock()
	servers := slices.Collect(maps.Values(rs.served))
	rs.mu.Unlock()
	for _, r := range servers {
		d := r.receivers.floor
		r.mu.Lock()
		wanted := r.state != nil && !r.closed && r.state.Phase == room.Live && r.state.Home == rs.cfg.Node && d.listeners == 0
		r.mu.Unlock()
		if !wanted || d.rewind.budget == nil || d.rewind.budget.Load() < rewindRoomsMax/2 {
			continue
		}
		if sum, _ := r.audience.Summary(); sum.Listeners > 0 {
			r.keepProgram(d, keepForStream)
		}
	}
}
