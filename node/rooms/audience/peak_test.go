package audience

import (
	"testing"
	"testing/synctest"
	"time"

	"rotunda/node/rooms/presence"
)

func TestAMovingListenerCountsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := roomWithFollowers(0, 0)
		both, _ := r.summarize(time.Now(), playing("bob", "cyd"))
		other, _ := roomWithFollowers(0, 0).summarize(time.Now(), playing("bob"))
		other.Listeners++ // an anonymous listener
		r.receive(MergeAggregates([][]byte{both.Encode(), other.Encode()}))
		time.Sleep(time.Minute) // the old node has not noticed that Bob is gone
		if sum, _ := r.Summary(); sum.Listeners != 3 || len(sum.Roster) != 2 || r.Peak() != 3 {
			t.Errorf("%d listeners, %d in the sample and a peak of %d, want 3, 2 and 3", sum.Listeners, len(sum.Roster), r.Peak())
		}
	})
}

func TestPeakOutsideTheSample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := roomWithFollowers(0, 0)
		for _, step := range []struct {
			name            string
			listeners, peak int
			lasts           time.Duration
		}{
			{"a steady audience", 1000, 1000, peakHold},
			{"a drain moves 300", 1300, 1000, 2 * time.Second},
			{"after the drain", 1000, 1000, time.Minute},
			{"more arrive", 1200, 1000, 3 * time.Second},
			{"some of them stay", 1100, 1100, 2 * time.Second},
			{"all leave", 0, 1100, time.Minute},
		} {
			r.receive(presence.Summary{Listeners: step.listeners}.Encode())
			if time.Sleep(step.lasts); r.Peak() != step.peak {
				t.Errorf("%s: the peak is %d, want %d", step.name, r.Peak(), step.peak)
			}
		}
	})
}
