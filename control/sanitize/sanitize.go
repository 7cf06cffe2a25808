// Package sanitize cleans what people write before anybody else sees it: names, titles, descriptions, notes, reasons, tags.
//
// What others cannot see and nobody typed on purpose is taken out, not refused: direction marks around a copied name,
// the embedding marks of a phone's contacts, soft hyphens, control characters. What scripts and emoji need stays: joiners, the
// zero-width space between Khmer words, the tags of a region's flag.
//
// Invariant: what Clean returns has nothing in it that hides or reverses what stands around it (UAX #9 §2) or breaks a line
// where there is one, is in normal form C, and Clean leaves it as it is. Every function is pure and may be called concurrently.
package sanitize

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"rotunda"
)

// NameMax is the longest name of a person, in characters.
const NameMax = 64

var (
	// ErrLong is wrapped by the errors of Line and Lines.
	ErrLong = errors.New("too long")
	// ErrBlank is for callers who need a text where there is none.
	ErrBlank = errors.New("nothing that people see")
)

// Line cleans a text of one line; "" where nothing of it is seen. The error wraps ErrLong: more than lenMax characters (Unicode code points).
func Line(s string, lenMax int) (string, error) { return within(s, lenMax, false) }

// Lines is Line for a text that may have several lines.
func Lines(s string, lenMax int) (string, error) { return within(s, lenMax, true) }

func within(s string, lenMax int, lines bool) (string, error) {
	if len(s) > 4*utf8.UTFMax*lenMax { // hopeless before the work of cleaning; combining marks may shrink it fourfold
		return "", fmt.Errorf("%w: at most %d characters", ErrLong, lenMax)
	}
	s = Clean(s, lines)
	if n := utf8.RuneCountInString(s); n > lenMax {
		return "", fmt.Errorf("%w: %d characters, at most %d", ErrLong, n, lenMax)
	}
	return s, nil
}

// Name cleans the name of a person and cuts it where it is too long: for names that come from elsewhere, whose owner cannot be asked.
func Name(s string) string {
	if len(s) > 4*utf8.UTFMax*NameMax {
		s = s[:4*utf8.UTFMax*NameMax]
	}
	s = Clean(s, false)
	if runes := []rune(s); len(runes) > NameMax {
		s = Clean(string(runes[:NameMax]), false) // the cut may have gone through a flag
	}
	return s
}

// Clean is s as others may see it; "" where nothing of it is seen. lines says whether line feeds and tabs stay; otherwise they become spaces.
func Clean(s string, lines bool) string {
	s = strings.ReplaceAll(strings.ToValidUTF8(s, ""), "\r\n", "\n")
	var b strings.Builder
	tags := 0 // bytes of a flag's tags that are still to come
	for i, r := range s {
		if tags > 0 {
			tags -= utf8.RuneLen(r)
			b.WriteRune(r)
			continue
		}
		switch {
		case breaks(r) && lines:
			r = '\n'
		case r == '\t' && lines:
		case breaks(r), r == '\t':
			r = ' '
		case Hidden(r):
			continue
		case r == blackFlag:
			tags = flagTags(s[i+utf8.RuneLen(r):])
		}
		b.WriteRune(r)
	}
	s = strings.TrimFunc(norm.NFC.String(b.String()), edge)
	if rotunda.Blank(s) {
		return ""
	}
	return s
}

// Holds reports whether one of the texts holds what somebody searches for, in any case, normal form and kind of space, whatever
// there is between its letters that is not seen.
func Holds(search string, texts ...string) bool {
	search = Fold(search)
	return search == "" || slices.ContainsFunc(texts, func(s string) bool { return strings.Contains(Fold(s), search) })
}

// Fold is a text as searches compare it: in one case, normal form and kind of space, without what is not seen.
func Fold(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case edge(r):
			return -1
		}
		return r
	}, norm.NFC.String(strings.ToLower(Clean(s, false))))
}

// breaks reports whether r ends a line (UAX #14: BK, CR, LF, NL).
func breaks(r rune) bool {
	return r == '\n' || r == '\v' || r == '\f' || r == '\r' || r == '\u0085' || r == '\u2028' || r == '\u2029'
}

// edge reports whether r is left out at both ends of a text: what is not seen there has nothing to join, part or turn.
func edge(r rune) bool {
	return unicode.IsSpace(r) || r >= '\u200b' && r <= '\u200f' || r == '\u061c' || r == '\u2060'
}

// Hidden reports whether r never stands in the middle of a line: it breaks the line, is not seen, or hides or turns what stands
// around it. Tags do in the flag of a region.
func Hidden(r rune) bool {
	switch {
	case unicode.IsControl(r), breaks(r), r == '\u00ad', r == '\ufeff': // soft hyphen, byte order mark
		return true
	case r >= '\u202a' && r <= '\u202e', r >= '\u2066' && r <= '\u2069': // embeddings, overrides and isolates turn what follows
		return true
	case r >= '\u2061' && r <= '\u2064', r >= '\u206a' && r <= '\u206f', r >= 0xfff9 && r <= 0xfffb: // formulas, deprecated, annotations
		return true
	}
	return r >= 0xe0000 && r <= 0xe007f // tags, but for those of a flag
}

// blackFlag begins the flag of a part of a country: its code follows in tags (UTS #51, emoji tag sequences).
const blackFlag = '\U0001F3F4'

// flagTags is how many bytes at the start of s are the tags of a flag: three to six letters or digits and the end; 0: it has none.
func flagTags(s string) int {
	n := 0
	for i, r := range s {
		letter := r >= 0xe0061 && r <= 0xe007a || r >= 0xe0030 && r <= 0xe0039
		switch {
		case r == 0xe007f && n >= 3:
			return i + utf8.RuneLen(r)
		case !letter || n == 6:
			return 0
		}
		n++
	}
	return 0
}
