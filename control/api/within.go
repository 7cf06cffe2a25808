package api

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
)

// awayRetry is when to ask again for a room of whose regions no node answers.
const awayRetry = 5 * time.Second

// Within serves calls about a room with next, if this node may have to do with it. A room that is kept in regions elsewhere is
// told of nothing but where to go: pages by a problem that names nodes inside, because a browser follows a redirect to another
// origin without the token, and all others by a redirect. Rooms without a fence cost a look at their id. An isolated node
// answers in the same way for a room that it cannot load.
// Private rooms are guarded by Admit.
func (a *Router) Within(next http.Handler) http.Handler {
	next = a.Admit(next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := rotunda.RoomID(r.PathValue("room"))
		var outside *control.Outside
		if id.Fenced() && r.Method != http.MethodOptions {
			if _, known := a.cfg.Control.Fence(id); !known { // it may cost a read of the log
				if err := allow(a.limits.reads, a.cfg.Now(), a.ClientAddress(r)); err != nil {
					secure(w.Header())
					share(w.Header())
					WriteProblem(w, r, err)
					return
				}
			}
			errors.As(a.cfg.Control.Enter(r.Context(), id), &outside)
		}
		if outside == nil && r.Method != http.MethodOptions {
			if edges := a.fallbackNodes(r.Context(), id); len(edges) > 0 {
				redirectElsewhere(w, r, edges)
				return
			}
		}
		if outside == nil {
			next.ServeHTTP(w, r)
			return
		}
		secure(w.Header())
		share(w.Header())
		p := a.outside(outside.Fence)
		if len(p.Edges) > 0 && r.Header.Get("Origin") == "" && r.Header.Get("Sec-Fetch-Mode") == "" {
			w.Header().Set("Location", redirectBase(p.Edges[0].URL, r)+r.URL.RequestURI())
			AddAlternatives(w.Header(), urlsOf(p.Edges[1:]))
			w.WriteHeader(http.StatusTemporaryRedirect)
			return
		}
		WriteProblem(w, r, p)
	})
}

// outside is the answer to who asks for a room that is kept in the regions of f.
func (a *Router) outside(f rotunda.Fence) *problem {
	edges := a.elsewhereIn(f, rand.Int())
	if len(edges) == 0 {
		p := rule{slug: "regions-away", title: "No node in this room's regions is reachable", retry: awayRetry}.problem(http.StatusServiceUnavailable)
		p.Regions = f
		return p
	}
	p := rule{slug: "elsewhere", title: "This room is restricted to other regions; use a node there", retry: time.Second}.problem(http.StatusServiceUnavailable)
	p.Edges, p.Regions = edges, f
	return p
}

// Enter returns a room's state. If the room is restricted to other regions, the error names their nodes.
func (a *Router) Enter(ctx context.Context, id rotunda.RoomID) (*room.State, error) {
	s, err := a.cfg.Control.Get(ctx, id)
	if outside, ok := errors.AsType[*control.Outside](err); ok {
		return nil, a.outside(outside.Fence)
	}
	return s, err
}
