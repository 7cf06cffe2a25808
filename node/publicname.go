package node

import (
	"net/http"
	"net/url"
	"strings"
)

// sessionBase returns the prefix of the URL of a media session that r opens. A session exists on one node only, so its URL
// names that node if the request came through the mesh's public name. Otherwise the URL is relative.
func (n *Node) sessionBase(r *http.Request) string {
	own, public := strings.TrimSuffix(n.cfg.HTTP.URL, "/"), n.cfg.HTTP.PublicURL
	downgrade := strings.HasPrefix(public, "https:") && !strings.HasPrefix(own, "https:")
	if _, host, _ := strings.Cut(own, "://"); public == "" || downgrade || strings.EqualFold(host, r.Host) {
		return ""
	}
	return own
}

// rejectMisdirected answers 421 to a request for another node that arrives on a connection to the public name. Browsers
// reuse an HTTP/2 connection for any name that its certificate covers and that shares an address with it, and open a new
// connection after this status (RFC 9113 §9.1.1).
func (n *Node) rejectMisdirected(next http.Handler) http.Handler {
	public, own := hostnameOf(n.cfg.HTTP.PublicURL), hostnameOf(n.cfg.HTTP.URL)
	if public == "" {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor == 2 && r.TLS != nil && strings.EqualFold(r.TLS.ServerName, public) {
			if host := hostnameOf("//" + r.Host); host != public && host != own && n.serves("https://"+r.Host) {
				http.Error(w, "This connection leads to another node.", http.StatusMisdirectedRequest)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// hostnameOf returns the host name of a URL in lower case, or "" if it has none.
func hostnameOf(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return ""
	}
	return strings.ToLower(u.Hostname())
}
