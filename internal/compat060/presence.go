package compat060

import (
	"encoding/binary"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"rotunda/internal/fields"
)

// A presence summary of release 0.6.0 has this form. A text is one byte of length and its bytes.
//
//	bytes   field
//	1       format: 1
//	varint  listeners
//	varint  joined
//	1       number of kinds, at most kindsMax, in the order of their texts; each has a text and a count (varint, not 0)
//	1       number of users; each has three texts: ID, name and avatar
//
// A kind is an emoji, or other data behind a private-use character.
const (
	summaryFormat = 1
	summaryMax    = 1024
	kindsMax      = 16
	kindMax       = 32
	rosterMax     = 24

	waitingKind   = "\U0010fd00"
	poorPrefix    = "\U0010fe00" // followed by an SSRC in decimal
	questionsKind = poorPrefix + "q"
	countPrefix   = poorPrefix + "#"
	reactorRune   = 0x10ff00 // plus an index into emoji; followed by a user's ID
)

var emoji = []string{"👏", "❤️", "😂", "😮", "👍", "👎", "🎉", "💯"}

// The numbers of a summary's fields, as package presence defines them.
const (
	summaryPresent = iota + 1
	summaryListeners
	summaryJoined
	summaryWaiting
	summaryQuestions
	summaryReaction
	summaryCount
	summaryPoorUplink
	summaryReactor
	summaryPerson
)

// OldSummary converts a presence summary for release 0.6.0. It omits the last entries if they do not fit.
func OldSummary(summary []byte) []byte {
	if len(summary) == 0 {
		return nil
	}
	var listeners, joined uint64
	var people [][]byte
	kinds := map[string]uint64{}
	add := func(kind string, n uint64) {
		if len(kinds) < kindsMax && kind != "" && len(kind) <= kindMax && n > 0 {
			kinds[kind] = n
		}
	}
	for _, f := range fieldsOf(summary) {
		switch e := entryOf(f.Bytes); f.Number {
		case summaryListeners:
			listeners = f.Uint
		case summaryJoined:
			joined = f.Uint
		case summaryWaiting:
			add(waitingKind, f.Uint)
		case summaryQuestions:
			add(questionsKind, f.Uint)
		case summaryReaction:
			add(string(e[1].Bytes), e[2].Uint)
		case summaryCount:
			add(countPrefix+string(e[1].Bytes), e[2].Uint)
		case summaryPoorUplink:
			add(poorPrefix+strconv.FormatUint(f.Uint, 10), 1)
		case summaryReactor:
			if i := slices.Index(emoji, string(e[2].Bytes)); i >= 0 {
				add(string(rune(reactorRune+i))+string(e[1].Bytes), 1)
			}
		case summaryPerson:
			people = append(people, appendSummaryText(appendSummaryText(appendSummaryText(nil, e[1].Bytes), e[2].Bytes), e[3].Bytes))
		}
	}
	b := binary.AppendUvarint(binary.AppendUvarint([]byte{summaryFormat}, listeners), joined)
	b = append(b, byte(len(kinds)))
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		b = binary.AppendUvarint(appendSummaryText(b, []byte(kind)), kinds[kind])
	}
	count := len(b)
	b = append(b, 0)
	for _, p := range people {
		if len(b)+len(p) > summaryMax || b[count] == rosterMax {
			break
		}
		b = append(b, p...)
		b[count]++
	}
	return b
}

// NewSummary reverses OldSummary, in at most sizeMax bytes. It returns nil for a malformed summary.
func NewSummary(old []byte, sizeMax int) []byte {
	if len(old) == 0 || old[0] != summaryFormat {
		return nil
	}
	r := summaryReader{b: old[1:]}
	b := fields.AppendUint(fields.AppendBool(nil, summaryPresent, true), summaryListeners, r.uint())
	b = fields.AppendUint(b, summaryJoined, r.uint())
	for range min(r.uint(), kindsMax) {
		b = appendKind(b, r.text(), r.uint())
	}
	full := false
	for range min(r.uint(), rosterMax) {
		with := fields.AppendBytes(b, summaryPerson, fields.AppendBytes(fields.AppendBytes(fields.AppendBytes(nil, 1, r.text()), 2, r.text()), 3, r.text()))
		if full = full || len(with) > sizeMax; !full {
			b = with
		}
	}
	if r.bad || len(r.b) > 0 || len(b) > sizeMax {
		return nil
	}
	return b
}

// appendKind appends the field that a kind stands for.
func appendKind(b []byte, kind string, n uint64) []byte {
	counted := func(name string) []byte { return fields.AppendUint(fields.AppendBytes(nil, 1, name), 2, n) }
	first, size := utf8.DecodeRuneInString(kind)
	switch i := int(first) - reactorRune; {
	case kind == waitingKind:
		return fields.AppendUint(b, summaryWaiting, n)
	case kind == questionsKind:
		return fields.AppendUint(b, summaryQuestions, n)
	case strings.HasPrefix(kind, countPrefix):
		return fields.AppendBytes(b, summaryCount, counted(kind[len(countPrefix):]))
	case strings.HasPrefix(kind, poorPrefix):
		if ssrc, err := strconv.ParseUint(kind[size:], 10, 32); err == nil {
			return fields.AppendUint(b, summaryPoorUplink, ssrc)
		}
		return b
	case i >= 0 && i < len(emoji):
		return fields.AppendBytes(b, summaryReactor, fields.AppendBytes(fields.AppendBytes(nil, 1, kind[size:]), 2, emoji[i]))
	}
	return fields.AppendBytes(b, summaryReaction, counted(kind))
}

// fieldsOf returns the fields of b, up to the first malformed one.
func fieldsOf(b []byte) (all []fields.Field) {
	for {
		f, rest, err := fields.Next(b)
		if err != nil {
			return all
		}
		all, b = append(all, f), rest
	}
}

// entryOf returns the fields 1 to 3 of a nested entry, indexed by their numbers.
func entryOf(b []byte) (entry [4]fields.Field) {
	for _, f := range fieldsOf(b) {
		if f.Number < len(entry) {
			entry[f.Number] = f
		}
	}
	return entry
}

func appendSummaryText(b, text []byte) []byte { return append(append(b, byte(len(text))), text...) }

// summaryReader returns zero values after its first error.
type summaryReader struct {
	b   []byte
	bad bool
}

func (r *summaryReader) uint() uint64 {
	v, n := binary.Uvarint(r.b)
	if n <= 0 {
		*r = summaryReader{bad: true}
		return 0
	}
	r.b = r.b[n:]
	return v
}

func (r *summaryReader) text() string {
	if len(r.b) == 0 || len(r.b) <= int(r.b[0]) {
		*r = summaryReader{bad: true}
		return ""
	}
	text := r.b[1 : 1+int(r.b[0])]
	r.b = r.b[1+len(text):]
	return string(text)
}
