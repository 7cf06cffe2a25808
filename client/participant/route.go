package participant

import (
	"fmt"
	"net/url"
	"slices"

	"rotunda/client/api"
	"rotunda/client/liveness"
)

// route lists the nodes that serve a room, the current one first. The zero value is empty. As in the web client, the
// list is fetched in advance, because a node that has failed cannot provide it. A route never switches back to an
// earlier node merely because that node has recovered.
type route struct {
	bases  []string
	pinned bool // the route never leaves its first node
}

// base returns the node to use now.
func (r *route) base() string {
	if len(r.bases) == 0 {
		return ""
	}
	return r.bases[0]
}

// learn replaces the alternative nodes, best guess first. The current node stays first.
func (r *route) learn(bases []string) {
	if !r.pinned {
		r.bases = origins(append([]string{r.base()}, bases...))
	}
}

// candidates returns the nodes to fail over to, in the form that package liveness expects.
func (r *route) candidates(edges []api.Edge) (nodes []liveness.Node) {
	for _, e := range edges {
		if base := originOf(e.URL); base != "" && !r.pinned {
			nodes = append(nodes, liveness.Node{Base: base, Region: e.Region})
		}
	}
	return nodes
}

// move makes the first of the given nodes the current one, and puts the previous node at the end of the route. It does
// nothing and returns false if the route is pinned, if bases is empty, or if bases includes the current node.
func (r *route) move(bases []string) bool {
	named := origins(bases)
	if r.pinned || len(named) == 0 || slices.Contains(named, r.base()) {
		return false
	}
	r.bases = origins(append(named, r.base()))
	return true
}

// failed advances to the next node if base is the current one and there is another.
func (r *route) failed(base string) {
	if base == r.base() && len(r.bases) > 1 {
		r.bases = append(slices.Clone(r.bases[1:]), base)
	}
}

// sessionQuery returns the query parameters for a session that moves from one node to another. The parameters give the
// reason for the move, and tell the node that the client chose it, so that it does not redirect by GeoIP.
func sessionQuery(pinned bool, why reason, from, to string) url.Values {
	switch {
	case pinned:
		return url.Values{"pin": {""}}
	case why == healthy:
		return url.Values{}
	case from == to:
		return url.Values{"moved": {"no"}}
	case why == nearer:
		return url.Values{"moved": {"nearer"}}
	case why == moved:
		return url.Values{"moved": {"sent"}}
	}
	return url.Values{"moved": {"failed"}}
}

// withQuery appends parameters to a URL, if there are any.
func withQuery(endpoint string, query url.Values) string {
	if len(query) == 0 {
		return endpoint
	}
	return endpoint + "?" + query.Encode()
}

// checkPin fails if a pinned client was redirected, as happens for a room that is restricted to other regions.
func checkPin(query url.Values, base, served string) error {
	if query.Has("pin") && originOf(served) != originOf(base) {
		return fmt.Errorf("%s does not serve this room and redirects to %s, but the client is pinned", base, originOf(served))
	}
	return nil
}

// basesOf returns the addresses of nodes.
func basesOf(edges []api.Edge) (bases []string) {
	for _, e := range edges {
		bases = append(bases, e.URL)
	}
	return bases
}

// origins returns the distinct origins of the http and https URLs in urls.
func origins(urls []string) []string {
	var all []string
	for _, s := range urls {
		u, err := url.Parse(s)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
			continue
		}
		if base := u.Scheme + "://" + u.Host; !slices.Contains(all, base) {
			all = append(all, base)
		}
	}
	return all
}

// originOf returns the scheme and host of a URL, or "" if it has none.
func originOf(s string) string {
	if all := origins([]string{s}); len(all) > 0 {
		return all[0]
	}
	return ""
}
