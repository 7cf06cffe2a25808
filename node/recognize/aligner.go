package recognize

import (
	"sync"
	"time"
)

// An utterance for which a command prints nothing, such as a cough, is skipped once a later utterance exists and either
// limit is exceeded.
const (
	alignBytes   = 3 * Rate * 2    // input written after it; a pipe holds 2 s, so the command has read past it
	alignTimeout = 5 * time.Second // time since it was written
)

// aligner estimates which speech a command's output belongs to, because commands print no times. It assigns each line
// to the oldest utterance that has none.
type aligner struct {
	mu      sync.Mutex // guards all fields
	written int64      // bytes of input so far
	ended   []endedUtterance
	current span // speech of the current utterance that has no line yet
	last    span // of the latest final line
}

type endedUtterance struct {
	span
	written int64     // bytes of input up to its end
	at      time.Time // when its end was written
}

// add records that a chunk is written as size bytes.
func (a *aligner) add(now time.Time, c Chunk, size int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.written += int64(size)
	a.current.add(c)
	if c.Last && !a.current.start.IsZero() {
		a.ended, a.current = append(a.ended, endedUtterance{a.current, a.written, now}), span{}
	}
	for len(a.ended) > 1 || len(a.ended) == 1 && !a.current.start.IsZero() {
		if u := a.ended[0]; a.written-u.written <= alignBytes && now.Sub(u.at) <= alignTimeout {
			break
		}
		a.ended = a.ended[1:]
	}
}

// match returns the speech that a line belongs to. It returns a zero span if there has been no speech.
func (a *aligner) match(final bool) span {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case len(a.ended) > 0 && final:
		a.last, a.ended = a.ended[0].span, a.ended[1:]
	case len(a.ended) > 0:
		return a.ended[0].span
	case a.current.start.IsZero(): // a further line for the same utterance
	case final:
		a.last, a.current = a.current, span{}
	default:
		return a.current
	}
	return a.last
}
