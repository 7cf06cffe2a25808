package outcome

import (
	"cmp"
	"time"
)

// series counts the successes and failures in each second of the window.
type series [window / time.Second]struct {
	second            int64
	failed, succeeded int
}

func (s *series) add(now time.Time, failed bool) {
	b := &s[now.Unix()%int64(len(s))]
	if b.second != now.Unix() {
		b.second, b.failed, b.succeeded = now.Unix(), 0, 0
	}
	if failed {
		b.failed++
	} else {
		b.succeeded++
	}
}

// sum returns the counts in the window, and whether most attempts have failed over some time.
func (s *series) sum(now time.Time) (failed, succeeded int, failing bool) {
	first, last := now.Unix(), int64(0)
	for _, b := range s {
		if age := now.Unix() - b.second; age < 0 || age >= int64(len(s)) {
			continue
		}
		if failed, succeeded = failed+b.failed, succeeded+b.succeeded; b.failed > 0 {
			first, last = min(first, b.second), max(last, b.second)
		}
	}
	return failed, succeeded, failed >= failuresMin && failed > succeeded && last-first >= int64(seriesMin.Seconds())
}

// sustained tracks how long a condition has held.
type sustained struct{ since time.Time }

// update reports whether the condition has held for sustainedMin.
func (l *sustained) update(now time.Time, holds bool) bool {
	if l.since = cmp.Or(l.since, now); !holds {
		l.since = time.Time{}
	}
	return holds && now.Sub(l.since) >= sustainedMin
}
