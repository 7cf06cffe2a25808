package playback

import (
	"context"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/peercall"
	"rotunda/node/feature/playback/quality"
)

const (
	// peerTimeout is how long a peer has to respond, and peerCallsMax limits the concurrent calls of one query.
	peerTimeout  = 2 * time.Second
	peerCallsMax = 64
	// responseBytesMax limits a peer's response, because edges are not trusted.
	responseBytesMax = 16 << 10
)

var playbackCall = peercall.Method[query, response]{Protocol: peercall.Playback, Timeout: peerTimeout, ResponseMax: responseBytesMax}

// query is the request of playbackCall. Rooms and users are named by their digests, so that an edge learns no new IDs.
type query struct {
	Code       string  `json:"code,omitempty"`       // return the session with this code
	TotalOf    string  `json:"totalOf,omitempty"`    // return this room's listening time
	TimelineOf string  `json:"timelineOf,omitempty"` // return this room's recent measurements
	Erasure    erasure `json:"erasure,omitempty"`    // delete these sessions
}

// response is the response to a query.
type response struct {
	Visit    *quality.Visit           `json:"visit,omitempty"`
	Minutes  quality.ListeningMinutes `json:"minutes,omitzero"`
	Timeline *quality.Timeline        `json:"timeline,omitempty"`
}

func (s *service) answer(q query) (r response) {
	if q.Erasure != nil {
		s.erase(time.Now(), q.Erasure)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.sessions.Get(q.Code); e != nil {
		r.Visit = &quality.Visit{Room: e.Room, Stay: e.Stay, Problems: slices.Clone(e.Problems)}
	}
	for id, live := range s.live {
		if q.TimelineOf != "" && digest(string(id)) == q.TimelineOf {
			timeline := live.timeline
			r.Timeline = &timeline
		}
	}
	if q.TotalOf == "" {
		return r
	}
	for id, total := range s.totals {
		if digest(string(id)) == q.TotalOf {
			r.Minutes = total.minutes
		}
	}
	return r
}

// ask sends a query to the running nodes that match. It returns the responses, and the nodes that could not be reached.
func (s *service) ask(ctx context.Context, q query, matches func(rotunda.Member) bool) (responses map[rotunda.NodeID]response, silent []rotunda.NodeID) {
	var nodes []rotunda.NodeID
	for _, m := range s.host.Members.List() {
		if m.State.Up() && matches(m) {
			nodes = append(nodes, m.ID)
		}
	}
	results := peercall.Each(nodes, peerCallsMax, func(id rotunda.NodeID) (response, error) {
		if id == s.host.Config.ID {
			return s.answer(q), nil
		}
		return playbackCall.Call(ctx, s.host.Mesh.Call, id, q)
	})
	responses = map[rotunda.NodeID]response{}
	for _, r := range results {
		if peercall.Responded(r.Err) { // a node that is starting has no sessions
			responses[r.Node] = r.Value
		} else {
			silent = append(silent, r.Node)
		}
	}
	slices.Sort(silent)
	return responses, silent
}

func everyNode(rotunda.Member) bool { return true }
