// Package fields is the extensible form of the messages between nodes: a sequence of numbered fields in the wire format of
// Protocol Buffers. A reader skips the numbers that it does not know, so a new field needs no new format. A number is never reused.
//
// A writer omits an integer or a string whose value is zero. All functions are pure, and none allocates except to grow a buffer.
package fields

import (
	"errors"

	"google.golang.org/protobuf/encoding/protowire"
)

// ErrMalformed is returned for bytes that are not a sequence of fields.
var ErrMalformed = errors.New("malformed fields")

// Field is one parsed field. The value that does not match its type is zero.
type Field struct {
	Number int
	Uint   uint64
	Bytes  []byte // aliases the parsed buffer
}

// AppendUint appends an integer, unless it is zero.
func AppendUint(b []byte, number int, v uint64) []byte {
	if v == 0 {
		return b
	}
	return protowire.AppendVarint(protowire.AppendTag(b, protowire.Number(number), protowire.VarintType), v)
}

// AppendBool appends the integer 1 if v is set.
func AppendBool(b []byte, number int, v bool) []byte {
	if !v {
		return b
	}
	return AppendUint(b, number, 1)
}

// AppendBytes appends a string or nested fields, unless v is empty.
func AppendBytes[T ~string | ~[]byte](b []byte, number int, v T) []byte {
	if len(v) == 0 {
		return b
	}
	b = protowire.AppendTag(b, protowire.Number(number), protowire.BytesType)
	return append(protowire.AppendVarint(b, uint64(len(v))), v...)
}

// Next parses the first field of b, and returns the rest.
func Next(b []byte) (f Field, rest []byte, err error) {
	number, kind, n := protowire.ConsumeTag(b)
	if n < 0 {
		return f, nil, ErrMalformed
	}
	f.Number, b = int(number), b[n:]
	switch kind {
	case protowire.VarintType:
		f.Uint, n = protowire.ConsumeVarint(b)
	case protowire.BytesType:
		f.Bytes, n = protowire.ConsumeBytes(b)
	case protowire.Fixed32Type, protowire.Fixed64Type:
		n = protowire.ConsumeFieldValue(number, kind, b)
	default: // groups are obsolete, and would nest without a bound
		n = -1
	}
	if n < 0 {
		return Field{}, nil, ErrMalformed
	}
	return f, b[n:], nil
}
