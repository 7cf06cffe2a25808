package evidence

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/internal/peercall"
)

// peerTimeout is how long a node has to respond.
const peerTimeout = 3 * time.Second

// query is a request of the peer call peercall.Evidence. Without Keep and Clip, it asks for a report's record.
type query struct {
	peercall.Protocol
	Room   rotunda.RoomID `json:"room,omitempty"` // peercall admits only callers in the room's regions
	Report string         `json:"report"`
	Keep   *order         `json:"keep,omitempty"`
	Clip   blobID         `json:"clip,omitempty"`

	Answered bool `json:"answered,omitempty"` // the report is closed, so its user's erasure applies
}

// response is the response to a query. A node that has nothing, or is of an earlier release, sends none.
type response struct {
	Record   record `json:"record"`
	Snapshot []byte `json:"snapshot,omitempty"`
	Avatar   []byte `json:"avatar,omitempty"`
	Ogg      []byte `json:"ogg,omitempty"`
}

func (s *service) servePeer(ctx context.Context, request []byte) []byte {
	var q query
	if json.Unmarshal(request, &q) != nil {
		return nil
	}
	r, ok := s.answer(ctx, q)
	if !ok {
		return nil
	}
	data, _ := json.Marshal(r) // strings, bytes and valid times always encode
	return data
}

func (s *service) answer(ctx context.Context, q query) (out response, ok bool) {
	if q.Keep != nil {
		err := s.capture(ctx, q)
		if err != nil {
			s.host.Logger.Warn("cannot store the evidence of a report", "report", q.Report, "error", err)
		}
		return out, err == nil
	}
	r, ok := s.store.get(q.Report)
	if !ok || r.Room != q.Room {
		return out, false
	}
	if r = s.withErasure(r).unexpired(s.host.Expiry.Now()); q.Answered {
		r = r.erased()
	}
	if q.Clip == "" {
		return response{Record: r, Snapshot: s.store.read(r.Snapshot), Avatar: s.store.read(r.Avatar)}, true
	}
	if slices.ContainsFunc(r.Clips, func(c clip) bool { return c.Blob == q.Clip }) {
		out.Ogg = s.store.read(q.Clip)
	}
	return out, out.Ogg != nil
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

// ask sends a query to nodes. It returns the responses that are not empty, and whether a node could not be reached.
func (s *service) ask(ctx context.Context, nodes []rotunda.NodeID, q query) (responses []response, missing bool) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	q.Protocol = peercall.Evidence
	request, _ := json.Marshal(q) // strings and numbers always encode
	results, errs := make([][]byte, len(nodes)), make([]error, len(nodes))
	var calls sync.WaitGroup
	for i, id := range nodes {
		calls.Go(func() {
			if id == s.host.Config.ID {
				results[i] = s.servePeer(ctx, request)
			} else {
				results[i], errs[i] = s.host.Mesh.Fetch(ctx, id, request)
			}
		})
	}
	calls.Wait()
	for i, data := range results {
		var r response
		if missing = missing || errs[i] != nil; json.Unmarshal(data, &r) == nil {
			responses = append(responses, r)
		}
	}
	return responses, missing
}
