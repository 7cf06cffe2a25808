package caption

import (
	"testing"
	"time"
)

func TestCorrectionOfATimedLineIsTimed(t *testing.T) {
	var h History
	p := Post{ID: "1", Language: "en", Text: "High tied.", DurationMs: 900}
	l, _ := h.Compose(p, time.Now())
	h.Add(Entry{Line: l, Timed: h.Timed(p)})
	for id, want := range map[string]bool{"1": true, "2": false} {
		if got := h.Timed(Post{ID: id, Language: "en", Text: "High tide.", DelayMs: 40}); got != want {
			t.Errorf("Timed of line %s = %v, want %v", id, got, want)
		}
	}
}
