package sink

import (
	"encoding/json"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/rtc"
	"rotunda/control/room"
)

// reports is a SenderClock that maps timestamp 0 to a fixed time.
type reports struct {
	at    time.Time
	known bool
}

func (r *reports) SenderClock(int) (time.Time, uint32, bool) { return r.at, 0, r.known }

// A packet's age is measured from the capture time that the sender reports for its timestamp.
func TestAge(t *testing.T) {
	start := time.Unix(1000, 0)
	e, err := New(Options{})
	if err != nil {
		t.Fatal(err)
	}
	sender := &reports{at: start}
	session := e.AddSession(sender)
	for i := range 100 {
		ts := uint32(i * rotunda.FrameTicks)
		sender.known = i >= 50
		e.Receive(session, rtc.Received{Sequence: uint16(i), Timestamp: ts, Payload: []byte{15 << 3}, Arrival: start.Add(time.Duration(i)*rotunda.FrameDuration + 80*time.Millisecond)})
	}
	s := e.Finish(start, start.Add(2*time.Second))
	if s.Age.P50 == nil || *s.Age.P50 != 80 || *s.Age.P99 != 80 || e.tally.ages.count != 50 {
		t.Errorf("ages %v, %v of %d, want 80 ms of the 50 packets after the first report", deref(s.Age.P50), deref(s.Age.P99), e.tally.ages.count)
	}
	if s.Join == nil || *s.Join != 80 || s.Expected != 100 {
		t.Errorf("summary %v, want 100 packets, the first after 80 ms", s)
	}
}

func TestOutagesAreGaps(t *testing.T) {
	start := time.Unix(1000, 0)
	for name, c := range map[string]struct {
		arrivals       []int // of silent 20 ms packets, in ms
		stopped, gapMs int
	}{
		"silent room":    {[]int{100, 500, 900}, 1200, 0},
		"nothing":        {nil, 57_000, 57_000},
		"a stale packet": {[]int{100}, 3100, 3000},
		"until the end":  {[]int{100, 120}, 57_120, 57_000},
		"in the middle":  {[]int{100, 9100, 9120}, 9200, 9000},
		"a late speaker": {[]int{9000, 9020}, 9100, 0},
	} {
		e, err := New(Options{})
		if err != nil {
			t.Fatal(err)
		}
		session := e.AddSession(&reports{})
		for i, ms := range c.arrivals {
			e.Receive(session, rtc.Received{Sequence: uint16(i), Timestamp: uint32(ms * 48), Payload: []byte{15 << 3}, Arrival: start.Add(time.Duration(ms) * time.Millisecond)})
		}
		s := e.Finish(start, start.Add(time.Duration(c.stopped)*time.Millisecond))
		if int(s.LongestGap) != c.gapMs || int(s.AudioSeconds*1000+.5) != 20*len(c.arrivals) || int(s.Seconds*1000+.5) != c.stopped || e.Empty() != (len(c.arrivals) < 2) {
			t.Errorf("%s: summary %q, empty %v; want a gap of %d ms", name, s, e.Empty(), c.gapMs)
		}
	}
}

func TestMeterLine(t *testing.T) {
	e := &Sink{tally: *play(append(steady(0, 0, 0, 10), steady(11, 11, 220, 89)...)), level: 23, sources: rotunda.SourcesOf(7, 9)}
	var v struct {
		Participants map[string]any `json:"participants"`
	}
	v.Participants = map[string]any{"a": map[string]any{"name": "Ada\x1b", "ssrc": 7}, "b": map[string]any{"ssrc": 9}}
	if got, want := meterLine(e, view(t, v)), "█████████████·······  -23 dB  lost 1.0 %  late 0  Ada\ufffd, b"; got != want {
		t.Errorf("meterLine = %q, want %q", got, want)
	}
}

// view converts a value to a room.View through JSON.
func view(t *testing.T, what any) (v room.View) {
	t.Helper()
	data, err := json.Marshal(what)
	if err == nil {
		err = json.Unmarshal(data, &v)
	}
	if err != nil {
		t.Fatal(err)
	}
	return v
}
