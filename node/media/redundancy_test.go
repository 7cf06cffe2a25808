package media

import (
	"testing"
	"testing/synctest"
	"time"

	"rotunda/node/media/srtp"
)

// All of a large room lose packets at once. They are helped little by little, as long as the shard has time for it; when it cannot keep up, nobody
// is, for then it is the shard that loses them; and afterwards they are helped again.
func TestAllLosePackets(t *testing.T) { synctest.Test(t, testAllLosePackets) }

func testAllLosePackets(t *testing.T) {
	s, w := still(t, nil, 1)
	r := s.Room()
	for range 3 * budgetMin {
		join(t, s, w, r, offered(), srtp.GCM).n.lossy.Store(true)
	}
	for range threeFrom {
		if _, _, err := s.Play(t.Context(), r, offered()); err != nil {
			t.Fatal(err)
		}
	}
	w.silent = true
	i := 0
	helped := func() int {
		for range 6 { // to the next group
			r.Program(time.Now(), speech(i))
			s.work()
			i++
		}
		return r.taken(redundant)
	}
	if got := helped(); got != budgetMin {
		t.Errorf("%d are helped at first, want %d", got, budgetMin)
	}
	for _, c := range []struct {
		what     string
		busy     float64
		full     bool
		sessions int
		want     int
	}{
		{"a second", .5, false, 0, 2 * budgetMin},
		{"no time for more", .8, false, 0, 2 * budgetMin},
		{"the shard cannot keep up", 1, true, 0, 0},
		{"it still cannot", 1, true, 0, 0},
		{"it can, and no more", .8, false, 0, 0},
		{"there is time again", .3, false, 0, budgetMin},
		{"a large shard", .3, false, 2 * budgetMin * budgetShare, 3 * budgetMin},
	} {
		s.shards[0].budget.renew(c.sessions, c.busy, c.full)
		if got, merged := helped(), r.taken(mergedFrames); got != c.want || got+merged != 3*budgetMin {
			t.Errorf("%s: %d are helped and %d are not, want %d of %d", c.what, got, merged, c.want, 3*budgetMin)
		}
	}
}
