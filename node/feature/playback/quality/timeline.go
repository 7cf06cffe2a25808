package quality

import (
	"encoding/base64"
	"encoding/binary"
	"time"
)

// Second holds a node's measurements of a room for one second.
type Second struct {
	Receives bool          // the node was subscribed to the program; otherwise Speech, Gaps and Absent are unknown
	Speech   time.Duration // of the program
	Gaps     time.Duration // missing from the program
	Absent   bool          // the program did not arrive

	UplinkLost    time.Duration // speech that the speakers' uplinks lost, at any node
	UplinkStalled time.Duration // for how long nothing arrived from an unmuted speaker
	UplinkPoor    bool          // a speaker has a poor connection

	Overloaded bool // the node dropped or delayed packets to its listeners
	Stopped    bool // the node's process did not run

	elsewhere bool // measured at a node that did not serve the listener
}

// timelineSeconds covers the longest period of a report, and the margins around it.
const timelineSeconds = 128

// Timeline holds the last two minutes of a room at one node. The zero value is empty.
type Timeline struct {
	slots [timelineSeconds]slot
}

// slot is a Second in less memory. Durations are in milliseconds. It is sent between nodes, so its layout must not change.
type slot struct {
	Unix                                        uint32
	Speech, Gaps, Lost, Stalled                 uint16
	Receives, Absent, Poor, Overloaded, Stopped bool
}

// MarshalText implements encoding.TextMarshaler.
func (t *Timeline) MarshalText() ([]byte, error) {
	b, err := binary.Append(nil, binary.BigEndian, &t.slots)
	return base64.StdEncoding.AppendEncode(nil, b), err
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (t *Timeline) UnmarshalText(text []byte) error {
	b, err := base64.StdEncoding.AppendDecode(nil, text)
	if err == nil {
		_, err = binary.Decode(b, binary.BigEndian, &t.slots)
	}
	return err
}

// Set records the second that contains at.
func (t *Timeline) Set(at time.Time, s Second) {
	ms := func(d time.Duration) uint16 { return uint16(min(max(d, 0), time.Minute).Milliseconds()) }
	t.slots[at.Unix()%timelineSeconds] = slot{
		uint32(at.Unix()), ms(s.Speech), ms(s.Gaps), ms(s.UplinkLost), ms(s.UplinkStalled), s.Receives, s.Absent, s.UplinkPoor, s.Overloaded, s.Stopped,
	}
}

// each calls fn for every second that overlaps a period, with the length of the overlap. A second that was not recorded is zero.
func (t *Timeline) each(from, until time.Time, fn func(s Second, overlap time.Duration)) {
	for at := from; at.Before(until); {
		next := at.Truncate(time.Second).Add(time.Second)
		var s slot
		if t != nil && t.slots[at.Unix()%timelineSeconds].Unix == uint32(at.Unix()) {
			s = t.slots[at.Unix()%timelineSeconds]
		}
		fn(Second{
			Receives: s.Receives, Speech: milliseconds(int(s.Speech)), Gaps: milliseconds(int(s.Gaps)), Absent: s.Absent,
			UplinkLost: milliseconds(int(s.Lost)), UplinkStalled: milliseconds(int(s.Stalled)), UplinkPoor: s.Poor, Overloaded: s.Overloaded, Stopped: s.Stopped,
		}, min(next.Sub(at), until.Sub(at)))
		at = next
	}
}

// spoken returns the share of the second in which the room had speech. If that is unknown, it assumes speech.
func (s Second) spoken() float64 {
	if !s.Receives || s.Absent || s.Stopped {
		return 1
	}
	return min(1, (s.Speech + s.Gaps).Seconds())
}

func scale(d time.Duration, by float64) time.Duration { return time.Duration(float64(d) * by) }
