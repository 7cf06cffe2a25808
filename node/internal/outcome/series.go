package outcome

import (
	"cmp"
	"time"
)

// series counts the successes and failures in each second of the window.
type series struct {
	origin  time.Time // of the first attempt
	buckets [window / time.Second]struct {
		second            int64 // since origin
		failed, succeeded int
	}
}

func (s *series) add(now time.Time, failed bool) {
	s.origin = cmp.Or(s.origin, now)
	second := s.second(now)
	b := &s.buckets[second%int64(len(s.buckets))]
	if b.second != second {
		b.second, b.failed, b.succeeded = second, 0, 0
	}
	if failed {
		b.failed++
	} else {
		b.succeeded++
	}
}

func (s *series) second(now time.Time) int64 { return int64(max(0, now.Sub(s.origin)) / time.Second) }

// sum returns the counts in the window, and whether most attempts have failed over some time.
func (s *series) sum(now time.Time) (failed, succeeded int, failing bool) {
	second := s.second(now)
	first, last := second, int64(0)
	for _, b := range s.buckets {
		if age := second - b.second; age < 0 || age >= int64(len(s.buckets)) {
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
