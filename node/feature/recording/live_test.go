package recording

import (
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/room"
)

// A new home can record interpretation at once if every past speaker has consented for a while.
func TestLateRecorderAssumesPastSpeakers(t *testing.T) {
	s, start := room.New("r"), time.Unix(1e9, 0)
	for _, e := range []room.Event{
		{Body: room.EventCreated{User: "ada", SSRC: 1}}, {Body: room.EventLanguageAdded{Language: "es"}}, {Body: room.EventRecording{}},
		{Body: room.EventApproved{User: "bob", SSRC: 2}}, {Body: room.EventPublished{User: "bob", Epoch: 1}},
		{Body: room.EventRole{User: "bob", Role: rotunda.Listener}},
	} {
		e.At = start
		s.Apply(e)
	}
	check := func(after time.Duration, uncertain bool) {
		t.Helper()
		if got := recordingStage(start.Add(after), s); got.Uncertain != uncertain || !slices.Equal(got.Missed, []rotunda.SSRC{2}) {
			t.Errorf("after %v: %+v, want Missed [2] and Uncertain %t", after, got, uncertain)
		}
	}
	check(time.Minute, true)
	s.Apply(room.Event{At: start.Add(time.Minute), Body: room.EventRecordAgreed{User: "bob"}})
	check(2*time.Minute, true)
	check(4*time.Minute, false)
}
