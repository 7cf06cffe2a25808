// Package board holds a room's written questions and votes in memory, ranks the questions and counts the votes. It is pure.
//
// Invariant: a Board depends only on the set of rows that it has received, and not on their order or on repetitions. Every node
// that has read the same rows therefore has the same counts, with at most one vote for each user.
//
// A Board is not safe for concurrent use.
package board

import (
	"errors"
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/room"
)

// Limits, inclusive. Removed questions count too.
const (
	QuestionsMax = 20_000 // in a room
	// UserQuestionsMax and AskInterval limit one user in a room. They do not apply to its hosts.
	UserQuestionsMax = 20
	AskInterval      = 15 * time.Second
	// VotersMax limits the votes in one poll, and the votes for all questions of a room.
	VotersMax = 2_000_000
)

var (
	// ErrTooSoon means that the user's previous question is less than AskInterval old.
	ErrTooSoon = errors.New("you can ask one question every 15 seconds")
	// ErrUnknown means that a question does not exist, was removed, or is not visible to the caller.
	ErrUnknown = errors.New("there is no such question")
)

// Status is a question's stage in moderation.
type Status string

// The statuses.
const (
	Pending  Status = "pending"
	Approved Status = "approved"
	Answered Status = "answered"
	Removed  Status = "removed"
)

// Question is a written question as it is stored. The zero value stands for one that does not exist.
type Question struct {
	ID        room.QuestionID `json:"id"`
	Status    Status          `json:"status"`
	At        time.Time       `json:"at"`
	User      rotunda.UserID  `json:"user,omitempty"`
	Name      string          `json:"name,omitempty"`
	Anonymous bool            `json:"anonymous,omitempty"` // only hosts and operators may learn User and Name
	NewGuest  bool            `json:"newGuest,omitempty"`
	Temporary bool            `json:"temporary,omitempty"` // a stand-in wrote it, so it ends with the room
	Text      string          `json:"text,omitempty"`
	Published time.Time       `json:"published,omitzero"` // when it was approved
	Logged    bool            `json:"logged,omitempty"`   // the room's log may contain the text
	Votes     int             `json:"votes,omitempty"`    // the final count, set after the room has ended
}

// Exists reports whether q is a question that has not been removed.
func (q Question) Exists() bool { return q.ID != "" && q.Status != Removed }

// Public reports whether every listener may see q.
func (q Question) Public() bool { return q.Status == Approved || q.Status == Answered }

// WithStatus returns q with another status. A removed question keeps only what the limits need, and stays removed.
func (q Question) WithStatus(to Status, now time.Time) Question {
	switch {
	case !q.Exists():
		return q
	case to == Removed:
		return Question{ID: q.ID, Status: Removed, At: q.At, User: q.User, Logged: q.Logged || q.Status == Answered}
	case q.Status == Pending && to != Pending:
		q.Published = now
	}
	q.Status = to
	return q
}

// ForEveryone returns what the room's log may hold of q.
func (q Question) ForEveryone() room.Question {
	shown := room.Question{ID: q.ID, Text: q.Text}
	if !q.Anonymous {
		shown.Name = q.Name
	}
	return shown
}

// Admit returns an error if a new question exceeds a limit. unsaved holds the new questions that were admitted before it but
// are not on the board yet. exempt lifts the limits of one user.
func (b *Board) Admit(q Question, unsaved []Question, exempt bool) error {
	if len(b.byID)+len(unsaved) >= QuestionsMax {
		return fmt.Errorf("the room already has %d questions: %w", QuestionsMax, room.ErrFull)
	}
	if exempt {
		return nil
	}
	var times []time.Time
	for _, e := range b.byUser[q.User] {
		times = append(times, e.At)
	}
	for _, o := range unsaved {
		if o.User == q.User {
			times = append(times, o.At)
		}
	}
	if len(times) >= UserQuestionsMax {
		return fmt.Errorf("a user can ask %d questions in a room: %w", UserQuestionsMax, room.ErrFull)
	}
	for _, at := range times {
		if q.At.Sub(at).Abs() < AskInterval {
			return ErrTooSoon
		}
	}
	return nil
}
