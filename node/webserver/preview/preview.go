// Package preview is what a room shows of itself where its link is pasted: the OpenGraph and Twitter tags of its page, and a
// picture of 1200 × 630 pixels that this node draws. It says nothing that the lobby does not say to everybody, and of a room
// that is kept in regions nothing at all, because whoever shows a preview keeps a copy somewhere else. Drawing is bounded: a
// picture is kept until what it shows has changed, and when too many are asked for at once an older one, or one of no room,
// is the answer. A Server is safe for concurrent use.
package preview

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/internal/roomlink"
)

// Preview is what is shown of one room. Two of the same room that are equal look alike.
type Preview struct {
	Room      rotunda.RoomID
	Base      string // of links to the room; empty: that of the page
	Title     string
	Host      string // name; empty: not known
	State     room.Phase
	Language  string    // tag of the language that is spoken in the room; empty: not said
	StartsAt  time.Time // of a scheduled room
	OnStage   int
	Listeners int // 0: nobody, or not known
	Locked    bool
	Cancelled bool    // the room ended without having started
	Series    bool    // the room is an occurrence of a recurring room
	Replay    Replay  // zero, except for an ended room with a recording
	Profile   Profile // of the host; may be zero

	passage bool // the link names a passage, and Replay describes that passage
}

// Replay describes the recording of an ended room.
type Replay struct {
	Playable bool          // anyone with the link can play it
	Length   time.Duration // 0 if unknown
}

// label returns a call to listen, such as "Listen · 59 min".
func (r Replay) label(w words) string {
	if r.Length == 0 {
		return w.listen
	}
	return w.listen + " · " + with(w.minutes, strconv.Itoa(max(1, int(r.Length.Round(time.Minute)/time.Minute))))
}

func with(words, what string) string { return strings.Replace(words, "{}", what, 1) }

// FormatTime formats a time in UTC, because the reader's time zone is unknown.
func FormatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04") + " UTC" }

// state says whether the room is live, and if not, when.
func (c Preview) state(w words) string {
	switch c.State {
	case room.Live:
		return w.live
	case room.Scheduled:
		if c.StartsAt.IsZero() {
			return with(w.begins, "…")
		}
		return with(w.begins, FormatTime(c.StartsAt))
	case room.Ended:
		if c.Cancelled {
			return w.cancelled
		}
		if c.passage {
			return passageLabel(w, c.Replay.Length)
		}
		if c.Replay.Playable {
			return c.Replay.label(w)
		}
		return w.ended
	}
	panic("preview: unknown room state " + string(c.State))
}

// people says how many are there; nothing of a room where nobody can be.
func (c Preview) people(w words) string {
	if c.State != room.Live {
		return ""
	}
	said := []string{with(w.onStage, strconv.Itoa(c.OnStage))}
	if c.Listeners > 0 {
		said = append(said, with(w.listening, strconv.Itoa(c.Listeners)))
	}
	return strings.Join(said, " · ")
}

// Invite is what a link to the room says.
func (c Preview) Invite() string { return wordsOf(c.Language).open }

// Describe is the card in one line. A name in a script of the other direction does not turn the line around (UAX #9).
func (c Preview) Describe() string {
	w := wordsOf(c.Language)
	said := []string{c.state(w)}
	if c.Host != "" {
		said = append(said, with(w.hosted, "\u2068"+plain(c.Host)+"\u2069"))
	}
	if p := c.people(w); p != "" {
		said = append(said, p)
	}
	if c.Locked {
		said = append(said, w.locked)
	}
	return strings.Join(said, " · ")
}

// Link returns the link to the room. base applies if c has none.
func (c Preview) Link(base string) string { return roomlink.Room(cmp.Or(c.Base, base), c.Room) }
