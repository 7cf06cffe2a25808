package webserver

import (
	"context"
	"net/http"
	"regexp"
	"strings"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/room"
	"rotunda/internal/hlswire"
)

// Overflow decides when a room's new listeners use the CDN from the start.
type Overflow interface {
	// Crowded reports whether the mesh has no places beyond those that the room's earlier listeners need, and the CDN works.
	Crowded(id rotunda.RoomID) bool
}

// cdnFor returns the base URL of the CDN if a room can be heard through it, and otherwise "".
func (s *server) cdnFor(ctx context.Context, id rotunda.RoomID) string {
	cdn := s.CDN()
	if cdn == "" {
		return ""
	}
	if summary, _ := s.Control.Directory.Room(id); summary.State != room.Live || id.Confidential() {
		return ""
	}
	if state, err := s.Control.Get(ctx, id); err != nil || !access.Cacheable(state) {
		return ""
	}
	return cdn
}

// arrivalCDN returns the base URL of the CDN if the requested page of a room should load everything else from there, and otherwise "".
// A page that has failed to do so asks again with the parameter "direct".
func (s *server) arrivalCDN(r *http.Request) string {
	id := rotunda.RoomID(r.PathValue("room"))
	if s.CDN() == "" || s.Overflow == nil || r.URL.Query().Has("direct") || !s.Overflow.Crowded(id) {
		return ""
	}
	return s.cdnFor(r.Context(), id)
}

// mirrored matches the paths that a page loads through the CDN. Their responses are the same for every caller.
var mirrored = regexp.MustCompile(`^(assets/[\w-]+\.\w+|client/[\w-]+\.js|embed\.js|favicon\.svg|apple-touch-icon\.png|v1/door|v1/avatars/\w+)$`)

// serveToCDN serves a mirrored path below /cdn/, so that a CDN needs only one rule. It removes the request's credentials.
func (s *server) serveToCDN(w http.ResponseWriter, r *http.Request) {
	path := r.PathValue("path")
	out := &cdnResponse{ResponseWriter: w, immutable: strings.HasPrefix(path, "assets/")}
	if !mirrored.MatchString(path) {
		http.NotFound(out, r)
		return
	}
	r = r.Clone(r.Context())
	r.URL.Path, r.URL.RawPath, r.URL.RawQuery = "/"+path, "", ""
	r.Header.Del("Authorization")
	r.Header.Del("Cookie")
	s.API.Handler().ServeHTTP(out, r)
}

// cdnResponse replaces the headers that control caching and cross-origin access.
type cdnResponse struct {
	http.ResponseWriter
	immutable bool // the path has a hash of the content, which moderators cannot remove
	begun     bool
}

func (w *cdnResponse) WriteHeader(status int) {
	w.begun = true
	switch h := w.Header(); {
	case status >= http.StatusBadRequest:
		hlswire.SetHeaders(h, hlswire.ChangingLife)
	case w.immutable:
		hlswire.SetHeaders(h, hlswire.ImmutableLife)
	default:
		hlswire.SetHeaders(h, hlswire.SegmentLife)
	}
	w.Header().Del("X-Request-Id")
	w.ResponseWriter.WriteHeader(status)
}

func (w *cdnResponse) Write(b []byte) (int, error) {
	if !w.begun {
		w.WriteHeader(http.StatusOK)
	}
	return w.ResponseWriter.Write(b)
}
