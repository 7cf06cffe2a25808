package caption

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// home orders posts as a room's home does.
type home struct {
	History
	now time.Time
}

var offered = []string{"en", "es", "fr"}

// post adds a line after a pause, and returns its fallback languages.
func (h *home) post(pause time.Duration, p Post) string {
	h.now = h.now.Add(pause)
	l, ok := h.Compose(p, h.now)
	if !ok {
		return "ignored"
	}
	e := h.Route(Entry{Line: l}, offered)
	h.Add(e)
	return fmt.Sprint(e.Line.Fallback)
}

func (h *home) jobs() (all []string) {
	for _, job := range h.Untranslated(offered, h.now) {
		all = append(all, job.Line.Text+" into "+job.Target)
	}
	return all
}

func (h *home) translateAll() {
	for _, job := range h.Untranslated(offered, h.now) {
		h.Add(Entry{Line: h.Translation(job, job.Target+":"+job.Line.Text, h.now)})
	}
}

func TestTranslationsFollowTheirOriginal(t *testing.T) {
	h := home{now: noon}
	want := func(what string, got []string, want ...string) {
		t.Helper()
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", what, got, want)
		}
	}
	h.post(0, Post{ID: "1", Language: "en-US", Text: "Go", Partial: true})
	want("a partial line", h.jobs())
	h.post(time.Second, Post{ID: "1", Language: "en-US", Text: "Good"})
	want("a final line", h.jobs(), "Good into es", "Good into fr")
	h.translateAll()
	want("a translated line", h.jobs())
	h.post(0, Post{ID: "1", Language: "es", Text: "Bien"})
	want("a person's translation", texts(h.History), "Good", "fr:Good", "Bien")
	want("a person's translation", h.jobs())
	h.post(time.Hour, Post{ID: "1", Language: "en-US", Text: "Food"})
	want("a correction", texts(h.History), "Bien", "Food")
	want("a correction", h.jobs(), "Food into fr")
	h.translateAll()
	want("a removal", []string{h.post(0, Post{ID: "1", Language: "en-US"})}, "[en fr]")
	want("a removal", append(texts(h.History), h.jobs()...), "Bien", "")
	h.post(0, Post{ID: "2", Language: "en", Text: "Late"})
	h.now = h.now.Add(TranslateWithin + time.Millisecond)
	want("an old line", h.jobs())
}

func TestRoute(t *testing.T) {
	h := home{now: noon}
	for i, step := range []struct {
		pause time.Duration
		post  Post
		want  string
	}{
		{0, Post{Language: "en", Speaker: "ada"}, "[es fr]"},
		{0, Post{Language: "es", Speaker: "bob"}, "[en fr]"},               // another speaker
		{3 * time.Second, Post{Language: "es", Speaker: "ada"}, "[en fr]"}, // she changes her language
		{3 * time.Second, Post{Language: "en", Speaker: "ada"}, "[es fr]"},
		{time.Second / 2, Post{Language: "es", Speaker: "ada"}, "[]"}, // a second captioner
		{5 * time.Second, Post{Language: "en", Speaker: "bob"}, "[fr]"},
		{parallelFor, Post{Language: "en", Speaker: "bob"}, "[es fr]"}, // that captioner has left
	} {
		step.post.ID, step.post.Text, step.post.DurationMs = fmt.Sprint(i), "Words", 2000
		if got := h.post(step.pause, step.post); got != step.want {
			t.Errorf("line %d is a fallback for %s, want %s", i, got, step.want)
		}
	}
}

// Whatever is posted, a translation is made from the current version of a posted line, and never replaces a posted line.
func TestTranslationsOfAnyPosts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := home{now: noon}
		posted := map[[2]string]string{}
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			p := Post{
				ID: rapid.StringMatching("[123]").Draw(t, "id"), Language: rapid.SampledFrom(offered).Draw(t, "language"),
				Text: rapid.StringMatching("[ab]?").Draw(t, "text"), Speaker: "ada",
			}
			h.post(time.Duration(rapid.IntRange(0, 6).Draw(t, "pause"))*time.Second, p)
			posted[[2]string{p.ID, p.Language}] = p.Text
			if rapid.Bool().Draw(t, "translate") {
				h.translateAll()
			}
			for _, e := range h.After(0) {
				_, taken := posted[[2]string{e.Line.ID, e.Line.Language}]
				if o := e.Line.Original; o != nil && (taken || o.Text == "" || posted[[2]string{e.Line.ID, o.Language}] != o.Text) {
					t.Fatalf("the history has %+v of %+v, after the posts %v", e.Line, o, posted)
				}
			}
		}
	})
}

func TestHistoryKeepsEachLanguage(t *testing.T) {
	h := home{now: noon}
	h.post(0, Post{ID: "rare", Language: "cy", Text: "Croeso"})
	for i := range 11 * (HistoryMax + 1) {
		h.post(0, Post{ID: fmt.Sprint(i), Language: fmt.Sprint("en-x-", i%11), Text: "more"})
	}
	if all := texts(h.History); len(all) != 11*HistoryMax+1 || all[0] != "Croeso" {
		t.Errorf("the history has %d lines from %q on, want %d", len(all), all[0], 11*HistoryMax+1)
	}
}

func TestScriptsAndAliasesAreMatched(t *testing.T) {
	available := []string{"", "und", "zh-Hans", "zh-Hant", "sr", "sr-Latn", "nb", "he", "fil"}
	for tag, want := range map[string]string{
		"zh-TW": "zh-Hant", "zh_hk": "zh-Hant", "zh": "zh-Hans", "zh-SG": "zh-Hans", "sr-ME": "sr-Latn", "sr-Cyrl-RS": "sr",
		"no": "nb", "iw": "he", "tl": "fil", "en": "", "und": "und", "qqq": "",
	} {
		if got, _ := MatchLanguage(tag, available); got != want {
			t.Errorf("MatchLanguage(%q) = %q, want %q", tag, got, want)
		}
	}
	if got, _ := MatchLanguage("zh-HK", []string{"zh", "zh-TW"}); got != "zh-TW" {
		t.Errorf("zh-HK finds %q, want zh-TW", got)
	}
	if !SameLanguage("en-GB", "en") || SameLanguage("zh", "zh-TW") || SameLanguage("und", "en") {
		t.Error("SameLanguage must ignore regions, but neither scripts nor an unknown language")
	}
}
