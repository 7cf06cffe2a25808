package node

import (
	"fmt"
	"net/http"
	"strings"
	"sync"

	"rotunda"
	"rotunda/control/api"
	"rotunda/node/config"
	"rotunda/node/internal/geo"
	"rotunda/node/media/whip"
)

// openGeoIP reads the GeoIP file. It returns nil if none is configured.
func openGeoIP(cfg config.GeoIP) (*geo.Locator, error) {
	if cfg.File == "" {
		return nil, nil
	}
	regions, err := geo.ParseRegions(cfg.Regions)
	if err != nil {
		return nil, fmt.Errorf("geoip.regions: %w", err)
	}
	l, err := geo.Open(cfg.File, regions)
	if err != nil {
		return nil, fmt.Errorf("geoip.file: %w", err)
	}
	return l, nil
}

// applyGeoIP replaces the node's GeoIP locator. A nil locator disables GeoIP redirects.
func (n *Node) applyGeoIP(l *geo.Locator) {
	n.geo.Store(l)
	if l == nil {
		return
	}
	self := n.self()
	self.Addresses.Gossip = n.cfg.Gossip.Advertise
	if _, ok := l.Locate(self); !ok {
		n.logger.Warn("no GeoIP redirects: this node's address is not in geoip.file; add its region to geoip.regions", "region", n.cfg.Region)
	}
}

// redirectToNearer wraps the WHIP, WHEP and listen.opus endpoints. It redirects a new session if the client's IP
// address suggests that another node is much nearer.
func (n *Node) redirectToNearer(apiServer *api.API, next http.Handler) http.Handler {
	var unlocated sync.Map // regions for which a warning has been logged
	address := api.Behind(n.cfg.HTTP.Proxies())
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		l := n.geo.Load()
		if l == nil || !mayRedirect(r) {
			next.ServeHTTP(w, r)
			return
		}
		self, nodes := apiServer.RegionEdges(rotunda.RoomID(r.PathValue("room")))
		for _, m := range nodes {
			if _, ok := l.Locate(m); !ok {
				if _, warned := unlocated.LoadOrStore(m.Region, true); !warned {
					n.logger.Warn("no GeoIP redirects to this region: its nodes are not in geoip.file; add it to geoip.regions", "region", m.Region)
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
	})
}

// mayRedirect reports whether a request opens a session for a client that has not chosen this node itself. WHIP and
// WHEP requests from browsers are not redirected, because a browser drops the token on a cross-origin redirect.
func mayRedirect(r *http.Request) bool {
	if whip.MustStay(r) || r.URL.Query().Has(whip.Moved) {
		return false
	}
	if r.Method == http.MethodPost {
		return r.Header.Get("Origin") == ""
	}
	return (r.Method == http.MethodGet || r.Method == http.MethodHead && r.Header.Get("Origin") == "") && strings.HasSuffix(r.URL.Path, "/listen.opus")
}
