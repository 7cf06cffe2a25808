package webhook

import (
	"errors"
	"time"

	"rotunda"
	"rotunda/control/delivery"
	"rotunda/control/eventlog"
	"rotunda/internal/jobstatus"
	"rotunda/node/feature/webhook/queue"
)

// Stream is the name of the webhook stream in the control log. It cannot collide with a room ID, which has only letters
// and digits.
const Stream rotunda.RoomID = "_webhooks"

const retryWait = 100 * time.Millisecond

// errNoChange means that a write is unnecessary in the current state.
var errNoChange = errors.New("the write is no longer needed")

// store is this node's replica of the webhook stream.
type store = delivery.Store[queue.State, queue.Entry]

func newStore(log eventlog.Log, now func() time.Time, jobs *jobstatus.Board, report func(error)) *store {
	return delivery.NewStore(delivery.StoreConfig[queue.State, queue.Entry]{
		Log: log, Stream: Stream, New: queue.NewState, Apply: (*queue.State).Apply, Now: now, Report: report, Jobs: jobs,
		Valid: func(s *queue.State) bool { return s.Endpoints != nil && s.Shards != nil },
		Stamp: func(e *queue.Entry, at time.Time) { e.At = at },
	})
}
