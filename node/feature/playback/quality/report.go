// Package quality judges what listeners have heard, and names the cause of a problem. It combines a client's report, which is
// untrusted, with what the node has measured in the same seconds. A report alone names no cause.
//
// The package is pure. Its types are not safe for concurrent use.
package quality

import (
	"strings"
	"time"
)

// Report describes a client's playback since its previous report.
type Report struct {
	Code         string `json:"code" minLength:"8" maxLength:"9" example:"K7QM-2X9F" doc:"Eight random characters of Crockford's base 32 that name the visit."`
	Session      string `json:"session,omitempty" maxLength:"64" example:"5f1c0b7e9a3d4c2b8e6f0a1d2c3b4a59" doc:"The ID of the current WHEP session."`
	Transport    string `json:"transport" enum:"udp,tcp,turn,http" example:"udp" doc:"How the audio arrives."`
	PeriodMs     int    `json:"periodMs" minimum:"0" maximum:"120000" example:"30000" doc:"The length of the period."`
	ElapsedMs    int64  `json:"elapsedMs,omitempty" minimum:"0" maximum:"31622400000" example:"95000" doc:"When the period ends, from the start of the visit."`
	FirstAudioMs int    `json:"firstAudioMs,omitempty" minimum:"0" maximum:"600000" example:"420" doc:"The time to the first audio, in the first report."`
	BehindMs     int    `json:"behindMs,omitempty" minimum:"0" maximum:"120000" example:"8000" doc:"For how long playback was catching up after an outage."`
	SkippedMs    int    `json:"skippedMs,omitempty" minimum:"0" maximum:"120000" example:"0" doc:"Late audio that the client has discarded."`
	Reconnects   int    `json:"reconnects,omitempty" minimum:"0" maximum:"100" example:"1" doc:"The number of new connections."`
	Left         string `json:"left,omitempty" maxLength:"63" example:"fra-2" doc:"The node that the client has left in the period."`
	Blocked      bool   `json:"blocked,omitempty" doc:"Whether playback is waiting for a tap."`
	Unsampled    bool   `json:"unsampled,omitempty" doc:"Whether the client is outside the sample, and reports only because its user asked for help."`
	Spans        []Span `json:"spans,omitempty" maxItems:"32" nullable:"false" doc:"The interruptions, in order."`
}

// Span is a part of a report's period in which playback was interrupted.
type Span struct {
	Stall      bool `json:"stall,omitempty" doc:"Whether no audio arrived at all. Otherwise the decoder concealed parts of the speech."`
	StartMs    int  `json:"startMs" minimum:"0" maximum:"120000" example:"12000" doc:"The start, from the beginning of the period."`
	LengthMs   int  `json:"lengthMs" minimum:"0" maximum:"120000" example:"4000" doc:"The length."`
	ImpairedMs int  `json:"impairedMs" minimum:"0" maximum:"120000" example:"600" doc:"How much of it was concealed or silent."`
	MissedMs   int  `json:"missedMs" minimum:"0" maximum:"120000" example:"400" doc:"How much of it was never played."`
}

// Transports lists the values of Report.Transport.
func Transports() []string { return []string{"udp", "tcp", "turn", "http"} }

// Cause says whose fault an interruption was.
type Cause string

// The causes. Good means that there was no problem.
const (
	Good    Cause = "good"
	Speaker Cause = "speaker" // a speaker's uplink
	Cascade Cause = "cascade" // the paths between nodes
	Node    Cause = "node"    // the listener's node
	Network Cause = "network" // the listener's own network or device
	Unknown Cause = "unknown" // no node has measurements that explain it
)

// OfMesh reports whether the mesh's operator can fix the cause.
func (c Cause) OfMesh() bool { return c == Cascade || c == Node }

// Explain describes a cause to an operator.
func (c Cause) Explain() string {
	switch c {
	case Speaker:
		return "A speaker's uplink lost or delayed audio before it reached the mesh. The speaker needs a better connection."
	case Cascade:
		return "The cascade lost audio on its way to the listener's node. Check the links between the room's nodes."
	case Node:
		return "The listener's node was overloaded, stopped, or had a full uplink. Check its load and its log."
	case Network:
		return "The node had the audio and sent it. The listener's own network or device lost or delayed it."
	case Unknown:
		return "Playback was interrupted, but no measurements of the listener's node are available for that time. The cause is unknown."
	default:
		return "The listener's client played the room without problems."
	}
}

const codeAlphabet, codeLength = "0123456789ABCDEFGHJKMNPQRSTVWXYZ", 8

// ParseCode returns a code in its canonical form, such as K7QM-2X9F. It ignores case, spaces and dashes, and reads O as 0, and I and L as 1.
// It also accepts the details that a listener has copied.
func ParseCode(s string) (code string, ok bool) {
	s, _, _ = strings.Cut(strings.TrimPrefix(strings.TrimSpace(s), "Code:"), "Time:")
	s = strings.NewReplacer("-", "", "–", "", "‑", "", "O", "0", "I", "1", "L", "1").Replace(strings.ToUpper(strings.Join(strings.Fields(s), "")))
	if len(s) != codeLength || strings.Trim(s, codeAlphabet) != "" {
		return "", false
	}
	return s[:codeLength/2] + "-" + s[codeLength/2:], true
}

func milliseconds(n int) time.Duration { return time.Duration(n) * time.Millisecond }
