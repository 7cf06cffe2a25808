package webhook_test

import (
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"

	"rotunda/node/feature/webhook"
)

// tunnel starts a proxy that requires the password "open" and connects only to the given address.
func tunnel(t *testing.T, to string) *httptest.Server {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.Header.Get("Proxy-Authorization") != "Basic YWRhOm9wZW4=" {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		if q.Method != http.MethodConnect || q.Host != to {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		server, err := net.Dial("tcp", to)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer server.Close()
		client, _, _ := http.NewResponseController(w).Hijack()
		_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
		var copying sync.WaitGroup
		copying.Go(func() { _, _ = io.Copy(server, client) })
		_, _ = io.Copy(client, server)
		client.Close()
		copying.Wait()
	}))
	t.Cleanup(s.Close)
	return s
}

// A test message uses the endpoint's credentials, authority and proxy. A failure names its cause and no secret.
func TestConnectionSettings(t *testing.T) {
	endpoint := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if _, password, _ := q.BasicAuth(); password != "SECRET/1" || q.Header.Get("X-Api-Key") != "SECRET-2" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	endpoint.Config.ErrorLog = log.New(io.Discard, "", 0)
	endpoint.StartTLS()
	defer endpoint.Close()
	plain := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		_, _ = io.Copy(io.Discard, q.Body)
		conn, _, _ := http.NewResponseController(w).Hijack()
		fmt.Fprintf(conn, "POST %s HTTP/1.1\r\n\r\n", q.URL) // an invalid response that repeats the URL
		conn.Close()
	}))
	defer plain.Close()
	host, roots := endpoint.Listener.Addr().String(), x509.NewCertPool()
	roots.AddCert(endpoint.Certificate())
	proxy := tunnel(t, host).Listener.Addr().String()
	via := func(password string) *url.URL {
		return &url.URL{Scheme: "http", Host: proxy, User: url.UserPassword("ada", password)}
	}
	n := newMesh(t).start("n1")
	for name, c := range map[string]struct {
		edit func(*webhook.Target)
		want string // part of the reason; empty if the message is accepted
	}{
		"direct":               {func(*webhook.Target) {}, ""},
		"proxy":                {func(t *webhook.Target) { t.Proxy, t.Networks = via("open"), nil }, ""},
		"wrong proxy password": {func(t *webhook.Target) { t.Proxy = via("SECRET") }, "407: check the user name and password in the proxy's URL"},
		"proxy refuses":        {func(t *webhook.Target) { t.Proxy, t.URL = via("open"), "https://"+proxy+"/SECRET" }, "the proxy " + proxy + " responded with HTTP status 403"},
		"no headers":           {func(t *webhook.Target) { t.Headers = nil }, "401"},
		"no authority":         {func(t *webhook.Target) { t.Roots = x509.NewCertPool() }, "set the endpoint's ca key"},
		"no TLS":               {func(t *webhook.Target) { t.URL = "https://" + proxy + "/SECRET" }, "does not use TLS"},
		"not HTTP":             {func(t *webhook.Target) { t.URL = plain.URL + "/SECRET" }, "malformed HTTP"},
	} {
		target := webhook.Target{URL: "https://ada:SECRET%2F1@" + host + "/SECRET?sig=SECRET", Networks: loopback, Roots: roots, Headers: http.Header{"X-Api-Key": {"SECRET-2"}}}
		c.edit(&target)
		n.SetTargets([]webhook.Target{target})
		got, err := n.Test(t.Context(), target.ID())
		if err != nil || got.Accepted != (c.want == "") || !strings.Contains(got.Reason, c.want) {
			t.Errorf("%s: got %+v, %v; want the reason %q", name, got, err, c.want)
		}
		listed := n.List()[0]
		if want := strings.Replace(target.URL, "ada:SECRET%2F1@", "", 1); listed.URL != want {
			t.Errorf("listed URL = %q, want %q", listed.URL, want)
		}
		if shown := fmt.Sprint(got, listed.Reason); strings.Contains(shown, "SECRET") {
			t.Errorf("%s: a secret is shown: %s", name, shown)
		}
	}
}
