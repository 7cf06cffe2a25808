package media

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/node/media/egress"
)

// Shares of a core that the kernel may take to send packets. Encryption, consent checks and event feeds add about a third to
// them. The rest of the core is for joins, garbage collection and changes in the machine's speed.
const (
	// Above lengthenAbove, packets hold more than usualFramesMax frames. The node shortens them again if the share
	// would then stay below shortenBelow.
	lengthenAbove, shortenBelow = 0.5, 0.45
	// Above sendingMax with the longest packets, the server admits no more listeners.
	sendingMax = 0.6
)

const (
	// capacityMin is the lowest limit for one core. With fewer listeners, there might be no full batches to correct the estimate.
	capacityMin = 1000
	// costSamples is the number of batches whose median is taken. The median ignores those that the scheduler interrupted.
	costSamples = 101
	// costWeight is the inverse weight of the newest median in the running mean.
	costWeight = 4
)

// capacity predicts a core's load during continuous speech from the time that sending a packet takes. The current load cannot
// tell that, because listeners cost little while their room is silent or has not started. Their keepalives take as long to
// send as audio. A capacity is safe for concurrent use.
type capacity struct {
	cost  atomic.Int64 // running mean time to send a packet, in ns; 0: unknown
	extra atomic.Int64 // the sum of all sessions' extraWeight

	mu      sync.Mutex // guards samples
	samples []time.Duration
}

// record adds the time that sending a full batch took.
func (c *capacity) record(took time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.samples) < costSamples {
		c.samples = append(c.samples, took)
	}
}

// evaluate updates the cost if there are enough new samples. Call it about once a second.
func (c *capacity) evaluate() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.samples) < costSamples {
		return
	}
	slices.Sort(c.samples)
	cost, median := c.cost.Load(), int64(c.samples[costSamples/2]/batchLen)
	if c.samples = c.samples[:0]; cost == 0 {
		cost = median
	}
	c.cost.Store(cost + (median-cost)/costWeight)
}

// share returns the share of a core that sending to one listener takes, with the given number of frames in each packet.
func (c *capacity) share(frames int) float64 {
	return float64(c.cost.Load()) / float64(time.Duration(frames)*rotunda.FrameDuration)
}

// listeners returns how many listeners a core can serve, or math.MaxInt32 if that is not known yet.
func (c *capacity) listeners() int {
	return int(max(capacityMin, min(sendingMax/c.share(egress.MergeMax), math.MaxInt32)))
}

// longFrames returns the number of frames per packet that a core's listeners need, or 0 if usualFramesMax is enough. current
// is the number in use.
func (c *capacity) longFrames(listeners, current int) (frames int) {
	for fewer := usualFramesMax; fewer < egress.MergeMax; fewer++ {
		if share := float64(listeners) * c.share(fewer); share > lengthenAbove || fewer < current && share > shortenBelow {
			frames = fewer + 1
		}
	}
	return frames
}

// listenerWeight is the weight of a listener who accepts the longest packets. Every smaller number of frames divides 60.
const listenerWeight = 60 / egress.MergeMax

// extraWeight returns how much more than listenerWeight a session costs, because its offer limits the frames in a packet.
func (n *Session) extraWeight() int64 {
	switch {
	case n.mic != nil:
		return 0
	case n.frames < usualFramesMax: // it receives single frames on a busy node
		return 60 - listenerWeight
	}
	return int64(60/n.frames - listenerWeight)
}

// listenersLimit returns how many listeners the server admits: the configured limit, or fewer if its cores or its bandwidth limit cannot
// serve that many.
func (s *Server) listenersLimit() int {
	served := int64(float64(s.capacity.listeners())*s.cores) - s.capacity.extra.Load()/listenerWeight
	return int(max(0, min(served, s.bandwidth.listeners(), s.listenersMax.Load())))
}
