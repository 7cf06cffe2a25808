// Package hlswire defines the objects that nodes serve below /cdn/rooms/ROOM/, for nodes and for Go clients.
// client/web/src/client/core/segments.ts is the web client's counterpart.
//
//	live.m3u8          the media playlist, for other players
//	live.json          a Head, from which our clients start
//	init.mp4           the initialization segment
//	N.mp4              a redirect to segment N of the current writer, so that a playlist does not depend on the writer
//	WRITER/N.mp4       segment N: a box with a State, and then two seconds of Opus as an MP4 fragment
//	WRITER.HOPS/N.mp4  the same, after that many redirects from other writers
//
// A writer is one run of one node. Writers number their segments by the room's age, so a client can change between them.
// Invariant: a segment's name has at most one body. If that is not available, the name redirects to another. Each such redirect
// increases HOPS, so redirects end even if a cache combines the responses of origins that prefer different writers.
package hlswire

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"rotunda"
)

const (
	// Length is the duration of a segment, and the interval at which a client may report.
	Length = 2 * time.Second
	// Step is the resolution of State.Speech.
	Step = 100 * time.Millisecond
	// StartDelay is how far a client starts behind Head.Position. It leaves 1.7 s for the delivery of each segment.
	StartDelay = 3900 * time.Millisecond
	// Silence is the writer of the segments that replace withdrawn audio and the time before a writer began. They have no State.
	Silence = "silence"
)

// The times for which objects may be cached.
const (
	ChangingLife  = time.Second // playlists, heads and errors
	SegmentLife   = 10 * time.Second
	ImmutableLife = 365 * 24 * time.Hour
)

// SetHeaders makes a response cacheable and readable by any origin. A cache may send it for one more second while it fetches the next.
// Without that, nginx would pass all of those requests on, and Varnish would allow itself ten seconds.
func SetHeaders(h http.Header, life time.Duration) {
	h.Set("Cache-Control", "public, max-age="+strconv.Itoa(int(life.Seconds()))+", stale-while-revalidate=1, stale-if-error=0")
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Cross-Origin-Resource-Policy", "cross-origin")
	h.Set("X-Content-Type-Options", "nosniff")
}

// Path returns the path of one of a room's objects.
func Path(id rotunda.RoomID, name string) string { return "/cdn/rooms/" + string(id) + "/" + name }

// SegmentName returns the name of a writer's segment.
func SegmentName(writer string, number int64) string {
	return writer + "/" + strconv.FormatInt(number, 10) + ".mp4"
}

// State is an anonymous listener's view of a room during one segment. It does not depend on earlier segments.
type State struct {
	Writer string    `json:"writer"`
	Number int64     `json:"number"`
	Time   time.Time `json:"time"` // of the first sample, on the clock of the captions

	Views     []View            `json:"views"` // in order; the first applies from the segment's start
	Presence  Presence          `json:"presence"`
	Questions json.RawMessage   `json:"questions,omitempty"` // as in the API's list
	Captions  []json.RawMessage `json:"captions,omitempty"`  // the new lines, as in the caption stream

	// Speech has each speaker's peak level for each Step, in -dBov. 127 means that they are not in the mix.
	Speech map[rotunda.SSRC][]int `json:"speech,omitempty"`
	// Missing is how many milliseconds of the segment are filler, because the writer did not receive the program.
	// Pauses, and gaps of up to 60 ms, do not count.
	Missing int `json:"missing,omitempty"`
	// Withdrawn lists the speakers who were removed after earlier segments. Clients mute them in their buffers.
	Withdrawn []rotunda.SSRC `json:"withdrawn,omitempty"`
	// Weight makes each client report with the probability 1/Weight, once every Length.
	Weight int `json:"weight"`
}

// View is the room as the API shows it, from some time in a segment.
type View struct {
	At   int             `json:"at"` // milliseconds
	Room json.RawMessage `json:"room"`
}

// Presence holds the fields of a presence event that name no listener.
type Presence struct {
	Listeners int            `json:"listeners"`
	HLS       int            `json:"hls"`
	Questions int            `json:"questions"`
	Reactions map[string]int `json:"reactions,omitempty"`
}

// Head describes the newest segment. If the room has ended, its State has only a view. If the room is locked, it has no State.
type Head struct {
	State    *State `json:"state,omitempty"` // without captions and speech
	Position int64  `json:"position"`        // of the live audio, in milliseconds from the start of segment 0
	Nodes    []Node `json:"nodes,omitempty"` // core nodes that accept reports
	Locked   bool   `json:"locked,omitempty"`
}

// Node is an entry of the API's list of nodes.
type Node struct {
	Node   rotunda.NodeID `json:"node"`
	Region rotunda.Region `json:"region"`
	URL    string         `json:"url"`
}

// boxType is the type and the extended type of the box that holds a State, as JSON compressed with gzip. Players skip it.
const boxType = "uuid\x7c\x1f\x53\x0e\x9a\x42\x4d\x6b\xb1\x35\xe8\x27\x60\xc4\x5d\x91"

// stateMax limits the size of a decompressed State.
const stateMax = 4 << 20

// Box returns the MP4 box with which a segment begins.
func (s State) Box() ([]byte, error) {
	box := bytes.NewBufferString("size" + boxType)
	z := gzip.NewWriter(box)
	if err := errors.Join(json.NewEncoder(z).Encode(s), z.Close()); err != nil {
		return nil, fmt.Errorf("encode the state of an HLS segment: %w", err)
	}
	binary.BigEndian.PutUint32(box.Bytes(), uint32(box.Len()))
	return box.Bytes(), nil
}

// Split returns a segment's compressed State, which is nil if it has none, and its MP4 fragment.
func Split(segment []byte) (state, fragment []byte, err error) {
	const header = 4 + len(boxType)
	if len(segment) < header || string(segment[4:header]) != boxType {
		return nil, segment, nil
	}
	size := int64(binary.BigEndian.Uint32(segment))
	if size < int64(header) || size > int64(len(segment)) {
		return nil, nil, errors.New("the state of an HLS segment has an invalid size")
	}
	return segment[header:size], segment[size:], nil
}

// StateOf returns the State of a segment, or nil if it has none.
func StateOf(segment []byte) (*State, error) {
	compressed, _, err := Split(segment)
	if compressed == nil {
		return nil, err
	}
	s := new(State)
	z, err := gzip.NewReader(bytes.NewReader(compressed))
	if err == nil {
		err = json.NewDecoder(io.LimitReader(z, stateMax)).Decode(s)
	}
	if err != nil {
		return nil, fmt.Errorf("decode the state of an HLS segment: %w", err)
	}
	return s, nil
}
