package room

import (
	"testing"
	"time"
)

func TestRecordingDuration(t *testing.T) {
	st := newSeriesTest(t, "a", Weekly, Create{Record: true})
	check := func(what string, want Seconds, pending bool) {
		t.Helper()
		if v := st.s.Summary(); v.Duration != want || v.DurationPending != pending {
			t.Errorf("%s: duration = %d, pending = %t; want %d, %t", what, v.Duration, v.DurationPending, want, pending)
		}
	}
	measure := func(d Seconds, seq uint64) []Event {
		return st.do(Actor{System: true}, MarkRecordingReady{Duration: d, Seq: seq})
	}
	st.do(who("ada"), Start{})
	st.do(who("ada"), End{})
	measure(600, st.s.Seq)
	st.do(who("ada"), EditRecording{Access: new(AccessPublic)})
	if events := measure(599, st.s.Seq); len(events) > 0 {
		t.Errorf("a second measurement caused %v", events)
	}
	check("published", 600, false)
	before := st.s.Seq
	st.do(who("ada"), EditRecording{Begins: new(st.now.Add(time.Minute))})
	measure(600, before)
	check("trimmed during a measurement", 0, true)
	if events := measure(540, st.s.Seq); len(events) != 1 || !events[0].Is[EventRecordMeasured]() {
		t.Errorf("measuring again caused %v", events)
	}
	check("measured again", 540, false)
}
