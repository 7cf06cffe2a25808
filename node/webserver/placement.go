package webserver

import (
	"net/http"

	"rotunda"
	"rotunda/control/api"
	"rotunda/node/media/whip"
)

// redirectToNearer wraps the WHIP, WHEP and listen.opus endpoints. It redirects a new session if the client's IP
// address suggests that another node is much nearer.
func (s *server) redirectToNearer(next http.HandlerFunc) http.HandlerFunc {
	address := s.API.Config().Address
	return func(w http.ResponseWriter, r *http.Request) {
		l := s.GeoIP()
		if l == nil || !mayRedirect(r) {
			next.ServeHTTP(w, r)
			return
		}
		self, nodes := s.API.RegionEdges(rotunda.RoomID(r.PathValue("room")), api.TargetsOf(r.Context()))
		for _, m := range nodes {
			if _, ok := l.Locate(m); !ok {
				if _, warned := s.unlocated.LoadOrStore(m.Region, true); !warned {
					s.Logger.Warn("no GeoIP redirects to this region: its nodes are not in geoip.file; add it to geoip.regions", "region", m.Region)
				}
			}
		}
		to, ok := l.Nearer(address(r), self, nodes)
		if !ok {
			next.ServeHTTP(w, r)
			return
		}
		query := r.URL.Query()
		query.Set(whip.Moved, "geoip")
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("Location", to.Addresses.HTTP+r.URL.EscapedPath()+"?"+query.Encode())
		w.WriteHeader(http.StatusTemporaryRedirect)
	}
}

// mayRedirect reports whether a request opens a session for a client that has not chosen this node itself. WHIP and
// WHEP requests from browsers are not redirected, because a browser drops the token on a cross-origin redirect.
func mayRedirect(r *http.Request) bool {
	if whip.MustStay(r) || r.URL.Query().Has(whip.Moved) {
		return false
	}
	return r.Method == http.MethodGet || r.Header.Get("Origin") == ""
}
