package trace

import (
	"time"

	"rotunda"
)

// Room is the whole of a room at one moment, as far as the nodes that have a part in it have said.
type Room struct {
	Room    rotunda.RoomID `json:"room"`
	Title   string         `json:"title"`
	State   string         `json:"state"`
	At      time.Time      `json:"at"`
	Home    rotunda.NodeID `json:"home"`
	Epoch   rotunda.Epoch  `json:"epoch"` // of the program
	Standby rotunda.NodeID `json:"standby,omitempty"`
	// Listeners is the count that the room shows, which omits speakers and bots. It is nil if the node does not know it.
	Listeners *int      `json:"listeners,omitempty"`
	Channels  []Channel `json:"channels,omitempty"`
	Stage     []Voice   `json:"stage"`
	Nodes     []Part    `json:"nodes"`
	Complete  bool      `json:"complete"` // every node that has a part has answered in time
	// Failed lists the nodes that have a problem and did not answer. Whether they have listeners in this room is unknown.
	Failed []Failed `json:"failed,omitempty"`
}

// Channel is an interpretation channel.
type Channel struct {
	Language string `json:"language"`
	// Interpreters lists the assigned users, including those who are not on stage.
	Interpreters []rotunda.UserID `json:"interpreters"`
	Listeners    int              `json:"listeners"` // the sum of Part.Channels
}

// Failed is a node that is missing from a trace because of a problem.
type Failed struct {
	Node    rotunda.NodeID `json:"node"`
	Region  rotunda.Region `json:"region"`
	Problem string         `json:"problem"`
}

// Voice is somebody on stage.
type Voice struct {
	User  rotunda.UserID `json:"user"`
	Name  string         `json:"name"`
	Role  rotunda.Role   `json:"role"`
	Muted bool           `json:"muted"`
	Live  bool           `json:"live"` // has a microphone session
	Node  rotunda.NodeID `json:"node,omitempty"`
	Epoch rotunda.Epoch  `json:"epoch"`

	Language string `json:"language,omitempty" doc:"The channel of an interpreter." example:"es"`
	Bot      bool   `json:"bot,omitempty"`
}

// Program is the program that the listeners of a node hear: the one of the highest epoch of which a frame has come, or that
// begins there. A standby has one of its own, in which nothing is said. If the node does not receive the floor,
// Program returns an interpretation channel.
func (r Room) Program(p Part) (s Stream, ok bool) {
	for _, x := range p.Streams {
		if !x.isProgram() || len(x.Ways) > 0 && !x.heard() || len(x.Ways) == 0 && p.Node != r.Home {
			continue
		}
		if !ok || x.Epoch > s.Epoch || x.Epoch == s.Epoch && x.Track == rotunda.Program {
			s, ok = x, true
		}
	}
	return s, ok
}

// isProgram reports whether s is the floor or an interpretation channel.
func (s Stream) isProgram() bool {
	_, channel := s.Track.Language()
	return channel || s.Track == rotunda.Program
}

func (s Stream) heard() bool {
	for _, w := range s.Ways {
		if w.Heard {
			return true
		}
	}
	return false
}

// Lost is the share of frames that came by none of the ways, at most: that of the best one.
func (s Stream) Lost() float64 {
	lost, any := 1.0, false
	for _, w := range s.Ways {
		if w.Frames > 0 {
			lost, any = min(lost, w.Lost), true
		}
	}
	if !any {
		return 0
	}
	return lost
}

// Voices is where the microphone of a speaker is carried, by node.
func (r Room) Voices(user rotunda.UserID) map[rotunda.NodeID]Stream {
	all := map[rotunda.NodeID]Stream{}
	for _, p := range r.Nodes {
		for _, s := range p.Streams {
			if u, ok := s.Track.Speaker(); ok && u == user && s.Epoch >= all[p.Node].Epoch {
				all[p.Node] = s
			}
		}
	}
	return all
}
