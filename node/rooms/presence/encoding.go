package presence

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"unicode/utf8"

	"rotunda"
	"rotunda/internal/fields"
)

// The numbers of a summary's fields.
const (
	fieldPresent     = 1
	fieldListeners   = 2
	fieldJoined      = 3
	fieldWaiting     = 4
	fieldQuestions   = 5
	fieldReaction    = 6
	fieldCount       = 7
	fieldPoorUplink  = 8
	fieldReactor     = 9
	fieldPerson      = 10
	fieldLimited     = 11
	fieldLoud        = 12
	fieldInLine      = 13
	fieldWaitChanges = 14
	fieldHLS         = 15
)

// Encode returns the summary in at most SizeMax bytes. It shortens names, and omits invalid entries and those that do not fit.
func (s Summary) Encode() []byte {
	s = Merge(s)
	b, full := fields.AppendBool(nil, fieldPresent, true), false
	keep := func(with []byte) {
		if full = full || len(with) > SizeMax; !full {
			b = with
		}
	}
	b = fields.AppendUint(b, fieldListeners, uint64(s.Listeners))
	b = fields.AppendUint(b, fieldJoined, uint64(s.Joined))
	b = fields.AppendUint(b, fieldWaiting, uint64(s.Waiting))
	b = fields.AppendUint(b, fieldQuestions, uint64(s.Questions))
	b = fields.AppendUint(b, fieldInLine, uint64(s.InLine))
	b = fields.AppendUint(b, fieldWaitChanges, uint64(s.WaitChanges))
	b = fields.AppendUint(b, fieldHLS, uint64(s.HLS))
	for _, emoji := range slices.Sorted(maps.Keys(s.Reactions)) {
		keep(fields.AppendBytes(b, fieldReaction, fields.AppendUint(texts(emoji), 2, uint64(s.Reactions[emoji]))))
	}
	for _, name := range slices.Sorted(maps.Keys(s.Counts)) {
		keep(fields.AppendBytes(b, fieldCount, fields.AppendUint(texts(name), 2, uint64(s.Counts[name]))))
	}
	for _, ssrc := range s.PoorUplinks {
		keep(fields.AppendUint(b, fieldPoorUplink, uint64(ssrc)))
	}
	for _, ssrc := range s.Limited {
		keep(fields.AppendUint(b, fieldLimited, uint64(ssrc)))
	}
	for _, ssrc := range s.Loud {
		keep(fields.AppendUint(b, fieldLoud, uint64(ssrc)))
	}
	for _, r := range s.Reactors {
		if r.User.Valid() == nil && validKind(r.Emoji) {
			keep(fields.AppendBytes(b, fieldReactor, texts(string(r.User), r.Emoji)))
		}
	}
	for _, p := range s.Roster {
		if !validText(p.Avatar) {
			p.Avatar = "" // a shortened path would be wrong
		}
		if p.User.Valid() == nil {
			keep(fields.AppendBytes(b, fieldPerson, fields.AppendUint(texts(string(p.User), cut(p.Name), p.Avatar), 4, uint64(p.Duplicates))))
		}
	}
	return b
}

// texts encodes strings as the fields 1, 2 and so on.
func texts(all ...string) (b []byte) {
	for i, s := range all {
		b = fields.AppendBytes(b, i+1, s)
	}
	return b
}

func validText(s string) bool { return len(s) <= textMax && utf8.ValidString(s) }

// Decode parses the output of Encode. It skips unknown fields, and applies the limits as Merge does.
func Decode(b []byte) (Summary, error) {
	if len(b) == 0 || len(b) > SizeMax {
		return Summary{}, fmt.Errorf("%w: invalid length", ErrMalformed)
	}
	var s Summary
	for len(b) > 0 {
		f, rest, err := fields.Next(b)
		if err != nil || !s.set(f) {
			return Summary{}, fmt.Errorf("%w: invalid field %d", ErrMalformed, f.Number)
		}
		b = rest
	}
	return Merge(s), nil
}

// AddsBlast reports whether an encoded summary has more speakers in Limited than the one before it.
func AddsBlast(before, after []byte) bool { return countLimited(after) > countLimited(before) }

func countLimited(b []byte) (n int) {
	for len(b) > 0 {
		f, rest, err := fields.Next(b)
		if err != nil {
			return 0
		}
		if b = rest; f.Number == fieldLimited {
			n++
		}
	}
	return n
}

// set stores a field, and reports whether it is valid.
func (s *Summary) set(f fields.Field) bool {
	switch n := int(min(f.Uint, CountMax)); f.Number {
	case fieldListeners:
		s.Listeners = n
	case fieldJoined:
		s.Joined = n
	case fieldWaiting:
		s.Waiting = n
	case fieldQuestions:
		s.Questions = n
	case fieldInLine:
		s.InLine = n
	case fieldWaitChanges:
		s.WaitChanges = n
	case fieldHLS:
		s.HLS = n
	case fieldReaction:
		text, n, ok := parseEntry(f.Bytes)
		s.Reactions = addTo(s.Reactions, text[0], n)
		return ok
	case fieldCount:
		text, n, ok := parseEntry(f.Bytes)
		s.Counts = addTo(s.Counts, text[0], n)
		return ok
	case fieldPoorUplink:
		s.PoorUplinks = append(s.PoorUplinks, rotunda.SSRC(f.Uint))
		return f.Uint > 0 && f.Uint <= math.MaxUint32
	case fieldLimited:
		s.Limited = append(s.Limited, rotunda.SSRC(f.Uint))
		return f.Uint > 0 && f.Uint <= math.MaxUint32
	case fieldLoud:
		s.Loud = append(s.Loud, rotunda.SSRC(f.Uint))
		return f.Uint > 0 && f.Uint <= math.MaxUint32
	case fieldReactor:
		text, _, ok := parseEntry(f.Bytes)
		s.Reactors = append(s.Reactors, Reactor{rotunda.UserID(text[0]), text[1]})
		return ok && rotunda.UserID(text[0]).Valid() == nil && validKind(text[1])
	case fieldPerson:
		text, n, ok := parseEntry(f.Bytes)
		s.Roster = append(s.Roster, Person{rotunda.UserID(text[0]), text[1], text[2], n})
		return ok && rotunda.UserID(text[0]).Valid() == nil
	}
	return true
}

// parseEntry returns the nested fields 1 to 3 as texts, and the count, which is field 2 or 4.
func parseEntry(b []byte) (text [3]string, count int, ok bool) {
	for len(b) > 0 {
		f, rest, err := fields.Next(b)
		if err != nil {
			return text, 0, false
		}
		if (f.Number == 2 || f.Number == 4) && f.Uint > 0 {
			count = int(min(f.Uint, CountMax))
		}
		if f.Number <= len(text) {
			text[f.Number-1] = string(f.Bytes)
		}
		b = rest
	}
	return text, count, validText(text[0]) && validText(text[1]) && validText(text[2])
}
