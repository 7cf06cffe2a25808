package recognize

import (
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"rotunda"
	"rotunda/control/sanitize"
)

const (
	partialInterval = 400 * time.Millisecond // least time between a speaker's partial lines
	resultMax       = 4096                   // bytes of one result; 15 s of speech need far fewer
)

// lineWriter converts one speaker's results to lines.
type lineWriter struct {
	speaker rotunda.UserID
	textMax int
	send    func(Line)
	newID   func() string

	id      string    // of the partial line that awaits its final text, or empty
	partial Result    // the latest partial result
	sent    string    // text of the last partial line
	sentAt  time.Time // when it was sent
}

func (w *lineWriter) write(now time.Time, r Result) {
	r.Text = cleanText(r.Text)
	switch {
	case r.Final && r.Text == "":
		w.finish()
	case r.Final:
		w.writeFinal(r)
	case r.Text != "":
		w.partial = r
		if r.Text == w.sent || now.Sub(w.sentAt) < partialInterval {
			return
		}
		if w.id == "" {
			w.id = w.newID()
		}
		w.sent, w.sentAt = r.Text, now
		parts := split(r.Text, w.textMax)
		w.send(Line{ID: w.id, Speaker: w.speaker, Text: parts[len(parts)-1], Start: r.Start, End: r.End})
	}
}

// finish makes a partial line final, if the recognizer did not.
func (w *lineWriter) finish() {
	if w.id != "" {
		w.writeFinal(w.partial)
	}
}

// writeFinal sends a result as one or more lines, which share its time in proportion to their length.
func (w *lineWriter) writeFinal(r Result) {
	parts := split(r.Text, w.textMax)
	total, done, start := len(strings.Join(parts, "")), 0, r.Start
	for _, text := range parts {
		if w.id == "" {
			w.id = w.newID()
		}
		done += len(text)
		end := r.Start.Add(r.End.Sub(r.Start) * time.Duration(done) / time.Duration(total))
		w.send(Line{ID: w.id, Speaker: w.speaker, Text: text, Final: true, Start: start, End: end})
		w.id, start = "", end
	}
	w.sent = ""
}

// cleanText returns a recognizer's output as one line of valid text, without whisper.cpp's marker for silence.
func cleanText(s string) string {
	s = strings.ToValidUTF8(s[:min(len(s), resultMax)], "")
	s = strings.Join(strings.Fields(strings.ReplaceAll(s, "[BLANK_AUDIO]", "")), " ")
	return strings.TrimSpace(sanitize.Clean(s, false))
}

// split divides text into parts of at most limit characters. In the second half of a part, it prefers to break after a
// sentence, then between words, and then before any character that is not a combining mark.
func split(text string, limit int) (parts []string) {
	for utf8.RuneCountInString(text) > limit {
		runes := []rune(text)
		at, best := limit, 0
		for i := limit; i > limit/2; i-- {
			if q := breakQuality(runes[i-1], runes[i]); q > best {
				at, best = i, q
			}
		}
		parts = append(parts, strings.TrimSpace(string(runes[:at])))
		text = strings.TrimSpace(string(runes[at:]))
	}
	return append(parts, text)
}

func breakQuality(before, after rune) int {
	switch {
	case after == ' ' && strings.ContainsRune(".!?؟।", before), strings.ContainsRune("。！？", before):
		return 3
	case after == ' ', strings.ContainsRune("，、", before):
		return 2
	case !unicode.IsMark(after):
		return 1
	}
	return 0
}
