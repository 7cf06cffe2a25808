package room

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
)

// lostFields returns the paths of the fields without a series tag that differ between two structs.
func lostFields(path string, was, next reflect.Value) (lost []string) {
	for f, value := range was.Fields() {
		got := next.FieldByIndex(f.Index)
		switch {
		case perOccurrence(f), f.Tag.Get("series") == "partly":
		case f.Type.Kind() == reflect.Struct && f.Type != reflect.TypeFor[time.Time]():
			lost = append(lost, lostFields(path+"."+f.Name, value, got)...)
		case !reflect.DeepEqual(writable(value).Interface(), writable(got).Interface()):
			lost = append(lost, path+"."+f.Name)
		}
	}
	return lost
}

func TestEveryFieldIsInheritedOrTagged(t *testing.T) {
	s := new(withAllFields[State]())
	s.ID, s.Hitless, s.Details.Mode, s.titles = rotunda.FencedID("a"), HitlessOff, Lecture, titles{}
	s.Series = Series{Seed: "secret", Repeat: Repeat{Rule: Daily, TimeZone: "UTC", LocalTime: "2027-01-15T08:00:00", Host: "x"}}
	s.Admission.Link, s.removed = "", removals{}
	host, cmd, ok, err := s.NextOccurrence(s.Details.StartsAt, nil)
	if !ok || err != nil {
		t.Fatalf("NextOccurrence: %v, %v", ok, err)
	}
	cmd.Node = "n1"
	next := New(rotunda.FencedID("b"))
	events, err := next.Decide(s.Details.StartsAt, host, cmd)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range events {
		next.Apply(throughJSON(t, e))
	}
	for _, field := range lostFields("State", reflect.ValueOf(s).Elem(), reflect.ValueOf(next).Elem()) {
		t.Errorf(`the next occurrence does not inherit %s; pass it on in series_inherit.go, or tag it series:"-"`, field)
	}
	if len(next.Captions.Languages) > 0 || len(next.Interpretation.Interpreters) > 0 {
		t.Errorf("tagged fields were inherited: %+v, %+v", next.Captions, next.Interpretation)
	}

	type part struct {
		kept, forgotten int
		declared        int `series:"-"`
	}
	lost := lostFields("part", reflect.ValueOf(&part{1, 1, 1}).Elem(), reflect.ValueOf(&part{kept: 1}).Elem())
	if !slices.Equal(lost, []string{"part.forgotten"}) {
		t.Errorf("the check finds %v, want only the field that is neither inherited nor tagged", lost)
	}
}

func TestOccurrenceInheritsTheOwnersCaptionsAndChannels(t *testing.T) {
	st := newSeriesTest(t, "a", Weekly, Create{})
	st.do(who("ada"), Start{})
	st.do(who("bob"), Request{})
	st.appoint("ada", rotunda.Cohost, "bob")
	st.do(who("ada"), SetCaptions{Recognizer: new(true)})
	st.do(who("ada"), AddLanguage{"es"})
	st.do(who("bob"), AddLanguage{"fr"})
	st.do(who("bob"), SetCaptions{Recognizer: new(false)})
	st.do(Actor{User: "ada", Confined: true}, RemoveLanguage{"es"})
	st.do(who("ada"), AddLanguage{"de"})
	st.do(who("ada"), SetCaptions{Language: new("en")})
	st.do(Actor{System: true}, AddCaptionLanguage{"en"})
	for _, week := range []string{"2027-01-12T18:00:00Z", "2027-01-19T18:00:00Z"} {
		st.do(who("ada"), End{})
		st.advance(week)
		c, channels := st.s.Captions, st.s.Interpretation.Languages
		if !c.Recognizer || c.Language != "en" || c.Languages != nil || !slices.Equal(channels, []string{"es", "de"}) {
			t.Errorf("%s: the captions are %+v and the channels %v, want Ada's", week, c, channels)
		}
	}
}

func TestOccurrenceInheritsTheCaptionURL(t *testing.T) {
	create := SetCaptionKey{Key: linkKey}
	for name, c := range map[string]struct {
		steps  func(*seriesTest)
		works  bool
		issuer rotunda.UserID
	}{
		"of the owner":  {func(st *seriesTest) { st.do(who("ada"), create) }, true, "ada"},
		"of a co-host":  {func(st *seriesTest) { st.do(who("bob"), create) }, true, "bob"},
		"of a back end": {func(st *seriesTest) { st.do(Manager(), create) }, true, ""},
		"of an owner who lost their role": {func(st *seriesTest) {
			st.do(who("ada"), create)
			st.do(who("ada"), SetRole{User: "bob", Role: rotunda.Host})
			st.do(who("bob"), SetRole{User: "ada", Role: rotunda.Speaker})
		}, true, "ada"},
		"revoked by a co-host": {func(st *seriesTest) {
			st.do(who("ada"), create)
			st.do(who("bob"), SetCaptionKey{})
		}, false, ""},
		"of a demoted co-host": {func(st *seriesTest) {
			st.do(who("bob"), create)
			st.do(who("ada"), SetRole{User: "bob", Role: rotunda.Speaker})
		}, false, ""},
		"of a co-host for one occurrence": {func(st *seriesTest) {
			st.do(Actor{User: "cyd", Role: rotunda.Cohost, Grant: true}, create)
		}, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			st := newSeriesTest(t, "a", Weekly, Create{})
			st.do(who("ada"), Start{})
			st.do(who("bob"), Request{})
			st.appoint("ada", rotunda.Cohost, "bob")
			c.steps(st)
			for _, week := range []string{"2027-01-12T18:00:00Z", "2027-01-19T18:00:00Z"} {
				st.do(Actor{System: true}, End{})
				st.advance(week)
				if works, issuer := st.s.AcceptsCaptionKey(linkKey), st.s.Issuer(CaptionURL); works != c.works || issuer != c.issuer {
					t.Errorf("%s: the URL works: %v, and its issuer is %q; want %v and %q", week, works, issuer, c.works, c.issuer)
				}
			}
		})
	}
}

// The most co-hosts, channels and bans, with the longest IDs and texts, fit into the append that creates the next occurrence.
func TestLargestInheritance(t *testing.T) {
	st := newSeriesTest(t, "pv-a", Weekly, Create{
		Mode: "rotation", Record: true, Policy: PolicyEdit{"cohostsMax": 30, "speakersMax": 40}, Admission: SetAdmission{Visibility: new(Private)},
		Description: strings.Repeat("𝄞", DescriptionMax), Rules: strings.Repeat("𝄞", RulesMax),
	})
	for i := range InheritedCohostsMax + 1 {
		st.do(Actor{User: rotunda.UserID(fmt.Sprint("cohost", i)), Role: rotunda.Speaker, Grant: true}, Claim{})
		st.appoint("ada", rotunda.Cohost, rotunda.UserID(fmt.Sprint("cohost", i)))
	}
	for language := range strings.FieldsSeq("de es fr it ja pt ru tr") {
		st.do(who("ada"), AddLanguage{language})
	}
	st.do(who("cohost0"), SetAdmission{Key: new(linkKey)})
	st.do(who("cohost0"), SetCaptionKey{Key: linkKey})
	st.do(who("ada"), End{})
	troll := func(i int) rotunda.UserID { return rotunda.UserID(fmt.Sprintf("%064d", i)) }
	for i := range BansMax {
		st.s.removed.put(troll(i), Removal{At: st.now.Add(time.Duration(i+1) * -time.Millisecond), Ban: true, Name: "Eve", Reason: strings.Repeat("<", NoteMax)})
		st.s.addEntrants(Entrants{st.s.Admission.Link: {troll(i)}})
	}
	for _, older := range []bool{false, true} {
		host, cmd, _, _ := st.s.NextOccurrence(st.now, nil)
		cmd.Node, cmd.OlderNodes = "n1", older
		events, err := New("pv-b").Decide(st.now, host, cmd)
		if err != nil || len(events) > eventlog.BatchMax {
			t.Fatalf("%d events, %v", len(events), err)
		}
		total, separate := 0, 0
		for _, e := range events {
			encoded, _ := json.Marshal(e)
			total += len(encoded) + 512 // for the event's ID, the request ID and the encryption
			if len(encoded)+512 > eventlog.DataMax {
				t.Errorf("the event %s has %d bytes", e.Type(), len(encoded))
			}
			if e.Is[EventRemoved]() {
				separate++
			}
		}
		next := fold(New("pv-b"), events)
		if total > eventlog.BytesMax || next.cohosts("") != InheritedCohostsMax || next.bans() != BansMax || (separate > 0) != older {
			t.Errorf("older nodes: %v; %d bytes, %d co-hosts, %d bans, %d separate ones", older, total, next.cohosts(""), next.bans(), separate)
		}
		if got, want := next.removed.of(troll(0)), st.s.removed.of(troll(0)); !got.At.Equal(want.At) || got.Name != want.Name || got.Reason != want.Reason {
			t.Errorf("the newest ban is %+v, want %+v", got, want)
		}
	}
}

func TestRetiredLinkExcludesEveryBannedEntrant(t *testing.T) {
	st := newSeriesTest(t, "pv-a", Weekly, Create{Admission: SetAdmission{Visibility: new(Private), Key: new(linkKey)}})
	for _, u := range []rotunda.UserID{"bob", "eve"} {
		st.do(Actor{System: true}, Enter{User: u, Link: KeyProof(linkKey)})
	}
	st.do(who("ada"), End{})
	first := &seriesTest{T: t, s: st.s, now: st.now}
	st.advance("2027-01-12T18:00:00Z")
	st.do(who("ada"), Remove{User: "eve", Ban: true})
	for i := range 2 * excludedMax {
		st.s.removed.put(rotunda.UserID(fmt.Sprint("troll", i)), Removal{At: st.now.Add(time.Minute), Ban: true})
	}
	follow, _ := st.s.EndedLinks()
	first.do(Actor{System: true}, follow)
	admits := func(u rotunda.UserID) bool { return first.s.Admits(Visitor{User: u, Proof: KeyProof(linkKey)}) }
	if admits("eve") || !admits("bob") {
		t.Errorf("the first occurrence admits Eve: %v, and Bob: %v; want only Bob", admits("eve"), admits("bob"))
	}
}
