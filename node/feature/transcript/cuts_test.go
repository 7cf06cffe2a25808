package transcript

import (
	"testing"
	"time"

	"rotunda"
	"rotunda/control/room"
)

func TestCuesOmitWhatMayHaveBeenCut(t *testing.T) {
	timeline := Timeline{
		Position: func(at time.Time) time.Duration { return at.Sub(time.Unix(0, 0)) }, Length: time.Minute,
		Cuts: room.Cuts{{From: time.Unix(20, 0), Until: time.Unix(22, 0)}},
	}
	for _, c := range []struct {
		start, end      int64
		estimated, kept bool
	}{{15, 20, false, true}, {10, 21, false, false}, {21, 21, false, false}, {22, 25, false, true}, {31, 33, true, false}, {32, 34, true, true}} {
		cues := timeline.Cues([]Line{{Start: c.start * 1000, End: c.end * 1000, Estimated: c.estimated}}, func(rotunda.UserID) string { return "" })
		if (len(cues) == 1) != c.kept {
			t.Errorf("%+v: got %d cues", c, len(cues))
		}
	}
}
