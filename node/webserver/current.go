package webserver

import (
	"errors"
	"net/http"
	"net/url"
	"strings"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api/routes"
	"rotunda/node/webserver/preview"
)

// currentOfSeries returns the current rooms of a room's series. It reads the log only for a recurring room, or one that is no longer listed.
func (s *server) currentOfSeries(r *http.Request, id rotunda.RoomID) (routes.Current, error) {
	summary, listed := s.Control.Directory.Find(r.Context(), id)
	if listed && summary.Series == "" || id.Valid() != nil || id.Fenced() {
		return routes.Current{}, nil
	}
	if err := s.API.AdmitRead(r); err != nil {
		return routes.Current{}, err
	}
	current, err := routes.CurrentOfSeries(r.Context(), s.API.Router, id)
	if errors.Is(err, control.ErrUnknownRoom) {
		return current, nil
	}
	return current, err
}

// currentOfHost returns the preview and the current rooms of a host or a show. Both are zero for a user without public rooms.
func (s *server) currentOfHost(r *http.Request, user string) (preview.Preview, routes.Current) {
	h, ok := routes.FindHost(r.Context(), s.API.Router, strings.TrimSpace(user))
	if !ok {
		return preview.Preview{}, routes.Current{}
	}
	return previewOfHost(h), h.Current()
}

// followSeries redirects a room's link with the parameter live to the current room of its series. The page does this for a private
// room, because the node does not receive the link's key.
func (s *server) followSeries(page http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		id := rotunda.RoomID(r.PathValue("room"))
		if r.URL.Query().Has("live") && !id.Private() {
			current, _ := s.currentOfSeries(r, id) // after an error, the room's own page looks for the live room
			if to := current.Room(); to != "" && to != id {
				w.Header().Set("Cache-Control", "no-store")
				http.Redirect(w, r, (&url.URL{Path: "/r/" + string(to), RawQuery: r.URL.RawQuery}).String(), http.StatusFound)
				return
			}
		}
		page(w, r)
	}
}
