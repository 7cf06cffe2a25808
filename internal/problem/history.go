package problem

import (
	"slices"
	"time"
)

// A List keeps an ended problem for HistoryLength.
const HistoryLength = time.Hour

// Past is a problem that has ended.
type Past struct {
	Kind  Kind      `json:"kind" example:"clock" doc:"A stable identifier, as in the metric rotunda_problems."`
	Text  string    `json:"text" example:"this node's clock is 3s behind the other nodes" doc:"The last text of the problem."`
	Until time.Time `json:"until" example:"2026-11-23T11:55:00Z" doc:"When the problem was last observed."`
}

// Observe returns the current problems, and records the first of each kind for Ended. Call it periodically.
func (l *List) Observe(now time.Time) []Problem {
	all := l.All()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last == nil {
		l.last = map[Kind]Past{}
	}
	for i, p := range all {
		if i == 0 || all[i-1].Kind != p.Kind {
			l.last[p.Kind] = Past{p.Kind, p.Text, now}
		}
	}
	return all
}

// Ended returns the last problem of each kind that was observed within HistoryLength, except for the kinds in current.
func (l *List) Ended(now time.Time, current []Problem) (ended []Past) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, kind := range Kinds {
		p, ok := l.last[kind]
		if ok && now.Sub(p.Until) < HistoryLength && !slices.ContainsFunc(current, func(c Problem) bool { return c.Kind == kind }) {
			p.Until = p.Until.UTC()
			ended = append(ended, p)
		}
	}
	return ended
}
