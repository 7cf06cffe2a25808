package whip

import (
	"fmt"
	"time"
)

// PositionHeader tells a listener their position in this node's line.
const PositionHeader = "Rotunda-Position"

// cdnHeader has the base URL of the CDN through which a listener can hear the room instead of waiting.
const cdnHeader = "Rotunda-CDN"

// Waiting is an error of Open that tells a listener to wait for a place on this node, or to use a CDN.
type Waiting struct {
	CDN      string        // if it is set, the listener is not in line
	Position int           // counted from 1; 0 if too many are waiting
	Retry    time.Duration // when to ask again
	Repeated bool          // the listener was already in line
}

func (w *Waiting) Error() string {
	if w.CDN != "" {
		return "the mesh is full: listen through " + w.CDN
	}
	if w.Position == 0 {
		return "the node is full, and so is its waiting line"
	}
	return fmt.Sprintf("the node is full: you are number %d in line", w.Position)
}

// Unwrap returns ErrFull.
func (w *Waiting) Unwrap() error { return ErrFull }
