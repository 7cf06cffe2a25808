package rooms

import (
	"testing"
	"time"

	"rotunda"
)

// Recording starts two seconds after it was announced, even if the wall clock is stepped.
func TestRecordingStart(t *testing.T) {
	noon := time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)
	const s = time.Second
	for _, c := range []struct {
		name                     string
		logged, mesh, room, want time.Duration // offsets from noon
	}{
		{"no step", 2 * s, 0, 0, 2 * s},
		{"a standby joins later", 2 * s, 60 * s, 60 * s, 2 * s},
		{"announced after a step back", -18 * s, -20 * s, 0, 2 * s},
		{"a standby joins after a step back", 2 * s, -15 * s, -15 * s, -13 * s},
	} {
		var start recordingStart
		for _, step := range []time.Duration{0, -time.Minute} { // a later step changes nothing
			if got := start.update(noon.Add(c.logged), noon.Add(c.mesh+step), noon.Add(c.room)).Sub(noon); got != c.want {
				t.Errorf("%s, step %v: starts at %v, want %v", c.name, step, got, c.want)
			}
		}
	}
}

// After the clock was stepped back, a room's time continues from where it was.
func TestRoomTimeAfterAStepBack(t *testing.T) {
	t.Parallel()
	r, now := startNode(t).open("Stepped"), time.Now()
	before := now.Round(0).Add(20 * time.Second) // what the clock showed before the step
	r.timeline.lead(before, now.Sub(r.timeline.origin))
	if got := r.timeline.at(now.Add(time.Second)).Sub(before); got != time.Second {
		t.Errorf("one second after the step, the room's time has advanced by %v, want 1s", got)
	}
}

// A frame that is repaired after a step of the clock is stamped between its neighbors.
func TestRepairedFrameKeepsItsTime(t *testing.T) {
	const step, firstAfterStep = time.Hour, 4
	start := time.Now()
	for _, order := range [][]rotunda.Seq{{1, 3, 4, 5, 2}, {1, 3, 2, 4, 5}, {1, 3, 5, 2, 4}} {
		var s stamper
		for i, seq := range order {
			now, spoken := start.Add(time.Duration(i+2)*rotunda.FrameDuration), start.Add(time.Duration(seq)*rotunda.FrameDuration)
			room, want := now.Round(0), spoken.Round(0)
			if i >= 2 {
				room = room.Add(step)
			}
			if seq >= firstAfterStep {
				want = want.Add(step)
			}
			if got := s.stamp(reading{now, room, seq}, spoken); got.Sub(want).Abs() > time.Millisecond {
				t.Errorf("order %v: frame %d is stamped %v after its time", order, seq, got.Sub(want))
			}
		}
	}
}
