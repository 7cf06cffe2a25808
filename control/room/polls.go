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
	d.emit(EventPollOpened{Poll: p})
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
	d.emit(EventPollCounted{PollTotals: *t})
	return nil
}

func (c ClosePoll) decide(d *draft) error {
	p := d.Polls.Get(c.ID)
	if !p.Open() {
		return nil
	}
	t, err := CountPoll(c).totals(p)
	if err == nil {
		d.emit(EventPollClosed{PollTotals: *t})
	}
	return err
}

func (HidePoll) decide(d *draft) error {
	if d.Polls.Current().Open() {
		return errPollOpen
	}
	if d.Polls.Shown != 0 {
		d.emit(EventPollHidden{})
	}
	return nil
}

func (c RemovePoll) decide(d *draft) error {
	if d.Polls.index(c.ID) >= 0 {
		d.emit(EventPollRemoved{PollTotals: PollTotals{ID: c.ID}})
	}
	return nil
}

func init() {
	declare[EventPollOpened]("poll_opened", public)
	declare[EventPollCounted]("poll_counted", public)
	declare[EventPollClosed]("poll_closed", public)
	declare[EventPollHidden]("poll_hidden", public)
	declare[EventPollRemoved]("poll_removed", public)
}

// ofPoll is the poll that an event concerns.
type ofPoll struct {
	PollTotals PollTotals `json:"pollTotals"`
}

// EventPollOpened adds a poll and makes it the current one.
type EventPollOpened struct {
	Poll Poll `json:"poll"`
}

func (e EventPollOpened) apply(s *State, h Header) {
	p := &s.Polls
	if s.Temporary(h.By) {
		p.Temporary = append(slices.Clip(p.Temporary), e.Poll.ID)
	}
	p.All = append(slices.Clip(p.All), e.Poll)
	p.Shown, p.Last = e.Poll.ID, e.Poll.ID
}

// EventPollCounted updates the totals of a poll. It has no counts if they are hidden.
type EventPollCounted struct{ ofPoll }

func (e EventPollCounted) apply(s *State, h Header) { s.Polls.count(e.PollTotals, h.At, false) }

// EventPollClosed records a poll's final counts.
type EventPollClosed struct{ ofPoll }

func (e EventPollClosed) apply(s *State, h Header) { s.Polls.count(e.PollTotals, h.At, true) }

// EventPollHidden leaves the room without a current poll.
type EventPollHidden struct{}

func (EventPollHidden) apply(s *State, _ Header) { s.Polls.Shown = 0 }

// EventPollRemoved deletes a poll, of which it has only the ID.
type EventPollRemoved struct{ ofPoll }

func (e EventPollRemoved) apply(s *State, _ Header) {
	p, id := &s.Polls, e.PollTotals.ID
	p.Temporary = without(p.Temporary, func(other PollID) bool { return other == id })
	p.All = without(p.All, func(other Poll) bool { return other.ID == id })
	if p.Shown == id {
		p.Shown = 0
	}
}

func (p *Polls) count(t PollTotals, at time.Time, final bool) {
	i := p.index(t.ID)
	if i < 0 {
		return
	}
	p.All, p.CountedAt = slices.Clone(p.All), at
	p.All[i].Votes, p.All[i].Counts = t.Votes, t.Counts
	if final {
		p.All[i].ClosedAt = at
	}
}

func (s *State) viewPoll(v *View) {
	if p := s.Polls.Current(); p.ID != 0 {
		v.Poll = new(p.Clone())
	}
	v.Polls = len(s.Polls.All)
}
