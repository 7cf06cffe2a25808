package hls

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"rotunda"
	"rotunda/internal/hlswire"
	"rotunda/internal/wait"
	"rotunda/node/feature/hls/stream"
)

const (
	// holdMax is how long a request waits for a future segment. Caches would repeat a 404 after the segment exists.
	holdMax = 3 * time.Second
	// A call may take callTimeout plus callTrips round trips, because it may open a connection. Clients have buffered more than that.
	callTimeout, callTrips = 500 * time.Millisecond, 4
	// failedFor is how long a writer is skipped after a failed call. If no other writer may replace it, it is called again after retryAfter.
	failedFor, retryAfter = 4 * time.Second, 100 * time.Millisecond
	// newest selects a writer's newest segment.
	newest = -1
)

var (
	errNoWriter     = errors.New("no node writes the room's HLS segments")
	errBeforeWriter = errors.New("the segment is older than the writer")
	errNoSegment    = errors.New("the segment has expired, or is not due yet")
)

// mirror holds this node's copies of one node's segments of a room.
type mirror struct {
	*service
	room rotunda.RoomID
	node rotunda.NodeID

	mu       wait.Mutex // guards what follows; held during a call, so that concurrent requests share it
	segments map[int64]*segment
	status   status
	failed   time.Time // of the last call that failed
}

// status is a writer's last reply.
type status struct {
	reply
	due time.Time // of the next segment
}

// answer is the result of asking one writer for a segment.
type answer struct {
	segment *segment // nil after an error
	status  status   // zero if err is errNoWriter
	err     error
}

// fetch returns a segment, and waits for one that is nearly due. It does not call a writer that has failed within skipFor.
func (m *mirror) fetch(ctx context.Context, number int64, skipFor time.Duration) answer {
	for deadline := time.Now().Add(holdMax); ; {
		a := m.load(number, skipFor)
		st := a.status
		due := st.due.Add(time.Duration(number-st.Newest-1) * hlswire.Length)
		switch {
		case a.segment != nil || a.err != nil:
		case number < st.First && number > st.Newest-stream.Kept:
			a.err = errBeforeWriter
		case number <= st.Newest || number > st.Newest+2 || st.Final || due.After(deadline):
			a.err = errNoSegment
		case wait.Sleep(ctx, time.Until(due)):
			continue
		default:
			a.err = ctx.Err()
		}
		return a
	}
}

// insist is like fetch, but repeats failed calls for as long as a request may wait.
func (m *mirror) insist(ctx context.Context, number int64) answer {
	ctx, cancel := context.WithTimeout(ctx, holdMax-callTimeout)
	defer cancel()
	for {
		if a := m.fetch(ctx, number, retryAfter); !errors.Is(a.err, errNoWriter) || !wait.Sleep(ctx, retryAfter) {
			return a
		}
	}
}

// load returns a segment if the writer has it now. It calls the writer only if that has something new.
func (m *mirror) load(number int64, skipFor time.Duration) answer {
	m.mu.Lock()
	defer m.mu.Unlock()
	if found := m.segments[number]; found != nil {
		return answer{found, m.status, nil}
	}
	if time.Since(m.failed) < skipFor {
		return answer{err: errNoWriter}
	}
	var err error
	if !time.Now().Before(m.status.due) || m.status.First <= number && number <= m.status.Newest {
		err = m.call(number)
	}
	if number == newest {
		if number = m.status.Newest; err == nil && m.segments[number] == nil {
			err = m.call(number)
		}
	}
	if err != nil {
		m.failed = time.Now()
		return answer{err: fmt.Errorf("%w: %s: %v", errNoWriter, m.node, err)}
	}
	return answer{m.segments[number], m.status, nil}
}

// call updates the mirror. The caller holds m.mu.
func (m *mirror) call(number int64) error {
	r, err := m.send(call{Room: m.room, Number: number, Reporters: m.reportersOf(m.room)})
	if err != nil {
		return err
	}
	if r.Segment == nil {
		return errors.New("the reply has no segment")
	}
	r.Begins = max(r.Begins, r.First)
	m.status, m.failed = status{r, time.Now().Add(min(max(r.Next, 0), hlswire.Length) + rotunda.FrameDuration)}, time.Time{}
	if r.Final {
		m.status.due = time.Now().Add(hlswire.Length)
	}
	if old := m.segments[r.Segment.Number]; old == nil || r.Segment.betterThan(old) { // the node may have restarted
		m.segments[r.Segment.Number] = r.Segment
	}
	maps.DeleteFunc(m.segments, func(n int64, _ *segment) bool { return n <= r.Newest-stream.Kept || n > r.Newest })
	return nil
}

// send does not use a request's context, because other requests may be waiting for the call.
func (m *mirror) send(c call) (reply, error) {
	ctx, cancel := context.WithTimeout(m.life, callTimeout+callTrips*m.roundTrip(m.node))
	defer cancel()
	if m.node == m.host.Config.ID {
		return m.serveCall(ctx, c)
	}
	return segmentCall.Call(ctx, m.host.Mesh.Call, m.node, c)
}

// roundTripMax is assumed for a node whose distance is unknown.
const roundTripMax = 300 * time.Millisecond

// roundTrip estimates the round trip to a node.
func (sv *service) roundTrip(node rotunda.NodeID) time.Duration {
	if node == sv.host.Config.ID {
		return 0
	}
	for _, m := range sv.host.Mesh.Members() {
		if m.ID == node && m.RoundTrip > 0 {
			return min(m.RoundTrip, roundTripMax)
		}
	}
	return roundTripMax
}
