package caption

import (
	"iter"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Some captioning software posts its last lines to the caption URL again whenever a word arrives. These are rolling captions. The
// functions in this file turn them into one partial line at a time, so that each word is final only once.

const (
	// overlapMin is the shortest overlap, in bytes, that does not count as a coincidence.
	overlapMin = 16
	// revisionMax is how many bytes at the end of a post the next one may revise.
	revisionMax = 32
	// rollingLineMax is the number of characters at which a rolling line ends even within a sentence.
	rollingLineMax = 160
	// rollingPause is the pause after which a rolling line ends.
	rollingPause = 2 * time.Second
)

// Continue returns the posts that a cleaned post to the caption URL stands for, and the origin to record with them. If p overlaps the
// previous post in its language, they continue that post's line.
func (h History) Continue(p Post, from URLPost, now time.Time) ([]Post, URLPost) {
	from.Text = oneSpace(p.Text)
	last := h.lastOfURL(from.KeyHash, p.Language)
	if last == nil {
		return []Post{p}, from
	}
	if _, retry := h.Find(p.ID, p.Language); retry {
		return nil, from
	}
	shared, revised := overlap(last.URL, from.Text, now.Sub(last.Line.End) < CaptionerLag)
	if shared == 0 {
		return append(finish(last, now), p), from
	}
	from.Rolling = true
	line, added := oneSpace(last.Line.Text), from.Text[shared:]
	text := line[:max(0, len(line)-revised)] + added
	var posts []Post
	switch {
	case text == line:
		return nil, from
	case utf8.RuneCountInString(text) > TextMax, last.Line.Final && last.URL.Rolling && revised == 0 && startsWord(added):
		posts, text = finish(last, now), added
	case last.Line.Final: // a final line cannot become partial, so a new line replaces it
		posts = []Post{{ID: last.Line.ID, Language: p.Language}}
	default:
		p.ID = last.Line.ID
	}
	p.Text = strings.TrimSpace(strings.ToValidUTF8(text, ""))
	end, _ := utf8.DecodeLastRuneInString(p.Text)
	p.Partial = !unicode.Is(unicode.Sentence_Terminal, end) && utf8.RuneCountInString(p.Text) < rollingLineMax
	return append(posts, p), from
}

// Paused yields the final version of each rolling line that has stopped growing, and of each line that a speaker's device has abandoned.
func (h History) Paused(now time.Time) iter.Seq2[Post, URLPost] {
	return func(yield func(Post, URLPost) bool) {
		for _, e := range h.After(0) {
			pause := now.Sub(e.Line.End)
			ended := !e.Line.Final && (e.URL.Rolling && pause >= rollingPause || e.Line.fromDevice() && pause > recognitionLag)
			if ended && !yield(finish(e, now)[0], e.URL) {
				return
			}
		}
	}
}

// finish returns the post that makes e final, unless it already is.
func finish(e *Entry, now time.Time) []Post {
	if e.Line.Final {
		return nil
	}
	l := &e.Line
	p := Post{ID: l.ID, Language: l.Language, Text: l.Text, Machine: l.Machine, DelayMs: int(max(0, now.Sub(l.End).Milliseconds()))}
	if l.fromDevice() { // the speaker of any other line is a guess, so the consent of all who spoke is still required
		p.Speaker = l.Speaker
	}
	return []Post{p}
}

// Find returns the current version of a line.
func (h History) Find(id, language string) (l Line, ok bool) {
	for _, e := range slices.Backward(h.After(0)) {
		if e.Line.ID == id && e.Line.Language == language {
			return e.Line, true
		}
	}
	return Line{}, false
}

// lastOfURL returns the latest entry that a caption URL has posted in a language, or nil.
func (h History) lastOfURL(keyHash, language string) *Entry {
	for _, e := range slices.Backward(h.After(0)) {
		if e.URL.KeyHash == keyHash && e.Line.Language == language {
			return e
		}
	}
	return nil
}

// overlap returns how many bytes at the start of text repeat the previous post, and how many bytes at the end of that post text revises.
// shared is 0 if text is a new line. Speakers also repeat themselves, so the first overlap needs more evidence than those that follow.
func overlap(previous URLPost, text string, recent bool) (shared, revised int) {
	for i := range len(previous.Text) {
		if i > 0 && previous.Text[i-1] != ' ' {
			continue
		}
		rest, n := previous.Text[i:], 0
		for n < min(len(rest), len(text)) && rest[n] == text[n] {
			n++
		}
		long, whole := n >= overlapMin, n == len(rest)
		switch {
		case whole && previous.Rolling && (i == 0 || long || startsWord(text[n:])):
		case whole && n < len(text) && (long || i == 0 && recent && startsWord(text[n:])):
		case previous.Rolling && (long || i == 0 && recent && strings.Contains(text[:n], " ")) && len(rest)-n <= revisionMax:
			for n < len(rest) && !utf8.RuneStart(rest[n]) {
				n--
			}
		default:
			continue
		}
		return n, len(rest) - n
	}
	return 0, 0
}

// startsWord reports whether s can follow a complete word: it starts with a space, or in a script that has no spaces.
func startsWord(s string) bool {
	r, _ := utf8.DecodeRuneInString(s)
	return r == ' ' || unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Thai)
}

func oneSpace(s string) string { return strings.Join(strings.Fields(s), " ") }
