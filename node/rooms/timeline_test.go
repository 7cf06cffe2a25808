package rooms

import (
	"slices"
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

// Only a repaired frame that precedes a forward step of the clock is dropped. The step follows the second arrival.
func TestFrameRepairedAcrossAStep(t *testing.T) {
	start := time.Now()
	for _, c := range []struct {
		step        time.Duration
		order, want []rotunda.Seq
	}{
		{0, []rotunda.Seq{1, 3, 4, 2}, []rotunda.Seq{1, 3, 4, 2}},
		{stepMin / 2, []rotunda.Seq{1, 3, 4, 2}, []rotunda.Seq{1, 3, 4, 2}},
		{time.Hour, []rotunda.Seq{1, 3, 4, 2}, []rotunda.Seq{1, 3, 4}},
		{time.Hour, []rotunda.Seq{1, 3, 2, 4}, []rotunda.Seq{1, 3, 4}},
		{time.Hour, []rotunda.Seq{1, 3, 5, 2, 4}, []rotunda.Seq{1, 3, 5, 4}},
	} {
		var filter stepFilter
		var got []rotunda.Seq
		for i, seq := range c.order {
			now := start.Add(time.Duration(i) * rotunda.FrameDuration)
			if filter.admits(seq, now, now.Round(0).Add(time.Duration(min(1, i/2))*c.step)) {
				got = append(got, seq)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("step of %v, order %v: admitted %v, want %v", c.step, c.order, got, c.want)
		}
	}
}
