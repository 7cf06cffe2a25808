package rotunda

import (
	"math"
	"slices"
	"time"
)

// Member is what one node knows of another (or of itself) from gossip: a hint, never a proof.
type Member struct {
	ID         NodeID      `json:"id"`
	Region     Region      `json:"region"`
	State      MemberState `json:"state"`
	Addresses  Addresses   `json:"addresses"`
	Load       Load        `json:"load"`
	Coordinate Coordinate  `json:"coordinate"`
	Version    string      `json:"version"`
	Health     Health      `json:"health,omitzero"`
	// Ephemeral is set for an autoscaled node. If it fails, it expires instead of staying missing.
	Ephemeral bool `json:"ephemeral,omitempty"`
	// Control is set for a node that is listed in log.control, and so stores the control log.
	Control bool `json:"control,omitempty"`
	// Edge is set if the node's certificate makes it an edge, which is not trusted. All other nodes are core nodes.
	Edge bool `json:"edge,omitempty"`
	// Settling is set until the node has been ready, and not short of CPU, for some seconds.
	Settling bool `json:"-"`
	// Capability is a lower bound of the node's capability.
	Capability Capability `json:"-"`
	Info       NodeInfo   `json:"-"`

	// The remaining fields are the observing node's own findings. Gossip does not carry them.

	// Unreachable is set if the member is running, but the observer cannot exchange audio with it.
	Unreachable bool `json:"unreachable,omitempty"`
	// MissingSince is when the observer found the member Dead. It is zero in all other states.
	MissingSince time.Time `json:"missing_since,omitzero"`
	// Stopped is set for a control node that left the mesh gracefully. It becomes Dead all the same, because the log still needs it.
	Stopped bool `json:"stopped,omitempty"`
	// RoundTrip is the round-trip time of the observer's pings to the member. It is zero before the first reply.
	RoundTrip time.Duration `json:"-"`
}

// NodeInfo describes a node's control log and services. It rarely changes.
type NodeInfo struct {
	StoresLog  bool   // the node stores the control log, and knows whether it has data
	EmptyLog   bool   // the node has no log data yet, and could join any log
	Recognizer uint8  // which rooms its speech recognizer accepts; 0 until that is known
	Rooms      uint32 // rooms in its log when it last counted them
	Log        uint64 // a hash of the log's ID; 0 until the log is open
	Metrics    string // IP address and port of its metrics listener, as bound
}

// Cores returns the members that are not edges, in a new slice.
func Cores(members []Member) []Member {
	return slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.Edge })
}

// Health holds the problems that a node reports about itself. The zero value is healthy.
type Health struct {
	NotReady bool   `json:"not_ready,omitempty"` // it accepts no new clients, for a reason other than draining
	Isolated bool   `json:"isolated,omitempty"`  // it cannot reach most of the mesh
	NoLog    bool   `json:"no_log,omitempty"`    // it cannot write to the control log
	Silent   uint32 `json:"silent,omitempty"`    // listeners who have received nothing for several seconds in a live room
}

// Addresses are where a node is reached.
type Addresses struct {
	HTTP    string `json:"http"`    // base URL of the web client and API, for example "https://fra1.example.org"
	Cascade string `json:"cascade"` // host:port, UDP
	Gossip  string `json:"gossip"`  // host:port, UDP and TCP
}

// Load is how busy a node says it is.
type Load struct {
	Listeners uint32  `json:"listeners"` // media sessions that take audio
	Speakers  uint32  `json:"speakers"`  // media sessions that give audio
	CPU       float32 `json:"cpu"`       // share of the node's CPU quota in use, 0 to 1
	// Utilization is the highest used share of the CPU quota, the busiest media loop, the bandwidth, the memory and the places.
	Utilization float32 `json:"utilization"`
	// Free and FreePlayers are the places for WebRTC listeners and for HTTP players that the node's own lines do not need.
	Free        uint32 `json:"free"`
	FreePlayers uint32 `json:"free_players"`
	Waiting     uint32 `json:"waiting"` // listeners in the node's lines
}

// PlacesMax is the highest number of free or awaited places that a Load can state.
const PlacesMax = 1<<21 - 1

// Coordinate is a node's place in network space (Vivaldi, as HashiCorp's serf keeps it); the distance of two is an
// estimate of their round trip.
type Coordinate struct {
	Vec        [8]float64 `json:"vec"`
	Error      float64    `json:"error"` // 0 sure, 1.5 knows nothing
	Adjustment float64    `json:"adjustment"`
	Height     float64    `json:"height"`
}

// DistanceMax is the longest distance, and that of places of which nothing is known.
const DistanceMax = 10 * time.Second

// Distance estimates the round trip between two places. Coordinates come from other nodes: what is not a number counts as
// DistanceMax.
func (c Coordinate) Distance(d Coordinate) time.Duration {
	var sum float64
	for i := range c.Vec {
		x := c.Vec[i] - d.Vec[i]
		sum += x * x
	}
	seconds := math.Sqrt(sum) + c.Height + d.Height
	if adjusted := seconds + c.Adjustment + d.Adjustment; adjusted > 0 {
		seconds = adjusted
	}
	if !(seconds >= 0 && seconds < DistanceMax.Seconds()) {
		return DistanceMax
	}
	return time.Duration(seconds * float64(time.Second))
}

// Position returns the coordinate's vector in whole milliseconds, as clients get it. An axis that is out of range or not a number is 0.
func (c Coordinate) Position() []int {
	position := make([]int, len(c.Vec))
	for i, seconds := range c.Vec {
		if math.Abs(seconds) < DistanceMax.Seconds() {
			position[i] = int(math.Round(seconds * 1000))
		}
	}
	return position
}

// MemberState is the life of a member as this node sees it.
type MemberState string

// The states of a member. They are the values of the label state of rotunda_members.
const (
	Alive    MemberState = "alive"
	Draining MemberState = "draining" // alive, and takes no new sessions
	Suspect  MemberState = "suspect"  // does not answer; not yet given up
	Left     MemberState = "left"     // said goodbye
	Dead     MemberState = "dead"     // given up
)

// Up reports whether the member may be asked to carry audio.
func (s MemberState) Up() bool { return s == Alive || s == Draining || s == Suspect }

// Role is what a person is in a room. The order is one of power: a higher role may do all that a lower one may.
type Role string

// The roles. The zero value is "no role named", which is not the same as Listener.
const (
	NoRole   Role = ""
	Listener Role = "listener"
	Speaker  Role = "speaker"
	Cohost   Role = "cohost"
	Host     Role = "host"
)

// Rank orders the roles: 0 for no role or an unknown one, 1 for Listener, up to 4 for Host.
func (r Role) Rank() int {
	switch r {
	case Listener:
		return 1
	case Speaker:
		return 2
	case Cohost:
		return 3
	case Host:
		return 4
	}
	return 0
}

// OnStage reports whether somebody of this role may be heard.
func (r Role) OnStage() bool { return r.Rank() >= Speaker.Rank() }

// Micros is t as frames carry it (Frame.Origin).
func Micros(t time.Time) int64 { return t.UnixMicro() }
