package transcript

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/caption"
	"rotunda/control/room"
)

const (
	// A line that lasts less than cueMin has no meaningful duration, and is shown for cueDefault.
	cueMin     = 200 * time.Millisecond
	cueDefault = 2 * time.Second
)

// Timeline relates wall-clock times to a recording's file.
type Timeline struct {
	Position     func(time.Time) time.Duration // must not decrease with time
	Length       time.Duration
	Begins, Ends time.Time // the trim points; zero: not trimmed
	Cuts         room.Cuts
}

// Cue is a line with its position in the file.
type Cue struct {
	Line
	Name        string // of the speaker; may be empty
	From, Until time.Duration
}

// Cues places sorted lines on the timeline. It omits a line if most of it was trimmed, or if any of it may have been cut.
// Every cue lies within the file and has a positive duration.
func (t Timeline) Cues(lines []Line, name func(rotunda.UserID) string) []Cue {
	cues := make([]Cue, 0, len(lines))
	length := max(t.Length, cueMin).Truncate(time.Millisecond)
	for _, l := range lines {
		middle := time.UnixMilli(l.Start + (l.End-l.Start)/2)
		if middle.Before(t.Begins) || !t.Ends.IsZero() && middle.After(t.Ends) || t.Cuts.Overlap(time.UnixMilli(l.earliest()), time.UnixMilli(l.End)) {
			continue
		}
		from := min(t.Position(time.UnixMilli(l.Start)), length-cueMin).Truncate(time.Millisecond)
		until := t.Position(time.UnixMilli(l.End)).Truncate(time.Millisecond)
		if until-from < cueMin {
			until = from + cueDefault
		}
		cues = append(cues, Cue{Line: l, Name: name(l.Speaker), From: from, Until: min(until, length)})
	}
	return cues
}

var oneLine = strings.NewReplacer("\n", " ", "\r", " ")

// appendTimestamp appends d as HH:MM:SS. It avoids package fmt, which would take most of the time for a file.
func appendTimestamp(b []byte, d time.Duration) []byte {
	s := int64(d / time.Second)
	if s < 10*3600 {
		b = append(b, '0')
	}
	return append(strconv.AppendInt(b, s/3600, 10), ':', digit(s/600%6), digit(s/60), ':', digit(s/10%6), digit(s))
}

// appendCueTime appends d as HH:MM:SS.mmm.
func appendCueTime(b []byte, d time.Duration) []byte {
	ms := d.Milliseconds()
	return append(appendTimestamp(b, d), '.', digit(ms/100), digit(ms/10), digit(ms))
}

// digit returns the last decimal digit of n.
func digit(n int64) byte { return '0' + byte(n%10) }

// machineNote labels a file that has lines from speech recognition.
const machineNote = "This transcript was generated automatically and may contain errors."

// Machine reports whether any cue was produced by a machine and has not been corrected.
func Machine(cues []Cue) bool {
	for _, c := range cues {
		if c.Machine && !c.Edited {
			return true
		}
	}
	return false
}

// WebVTT returns a WebVTT file (https://www.w3.org/TR/webvtt1/) in which voice spans name the speakers.
func WebVTT(cues []Cue) []byte {
	b := []byte("WEBVTT\n\n")
	if Machine(cues) {
		b = append(b, "NOTE "+machineNote+"\n\n"...)
	}
	for _, c := range cues {
		text := caption.DirectionMark(c.Text, c.Language) + caption.EscapeVTT(c.Text)
		if name := strings.TrimSpace(c.Name); name != "" {
			text = "<v " + caption.VoiceVTT(name) + ">" + text + "</v>"
		}
		b = appendCueTime(append(appendCueTime(b, c.From), " --> "...), c.Until)
		b = append(b, "\n"+text+"\n\n"...)
	}
	return b
}

// Text returns plain text with one line for each cue, such as "[00:01:02] Ada: Good evening."
func Text(cues []Cue) []byte {
	var b []byte
	if Machine(cues) {
		b = append(b, machineNote+"\n\n"...)
	}
	for _, c := range cues {
		name := ""
		if c.Speaker != "" {
			name = cmp.Or(c.Name, string(c.Speaker)) + ": "
		}
		b = append(appendTimestamp(append(b, '['), c.From), "] "+oneLine.Replace(name+c.Text)+"\n"...)
	}
	return b
}
