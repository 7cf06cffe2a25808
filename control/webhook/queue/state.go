package queue

import (
	"maps"
	"slices"
	"strings"
	"time"

	"rotunda"
)

// silentMax is how long a sender may say nothing before another node takes its place, though its node lives.
const silentMax = 3 * time.Minute

// StaleAfter is after how long nobody remembers a lane of which nothing was heard: its endpoint is in no configuration any more.
const StaleAfter = 10 * 24 * time.Hour

// EndpointsMax is how many endpoints the API makes at most.
const EndpointsMax = 50

// Endpoint is one that was made by the API.
type Endpoint struct {
	ID      string         `json:"id"`
	URL     string         `json:"url"`
	Events  []string       `json:"events,omitempty"` // only these; none: all
	Secrets []string       `json:"secrets"`
	By      rotunda.UserID `json:"by"`
	At      time.Time      `json:"at"`
}

// LaneID names what is sent to an endpoint by one node: what happens in rooms that may be anywhere, or in those of one fence.
type LaneID string

// LaneOf is the lane of an endpoint for rooms of a fence.
func LaneOf(endpoint string, f rotunda.Fence) LaneID {
	id := endpoint
	for _, r := range f {
		id += "+" + string(r)
	}
	return LaneID(id)
}

// Lane is how far an endpoint is, and who tells it.
type Lane struct {
	Sender rotunda.NodeID `json:"sender,omitempty"`
	Began  uint64         `json:"began"` // the revision at which the endpoint was new
	Heard  time.Time      `json:"heard"` // when the sender said something last, by its clock
	Log    string         `json:"log"`   // that the revision is of
	UpTo   uint64         `json:"upTo"`
	// Rooms says how far the endpoint knows those rooms of which it does not know all up to UpTo and no more.
	Rooms map[rotunda.RoomID]uint64 `json:"rooms,omitempty"`
	Again map[rotunda.RoomID]uint64 `json:"again,omitempty"` // what an operator wants sent once more: from after which event on

	Failing time.Time `json:"failing,omitzero"` // since when the endpoint takes nothing; zero: it does
	Reason  string    `json:"reason,omitempty"` // why it does not
	Waiting int       `json:"waiting,omitempty"`
	Ended   bool      `json:"ended,omitempty"` // it said 410: it wants no more
}

// MayTake reports whether a node may take the sender's place. up says who lives.
func (l Lane) MayTake(now time.Time, self rotunda.NodeID, up func(rotunda.NodeID) bool) bool {
	return l.Sender == "" || l.Sender != self && (!up(l.Sender) || now.Sub(l.Heard) > silentMax)
}

// FactType says what a Fact is about.
type FactType string

// The types of facts.
const (
	FactMade    FactType = "made"    // an endpoint, by the API
	FactRemoved FactType = "removed" // such an endpoint
	FactTaken   FactType = "taken"   // a lane, by a node
	FactTold    FactType = "told"    // how far an endpoint is
	FactAgain   FactType = "again"   // an operator wants something sent once more
)

// Fact is one entry of the chain. Fields that a type does not need are empty.
type Fact struct {
	Type     FactType  `json:"type"`
	At       time.Time `json:"at"`
	Endpoint *Endpoint `json:"endpoint,omitempty"` // made; of removed only the id
	Lane     LaneID    `json:"lane,omitempty"`
	Is       *Lane     `json:"is,omitempty"` // taken: all of a new lane, else its sender; told: what is new
	// Done are those of Again that the sender has taken up.
	Done map[rotunda.RoomID]uint64 `json:"done,omitempty"`
}

// State is what all nodes know of the endpoints.
type State struct {
	Endpoints map[string]Endpoint `json:"endpoints"`
	Lanes     map[LaneID]Lane     `json:"lanes"`
}

// NewState returns an empty State.
func NewState() *State {
	return &State{Endpoints: map[string]Endpoint{}, Lanes: map[LaneID]Lane{}}
}

// Apply adds a fact. Facts of types that it does not know change nothing.
func (s *State) Apply(f Fact) {
	switch f.Type {
	case FactMade:
		if f.Endpoint != nil {
			s.Endpoints[f.Endpoint.ID] = *f.Endpoint
		}
	case FactRemoved:
		if f.Endpoint != nil {
			delete(s.Endpoints, f.Endpoint.ID)
			maps.DeleteFunc(s.Lanes, func(id LaneID, _ Lane) bool { return id.Endpoint() == f.Endpoint.ID })
		}
	case FactTaken, FactTold, FactAgain:
		if f.Is != nil {
			s.applyLane(f)
		}
	}
	maps.DeleteFunc(s.Lanes, func(_ LaneID, l Lane) bool { return f.At.Sub(l.Heard) > StaleAfter })
}

func (s *State) applyLane(f Fact) {
	l, known := s.Lanes[f.Lane]
	switch {
	case f.Type == FactTaken && !known:
		l = *f.Is
	case f.Type == FactTaken: // or given back, by an empty one
		l.Sender = f.Is.Sender
	case !known:
		return // its endpoint was removed
	case f.Type == FactAgain:
		l.Again = merged(l.Again, f.Is.Again)
		l.Ended = false
	default:
		if f.Is.UpTo > 0 {
			if l.Log != f.Is.Log { // the log was put back from a backup, and counts anew
				l.Log, l.Began = f.Is.Log, 0
			}
			l.UpTo, l.Rooms = f.Is.UpTo, nil
		}
		l.Rooms = merged(l.Rooms, f.Is.Rooms)
		l.Again = merged(l.Again, nil)
		maps.DeleteFunc(l.Again, func(room rotunda.RoomID, after uint64) bool {
			done, ok := f.Done[room]
			return ok && done == after
		})
		l.Failing, l.Reason, l.Waiting, l.Ended = f.Is.Failing, f.Is.Reason, f.Is.Waiting, f.Is.Ended
	}
	if f.Type != FactAgain {
		l.Heard = f.At
	}
	s.Lanes[f.Lane] = l
}

// merged is a new map with what both have; what b says counts.
func merged(a, b map[rotunda.RoomID]uint64) map[rotunda.RoomID]uint64 {
	out := make(map[rotunda.RoomID]uint64, len(a)+len(b))
	maps.Copy(out, a)
	maps.Copy(out, b)
	return out
}

// Endpoint is whose lane it is.
func (id LaneID) Endpoint() string {
	endpoint, _, _ := strings.Cut(string(id), "+")
	return endpoint
}

// Fence is that of the lane's rooms; empty: they may be anywhere.
func (id LaneID) Fence() (f rotunda.Fence) {
	for _, r := range strings.Split(string(id), "+")[1:] {
		f = append(f, rotunda.Region(r))
	}
	return f
}

// LanesOf lists an endpoint's lanes by name.
func (s *State) LanesOf(endpoint string) (out []LaneID) {
	for id := range s.Lanes {
		if id.Endpoint() == endpoint {
			out = append(out, id)
		}
	}
	slices.Sort(out)
	return out
}
