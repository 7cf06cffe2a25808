package wire

import (
	"encoding/binary"
	"fmt"
)

// Condition is the state of one direction of a link, as its sender sees it. Higher values are worse.
type Condition uint8

// The conditions of a link.
const (
	Clear    Condition = iota
	Full               // the path is congested, and the link saves on headers, repair or second paths
	Lossy              // frames are lost in spite of repair
	Dropping           // the link drops the audio of its smallest rooms
)

// Conditions lists the conditions other than Clear.
var Conditions = []Condition{Full, Lossy, Dropping}

// String returns the name that the API and the metrics use. It is empty for Clear.
func (c Condition) String() string {
	if c > Dropping {
		return fmt.Sprintf("condition %d", uint8(c))
	}
	return [...]string{"", "full", "lossy", "dropping"}[c]
}

// Describe returns the predicate of a sentence about a link. It is empty for Clear.
func (c Condition) Describe() string {
	switch c {
	case Full:
		return "is full, so it saves on repair, second paths and headers"
	case Lossy:
		return "loses more packets than it can repair"
	case Dropping:
		return "is full and drops its smallest rooms"
	}
	return ""
}

// Report is the content of a datagram of type Status. It holds totals and states, so a lost report needs no repair.
type Report struct {
	// Expected, Received and Rebuilt count the packets with parity that were sent to the report's sender.
	Expected, Received, Rebuilt uint64
	// Bytes is the size of the datagrams and the parity that the report's sender has received, with their headers. Micros is the time of
	// the last of them, on that node's clock.
	Bytes, Micros uint64
	// Condition and Cutoff describe the direction in which the report travels. Frames with a rank below Cutoff are dropped.
	Condition Condition
	Cutoff    Rank
}

// AppendReport appends a whole datagram of type Status to b.
func AppendReport(b []byte, r Report) []byte {
	b = append(b, byte(Status), byte(r.Condition))
	b = binary.BigEndian.AppendUint16(b, uint16(r.Cutoff))
	for _, count := range r.counts() {
		b = appendVarint(b, *count&varintMax)
	}
	return b
}

func (r *Report) counts() [5]*uint64 {
	return [...]*uint64{&r.Expected, &r.Received, &r.Rebuilt, &r.Bytes, &r.Micros}
}

// ParseReport parses what ParseDatagram returned for a datagram of type Status.
func ParseReport(b []byte) (r Report, err error) {
	if len(b) < 3 {
		return Report{}, errShort
	}
	r.Condition, r.Cutoff, b = Condition(b[0]), Rank(binary.BigEndian.Uint16(b[1:])), b[3:]
	for _, count := range r.counts() {
		if *count, b, err = varint(b); err != nil {
			return Report{}, err
		}
	}
	switch {
	case r.Condition > Dropping:
		return Report{}, errReason
	case len(b) > 0:
		return Report{}, errTrailing
	}
	return r, nil
}
