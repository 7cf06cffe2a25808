// Package rotunda is the vocabulary of the mesh: the identifiers, the frame and the member that every other package
// speaks of. It holds no behaviour beyond checking and printing them, imports nothing but the standard library, and every
// value in it is safe to copy and to read concurrently.
package rotunda

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
)

// RoomID names a room for its whole life; it is also the last part of the room's link, /r/{room}.
// 1 to 64 characters of a–z, A–Z, 0–9, '-' and '_'.
type RoomID string

// UserID names a person, across rooms, tokens and devices. Same alphabet and length as RoomID, and '.' and ':' as well.
type UserID string

// NodeID names a node of the mesh: 1 to 63 characters of a–z, 0–9 and '-' (it is also a DNS label).
type NodeID string

// Region names where a node stands, for example "eu-west". Same alphabet and length as NodeID.
type Region string

// SSRC identifies a speaker inside a room on the wire (RFC 3550 §3). The room's log assigns it, so it is the same on every
// node and for the speaker's whole time in the room; program packets list it as CSRC while that speaker is heard.
type SSRC uint32

// Seq is an extended sequence number (RFC 3550 §A.1): it counts frames of one stream epoch and never wraps.
type Seq uint64

// Session identifies a microphone session. It is the high half of the session's sequence numbers, so every copy of a frame names
// its session, even if the two sides of a partition have assigned the same epoch. It is 0 in frames of release 0.9.0 and earlier.
type Session uint32

// SessionMax is the highest Session whose sequence numbers the wire can carry.
const SessionMax Session = 1<<30 - 1

// Session returns the microphone session that a frame with this number belongs to.
func (s Seq) Session() Session { return Session(s >> 32) }

// Base returns the number before the session's first frame.
func (s Session) Base() Seq { return Seq(s) << 32 }

// Epoch counts the incarnations of a stream: each new publication of a track has a higher one, and a receiver that has
// heard epoch n takes nothing older.
type Epoch uint32

// Track names one stream of a room: Program, an interpretation channel (ProgramIn), the microphone of one person (Mic), Presence or Captions.
type Track string

// Program is the mixed stream of a room that listeners hear.
const Program Track = "program"

// The tracks that carry no audio.
const (
	// Presence has no frames and only the epoch 0. The nodes of a room sum their presence along its tree.
	Presence Track = "presence"
	// Captions carries updates of the live captions. Its epoch is the program's.
	Captions Track = "captions"
)

// channelPrefix starts the track name of an interpretation channel.
const channelPrefix = "program/"

// ProgramIn returns the track of the interpretation channel for a language tag, or Program if the tag is empty.
func ProgramIn(language string) Track {
	if language == "" {
		return Program
	}
	return Track(channelPrefix + language)
}

// Language returns the language tag of an interpretation channel; ok is false for any other track.
func (t Track) Language() (tag string, ok bool) {
	if tag, ok = strings.CutPrefix(string(t), channelPrefix); !ok {
		return "", false
	}
	return tag, true
}

// micPrefix starts the track name of a person's microphone.
const micPrefix = "mic/"

// Mic is the track of u's own microphone, unmixed.
func Mic(u UserID) Track { return Track(micPrefix + string(u)) }

// MicIn returns the track of u's microphone while u interprets into a language, or Mic(u) if the tag is empty. The
// tracks differ so that a node with an outdated log cannot mistake interpretation for floor audio.
func MicIn(u UserID, language string) Track {
	if language == "" {
		return Mic(u)
	}
	return Mic(u) + Track("/"+language)
}

// Speaker returns whose microphone the track is; ok is false for any other track.
func (t Track) Speaker() (u UserID, ok bool) {
	s, ok := strings.CutPrefix(string(t), micPrefix)
	s, _, _ = strings.Cut(s, "/")
	return UserID(s), ok
}

// StreamID names one stream of frames in the mesh.
type StreamID struct {
	Room  RoomID
	Track Track
	Epoch Epoch
}

func (s StreamID) String() string { return fmt.Sprintf("%s/%s@%d", s.Room, s.Track, s.Epoch) }

// ErrBadID is wrapped by every error of the Valid methods.
var ErrBadID = errors.New("malformed identifier")

// Valid reports whether the id may be used; a non-nil error wraps ErrBadID.
func (r RoomID) Valid() error { return check("room", string(r), 64, isRoomByte) }

// Valid reports whether the id may be used; a non-nil error wraps ErrBadID.
func (u UserID) Valid() error { return check("user", string(u), 64, isUserByte) }

// Valid reports whether the id may be used; a non-nil error wraps ErrBadID.
func (n NodeID) Valid() error { return check("node", string(n), 63, isLabelByte) }

// Valid reports whether the name may be used; a non-nil error wraps ErrBadID.
func (r Region) Valid() error { return check("region", string(r), 63, isLabelByte) }

// Valid reports whether the track is a named one, or a well-formed channel or microphone; a non-nil error wraps ErrBadID.
func (t Track) Valid() error {
	if t == Program || t == Presence || t == Captions {
		return nil
	}
	if tag, ok := t.Language(); ok {
		return validLanguage(tag)
	}
	u, ok := t.Speaker()
	if !ok {
		return fmt.Errorf("track %.80q: %w", string(t), ErrBadID)
	}
	if tag, ok := strings.CutPrefix(string(t), string(Mic(u))+"/"); ok {
		return errors.Join(u.Valid(), validLanguage(tag))
	}
	return u.Valid()
}

// Valid reports whether room and track are well formed; a non-nil error wraps ErrBadID.
func (s StreamID) Valid() error {
	if err := s.Room.Valid(); err != nil {
		return err
	}
	return s.Track.Valid()
}

func validLanguage(tag string) error { return check("language", tag, 40, isRoomByte) }

func check(kind, s string, lenMax int, ok func(byte) bool) error {
	if s == "" || len(s) > lenMax {
		return fmt.Errorf("%s %.80q: %w: 1 to %d characters", kind, s, ErrBadID, lenMax)
	}
	for i := range len(s) {
		if !ok(s[i]) {
			return fmt.Errorf("%s %.80q: %w: character %q", kind, s, ErrBadID, s[i])
		}
	}
	return nil
}

// Blank reports whether people see nothing of s: a name or a title of spaces, joiners and letters without a shape names nothing.
func Blank(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool {
		shape := unicode.In(r, unicode.L, unicode.N, unicode.P, unicode.S)
		return shape && !unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r) && r != '\u2800' // an empty cell of Braille
	})
}

func isLabelByte(c byte) bool { return c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '-' }

func isRoomByte(c byte) bool { return isLabelByte(c) || c >= 'A' && c <= 'Z' || c == '_' }

func isUserByte(c byte) bool { return isRoomByte(c) || c == '.' || c == ':' }
