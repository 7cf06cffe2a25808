package source

import (
	"testing"
	"time"
)

func TestPacer(t *testing.T) {
	start := time.Unix(1000, 0)
	at := func(ms int) time.Time { return start.Add(time.Duration(ms) * time.Millisecond) }
	var p pacer
	for _, step := range []struct {
		now  int // ms since the start
		wait int
		why  string
	}{
		{0, 0, "the first goes at once"},
		{0, 20, "the second 20 ms later"},
		{25, 15, "5 ms late: counted from the start, not from now"},
		{60, 0, "on time"},
		{130, 0, "50 ms late: catch up"},
		{130, 0, "still 30 ms late"},
		{130, 0, "10 ms late"},
		{130, 10, "caught up"},
		{1000, 0, "after a sleep, the lost time is skipped"},
		{1000, 20, "and not sent all at once"},
	} {
		if got := p.wait(at(step.now), 20*time.Millisecond); got != time.Duration(step.wait)*time.Millisecond {
			t.Errorf("at %d ms: wait = %v, want %d ms (%s)", step.now, got, step.wait, step.why)
		}
	}
}
