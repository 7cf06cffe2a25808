package hostlink

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"rotunda/control/audit"
	"rotunda/node/internal/httpserver"
)

// requestTimeout limits the use of the control log by one request.
const requestTimeout = 10 * time.Second

// AdminRoutes adds the routes for links to the admin port. They respond with 503 until started returns true.
func (s Links) AdminRoutes(mux *http.ServeMux, started func() bool) {
	handle := func(pattern string, serve func(context.Context, *http.Request) (any, error)) {
		mux.HandleFunc(pattern, httpserver.When(started, func(w http.ResponseWriter, r *http.Request) {
			ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
			defer cancel()
			switch body, err := serve(ctx, r); {
			case err == nil:
				httpserver.JSON(w, http.StatusOK, body)
			case errors.Is(err, errInvalid):
				httpserver.Error(w, http.StatusBadRequest, err)
			case errors.Is(err, errUnknown):
				httpserver.Error(w, http.StatusNotFound, err)
			default:
				httpserver.Error(w, http.StatusServiceUnavailable, err)
			}
		}))
	}
	handle("GET /v1/host-links", func(ctx context.Context, _ *http.Request) (any, error) { return s.list(ctx) })
	handle("POST /v1/host-links", func(ctx context.Context, r *http.Request) (any, error) {
		var in Request
		if err := json.NewDecoder(io.LimitReader(r.Body, 4<<10)).Decode(&in); err != nil {
			return nil, fmt.Errorf("%w: %v", errInvalid, err)
		}
		l, err := s.create(ctx, in)
		if err == nil {
			s.Audit(r, audit.Entry{Action: "createHostLink", User: l.User, Target: l.ID})
		}
		return l, err
	})
	handle("DELETE /v1/host-links/{id}", func(ctx context.Context, r *http.Request) (any, error) {
		l, err := s.revoke(ctx, r.PathValue("id"))
		if err == nil {
			s.Audit(r, audit.Entry{Action: "revokeHostLink", User: l.User, Target: l.ID})
		}
		return struct{}{}, err
	})
}
