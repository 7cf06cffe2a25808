package sink

import (
	"encoding/json"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/client/rtc"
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
	s := e.Finish(start)
	if s.Age.P50 == nil || *s.Age.P50 != 80 || *s.Age.P99 != 80 || e.tally.ages.count != 50 {
		t.Errorf("ages %v, %v of %d, want 80 ms of the 50 packets after the first report", deref(s.Age.P50), deref(s.Age.P99), e.tally.ages.count)
	}
	if s.Join == nil || *s.Join != 80 || s.Expected != 100 {
		t.Errorf("summary %v, want 100 packets, the first after 80 ms", s)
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
