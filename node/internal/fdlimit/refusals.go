package fdlimit

import (
	"fmt"
	"sync/atomic"
	"time"
)

// RaiseHint says how to raise the limit.
const RaiseHint = "raise it with LimitNOFILE (systemd), --ulimit nofile (Docker) or ulimit -Hn"

// reportedFor is how long a refused connection is a health problem.
const reportedFor = time.Minute

// Refusals remembers when a connection was last refused. The zero value is ready for concurrent use.
type Refusals struct{ last atomic.Pointer[time.Time] }

// Record records a refusal, and reports whether it begins a problem.
func (r *Refusals) Record() (first bool) {
	last := r.last.Swap(new(time.Now()))
	return last == nil || time.Since(*last) > reportedFor
}

// Problem describes the recent refusals, or returns "" if there are none.
func (r *Refusals) Problem() string {
	if last := r.last.Load(); last == nil || time.Since(*last) > reportedFor {
		return ""
	}
	return fmt.Sprintf("new connections were refused because the limit of %d open files is nearly reached: %s", Limit(), RaiseHint)
}
