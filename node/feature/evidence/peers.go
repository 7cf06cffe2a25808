package evidence

import (
	"context"
	"errors"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/peercall"
)

// peerTimeout is how long a node has to respond.
const peerTimeout = 3 * time.Second

var evidenceCall = peercall.Method[query, response]{Protocol: peercall.Evidence}

var errNotStored = errors.New("this node does not have the evidence")

// query is a request about a report's evidence. Without Keep and Clip, it asks for a report's record.
type query struct {
	Room   rotunda.RoomID `json:"room,omitempty"` // peercall admits only callers in the room's regions
	Report string         `json:"report"`
	Keep   *order         `json:"keep,omitempty"`
	Clip   blobID         `json:"clip,omitempty"`

	Answered bool `json:"answered,omitempty"` // the report is closed, so its user's erasure applies
}

// response is the response to a query.
type response struct {
	Record   record `json:"record"`
	Snapshot []byte `json:"snapshot,omitempty"`
	Avatar   []byte `json:"avatar,omitempty"`
	Ogg      []byte `json:"ogg,omitempty"`
}

func (s *service) answer(ctx context.Context, q query) (out response, err error) {
	if q.Keep != nil {
		err = s.capture(ctx, q)
		if err != nil {
			s.host.Logger.Warn("cannot store the evidence of a report", "report", q.Report, "error", err)
		}
		return out, err
	}
	r, ok := s.store.get(q.Report)
	if !ok || r.Room != q.Room {
		return out, errNotStored
	}
	r = s.withErasure(r).unexpired(s.host.Expiry.Now())
	if q.Answered {
		r = r.erased()
	}
	if q.Clip == "" {
		return response{Record: r, Snapshot: s.store.read(r.Snapshot), Avatar: s.store.read(r.Avatar)}, nil
	}
	if slices.ContainsFunc(r.Clips, func(c clip) bool { return c.Blob == q.Clip }) {
		out.Ogg = s.store.read(q.Clip)
	}
	if out.Ogg == nil {
		return out, errNotStored
	}
	return out, nil
}

// cores returns the core nodes in a room's regions that are running, and whether another one is missing.
func (s *service) cores(fence rotunda.Fence) (up []rotunda.NodeID, missing bool) {
	for _, m := range rotunda.Cores(s.host.Members.List()) {
		switch {
		case !fence.Holds(m.Region):
		case m.State.Up():
			up = append(up, m.ID)
		case m.State != rotunda.Left:
			missing = true
		}
	}
	return up, missing
}

// ask sends a query to nodes. It returns the successful responses, and whether a node could not be reached.
func (s *service) ask(ctx context.Context, nodes []rotunda.NodeID, q query) (responses []response, missing bool) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	results := peercall.Each(nodes, len(nodes), func(id rotunda.NodeID) (response, error) {
		if id == s.host.Config.ID {
			return s.answer(ctx, q)
		}
		return evidenceCall.Call(ctx, s.host.Mesh.Call, id, q)
	})
	for _, r := range results {
		if r.Err == nil {
			responses = append(responses, r.Value)
		} else if r.Node != s.host.Config.ID && !peercall.Responded(r.Err) {
			missing = true
		}
	}
	return responses, missing
}
