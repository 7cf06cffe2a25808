package queue

import (
	"maps"
	"slices"
	"strings"
	"time"

	"rotunda"
)

// silentMax is how long a sender on a live node may go without reporting before another node replaces it.
const silentMax = 3 * time.Minute

// StaleAfter is how long an inactive lane is kept. After that, its endpoint counts as removed from every configuration.
const StaleAfter = 10 * 24 * time.Hour

// EndpointsMax is the maximum number of endpoints created through the API.
const EndpointsMax = 50

// Endpoint is a webhook endpoint created through the API.
type Endpoint struct {
	ID      string         `json:"id"`
	URL     string         `json:"url"`
	Events  []string       `json:"events,omitempty"` // event types to send; empty means all
	Secrets []string       `json:"secrets"`
	By      rotunda.UserID `json:"by"`
	At      time.Time      `json:"at"`
}

// LaneID identifies the deliveries that one node makes to an endpoint: either those of all unrestricted rooms, or
// those of the rooms with one residency.
type LaneID string

// LaneOf returns an endpoint's lane for rooms with the residency f.
func LaneOf(endpoint string, f rotunda.Fence) LaneID {
	id := endpoint
	for _, r := range f {
		id += "+" + string(r)
	}
	return LaneID(id)
}

// Lane holds the delivery progress of a lane and the node that sends it.
type Lane struct {
	Sender rotunda.NodeID `json:"sender,omitempty"`
	Began  uint64         `json:"began"` // the revision at which the endpoint was added
	Heard  time.Time      `json:"heard"` // the sender's last report, by its clock
	Log    string         `json:"log"`   // the log that the revisions refer to
	UpTo   uint64         `json:"upTo"`
	// Rooms holds the delivery position of each room whose position differs from UpTo.
	Rooms map[rotunda.RoomID]uint64 `json:"rooms,omitempty"`
	Again map[rotunda.RoomID]uint64 `json:"again,omitempty"` // requested replays: the sequence number to resend after

	Failing time.Time `json:"failing,omitzero"` // when deliveries started failing; zero if they succeed
	Reason  string    `json:"reason,omitempty"` // why they fail
	Waiting int       `json:"waiting,omitempty"`
	Ended   bool      `json:"ended,omitempty"` // the endpoint unsubscribed with status 410
}

// MayTake reports whether self may become the lane's sender. up reports whether a node is alive.
func (l Lane) MayTake(now time.Time, self rotunda.NodeID, up func(rotunda.NodeID) bool) bool {
	return l.Sender == "" || l.Sender != self && (!up(l.Sender) || now.Sub(l.Heard) > silentMax)
}

// FactType is the type of a Fact.
type FactType string

// The types of facts.
const (
	FactMade    FactType = "made"    // an endpoint was created through the API
	FactRemoved FactType = "removed" // such an endpoint was deleted
	FactTaken   FactType = "taken"   // a node became a lane's sender
	FactTold    FactType = "told"    // delivery progress
	FactAgain   FactType = "again"   // an operator requested a replay
)

// Fact is one entry of the webhook stream in the log. Fields that its type does not use are empty.
type Fact struct {
	Type     FactType  `json:"type"`
	At       time.Time `json:"at"`
	Endpoint *Endpoint `json:"endpoint,omitempty"` // for FactMade; FactRemoved sets only the ID
	Lane     LaneID    `json:"lane,omitempty"`
	Is       *Lane     `json:"is,omitempty"` // FactTaken: a new lane or just its sender; FactTold: the changes
	// Done lists the replays from Again that the sender has started.
	Done map[rotunda.RoomID]uint64 `json:"done,omitempty"`
}

// State is the replicated state of all endpoints.
type State struct {
	Endpoints map[string]Endpoint `json:"endpoints"`
	Lanes     map[LaneID]Lane     `json:"lanes"`
}

// NewState returns an empty State.
func NewState() *State {
	return &State{Endpoints: map[string]Endpoint{}, Lanes: map[LaneID]Lane{}}
}

// Apply applies f to the state. It ignores unknown types.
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
	case f.Type == FactTaken: // an empty sender releases the lane
		l.Sender = f.Is.Sender
	case !known:
		return // its endpoint was removed
	case f.Type == FactAgain:
		l.Again = merged(l.Again, f.Is.Again)
		l.Ended = false
	default:
		if f.Is.UpTo > 0 {
			if l.Log != f.Is.Log { // the log was restored from a backup, so revisions restart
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

// merged returns a new map with the entries of a and b. Entries of b take precedence.
func merged(a, b map[rotunda.RoomID]uint64) map[rotunda.RoomID]uint64 {
	out := make(map[rotunda.RoomID]uint64, len(a)+len(b))
	maps.Copy(out, a)
	maps.Copy(out, b)
	return out
}

// Endpoint returns the ID of the lane's endpoint.
func (id LaneID) Endpoint() string {
	endpoint, _, _ := strings.Cut(string(id), "+")
	return endpoint
}

// Fence returns the residency of the lane's rooms. It is empty for unrestricted rooms.
func (id LaneID) Fence() (f rotunda.Fence) {
	for _, r := range strings.Split(string(id), "+")[1:] {
		f = append(f, rotunda.Region(r))
	}
	return f
}

// LanesOf returns an endpoint's lanes, sorted by ID.
func (s *State) LanesOf(endpoint string) (out []LaneID) {
	for id := range s.Lanes {
		if id.Endpoint() == endpoint {
			out = append(out, id)
		}
	}
	slices.Sort(out)
	return out
}
