package whip

import (
	"fmt"
	"time"
)

// PositionHeader tells a listener their position among those who wait for a place on the node.
const PositionHeader = "Rotunda-Position"

// Waiting is an error of Open that tells a listener to wait for a place on this node.
type Waiting struct {
	Position int           // counted from 1; 0 if too many are waiting
	Retry    time.Duration // when to ask again
	Why      error         // ErrFull, or a Redirect that the client must not follow
}

func (w *Waiting) Error() string {
	if w.Position == 0 {
		return w.Why.Error()
	}
	return fmt.Sprintf("number %d in line: %v", w.Position, w.Why)
}

// Unwrap returns w.Why.
func (w *Waiting) Unwrap() error { return w.Why }
