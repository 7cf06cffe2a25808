package caption

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// rolled posts texts to a caption URL at an interval, and returns the lines that remain. All of them must be final.
func rolled(t rapid.TB, interval time.Duration, posts ...string) (lines []string) {
	var h History
	var order []string
	now, texts := time.Unix(1e9, 0), map[string]Line{}
	accept := func(p Post, from URLPost) {
		if l, ok := h.Compose(p, now); ok {
			if _, known := texts[l.ID]; !known {
				order = append(order, l.ID)
			}
			texts[l.ID] = l
			h.Add(Entry{Line: l, URL: from})
		}
	}
	pass := func(d time.Duration) {
		now = now.Add(d)
		for p, from := range h.Paused(now) {
			accept(p, from)
		}
	}
	for i, text := range posts {
		p, err := Post{ID: fmt.Sprint(i), Language: "en", Text: text}.Clean()
		if err != nil {
			t.Fatal(err)
		}
		for range 2 { // each post is retried
			continued, from := h.Continue(p, URLPost{KeyHash: "key", Seq: uint64(i)}, now)
			for _, p := range continued {
				accept(p, from)
			}
		}
		pass(interval)
	}
	pass(rollingPause)
	for _, id := range order {
		if l := texts[id]; !l.Final {
			t.Errorf("%q stays partial", l.Text)
		} else if l.Text != "" {
			lines = append(lines, l.Text)
		}
	}
	return lines
}

// windows returns the last two lines of a width after each word.
func windows(words []string, width int) (posts []string) {
	lines := []string{""}
	for _, word := range words {
		if last := &lines[len(lines)-1]; len(*last)+1+len(word) <= width {
			*last = strings.TrimSpace(*last + " " + word)
		} else {
			lines = append(lines, word)
		}
		posts = append(posts, strings.Join(lines[max(0, len(lines)-2):], "\r\n"))
	}
	return posts
}

func TestRollingCaptions(t *testing.T) {
	const first, second = "Good evening and welcome.", "Tonight we ask why harbours see two tides each day, whether lakes have any, or only oceans."
	for name, c := range map[string]struct{ posts, want []string }{
		"two lines after each word": {windows(strings.Fields(first+" "+second), 32), []string{first, second}},
		"a suffix":                  {[]string{"We", "We walk", "We walking", "We walking home"}, []string{"We walking home"}},
		"a revision":                {[]string{"We ask", "We ask why", "We ask why harbors", "We ask why harbours see"}, []string{"We ask why harbours see"}},
		"a cleared window":          {[]string{"Good", "Good evening", "Now", "Now then"}, []string{"Good evening", "Now then"}},
		"Japanese":                  {[]string{"今日", "今日は", "今日は晴れ。", "今日は晴れ。明日"}, []string{"今日は晴れ。", "明日"}},
		"a repeated line":           {[]string{"We shall overcome some day", "We shall overcome some day"}, nil},
		"a shared word":             {[]string{"I said no", "no one came", "No", "Nobody"}, nil},
		"a shared beginning":        {[]string{"I would like to thank Bob", "I would like to thank Ann"}, nil},
	} {
		if c.want == nil {
			c.want = c.posts
		}
		if got := rolled(t, 400*time.Millisecond, c.posts...); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestRollingCaptionsHaveEachWordOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		words := rapid.SliceOfN(rapid.SampledFrom([]string{"%da", "%dtide.", "%dharbours,", "%dприлив"}), 1, 120).Draw(t, "words")
		for i, word := range words {
			words[i] = fmt.Sprintf(word, i)
		}
		interval := rapid.SampledFrom([]time.Duration{100 * time.Millisecond, 3 * time.Second}).Draw(t, "interval")
		lines := rolled(t, interval, windows(words, rapid.IntRange(20, 200).Draw(t, "width"))...)
		if got, want := strings.Join(lines, " "), strings.Join(words, " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
