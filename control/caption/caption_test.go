package caption

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"pgregory.net/rapid"

	"rotunda"
)

var noon = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

func TestParseLanguage(t *testing.T) {
	for tag, want := range map[string]string{
		"EN": "en", " pt_br ": "pt-BR", "zh-hant-tw": "zh-Hant-TW", "es-419": "es-419", "en-X-AB": "en-x-ab",
		"": "", "e": "", "english": "", "en-": "", "12": "", "en US": "", "é": "", "en-abcdefghi": "",
	} {
		if got, err := ParseLanguage(tag); got != want || errors.Is(err, ErrInvalid) != (want == "") {
			t.Errorf("ParseLanguage(%q) = %q, %v; want %q", tag, got, err, want)
		}
	}
}

func TestMatchLanguage(t *testing.T) {
	available := []string{"en-US", "en-GB", "es", "zh-Hans", "zh-Hant"}
	for tag, want := range map[string]string{"es_mx": "es", "en": "en-US", "en-gb": "en-GB", "en-AU": "en-US", "zh-Hant-TW": "zh-Hant", "fr": "", "": ""} {
		if got, ok := MatchLanguage(tag, available); got != want || ok != (want != "") {
			t.Errorf("MatchLanguage(%q) = %q, %v; want %q", tag, got, ok, want)
		}
	}
}

func TestClean(t *testing.T) {
	for _, text := range []string{"<b>bold</b> &amp;", "مساء الخير", "می\u200cخواهم", strings.Repeat("字", TextMax)} {
		if p, err := (Post{Text: text + "\r\n"}).Clean(); err != nil || p.Text != text {
			t.Errorf("Clean(%q) = %q, %v", text, p.Text, err)
		}
	}
	for _, p := range []Post{
		{}, {Text: strings.Repeat("a", TextMax+1)}, {Text: "a", Partial: true}, {Text: "a", ID: "a b"}, {Text: "a", Language: "?"},
		{Text: "a", Speaker: "a b"}, {Text: "a", DelayMs: -1}, {Text: "a", DurationMs: 1 << 30},
	} {
		if _, err := p.Clean(); !errors.Is(err, ErrInvalid) {
			t.Errorf("Clean(%+v) = %v, want ErrInvalid", p, err)
		}
	}
}

func texts(h History) (all []string) {
	for _, e := range h.After(0) {
		all = append(all, e.Line.Text)
	}
	return all
}

func TestHistory(t *testing.T) {
	var h History
	post := func(second int, p Post) (Line, bool) {
		l, ok := h.Compose(p, noon.Add(time.Duration(second)*time.Second))
		if ok {
			h.Add(Entry{Line: l})
		}
		return l, ok
	}
	partial, _ := post(0, Post{ID: "1", Text: "Good", Partial: true})
	before := h
	final, _ := post(2, Post{ID: "1", Text: "Good evening", Speaker: "ada"})
	if !final.Start.Equal(partial.Start) || !final.End.Equal(noon.Add(2*time.Second)) {
		t.Errorf("the final line lasts from %v to %v", final.Start, final.End)
	}
	for _, p := range []Post{{ID: "1", Text: "Good evening"}, {ID: "1", Text: "Good eve", Partial: true}} {
		if _, ok := post(3, p); ok {
			t.Errorf("%+v replaced the final line", p)
		}
	}
	if l, _ := post(-5, Post{ID: "1", Text: "Good morning"}); l.Seq <= final.Seq || !l.End.Equal(final.End) || l.Speaker != "ada" {
		t.Errorf("a correction after the clock was set back: %+v", l)
	}
	post(4, Post{ID: "2", Text: "abandoned", Partial: true})
	post(60, Post{ID: "1", Language: "es", Text: "Buenos días"})
	if got := texts(h); !slices.Equal(got, []string{"Good morning", "Buenos días"}) || !slices.Equal(texts(before), []string{"Good"}) {
		t.Errorf("history = %q, and its earlier copy = %q", got, texts(before))
	}
	for i := range 2 * HistoryMax {
		post(61, Post{ID: fmt.Sprint("n", i), Text: "more"})
	}
	if n := len(h.After(0)); n != HistoryMax+1 {
		t.Errorf("the history has %d lines, want %d and the Spanish one", n, HistoryMax)
	}
}

func TestActivity(t *testing.T) {
	var a Activity
	at := func(second int) time.Time { return noon.Add(time.Duration(second) * time.Second) }
	for now := at(0); now.Before(at(8)); now = now.Add(rotunda.FrameDuration) {
		if now.Before(at(5)) {
			a.Add("ada", now)
		}
		if now.After(at(4)) {
			a.Add("bob", now)
		}
	}
	for interval, want := range map[[2]int]string{{0, 3}: "[ada]", {2, 6}: "[ada bob]", {4, 8}: "[bob ada]", {10, 11}: "[bob ada]", {17, 18}: "[bob]", {30, 31}: "[]"} {
		if got := fmt.Sprint(a.Speakers(at(interval[0]), at(interval[1]))); got != want {
			t.Errorf("Speakers(%v) = %s, want %s", interval, got, want)
		}
	}
}

// A replica never skips a final line, however frames are lost, repeated and reordered.
func TestReplicaOverLossyLink(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var home, local History
		var replica Replica
		var seq rotunda.Seq
		var inFlight []rotunda.Frame
		finals := func(h History, upTo uint64) (seqs []uint64) {
			for _, e := range h.After(0) {
				if e.Line.Final && e.Line.Seq <= upTo {
					seqs = append(seqs, e.Line.Seq)
				}
			}
			return seqs
		}
		repair := func() {
			var entries []Entry
			for _, e := range home.After(local.Last()) {
				entries = append(entries, *e)
			}
			if replica.Behind(&local) {
				replica.Repair(&local, entries)
			}
		}
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			switch action := rapid.IntRange(0, 9).Draw(t, "action"); {
			case action < 4:
				text := strings.Repeat("字", rapid.SampledFrom([]int{1, TextMax}).Draw(t, "length"))
				line, _ := home.Compose(Post{ID: fmt.Sprint(len(finals(home, home.Last()))), Text: text, Partial: action < 2}, noon)
				for _, payload := range (Update{home.LastFinal(), &Entry{Line: line}}).Payloads() {
					if seq++; len(payload) > rotunda.PayloadMax {
						t.Fatalf("a payload has %d bytes", len(payload))
					}
					inFlight = append(inFlight, rotunda.Frame{Seq: seq, Payload: payload})
				}
				home.Add(Entry{Line: line})
			case action == 4:
				repair()
			case len(inFlight) > 0:
				i := rapid.IntRange(0, len(inFlight)-1).Draw(t, "frame")
				if action != 5 { // 5 loses the frame
					replica.Receive(&local, inFlight[i].Seq, inFlight[i].Payload)
				}
				if action != 6 { // 6 repeats it
					inFlight = slices.Delete(inFlight, i, i+1)
				}
			}
			if got, want := finals(local, local.Last()), finals(home, local.Last()); !slices.Equal(got, want) {
				t.Fatalf("the replica has the final lines %v, want %v", got, want)
			}
		}
		replica.Receive(&local, seq+1, Update{LastFinal: home.LastFinal()}.Payloads()[0])
		repair()
		if local.LastFinal() != home.LastFinal() {
			t.Fatalf("after a heartbeat, the last final line is %d, want %d", local.LastFinal(), home.LastFinal())
		}
	})
}

func TestLongLineNeedsNoRepair(t *testing.T) {
	var h History
	var replica Replica
	text := strings.Repeat("<", TextMax)
	for i, payload := range (Update{Entry: &Entry{Line: Line{Seq: 1, Text: text}}}).Payloads() {
		replica.Receive(&h, rotunda.Seq(i+1), payload)
	}
	if !slices.Equal(texts(h), []string{text}) {
		t.Errorf("history = %q", texts(h))
	}
}

func FuzzInput(f *testing.F) {
	f.Add("pt_br")
	f.Add("\x00\x01" + `{"lastFinal":0,"entry":{"line":{"seq":1}}}`)
	f.Fuzz(func(t *testing.T, s string) {
		if tag, err := ParseLanguage(s); err == nil {
			if again, _ := ParseLanguage(tag); again != tag {
				t.Errorf("ParseLanguage(%q) = %q, which parses as %q", s, tag, again)
			}
		}
		if p, err := (Post{Text: s}).Clean(); err == nil && (!utf8.ValidString(p.Text) || strings.ContainsAny(p.Text, "\r\n")) {
			t.Errorf("Clean(%q) = %q", s, p.Text)
		}
		new(Replica).Receive(new(History), 1, []byte(s))
	})
}
