package whip

import (
	"net/http"
	"strings"

	"rotunda"
	"rotunda/control/auth/token"
)

// NewMux routes and authenticates requests in place of a node. A token is "USER" or "USER@ROOM".
func NewMux(cfg Config) http.Handler {
	cfg.Claims = func(r *http.Request) token.Claims {
		user, room, _ := strings.Cut(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "), "@")
		return token.Claims{User: rotunda.UserID(user), Room: rotunda.RoomID(room)}
	}
	s, mux := New(cfg), http.NewServeMux()
	for _, kind := range []Kind{Publish, Play} {
		for suffix, serve := range map[string]func(http.ResponseWriter, *http.Request, Kind){"": s.Endpoint, "/{session}": s.Resource} {
			mux.HandleFunc("/v1/rooms/{room}/"+string(kind)+suffix, func(w http.ResponseWriter, r *http.Request) {
				writes := suffix == "" && r.Method == "POST" || suffix != "" && (r.Method == "PATCH" || r.Method == "DELETE")
				if kind == Publish && writes && cfg.Claims(r).User == "" {
					s.Refuse(w, r, kind, errToken)
				} else {
					serve(w, r, kind)
				}
			})
		}
	}
	mux.HandleFunc("/v1/rooms/{room}/whep/{session}/start", s.Start)
	return mux
}
