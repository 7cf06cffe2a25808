package store

import (
	"testing"
	"time"

	"rotunda/control/room"
)

// A cut's length is what the file gains when the cut is undone, not the time that passed in the room.
func TestCutLengthIsWhatUndoRestores(t *testing.T) {
	m := newMesh(t, "a")
	m.recordTone("a", 1, 440, 0, 3)
	m.recordTone("a", 1, 440, 9, 12)
	m.logged.TrimStart = began.Add(time.Second)
	index := func(cuts room.Cuts) Index {
		m.logged.Cuts = cuts
		i, _, err := m.stores["a"].Index(t.Context(), testRoom, "")
		must(t, err)
		return i
	}
	for name, cuts := range map[string]room.Cuts{
		"in speech":          {cutAt(1500, 2500)},
		"across a silence":   {cutAt(2000, 10000)},
		"around another cut": {cutAt(1200, 2800), cutAt(1600, 2200)},
		"across the trim":    {cutAt(0, 2000)},
	} {
		with, without := index(cuts), index(cuts[1:])
		got, want := with.Cuts[0].Length, without.Length-with.Length
		if (got-want).Abs() > 50*time.Millisecond || want < time.Second/2 {
			t.Errorf("%s: the cut's length is %v, but undoing it restores %v", name, got, want)
		}
	}
}
