// Package report stores what users report to the operator, and the operator's answers. Reports are rows of the users' table, which
// ../people/FORMATS.md describes. Every node knows the keys of the open ones, and reads their content on demand.
//
// Invariant: an acknowledged report is in the log, either as a row of its own or merged into an equal one. A Store is safe for concurrent use.
package report

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/sanitize"
)

var (
	// ErrInvalid means that a text is not allowed.
	ErrInvalid = errors.New("not valid")
	// ErrUnknown means that there is no such report.
	ErrUnknown = errors.New("unknown")
	// ErrFull means that the reporter or the mesh has too many open reports.
	ErrFull = errors.New("limit reached")
)

// Bounds, inclusive.
const (
	ReasonMax = 280 // characters of a reason or an answer
	NoteMax   = 2000

	reportsMax      = 10_000 // open ones, and as many answered ones
	guestReportsMax = reportsMax / 2
	noticesMax      = guestReportsMax / 5 // of the guests' reports, those without a token
	openMax         = 20                  // open reports of one reporter

	// answeredLife is how long an answered report is kept for its reporter to look up.
	answeredLife = 90 * 24 * time.Hour
	// openLife is how long an unanswered report is kept.
	openLife = 180 * 24 * time.Hour
)

// Report is a user's complaint to the operator about a room or a user in it.
type Report struct {
	ID         string         `json:"id"`
	Order      uint64         `json:"order"` // the lowest came first
	At         time.Time      `json:"at"`
	By         rotunda.UserID `json:"by"`
	Room       rotunda.RoomID `json:"room"`
	Title      string         `json:"title"`               // of the room at the time
	Host       rotunda.UserID `json:"host"`                // of the room at the time
	Seq        uint64         `json:"seq"`                 // of the room at the time: what had happened by then
	User       rotunda.UserID `json:"user,omitempty"`      // the reported user; empty if the room is reported
	Name       string         `json:"name,omitempty"`      // of User at the time, where known
	ByName     string         `json:"byName,omitempty"`    // of By at the time; absent in reports of older versions
	HostName   string         `json:"hostName,omitempty"`  // of Host at the time; likewise
	Anonymous  bool           `json:"anonymous,omitempty"` // By must not learn who User is
	Merged     bool           `json:"merged,omitempty"`    // other users have sent the same report
	Subject    Subject        `json:"subject,omitempty"`
	Danger     bool           `json:"danger,omitempty"` // read it with Urgent
	Reason     string         `json:"reason"`
	Note       string         `json:"note,omitempty"`
	Answer     string         `json:"answer,omitempty"` // what became of it
	AnsweredBy rotunda.UserID `json:"answeredBy,omitempty"`
	Closed     time.Time      `json:"closedAt,omitzero"` // zero: open

	Owner     rotunda.UserID `json:"owner,omitempty"`     // of the room or its replay at the time, if that was not Host
	OwnerName string         `json:"ownerName,omitempty"` // of Owner at the time
	Digest    string         `json:"digest,omitempty"`    // of the room's text at the time; reports of different texts are not merged
}

// Subject is the published content that a report is about. It is empty for a room or a participant.
type Subject string

// The subjects.
const (
	Replay   Subject = "replay"
	HostPage Subject = "host" // the report has no room
)

// TokenlessPrefix starts Report.By if the reporter had no token. Such reporters count as guests.
const TokenlessPrefix = token.GuestPrefix + "anonymous."

// dangerMark starts the ID of a report of danger, and is not in the alphabet of other IDs. Every node knows the IDs of the open reports,
// and a stored report that release 0.6.0 has rewritten lacks the field Danger.
const dangerMark = "9"

// Urgent reports whether the reporter said that someone is in danger.
func (r Report) Urgent() bool { return r.Danger || strings.HasPrefix(r.ID, dangerMark) }

// Open reports whether nobody has answered the report.
func (r Report) Open() bool { return r.Closed.IsZero() }

// checked is r with its texts cleaned, or what is wrong with it.
func (r Report) checked() (Report, error) {
	if err := clean("reason", &r.Reason, ReasonMax, sanitize.Line); err != nil {
		return r, err
	}
	if r.Reason == "" {
		return r, fmt.Errorf("reason: %w: %w", ErrInvalid, sanitize.ErrBlank)
	}
	return r, clean("note", &r.Note, NoteMax, sanitize.Lines)
}

// Expires returns the end of a report's retention period.
func (r Report) Expires() time.Time {
	if r.Open() {
		return r.At.Add(openLife)
	}
	return r.Closed.Add(answeredLife)
}

// Expired reports whether the retention period is over.
func (r Report) Expired(now time.Time) bool { return r.Expires().Before(now) }

// clean normalizes a field with sanitize.Line or sanitize.Lines.
func clean(field string, s *string, lenMax int, normalize func(string, int) (string, error)) (err error) {
	*s, err = normalize(*s, lenMax)
	if err != nil {
		return fmt.Errorf("%s: %w: %w", field, ErrInvalid, err)
	}
	return nil
}
