package link

// SetRevision makes the endpoint behave like one of an older release. Call it before there are links.
func (e *Endpoint) SetRevision(revision uint8) { e.revision = revision }

// RingMax is the number of frames that wait for a peer at most.
const RingMax = ringMax
