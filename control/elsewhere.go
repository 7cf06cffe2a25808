package control

// HasRoomsElsewhere reports whether the log has rooms that this node cannot read because they are restricted to other
// regions.
func (c *Control) HasRoomsElsewhere() bool {
	c.locks.mu.Lock()
	defer c.locks.mu.Unlock()
	return len(c.locks.away) > 0
}
