package quality

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

var now = time.Unix(1_800_000_000, 0)

// timeline returns the last two minutes of a room. edit changes the second that began so many seconds into a period of 30 s.
func timeline(edit func(second int, s *Second)) *Timeline {
	t := new(Timeline)
	for i := -90; i < 30; i++ {
		s := Second{Receives: true, Speech: time.Second}
		edit(i, &s)
		t.Set(now.Add(time.Duration(i-30)*time.Second), s)
	}
	return t
}

// during applies a change to the seconds 10 to 19.
func during(change func(*Second)) func(int, *Second) {
	return func(second int, s *Second) {
		if second >= 10 && second < 20 {
			change(s)
		}
	}
}

func TestJudge(t *testing.T) {
	const ms = time.Millisecond
	healthy, pause := func(int, *Second) {}, during(func(s *Second) { s.Speech = 0 })
	concealed := []Span{{StartMs: 10_000, LengthMs: 10_000, ImpairedMs: 2000, MissedMs: 2000}}
	stall := []Span{{Stall: true, StartMs: 10_000, LengthMs: 10_000, ImpairedMs: 10_000, MissedMs: 10_000}}
	for _, c := range []struct {
		name   string
		node   func(int, *Second)
		spans  []Span
		cause  Cause
		missed time.Duration
	}{
		{"healthy", healthy, nil, Good, 0},
		{"a little concealment", healthy, []Span{{LengthMs: 5000, ImpairedMs: 599, MissedMs: 599}}, Good, 599 * ms},
		{"concealment at the limit", healthy, []Span{{LengthMs: 5000, ImpairedMs: 600, MissedMs: 600}}, Network, 600 * ms},
		{"lossy downlink", healthy, concealed, Network, 2 * time.Second},
		{"tunnel", healthy, stall, Network, 10 * time.Second},
		{"tunnel that is replayed", healthy, []Span{{Stall: true, StartMs: 10_000, LengthMs: 10_000, ImpairedMs: 10_000}}, Network, 0},
		{"tunnel in a pause", pause, stall, Good, 0},
		{"lossy cascade", during(func(s *Second) { s.Gaps = 150 * ms }), concealed, Cascade, 2 * time.Second},
		{"gaps that the client has repaired", during(func(s *Second) { s.Gaps = 150 * ms }), nil, Good, 0},
		{"one gap and a lossy downlink", during(func(s *Second) { s.Gaps = 2 * ms }), concealed, Network, 2 * time.Second},
		{"broken cascade", during(func(s *Second) { s.Speech, s.Absent = 0, true }), stall, Cascade, 10 * time.Second},
		{"overloaded node", during(func(s *Second) { s.Overloaded = true }), concealed, Node, 2 * time.Second},
		{"stopped node", during(func(s *Second) { *s = Second{Stopped: true} }), stall, Node, 10 * time.Second},
		{"lossy single speaker", during(func(s *Second) { s.Gaps, s.UplinkLost = 200*ms, 200*ms }), concealed, Speaker, 2 * time.Second},
		{"lossy speaker in a mix", during(func(s *Second) { s.UplinkLost = 200 * ms }), nil, Speaker, 2 * time.Second},
		{"stalled speaker", during(func(s *Second) { s.Speech, s.UplinkStalled = 0, time.Second }), nil, Speaker, 10 * time.Second},
		{"stalled speaker while another speaks", during(func(s *Second) { s.UplinkStalled = time.Second }), nil, Good, 0},
	} {
		v := Judge(now, time.Time{}, Report{PeriodMs: 30_000, Spans: c.spans}, Evidence{Here: timeline(c.node)})
		if v.Cause != c.cause || (v.Missed-c.missed).Abs() > ms {
			t.Errorf("%s: %s with %v missed, want %s with %v", c.name, v.Cause, v.Missed, c.cause, c.missed)
		}
	}
	if v := Judge(now, time.Time{}, Report{PeriodMs: 30_000, SkippedMs: 3000}, Evidence{Here: timeline(pause)}); (v.Missed - 2*time.Second).Abs() > ms {
		t.Errorf("3 s were skipped in a room with a third of pauses: %v missed, want 2s", v.Missed)
	}
	if v := Judge(now, now.Add(-5*time.Second), Report{PeriodMs: 30_000, Spans: stall}, Evidence{}); v.Cause != Good || v.Period != 5*time.Second {
		t.Errorf("a repeated report: %s for %v, want good for 5s", v.Cause, v.Period)
	}
}

func TestACauseNeedsEvidence(t *testing.T) {
	healthy, moved := timeline(func(int, *Second) {}), now.Add(-10*time.Second)
	cutOff := timeline(during(func(s *Second) { s.Speech, s.Absent = 0, true }))
	for name, c := range map[string]struct {
		evidence Evidence
		want     Cause
	}{
		"no measurements":                {Evidence{}, Unknown},
		"the node was not subscribed":    {Evidence{Here: timeline(during(func(s *Second) { *s = Second{} }))}, Unknown},
		"nothing from the previous node": {Evidence{Here: healthy, Moved: moved}, Unknown},
		"a fault here before the move":   {Evidence{Here: cutOff, Moved: moved}, Unknown},
		"the previous node was healthy":  {Evidence{Here: cutOff, Moved: moved, Before: healthy}, Network},
		"the previous node had no audio": {Evidence{Here: healthy, Moved: moved, Before: cutOff}, Cascade},
		"the previous node is cut off":   {Evidence{Here: healthy, Moved: moved, Fault: Cascade}, Cascade},
		"the previous node is down":      {Evidence{Moved: moved, Fault: Node}, Node},
		"it failed after the problem":    {Evidence{Here: healthy, Moved: now, Fault: Node}, Unknown},
		"it failed before the problem":   {Evidence{Here: healthy, Moved: now.Add(-25 * time.Second), Fault: Node}, Network},
	} {
		for _, stall := range []bool{true, false} {
			r := Report{PeriodMs: 30_000, Spans: []Span{{stall, 10_000, 10_000, 5000, 5000}}}
			if got := Judge(now, time.Time{}, r, c.evidence).Cause; got != c.want {
				t.Errorf("%s (stall: %v): %s, want %s", name, stall, got, c.want)
			}
		}
	}
}

func TestRoster(t *testing.T) {
	r, ada, bob, eve := Roster{}, ListenerID{User: "ada"}, ListenerID{User: "bob"}, ListenerID{User: "eve"}
	r.Observe(now, ada, now)
	r.Observe(now, IdentifySession("", "", now), now)
	if r.Find(now, eve, "udp") != nil || r.Find(now, bob, "http") == nil || r.Find(now, eve, "http") != nil || r.Find(now, bob, "http") == nil {
		t.Error("an anonymous HTTP stream must belong to exactly one user")
	}
	end := now.Add(Every)
	if l := r.Find(end, ada, "udp"); l.Count(end, Every) != Every || l.Count(end, Every) != 0 || r.Find(end, ada, "udp") != nil {
		t.Error("exactly one report must count after a session's end")
	}
	if r.Observe(end, ada, end); !r.Find(end, ada, "udp").First.Equal(now) {
		t.Error("a reconnect has reset the start of listening")
	}
	if r.Expire(end.Add(periodMax)); len(r) != 1 {
		t.Errorf("%d listeners remain, want 1", len(r))
	}
}

// A timeline may come from an edge, which is not trusted.
func FuzzTimeline(f *testing.F) {
	want, got := timeline(during(func(s *Second) { s.Absent = true })), new(Timeline)
	text, err := want.MarshalText()
	if err != nil || got.UnmarshalText(text) != nil || *got != *want {
		f.Fatalf("the timeline has changed in transit (%v)", err)
	}
	f.Add(text)
	f.Fuzz(func(t *testing.T, text []byte) {
		e := Evidence{Before: new(Timeline), Moved: now}
		if e.Before.UnmarshalText(text) != nil {
			return
		}
		if v := Judge(now, time.Time{}, Report{PeriodMs: 30_000}, e); v.Missed < 0 || v.Missed > v.Speech || v.Speech > v.Period {
			t.Errorf("Judge = %+v", v)
		}
	})
}

// The first report is delayed by an outage. The second arrives after its client has given up, and the third repeats its period.
func TestLateReportsLoseNothing(t *testing.T) {
	var c Clock
	var v Visit
	stall := func(start, length int) []Span { return []Span{{true, start, length, length, length}} }
	for _, step := range []struct {
		arrives int
		report  Report
	}{
		{18_000, Report{ElapsedMs: 12_000, PeriodMs: 12_000, Spans: stall(10_000, 2000)}},
		{48_000, Report{ElapsedMs: 41_000, PeriodMs: 29_000, Spans: append(stall(0, 6000), stall(28_000, 1000)...)}},
		{50_000, Report{ElapsedMs: 50_000, PeriodMs: 38_000, Spans: append(stall(0, 6000), stall(28_000, 8000)...)}},
	} {
		end, since := c.Place(now.Add(milliseconds(step.arrives)), step.report)
		v.Add(end, step.report, Judge(end, since, step.report, Evidence{}))
	}
	if s := v.Stay; s.Missed != 16 || s.Stalls != 2 || s.Seconds != 50 || !s.From.Equal(now) {
		t.Errorf("%+v, want two stalls of 8 s in 50 s", s)
	}
	var claimed time.Duration
	for i := range 100 {
		end, since := c.Place(now.Add(50*time.Second), Report{ElapsedMs: int64(i+1) * 120_000, PeriodMs: 120_000})
		claimed += end.Sub(since)
	}
	if claimed > lateMax {
		t.Errorf("a client has reported %v while no time has passed", claimed)
	}
}

func TestNoReportBlamesAHealthyMesh(t *testing.T) {
	r, healthy := rand.New(rand.NewPCG(1, 2)), timeline(func(int, *Second) {})
	for range 5000 {
		ms := func() int { return r.IntN(120_001) >> r.IntN(12) }
		report := Report{PeriodMs: ms(), SkippedMs: ms()}
		for range r.IntN(33) {
			report.Spans = append(report.Spans, Span{r.IntN(2) == 0, ms(), ms(), ms(), ms()})
		}
		v := Judge(now, now.Add(-milliseconds(ms())), report, Evidence{Here: healthy})
		if v.Cause != Good && v.Cause != Network || v.Missed < 0 || v.Missed > v.Speech || v.Speech > v.Period || v.Impaired > v.Period {
			t.Fatalf("Judge(%+v) = %+v", report, v)
		}
	}
}

func TestOneAddressCountsForTwoListeners(t *testing.T) {
	var q Quota
	var counted time.Duration
	for second := range 3600 {
		for range 50 {
			counted += q.Take(now.Add(time.Duration(second)*time.Second), 1, Verdict{Cause: Cascade, Period: time.Minute})
		}
	}
	if end := now.Add(time.Hour); counted > 2*time.Hour+2*time.Minute || q.Affected(end) != 1 || q.Affected(end.Add(affectedFor)) != 0 || len(q.addresses) != 0 {
		t.Errorf("an hour of flooding counts for %v, and leaves %d addresses", counted, len(q.addresses))
	}
	for i := range 240 { // two listeners who report at the same moments
		if got := q.Take(now.Add(time.Duration(i/2)*Every), 2, Verdict{Cause: Good, Period: Every}); got != Every {
			t.Fatalf("report %d counts for %v, want %v", i, got, Every)
		}
	}
}

func TestAFloodDoesNotEvictOtherSessions(t *testing.T) {
	var s Store
	entry := func(address uint64, age time.Duration, problems int) *Entry {
		return &Entry{Stay: NodeStay{Until: now.Add(-age)}, Problems: make([]SessionProblem, problems), Address: address}
	}
	s.Put("good", entry(1, time.Hour, 0))
	s.Put("bad", entry(2, 2*time.Hour, 1))
	for i := range 2 * SessionsMax {
		s.Put(fmt.Sprint("flood", i), entry(3, 0, 1))
	}
	if s.Get("good") == nil || s.Get("bad") == nil || len(s.entries) > SessionsMax {
		t.Fatalf("after a flood: good %v, bad %v, %d sessions", s.Get("good"), s.Get("bad"), len(s.entries))
	}
	for i := range 2 * SessionsMax {
		s.Put(fmt.Sprint("honest", i), entry(uint64(10+i), 0, 0))
	}
	if s.Get("good") != nil || s.Get("bad") == nil {
		t.Errorf("on a busy day: good %v, bad %v; want only the bad one", s.Get("good"), s.Get("bad"))
	}
}

func TestAVisitKeepsItsLatestProblems(t *testing.T) {
	var v Visit
	at := now
	for i := range 3 * 20 {
		at = at.Add(Every)
		v.Add(at, Report{}, Verdict{Cause: []Cause{Good, Node, Node}[i%3], Period: Every, Impaired: time.Second})
	}
	last := v.Problems[len(v.Problems)-1]
	if len(v.Problems) != problemsMax || last.Until.Sub(last.From) != 2*Every || !last.Until.Equal(at) || v.Stay.BadSeconds != 40*Every.Seconds() {
		t.Errorf("%d problems, the last %+v, in %+v", len(v.Problems), last, v.Stay)
	}
}

func TestHourForgets(t *testing.T) {
	var h Hour
	for minute := range 200 {
		h.Add(now.Add(time.Duration(minute)*time.Minute), "udp", Good, 1)
	}
	if got := h.Sum(now.Add(199 * time.Minute))["udp"].Good; got != 60 {
		t.Errorf("the last hour has %v minutes, want 60", got)
	}
}

func FuzzParseCode(f *testing.F) {
	for text, want := range map[string]string{
		"K7QM-2X9F": "K7QM-2X9F", " k7qm 2x9f\r\n": "K7QM-2X9F", "oIl0–1234": "0110-1234", "K7QM-2X9U": "", "K7U7-2X9F": "", "K7QM": "",
		"Code: K7QM-2X9F\nTime: 2026-11-23T14:05:00Z\nRoom: abc": "K7QM-2X9F",
	} {
		if got, _ := ParseCode(text); got != want {
			f.Errorf("ParseCode(%q) = %q, want %q", text, got, want)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if code, ok := ParseCode(text); ok {
			if again, _ := ParseCode(code); again != code || len(code) != codeLength+1 {
				t.Errorf("ParseCode(%q) = %q, which parses as %q", text, code, again)
			}
		}
	})
}
