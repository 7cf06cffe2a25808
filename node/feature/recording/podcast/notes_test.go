package podcast

import (
	"slices"
	"testing"
	"time"
)

func TestNotes(t *testing.T) {
	n := Notes{
		Title: "Tides | Episode #5", Language: "de-AT", Description: "Ebb & flow", Speakers: []string{"Ada", "<b>Bob"},
		Chapters: []Chapter{{0, "Welcome"}, {3661 * time.Second, "The moon"}},
		Links:    []Link{{"Tables", `https://example.org/?a=<1>&b="2" 3`}, {"", "https://example.org/a_b"}},
	}
	const markdown = `Tides | Episode #5

<https://live.example.org/r/k3v9>

Ebb & flow

Mitwirkende
- Ada
- \<b>Bob

Kapitel
- 00:00 Welcome
- 01:01:01 The moon

Links
- Tables <https://example.org/?a=%3C1%3E&b="2"%203>
- <https://example.org/a_b>
`
	if got := n.Markdown("https://live.example.org/r/k3v9"); got != markdown {
		t.Errorf("got:\n%s\nwant:\n%s", got, markdown)
	}
	const escaped = `https://example.org/?a=&lt;1&gt;&amp;b=&#34;2&#34; 3`
	const html = `Ebb &amp; flow<p>Mitwirkende<br>Ada<br>&lt;b&gt;Bob</p><p>Kapitel<br>00:00 Welcome<br>01:01:01 The moon</p>` +
		`<p>Links<br>Tables <a href="` + escaped + `">` + escaped + `</a><br><a href="https://example.org/a_b">https://example.org/a_b</a></p>`
	if got := n.html(); got != html {
		t.Errorf("got:\n%s\nwant:\n%s", got, html)
	}
	if got := (Notes{Title: "Tides", Chapters: []Chapter{{0, "Tides"}}}).html(); got != "" {
		t.Errorf("notes without content are %q", got)
	}
}

func TestTextIsNotMarkdown(t *testing.T) {
	for text, want := range map[string]string{
		"[bank](https://evil.example)":      `\[bank\](<https://evil.example>)`,
		"![](x) *a* _b_ `c` ~~d~~ ||e|| \\": "!\\[\\](x) \\*a\\* \\_b\\_ \\`c\\` \\~\\~d\\~\\~ \\|\\|e\\|\\| \\\\",
		"@everyone <@123> ada@example.org":  "@\u200beveryone \\<@\u200b123> ada@example.org",
		"# a\n > b\n- c\n1. d\n===":         "\\# a\n \\> b\n\\- c\n1\\. d\n\\===",
		"&lt; snake_case, 3.5 > 2":          `\&lt\; snake_case, 3.5 > 2`,
		"See https://example.org/_a_.":      "See <https://example.org/_a_>.",
	} {
		if got := asMarkdown(text); got != want {
			t.Errorf("asMarkdown(%q) = %q, want %q", text, got, want)
		}
	}
}

// The examples are those of the specification.
func TestGUID(t *testing.T) {
	for feed, want := range map[string]string{
		"https://mp3s.nashownotes.com/pc20rss.xml": "917393e3-1b1e-5cef-ace4-edaa54e1f810",
		"http://podnews.net/rss/":                  "9b024349-ccf0-5f69-a609-6b82873eab3c",
	} {
		if got := GUID(feed); got != want {
			t.Errorf("GUID(%s) = %s, want %s", feed, got, want)
		}
	}
}

func TestEqualTitlesGetTheirDate(t *testing.T) {
	episode := func(title string, day, hour int) Episode {
		return Episode{Title: title, Start: time.Date(2027, 1, day, hour, 0, 0, 0, time.FixedZone("", -8*3600))}
	}
	got := distinctTitles([]Episode{episode("Tides", 12, 20), episode("Special", 9, 20), episode("Tides", 5, 20), episode("Tides", 5, 9)})
	want := []string{"Tides (2027-01-12)", "Special", "Tides (2027-01-05 20:00:00)", "Tides (2027-01-05 09:00:00)"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
