package recording

import (
	"testing"
	"time"

	"rotunda/node/feature/recording/store"
	"rotunda/node/webserver/preview"
)

func TestPassageLength(t *testing.T) {
	index := store.Index{Began: time.Unix(1000, 0), Length: 100 * time.Second, Skips: []store.Skip{{At: 40 * time.Second, Length: time.Minute}}}
	for _, c := range []struct{ start, end, want int64 }{
		{1010, 1030, 20}, {1030, 1110, 20}, {1050, 1090, 0}, {1, 1005, 5}, {1150, 1 << 33, 10}, {1, 900, 0}, {2000, 2010, 0},
	} {
		if got := passageLength(index, preview.Passage{Start: time.Unix(c.start, 0), End: time.Unix(c.end, 0)}); got != time.Duration(c.want)*time.Second {
			t.Errorf("the passage from %d to %d lasts %v, want %d s", c.start, c.end, got, c.want)
		}
	}
}
