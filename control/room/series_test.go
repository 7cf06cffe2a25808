package room

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"rotunda"
	"rotunda/control/eventlog"
)

func mustParseTime(t *testing.T, s string) time.Time {
	t.Helper()
	at, err := time.Parse(time.RFC3339, s)
	if err != nil {
		t.Fatal(err)
	}
	return at.UTC()
}

func TestRepeatKeepsLocalTime(t *testing.T) {
	for _, c := range []struct {
		name  string
		rule  RepeatRule
		zone  string
		times string // the first start, followed by the expected ones
	}{
		{"start of summer time", Weekly, "Europe/Berlin", "2027-03-23T19:00:00+01:00 2027-03-30T19:00:00+02:00"},
		{"end of summer time", Biweekly, "America/New_York", "2027-10-28T20:00:00-04:00 2027-11-11T20:00:00-05:00"},
		{"nonexistent time, east", Daily, "Europe/Berlin", "2027-03-27T02:30:00+01:00 2027-03-28T03:30:00+02:00 2027-03-29T02:30:00+02:00"},
		{"nonexistent time, west", Weekly, "America/New_York", "2027-03-07T02:30:00-05:00 2027-03-14T03:30:00-04:00 2027-03-21T02:30:00-04:00"},
		{"repeated time, east", Daily, "Europe/Berlin", "2027-10-30T02:30:00+02:00 2027-10-31T02:30:00+02:00 2027-11-01T02:30:00+01:00"},
		{"repeated time, west", Daily, "America/New_York", "2027-11-06T01:30:00-04:00 2027-11-07T01:30:00-04:00 2027-11-08T01:30:00-05:00"},
		{"half-hour shift", Daily, "Australia/Lord_Howe", "2027-10-02T02:15:00+10:30 2027-10-03T02:45:00+11:00 2027-10-04T02:15:00+11:00"},
		{"skipped day", Daily, "Pacific/Apia", "2011-12-29T18:00:00-10:00 2011-12-31T18:00:00+14:00 2012-01-01T18:00:00+14:00"},
		{"the 31st", Monthly, "Asia/Kolkata", "2027-12-31T00:15:00+05:30 2028-01-31T00:15:00+05:30 2028-02-29T00:15:00+05:30 2028-03-31T00:15:00+05:30 2028-04-30T00:15:00+05:30"},
		{"the 30th", Monthly, "UTC", "2027-01-30T12:00:00Z 2027-02-28T12:00:00Z 2027-03-30T12:00:00Z"},
	} {
		times := strings.Fields(c.times)
		start := mustParseTime(t, times[0])
		r, err := newRepeat(c.rule, c.zone, start)
		for _, want := range times[1:] {
			if err == nil {
				r, start, err = r.next(start)
			}
			if err != nil || !start.Equal(mustParseTime(t, want)) {
				t.Errorf("%s: next = %v, %v; want %s", c.name, start, err, want)
			}
		}
	}
}

// TestRepeatProperties checks that occurrences are in order and keep their local time, unless that time does not exist.
func TestRepeatProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.SampledFrom([]string{"Europe/London", "America/Santiago", "America/Havana", "Africa/Casablanca", "Pacific/Chatham", "Etc/GMT-14"}).Draw(t, "zone")
		rule := rapid.SampledFrom([]RepeatRule{Daily, Weekly, Biweekly, Monthly}).Draw(t, "rule")
		start := time.Unix(1_800_000_000+900*rapid.Int64Range(0, 400_000).Draw(t, "start"), 0)
		zone, _ := loadZone(name)
		clock := start.In(zone).Format(time.TimeOnly)
		r, err := newRepeat(rule, name, start)
		for range 60 {
			before := start
			if err == nil {
				r, start, err = r.next(before)
			}
			if err != nil || start.Sub(before) < 22*time.Hour || start.Sub(before) > 32*24*time.Hour || !strings.HasSuffix(r.LocalTime, clock) {
				t.Fatalf("after %v: %v, %+v, %v", before, start, r, err)
			}
			if transition, _ := start.In(zone).ZoneBounds(); start.In(zone).Format(localTimeLayout) != r.LocalTime && start.Sub(transition) > time.Hour {
				t.Fatalf("%v is not %s in %s", start, r.LocalTime, name)
			}
		}
	})
}

func FuzzNewRepeat(f *testing.F) {
	for _, zone := range []string{"Europe/Berlin", "", "Local", "europe/berlin", "Europe", "A/../UTC"} {
		f.Add("monthly", zone, int64(1_800_000_000))
	}
	f.Fuzz(func(t *testing.T, rule, zone string, seconds int64) {
		start := time.Unix(1_000_000_000+max(0, seconds%300_000_000_000), 0)
		r, err := newRepeat(RepeatRule(rule), zone, start)
		if err != nil {
			if !errors.Is(err, ErrInvalid) {
				t.Fatalf("error %v does not wrap ErrInvalid", err)
			}
			return
		}
		if _, next, err := r.next(start); err != nil || !next.After(start) {
			t.Fatalf("%+v: next = %v, %v", r, next, err)
		}
	})
}

// seriesTest holds the current occurrence of a series and the time.
type seriesTest struct {
	*testing.T
	s   *State
	now time.Time
}

// newSeriesTest creates a series whose first occurrence starts on Tuesday, 5 January 2027, at 19:00 in Berlin.
func newSeriesTest(t *testing.T, id rotunda.RoomID, rule RepeatRule, c Create) *seriesTest {
	t.Helper()
	st := &seriesTest{T: t, s: New(id), now: mustParseTime(t, "2027-01-04T12:00:00Z")}
	c.Title, c.Node, c.StartsAt = "Tides", "n1", new(mustParseTime(t, "2027-01-05T18:00:00Z"))
	c.Repeat = SetRepeat{Rule: rule, TimeZone: "Europe/Berlin", Seed: "secret"}
	st.do(Actor{User: "ada", Name: "Ada"}, c)
	return st
}

func (st *seriesTest) do(a Actor, cmd Command) []Event {
	st.Helper()
	events, err := st.s.Decide(st.now, a, cmd)
	if err != nil || len(events) > eventlog.BatchMax {
		st.Fatalf("%s: %d events, %v", cmd.Name(), len(events), err)
	}
	for _, e := range events {
		st.s.Apply(throughJSON(st, e))
	}
	if err := st.s.CheckInvariants(); err != nil {
		st.Fatal(err)
	}
	checkSnapshot(st, st.s)
	return events
}

// advance replaces the ended occurrence with the next one, and checks its start time.
func (st *seriesTest) advance(want string) {
	st.Helper()
	host, cmd, ok, err := st.s.NextOccurrence(st.now, nil)
	if !st.s.AwaitsNext() || !ok || err != nil {
		st.Fatalf("no next occurrence: %v", err)
	}
	cmd.Node, st.s = "n2", New(st.s.ID+"x")
	st.do(host, cmd)
	if got := st.s.Details.StartsAt; !got.Equal(mustParseTime(st.T, want)) {
		st.Errorf("the next occurrence starts at %v, want %s", got, want)
	}
}

func (st *seriesTest) miss() {
	st.Helper()
	st.now = st.s.Deadline()
	st.do(Actor{System: true}, Tick{})
}

func TestOccurrenceInheritsSettings(t *testing.T) {
	st := newSeriesTest(t, rotunda.FencedID("pv-a"), Weekly, Create{
		Description: "About", Rules: "Be kind", Mode: "qa", Tags: []string{"sea"}, Language: "de", Askers: []rotunda.UserID{"bob"},
		Policy: PolicyEdit{"speakersMax": 7, "muteOnEntry": false}, Fence: rotunda.Fence{"eu"}, Hitless: HitlessOff, External: "class-1",
		Admission: SetAdmission{Visibility: new(Private), SignedIn: new(true), Members: &[]rotunda.UserID{"bob"}, Key: new(linkKey)},
	})
	st.do(Actor{User: "ada", Name: "Ada"}, Start{})
	for i := range 95 {
		st.now = st.now.Add(time.Second)
		st.do(who("ada"), Remove{User: rotunda.UserID(fmt.Sprint("troll", i)), Ban: true})
	}
	st.do(who("ada"), Remove{User: "loud"})
	st.do(who("bob"), Request{})
	st.do(who("ada"), SetRole{User: "bob", Role: rotunda.Host})
	if _, err := st.s.Decide(st.now, who("bob"), SetRepeat{}); !errors.Is(err, ErrForbidden) {
		t.Errorf("a substitute host stops the series: %v", err)
	}
	was := st.s.Clone()
	st.do(who("bob"), Remove{User: "ada", Ban: true}) // ends Ada's invitation link for this occurrence only
	if st.s.Admits(Visitor{Proof: KeyProof(linkKey)}) {
		t.Error("the link of the banned owner still admits")
	}
	st.do(who("bob"), End{})
	st.advance("2027-01-12T18:00:00Z")
	settings := func(s *State) []any {
		d := s.Details
		d.StartsAt = time.Time{}
		return []any{d, s.Admission, s.Fence, s.Hitless, s.External, s.Series.ID()}
	}
	if diff := cmp.Diff(settings(was), settings(st.s)); diff != "" {
		t.Errorf("settings differ (-before +after):\n%s", diff)
	}
	if v := st.s.Summary(); v.Host != "ada" || v.HostName != "Ada" || v.Speakers != 1 || v.Repeat.Rule != Weekly {
		t.Errorf("summary = %+v, want a weekly room with only Ada on stage", v)
	}
	if s := st.s; s.bans() != 95 || !s.Banned("troll0") || s.Banned("loud") || s.Banned("ada") {
		t.Errorf("inherited bans = %v, want the 95 trolls", s.removed.byUser())
	}
}

func TestMovingAndChangingASeries(t *testing.T) {
	st := newSeriesTest(t, "a", Weekly, Create{})
	move := func(to string) { st.do(who("ada"), Edit{StartsAt: new(mustParseTime(t, to))}) }
	move("2027-01-04T15:00:00Z")
	st.do(who("ada"), End{})
	st.advance("2027-01-12T18:00:00Z") // the regular time of the moved occurrence is not used again

	move("2027-01-14T09:00:00Z")
	weekly := SetRepeat{Rule: Weekly, TimeZone: "Europe/Berlin", Seed: "other"}
	st.do(who("ada"), weekly)
	if events := st.do(who("ada"), weekly); len(events) != 0 || st.s.Series.Seed != "secret" {
		t.Errorf("setting the same schedule again: %v, seed %q", events, st.s.Series.Seed)
	}
	st.do(who("ada"), End{})
	st.advance("2027-01-21T09:00:00Z")

	st.now = mustParseTime(t, "2027-02-20T00:00:00Z") // the mesh was down for a month
	st.do(Actor{System: true}, Tick{})
	st.advance("2027-02-25T09:00:00Z")

	st.do(who("ada"), SetRepeat{})
	if st.do(who("ada"), End{}); st.s.AwaitsNext() {
		t.Error("a stopped series continues")
	}
}

func TestAbandonedSeriesStops(t *testing.T) {
	st := newSeriesTest(t, "a", Daily, Create{})
	st.miss()
	st.advance("2027-01-06T18:00:00Z")
	st.miss()
	st.advance("2027-01-07T18:00:00Z")
	st.do(who("ada"), End{}) // skipping shows that the host is still active
	for _, next := range []string{"2027-01-08T18:00:00Z", "2027-01-09T18:00:00Z", "2027-01-10T18:00:00Z"} {
		st.advance(next)
		st.miss()
	}
	if _, _, ok, err := st.s.NextOccurrence(st.now, nil); ok || err != nil {
		t.Errorf("the series continues after %d missed occurrences: %v", MissedMax, err)
	}
}

func TestSeedStaysSecret(t *testing.T) {
	st := newSeriesTest(t, "a", Weekly, Create{})
	e := st.do(who("ada"), SetRepeat{Rule: Daily, TimeZone: "UTC"})[0]
	b, err := json.Marshal([]any{st.s.ViewFor("ada"), st.s.Summary(), e.For(st.s, "ada"), e.For(st.s, "")})
	if err != nil || strings.Contains(string(b), "secret") {
		t.Errorf("%s, %v", b, err)
	}
}

func TestPreparedRecording(t *testing.T) {
	for _, c := range []struct {
		name     string
		commands []Command
		title    string // of the recording; empty: there is none
	}{
		{"started", []Command{Edit{Title: new("Waves")}, Start{}, End{}}, "Waves"},
		{"turned off again", []Command{StopRecording{}, Start{}, End{}}, ""},
		{"turned off and on", []Command{StopRecording{}, Record{}, Start{}, StopRecording{}}, "Tides"},
		{"cancelled", []Command{End{}}, ""},
	} {
		st := newSeriesTest(t, "a", Weekly, Create{})
		st.do(who("ada"), Record{})
		for _, cmd := range c.commands {
			st.do(who("ada"), cmd)
		}
		if v := st.s.View(); (v.Recording != nil) != (c.title != "") || st.s.Recording.Title != c.title || v.Cancelled != (c.name == "cancelled") {
			t.Errorf("%s: recording = %+v, cancelled = %v", c.name, st.s.Recording, v.Cancelled)
		}
	}
}
