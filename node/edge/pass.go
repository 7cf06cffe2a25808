package edge

import (
	"io"
	"maps"
	"net/http"
)

// notPassed are the headers that concern only one connection, and cookies.
var notPassed = []string{"Connection", "Keep-Alive", "Proxy-Authorization", "Proxy-Connection", "Te", "Transfer-Encoding", "Upgrade", "Expect", "Cookie"}

// Proxy serves a request through the core node. It does not use httputil.ReverseProxy, which holds a mutex while it writes to a
// slow client, and so stops the clock of tests in virtual time.
func (f *front) Proxy(w http.ResponseWriter, r *http.Request) {
	f.uplink.proxying.Add(1)
	defer f.uplink.proxying.Add(-1)
	c := f.uplink.acquire(r.Context())
	if c == nil {
		f.router.RefuseWithoutCore(w, r)
		return
	}
	q := r.Clone(r.Context())
	q.RequestURI, q.URL.Scheme, q.URL.Host, q.Close = "", "http", "core", false
	if r.ContentLength == 0 {
		q.Body = nil
	}
	for _, name := range notPassed {
		q.Header.Del(name)
	}
	q.Header.Set(clientHeader, f.clientAddress(r))
	res, err := c.transport.RoundTrip(q)
	if err != nil {
		f.router.RefuseWithoutCore(w, r)
		return
	}
	defer res.Body.Close()
	for _, name := range notPassed {
		res.Header.Del(name)
	}
	maps.Copy(w.Header(), res.Header)
	w.WriteHeader(res.StatusCode)
	out := io.Writer(w)
	if res.ContentLength < 0 { // it may be an event stream
		out = flushing{w}
		_ = http.NewResponseController(w).Flush() // the next write fails too
	}
	if _, err := io.Copy(out, res.Body); err != nil {
		panic(http.ErrAbortHandler) // so that the client does not take the response for complete
	}
}

// flushing sends each write at once.
type flushing struct{ w http.ResponseWriter }

func (f flushing) Write(p []byte) (int, error) {
	n, err := f.w.Write(p)
	if err == nil {
		err = http.NewResponseController(f.w).Flush()
	}
	return n, err
}
