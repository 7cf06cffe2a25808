package queue

import (
	"maps"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/lease"
)

// StaleAfter is how long an inactive shard is kept. After that, its endpoint counts as removed from every configuration.
const StaleAfter = 10 * 24 * time.Hour

// uniqueDelay is the time between the decision to send unique IDs and the first event that gets one. It allows for clock
// skew and for the write of the decision.
const uniqueDelay = time.Minute

// Always is the UniqueFrom of a shard that has never sent an ID in the earlier format.
var Always = time.Unix(0, 0).UTC()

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

// ShardID identifies a shard: the part of an endpoint's deliveries that a single node sends. An endpoint has one shard for
// all unrestricted rooms, and one for each residency (a set of regions that rooms are restricted to).
//
// The stored JSON calls a shard a "lane".
type ShardID string

// ShardOf returns an endpoint's shard for rooms with the residency f.
func ShardOf(endpoint string, f rotunda.Fence) ShardID {
	id := endpoint
	for _, r := range f {
		id += "+" + string(r)
	}
	return ShardID(id)
}

// Shard holds the delivery progress of a shard and the node that sends it.
type Shard struct {
	Sender     rotunda.NodeID `json:"sender,omitempty"`
	Began      uint64         `json:"began"` // the revision at which the endpoint was added
	ReportedAt time.Time      `json:"heard"` // time of the sender's last report, by the sender's clock
	Log        string         `json:"log"`   // ID of the control log that the revisions refer to
	UpTo       uint64         `json:"upTo"`
	// Rooms holds the last delivered sequence number of each room that is behind or ahead of the revision UpTo.
	Rooms   map[rotunda.RoomID]uint64 `json:"rooms,omitempty"`
	Replays map[rotunda.RoomID]uint64 `json:"again,omitempty"` // requested replays: the sequence number to resend after

	Failing time.Time `json:"failing,omitzero"` // when deliveries started failing; zero if they succeed
	Reason  string    `json:"reason,omitempty"` // why they fail
	Waiting int       `json:"waiting,omitempty"`
	Ended   bool      `json:"ended,omitempty"` // the endpoint unsubscribed with status 410

	// Holds has the end of each room's Retry-After delay. The empty room ID stands for the whole endpoint.
	Holds map[rotunda.RoomID]time.Time `json:"holds,omitempty"`
	// UniqueFrom is the time from which events have IDs that stay unique after a restore from a backup. It is zero in a
	// shard of an earlier version, until NextUniqueFrom sets it.
	UniqueFrom time.Time `json:"uniqueFrom,omitzero"`
	// RestoredFrom is the time of the last report before the log was restored. It is zero again after the next checkpoint.
	RestoredFrom time.Time `json:"restoredFrom,omitzero"`
}

// NextUniqueFrom returns the value that UniqueFrom should have. log is the ID of the current control log.
func (l Shard) NextUniqueFrom(now time.Time, log string) time.Time {
	switch {
	case l.Log != log && (l.UniqueFrom.IsZero() || l.UniqueFrom.After(l.ReportedAt)):
		return l.ReportedAt // the log was restored, so any later event may repeat a sequence number
	case l.UniqueFrom.IsZero():
		return now.Add(uniqueDelay).UTC()
	}
	return l.UniqueFrom
}

// CanClaim reports whether the node self may become the shard's sender. The function up reports whether a node is alive.
func (l Shard) CanClaim(now time.Time, self rotunda.NodeID, up func(rotunda.NodeID) bool) bool {
	held := lease.Lease{Holder: l.Sender, Renewed: l.ReportedAt}
	return l.Sender != self && held.Free(now, lease.DeliveryTimeout, func(n rotunda.NodeID) bool { return !up(n) })
}

// EntryType is the type of an Entry.
type EntryType string

// The entry types.
const (
	EntryCreated  EntryType = "made"    // an endpoint was created through the API
	EntryRemoved  EntryType = "removed" // an endpoint was deleted through the API
	EntryClaimed  EntryType = "taken"   // a node became a shard's sender
	EntryProgress EntryType = "told"    // delivery progress
	EntryReplay   EntryType = "again"   // an operator requested a replay
)

// Entry is one entry of the webhook stream in the log. Fields that its type does not use are empty.
type Entry struct {
	Type     EntryType `json:"type"`
	At       time.Time `json:"at"`
	Endpoint *Endpoint `json:"endpoint,omitempty"` // for EntryCreated; EntryRemoved sets only the ID
	Shard    ShardID   `json:"lane,omitempty"`
	Update   *Shard    `json:"is,omitempty"` // for EntryClaimed, the new shard or sender; otherwise the changed fields
	// Done lists the requested replays that the sender has started.
	Done map[rotunda.RoomID]uint64 `json:"done,omitempty"`
}

// State is the replicated state of all endpoints.
type State struct {
	Endpoints map[string]Endpoint `json:"endpoints"`
	Shards    map[ShardID]Shard   `json:"lanes"`
}

// NewState returns an empty State.
func NewState() *State {
	return &State{Endpoints: map[string]Endpoint{}, Shards: map[ShardID]Shard{}}
}

// Apply applies f to the state. It ignores unknown types.
func (s *State) Apply(f Entry) {
	switch f.Type {
	case EntryCreated:
		if f.Endpoint != nil {
			s.Endpoints[f.Endpoint.ID] = *f.Endpoint
		}
	case EntryRemoved:
		if f.Endpoint != nil {
			delete(s.Endpoints, f.Endpoint.ID)
			maps.DeleteFunc(s.Shards, func(id ShardID, _ Shard) bool { return id.Endpoint() == f.Endpoint.ID })
		}
	case EntryClaimed, EntryProgress, EntryReplay:
		if f.Update != nil {
			s.applyShard(f)
		}
	}
	maps.DeleteFunc(s.Shards, func(_ ShardID, l Shard) bool { return f.At.Sub(l.ReportedAt) > StaleAfter })
}

func (s *State) applyShard(f Entry) {
	l, known := s.Shards[f.Shard]
	switch {
	case f.Type == EntryClaimed && !known:
		l = *f.Update
	case f.Type == EntryClaimed: // an empty sender releases the shard
		l.Sender = f.Update.Sender
		if f.Update.Log != "" && f.Update.Log != l.Log && l.RestoredFrom.IsZero() {
			l.RestoredFrom = l.ReportedAt
		}
		if !f.Update.UniqueFrom.IsZero() {
			l.UniqueFrom = f.Update.UniqueFrom
		}
	case !known:
		return // its endpoint was removed
	case f.Type == EntryReplay:
		l.Replays = merged(l.Replays, f.Update.Replays)
		l.Ended = false
	default:
		if f.Update.UpTo > 0 {
			if l.Log != f.Update.Log { // the log was restored from a backup, so revisions restart
				l.Log, l.Began, l.RestoredFrom = f.Update.Log, 0, time.Time{}
			}
			l.UpTo, l.Rooms = f.Update.UpTo, nil
		}
		l.Rooms = merged(l.Rooms, f.Update.Rooms)
		l.Replays = merged(l.Replays, nil)
		maps.DeleteFunc(l.Replays, func(room rotunda.RoomID, after uint64) bool {
			done, ok := f.Done[room]
			return ok && done == after
		})
		l.Failing, l.Reason, l.Waiting, l.Ended = f.Update.Failing, f.Update.Reason, f.Update.Waiting, f.Update.Ended
		l.Holds = f.Update.Holds
	}
	if f.Type != EntryReplay {
		l.ReportedAt = f.At
	}
	s.Shards[f.Shard] = l
}

// merged returns a new map with the entries of a and b. Entries of b take precedence.
func merged(a, b map[rotunda.RoomID]uint64) map[rotunda.RoomID]uint64 {
	out := make(map[rotunda.RoomID]uint64, len(a)+len(b))
	maps.Copy(out, a)
	maps.Copy(out, b)
	return out
}

// Endpoint returns the ID of the shard's endpoint.
func (id ShardID) Endpoint() string {
	endpoint, _, _ := strings.Cut(string(id), "+")
	return endpoint
}

// Residency returns the residency of the shard's rooms. It is empty for unrestricted rooms.
func (id ShardID) Residency() (f rotunda.Fence) {
	for _, r := range strings.Split(string(id), "+")[1:] {
		f = append(f, rotunda.Region(r))
	}
	return f
}

// ShardsOf returns an endpoint's shards, sorted by ID.
func (s *State) ShardsOf(endpoint string) (out []ShardID) {
	for id := range s.Shards {
		if id.Endpoint() == endpoint {
			out = append(out, id)
		}
	}
	slices.Sort(out)
	return out
}
