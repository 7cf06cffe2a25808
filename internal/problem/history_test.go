package problem

import (
	"slices"
	"testing"
	"time"
)

func TestEndedProblemIsKeptForAnHour(t *testing.T) {
	var l List
	text, at := "3s behind", time.Unix(1e9, 0).UTC()
	l.RegisterOne(Clock, func() string { return text })
	if got := l.Ended(at, l.Observe(at)); got != nil {
		t.Errorf("while the problem lasts: got %v, want none", got)
	}
	text = ""
	later := at.Add(59 * time.Minute)
	if got, want := l.Ended(later, l.Observe(later)), []Past{{Clock, "3s behind", at}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := l.Ended(at.Add(time.Hour), nil); got != nil {
		t.Errorf("after an hour: got %v, want none", got)
	}
}
