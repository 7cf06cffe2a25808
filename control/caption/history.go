package caption

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"
	"unicode/utf8"

	"rotunda/internal/instant"
)

const (
	// HistoryMax is how many lines a History keeps in each language.
	HistoryMax = 200
	// entriesMax limits all languages together, because a host can keep changing those of the translations.
	entriesMax = HistoryMax * (LanguagesMax + TranslationsMax + 1)
	// partialLife is how long a History keeps a partial line that is not updated.
	partialLife = 30 * time.Second
	// charDuration is the time that it takes to say one character, for estimating the duration of a line.
	charDuration = 65 * time.Millisecond
)

// URLPost identifies a post to a caption URL. It is zero for other posts.
type URLPost struct {
	KeyHash string `json:"key"` // a prefix of the hash of the URL's key
	Seq     uint64 `json:"seq"` // the captioner's sequence number

	// History.Continue sets these.
	Text    string `json:"text,omitempty"`    // the whole post
	Rolling bool   `json:"rolling,omitempty"` // the post continued the previous one
}

// Entry is a line in a History. It must not be modified.
type Entry struct {
	Line  Line    `json:"line"`
	URL   URLPost `json:"url,omitzero"`
	JSON  []byte  `json:"-"`               // the encoding of Line, shared by all readers
	Timed bool    `json:"timed,omitempty"` // see History.Timed

	Parallel bool `json:"parallel,omitempty"` // see History.Route
}

// History holds the latest version of a room's recent lines, ordered by Seq. The zero value is empty. A copy of a History
// is not affected by later changes to the original, so it can be read concurrently.
type History struct {
	entries   []*Entry
	last      uint64 // the highest Seq
	lastFinal uint64 // the highest Seq of a final line
}

// Last returns the highest Seq that was added, or 0.
func (h History) Last() uint64 { return h.last }

// LastFinal returns the highest Seq of a final line, or 0.
func (h History) LastFinal() uint64 { return h.lastFinal }

// After returns the entries with a Seq greater than seq. The caller must not modify the result.
func (h History) After(seq uint64) []*Entry {
	i, found := slices.BinarySearchFunc(h.entries, seq, func(e *Entry, seq uint64) int { return cmp.Compare(e.Line.Seq, seq) })
	if found {
		i++
	}
	return h.entries[i:]
}

// LastURLSeq returns the sequence number of the latest post to the caption URL with this key hash, or 0.
func (h History) LastURLSeq(keyHash string) uint64 {
	for _, e := range slices.Backward(h.entries) {
		if e.URL.KeyHash == keyHash {
			return e.URL.Seq
		}
	}
	return 0
}

// Add adds e and removes the line that it replaces, with that line's translations. It ignores an entry that is not newer than all others.
func (h *History) Add(e Entry) {
	if e.Line.Seq <= h.last {
		return
	}
	e.JSON, _ = json.Marshal(e.Line) // fails only for a year above 9999
	kept := make([]*Entry, 0, len(h.entries)+1)
	count := 1 // of the lines in e's language
	for _, old := range h.entries {
		translated := old.Line.Original != nil && old.Line.Original.Language == e.Line.Language && e.Line.Original == nil
		replaced := old.Line.ID == e.Line.ID && (old.Line.Language == e.Line.Language || translated)
		abandoned := !old.Line.Final && e.Line.Seq-old.Line.Seq > uint64(partialLife.Microseconds())
		if replaced || abandoned {
			continue
		}
		if kept = append(kept, old); old.Line.Language == e.Line.Language {
			count++
		}
	}
	if count > HistoryMax {
		oldest := slices.IndexFunc(kept, func(old *Entry) bool { return old.Line.Language == e.Line.Language })
		kept = slices.Delete(kept, oldest, oldest+1)
	}
	kept = append(kept, &e)
	h.entries, h.last = kept[max(0, len(kept)-entriesMax):], e.Line.Seq
	if e.Line.Final {
		h.lastFinal = e.Line.Seq
	}
}

// Timed reports whether the captioner gave the duration of p's line, in p or in the version that p replaces. The delay is no
// evidence of that, because a node increases it when it retries a post.
func (h History) Timed(p Post) bool {
	for _, e := range h.entries {
		if e.Timed && e.Line.ID == p.ID && e.Line.Language == p.Language {
			return true
		}
	}
	return p.DurationMs > 0
}

// nextSeq returns the Seq of a line that arrives at time now. It is derived from the time, so it keeps increasing when a node
// without the full history becomes the room's home.
func (h History) nextSeq(now time.Time) uint64 { return max(h.last+1, uint64(now.UnixMicro())) }

// Compose returns the line for a cleaned post with an ID and a language that arrives at time now. It does not add the
// line. ok is false if the post changes nothing: it is a retry, or a partial line that arrived after the final one.
func (h History) Compose(p Post, now time.Time) (l Line, ok bool) {
	now = now.UTC()
	l = Line{
		Seq: h.nextSeq(now), ID: p.ID, Language: p.Language, Speaker: p.Speaker, Text: p.Text,
		Final: !p.Partial || p.Text == "", Machine: p.Machine,
		End: now.Add(-time.Duration(p.DelayMs) * time.Millisecond).Truncate(time.Millisecond),
	}
	var old *Line
	var previousEnd time.Time
	for _, e := range h.entries {
		switch {
		case e.Line.Language != p.Language, e.Line.Original != nil:
		case e.Line.ID == p.ID:
			old = &e.Line
		case e.Line.Final && e.Line.End.After(previousEnd) && e.Line.End.Before(l.End):
			previousEnd = e.Line.End
		}
	}
	if old != nil && old.Final {
		l.Speaker = cmp.Or(l.Speaker, old.Speaker)
		if !l.Final || old.Text == l.Text && old.Speaker == l.Speaker {
			return Line{}, false
		}
	}
	switch {
	case p.DurationMs > 0:
		l.Start = l.End.Add(-time.Duration(p.DurationMs) * time.Millisecond)
	case old != nil && old.Final: // a correction keeps its place
		l.Start, l.End = old.Start, old.End
	case old != nil && old.Start.Before(l.End):
		l.Start = old.Start
	default:
		l.Start = l.End.Add(-max(time.Second, time.Duration(utf8.RuneCountInString(p.Text))*charDuration))
		l.Start = instant.Later(l.Start, previousEnd)
	}
	return l, true
}
