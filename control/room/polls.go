package room

import (
	"fmt"
	"slices"
	"time"

	"rotunda"
)

// The log holds a poll's text and its totals. The feature "questions" stores the votes and counts them.

// Limits of polls, inclusive. Lengths are in characters.
const (
	PollsMax       = 50 // in one room
	PollTextMax    = 200
	PollOptionMax  = 80
	PollOptionsMin = 2
	PollOptionsMax = 6
)

// PollCountInterval is the minimum time between two updates of an open poll's totals.
const PollCountInterval = 500 * time.Millisecond

// ErrPollClosed is the ErrConflict of a vote in a poll that has closed.
var ErrPollClosed = fmt.Errorf("the poll is closed: %w", ErrConflict)

// PollID identifies a poll within its room. Polls are numbered from 1.
type PollID int

// Poll is a question from the host with a choice of answers. Its slices are never changed in place.
type Poll struct {
	ID       PollID    `json:"id" doc:"The poll's number in its room." example:"1"`
	Text     string    `json:"text" doc:"The question." example:"Which coast do you live on?"`
	Options  []string  `json:"options" nullable:"false" doc:"The possible answers." example:"[\"East\",\"West\"]"`
	Live     bool      `json:"live" doc:"Whether everyone sees the counts while the poll is open." example:"true"`
	Votes    int       `json:"votes" doc:"The number of users who have voted." example:"120"`
	Counts   []int     `json:"counts,omitempty" nullable:"false" doc:"The votes for each option. Omitted while the results are hidden." example:"[70,50]"`
	OpenedAt time.Time `json:"openedAt" doc:"When the poll opened." example:"2026-11-23T12:20:00Z"`
	ClosedAt time.Time `json:"closedAt,omitzero" required:"false" doc:"When the poll closed. The counts are final from then on. Omitted while it is open." example:"2026-11-23T12:22:00Z"`
}

// Open reports whether p is a poll whose counts are not final.
func (p Poll) Open() bool { return p.ID != 0 && p.ClosedAt.IsZero() }

// Clone returns a copy that shares nothing with p.
func (p Poll) Clone() Poll {
	p.Options, p.Counts = slices.Clone(p.Options), slices.Clone(p.Counts)
	return p
}

// Polls is the part of a room's state that concerns polls. At most one is open, and that is the current one.
type Polls struct {
	All       []Poll    `json:"all,omitempty"`       // oldest first; never changed in place
	Shown     PollID    `json:"shown,omitempty"`     // the current poll; 0: none
	Last      PollID    `json:"last,omitempty"`      // the highest ID so far
	CountedAt time.Time `json:"countedAt,omitzero"`  // of the last EventPollCounted
	Temporary []PollID  `json:"temporary,omitempty"` // opened by a stand-in, and removed when the room ends; never changed in place
}

func (p Polls) index(id PollID) int {
	return slices.IndexFunc(p.All, func(p Poll) bool { return p.ID == id })
}

// Get returns a poll, or the zero value if there is none with that ID.
func (p Polls) Get(id PollID) Poll {
	if i := p.index(id); i >= 0 {
		return p.All[i]
	}
	return Poll{}
}

// Current returns the poll that everyone sees, or the zero value.
func (p Polls) Current() Poll { return p.Get(p.Shown) }

// PollTotals is the result of counting a poll's votes.
type PollTotals struct {
	ID     PollID `json:"id"`
	Votes  int    `json:"votes,omitempty"`
	Counts []int  `json:"counts,omitempty"`
}

// OpenPoll starts a poll and makes it the current one.
type OpenPoll struct {
	Text    string
	Options []string
	Live    bool
}

// CountPoll updates the totals of an open poll. Any node may send it: it has no effect unless the number of votes has grown
// and PollCountInterval has passed.
type CountPoll struct {
	ID     PollID
	Counts []int
}

// ClosePoll records a poll's final counts.
type ClosePoll CountPoll

// HidePoll leaves the room without a current poll. The poll must be closed.
type HidePoll struct{}

// RemovePoll deletes a poll and its results.
type RemovePoll struct{ ID PollID }

func (OpenPoll) Name() string   { return "poll_open" }
func (CountPoll) Name() string  { return "poll_count" }
func (ClosePoll) Name() string  { return "poll_close" }
func (HidePoll) Name() string   { return "poll_hide" }
func (RemovePoll) Name() string { return "poll_remove" }

func (OpenPoll) subject(*State, Actor) rotunda.UserID   { return "" }
func (CountPoll) subject(*State, Actor) rotunda.UserID  { return "" }
func (ClosePoll) subject(*State, Actor) rotunda.UserID  { return "" }
func (HidePoll) subject(*State, Actor) rotunda.UserID   { return "" }
func (RemovePoll) subject(*State, Actor) rotunda.UserID { return "" }

var errPollOpen = fmt.Errorf("a poll is still open: %w", ErrConflict)

func (c OpenPoll) decide(d *draft) error {
	question, err := requiredLine("text", c.Text, PollTextMax)
	if err != nil {
		return err
	}
	if len(c.Options) < PollOptionsMin || len(c.Options) > PollOptionsMax {
		return fmt.Errorf("options: %w: a poll has %d to %d", ErrInvalid, PollOptionsMin, PollOptionsMax)
	}
	p := Poll{ID: d.Polls.Last + 1, Text: question, Live: c.Live, OpenedAt: d.now}
	for _, option := range c.Options {
		if option, err = requiredLine("options", option, PollOptionMax); err != nil {
			return err
		}
		if slices.Contains(p.Options, option) {
			return fmt.Errorf("options: %w: each option must be different", ErrInvalid)
		}
		p.Options = append(p.Options, option)
	}
	switch {
	case d.Phase != Live:
		return ErrNotLive
	case d.Polls.Current().Open():
		return errPollOpen
	case len(d.Polls.All) >= PollsMax:
		return fmt.Errorf("the room already has %d polls: %w", PollsMax, ErrFull)
	}
	if p.Live {
		p.Counts = make([]int, len(p.Options))
	}
	d.emit(Event{Type: EventPollOpened, Poll: &p})
	return nil
}

// totals validates the counts of a poll.
func (c CountPoll) totals(p Poll) (*PollTotals, error) {
	if len(c.Counts) != len(p.Options) || slices.Min(c.Counts) < 0 {
		return nil, fmt.Errorf("counts: %w: there must be one for each option", ErrInvalid)
	}
	t := &PollTotals{ID: p.ID, Counts: slices.Clone(c.Counts)}
	for _, n := range c.Counts {
		t.Votes += n
	}
	return t, nil
}

func (c CountPoll) decide(d *draft) error {
	p := d.Polls.Get(c.ID)
	if !p.Open() {
		return nil
	}
	t, err := c.totals(p)
	if err != nil || t.Votes <= p.Votes || d.now.Sub(d.Polls.CountedAt) < PollCountInterval {
		return err
	}
	if !p.Live {
		t.Counts = nil
	}
	d.emit(Event{Type: EventPollCounted, PollTotals: t})
	return nil
}

func (c ClosePoll) decide(d *draft) error {
	p := d.Polls.Get(c.ID)
	if !p.Open() {
		return nil
	}
	t, err := CountPoll(c).totals(p)
	if err == nil {
		d.emit(Event{Type: EventPollClosed, PollTotals: t})
	}
	return err
}

func (HidePoll) decide(d *draft) error {
	if d.Polls.Current().Open() {
		return errPollOpen
	}
	if d.Polls.Shown != 0 {
		d.emit(Event{Type: EventPollHidden})
	}
	return nil
}

func (c RemovePoll) decide(d *draft) error {
	if d.Polls.index(c.ID) >= 0 {
		d.emit(Event{Type: EventPollRemoved, PollTotals: &PollTotals{ID: c.ID}})
	}
	return nil
}

func (s *State) applyPoll(e Event) {
	var t PollTotals
	replace(&t, e.PollTotals)
	polls := &s.Polls
	switch i := polls.index(t.ID); {
	case e.Type == EventPollOpened && e.Poll != nil:
		polls.All, polls.Shown, polls.Last = append(slices.Clip(polls.All), *e.Poll), e.Poll.ID, e.Poll.ID
	case e.Type == EventPollHidden:
		polls.Shown = 0
	case i < 0:
	case e.Type == EventPollRemoved:
		if polls.All = slices.Concat(polls.All[:i], polls.All[i+1:]); polls.Shown == t.ID {
			polls.Shown = 0
		}
	default:
		polls.All, polls.CountedAt = slices.Clone(polls.All), e.At
		p := &polls.All[i]
		if p.Votes, p.Counts = t.Votes, t.Counts; e.Type == EventPollClosed {
			p.ClosedAt = e.At
		}
	}
}

func (s *State) viewPoll(v *View) {
	if p := s.Polls.Current(); p.ID != 0 {
		v.Poll = new(p.Clone())
	}
	v.Polls = len(s.Polls.All)
}
