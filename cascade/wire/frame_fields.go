package wire

import (
	"math"

	"rotunda"
	"rotunda/internal/fields"
)

// The numbers of a frame's fields.
const (
	fieldTooLate     = 1
	fieldStampTime   = 2
	fieldStampSource = 3
	fieldLoudness    = 4
	fieldRecent      = 5
)

const (
	// fieldsFlag is set in the level's byte if the frame has fields.
	fieldsFlag = 0x80
	// fieldsMax is the longest output of appendFields.
	fieldsMax = 1 + 2 + 3 + 3 + 3 + 3 + rotunda.UnknownMax
)

func hasFields(f *rotunda.Frame) bool {
	return f.TooLate || f.Loudness != 0 || f.Recent != 0 || f.Stamp.Valid || len(f.Unknown.Bytes()) > 0
}

// appendFields appends the length of a frame's fields, and the fields.
func appendFields(b []byte, f *rotunda.Frame) []byte {
	start := len(b)
	b = fields.AppendBool(append(b, 0), fieldTooLate, f.TooLate)
	if f.Stamp.Valid {
		b = fields.AppendUint(b, fieldStampTime, uint64(f.Stamp.Units)+1)
		b = fields.AppendUint(b, fieldStampSource, uint64(f.Stamp.Source))
	}
	b = fields.AppendUint(b, fieldLoudness, uint64(f.Loudness))
	b = fields.AppendUint(b, fieldRecent, uint64(f.Recent))
	b = append(b, f.Unknown.Bytes()...)
	b[start] = byte(len(b) - start - 1)
	return b
}

// parseFields parses the output of appendFields into f, and returns what follows it.
func parseFields(b []byte, f *rotunda.Frame) (rest []byte, err error) {
	if len(b) == 0 || len(b) <= int(b[0]) {
		return nil, errShort
	}
	b, rest = b[1:1+int(b[0])], b[1+int(b[0]):]
	var time, source uint64
	for len(b) > 0 {
		field, next, err := fields.Next(b)
		if err != nil {
			return nil, errFields
		}
		switch field.Number {
		case fieldTooLate:
			f.TooLate = field.Uint != 0
		case fieldStampTime:
			time = field.Uint
		case fieldStampSource:
			source = field.Uint
		case fieldLoudness:
			f.Loudness = uint8(min(field.Uint, math.MaxUint8))
		case fieldRecent:
			f.Recent = uint8(min(field.Uint, math.MaxUint8))
		default:
			f.Unknown.Add(b[:len(b)-len(next)])
		}
		b = next
	}
	if time > uint64(rotunda.StampPeriod/rotunda.StampUnit) || source >= rotunda.SourcesMax {
		return nil, errFields
	}
	if time > 0 {
		f.Stamp = rotunda.Stamp{Valid: true, Source: uint8(source), Units: uint8(time - 1)}
	}
	return rest, nil
}
