package caption

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"rotunda"
)

const (
	// CaptionerLag is how far a captioner may be behind the speech without saying so.
	CaptionerLag = 10 * time.Second
	// pauseMax is the longest pause within a span of speech.
	pauseMax = 500 * time.Millisecond
	spansMax = 512
)

// Activity records who spoke when, in order to attribute lines that name no speaker. The zero value is empty.
type Activity struct{ spans []span }

type span struct {
	user       rotunda.UserID
	start, end time.Time
}

// Add records that u spoke in the frame at time now.
func (a *Activity) Add(u rotunda.UserID, now time.Time) {
	for i := len(a.spans) - 1; i >= max(0, len(a.spans)-2*rotunda.SourcesMax); i-- {
		if s := &a.spans[i]; s.user == u && now.Sub(s.end) <= pauseMax {
			s.end = now
			return
		}
	}
	if len(a.spans) == spansMax {
		a.spans = slices.Delete(a.spans, 0, 1)
	}
	a.spans = append(a.spans, span{u, now.Add(-rotunda.FrameDuration), now})
}

// Speakers returns the users whose speech a line from start to end may contain, the most likely speaker first. That is
// the user who spoke longest in the interval or, if nobody did, the last one before it.
func (a *Activity) Speakers(start, end time.Time) []rotunda.UserID {
	type share struct {
		overlap time.Duration
		last    time.Time
	}
	shares := map[rotunda.UserID]share{}
	for _, s := range a.spans {
		if s.start.After(end) || s.end.Before(start.Add(-CaptionerLag)) {
			continue
		}
		overlap := min(s.end.Sub(start), end.Sub(start)) - max(s.start.Sub(start), 0)
		shares[s.user] = share{shares[s.user].overlap + max(overlap, 0), s.end}
	}
	return slices.SortedFunc(maps.Keys(shares), func(u, v rotunda.UserID) int {
		return cmp.Or(cmp.Compare(shares[v].overlap, shares[u].overlap), shares[v].last.Compare(shares[u].last), cmp.Compare(u, v))
	})
}
