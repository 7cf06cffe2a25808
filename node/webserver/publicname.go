package webserver

import (
	"context"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"rotunda/internal/peercall"
	"rotunda/internal/weburl"
	"rotunda/node/webserver/webapp"
)

const (
	// assetTimeout is the timeout for fetching an asset from peers. assetRate and assetBurst limit such calls per second.
	assetTimeout = 5 * time.Second
	assetRate    = 10
	assetBurst   = 100
)

var assetCall = peercall.Method[assetRequest, []byte]{Protocol: peercall.WebAsset}

// assetRequest asks a peer for a file of its web bundle. The response is the file, or empty if the bundle has none of that name.
type assetRequest struct {
	Name string `json:"name"`
}

// Calls returns the handler of other nodes' requests for assets.
func Calls() peercall.Table {
	return assetCall.Serve(func(_ context.Context, r assetRequest) ([]byte, error) { return webapp.Asset(r.Name), nil })
}

// fetchAsset asks one peer of each other version for a file of its web bundle.
func (s *server) fetchAsset(ctx context.Context, limit *rate.Limiter, name string) []byte {
	ctx, cancel := context.WithTimeout(ctx, assetTimeout)
	defer cancel()
	members, asked := s.Mesh.Cores(), map[string]bool{s.Version: true}
	for _, i := range rand.Perm(len(members)) {
		if m := members[i]; m.State.Up() && !asked[m.Version] && limit.Allow() {
			body, err := assetCall.Call(ctx, s.Mesh.Call, m.ID, assetRequest{name})
			if len(body) > 0 {
				return body
			}
			asked[m.Version] = peercall.Responded(err)
		}
	}
	return nil
}

// withPeerAssets serves the assets of other versions, which a page may request under a name that leads to several nodes: the
// public name or the CDN.
func (s *server) withPeerAssets(next http.Handler) http.Handler {
	limit := rate.NewLimiter(assetRate, assetBurst)
	return webapp.WithPeerAssets(next, func(ctx context.Context, name string) []byte {
		if s.Node.HTTP.PublicURL == "" && s.CDN() == "" {
			return nil
		}
		return s.fetchAsset(ctx, limit, name)
	})
}

// sessionBase returns the prefix of the URL of a media session that r opens. A session exists on one node only, so its URL
// names that node if the request came through the mesh's public name. Otherwise the URL is relative.
func (s *server) sessionBase(r *http.Request) string {
	own, public := strings.TrimSuffix(s.Node.HTTP.URL, "/"), s.Node.HTTP.PublicURL
	downgrade := strings.HasPrefix(public, "https:") && !strings.HasPrefix(own, "https:")
	if _, host, _ := strings.Cut(own, "://"); public == "" || downgrade || strings.EqualFold(host, r.Host) {
		return ""
	}
	return own
}

// rejectMisdirected answers 421 to a request for another node that arrives on a connection to the public name. Browsers
// reuse an HTTP/2 connection for any name that its certificate covers and that shares an address with it, and open a new
// connection after this status (RFC 9113 §9.1.1).
func (s *server) rejectMisdirected(next http.Handler) http.Handler {
	if s.Node.HTTP.PublicURL == "" {
		return next
	}
	public, own := weburl.Hostname(s.Node.HTTP.PublicURL), weburl.Hostname(s.Node.HTTP.URL)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor == 2 && r.TLS != nil && strings.EqualFold(r.TLS.ServerName, public) {
			if host := weburl.Hostname("//" + r.Host); host != public && host != own && s.isMeshOrigin("https://"+r.Host) {
				http.Error(w, "This connection leads to another node.", http.StatusMisdirectedRequest)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}
