package webapp

import (
	"context"
	"net/http"
	"regexp"
	"strings"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/sync/singleflight"

	"rotunda/client/web"
)

const (
	// peerAssetsMax is the maximum number of cached assets of other versions, and peerAssetSizeMax the maximum size of one.
	peerAssetsMax    = 128
	peerAssetSizeMax = 512 << 10
)

// assetName matches the files of a bundle that are named by a hash of their content.
var assetName = regexp.MustCompile(`^assets/[A-Za-z0-9_-]{1,64}\.(js|css)$`)

// Asset returns a content-addressed file of this build's bundle, such as "assets/app-Y6UOTENC.js", or nil.
func Asset(name string) []byte {
	if !assetName.MatchString(name) {
		return nil
	}
	body, err := web.Bundle.ReadFile("dist/" + name)
	if err != nil {
		return nil
	}
	return body
}

// WithPeerAssets serves the assets that this build lacks by calling fetch, which returns nil if no other node has them.
// During a rolling upgrade, a page that one version served under a shared name can request its assets from another version.
func WithPeerAssets(next http.Handler, fetch func(ctx context.Context, name string) []byte) http.Handler {
	cache, _ := lru.New[string, *asset](peerAssetsMax) // fails only if the size is not positive
	p := &peerAssets{fetch: fetch, cache: cache}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := strings.TrimPrefix(r.URL.Path, "/")
		if r.Method == http.MethodGet && assetName.MatchString(name) && !hasAsset(name) {
			if a := p.get(r.Context(), name); a != nil {
				a.serve(w, r)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

func hasAsset(name string) bool {
	f, err := web.Bundle.Open("dist/" + name)
	return err == nil && f.Close() == nil
}

// peerAssets caches the assets of other versions.
type peerAssets struct {
	fetch   func(ctx context.Context, name string) []byte
	flights singleflight.Group
	cache   *lru.Cache[string, *asset]
}

func (p *peerAssets) get(ctx context.Context, name string) *asset {
	found, _, _ := p.flights.Do(name, func() (any, error) {
		a, ok := p.cache.Get(name)
		if ok {
			return a, nil
		}
		body := p.fetch(context.WithoutCancel(ctx), name) // other requests may be waiting for it
		if len(body) == 0 || len(body) > peerAssetSizeMax {
			return a, nil
		}
		a = newAsset(name, body)
		p.cache.Add(name, a)
		return a, nil
	})
	return found.(*asset)
}
