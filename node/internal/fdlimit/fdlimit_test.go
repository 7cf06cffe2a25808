//go:build unix

package fdlimit

import (
	"crypto/tls"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
)

func TestAdmitted(t *testing.T) {
	for limit, want := range map[int]int{64: 32, 200: 136, 1024: 768, 524_288: 520_192} {
		if got := Admitted(limit); got != want {
			t.Errorf("Admitted(%d) = %d, want %d", limit, got, want)
		}
	}
}

// Requests get 503 while only reserved descriptors are free, and succeed again once descriptors are released.
func TestRefusesInReserve(t *testing.T) {
	const limit = 200
	for name, secure := range map[string]bool{"plain": false, "TLS": true} {
		t.Run(name, func(t *testing.T) {
			certified := httptest.NewTLSServer(nil) // for its certificate and client
			defer certified.Close()
			tcp, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
			if err != nil {
				t.Fatal(err)
			}
			var refused atomic.Int32
			cfg, url := Config{Limit: limit, HTTP: true, Refused: func() { refused.Add(1) }}, "http://"+tcp.Addr().String()
			if secure {
				cfg.TLS, url = certified.TLS, "https://"+tcp.Addr().String()
			}
			var l net.Listener = New(tcp, cfg)
			if secure {
				l = tls.NewListener(l, certified.TLS)
			}
			server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
			go server.Serve(l)
			defer server.Close()

			var files []*os.File
			for len(files) == 0 || int(files[len(files)-1].Fd()) < Admitted(limit) {
				f, err := os.Open(os.DevNull)
				if err != nil {
					t.Fatal(err)
				}
				files = append(files, f)
			}
			res, err := certified.Client().Post(url, "text/plain", strings.NewReader("body"))
			if err != nil {
				t.Fatal(err)
			}
			var body struct{ Status int }
			err = json.NewDecoder(res.Body).Decode(&body)
			res.Body.Close()
			if err != nil || res.StatusCode != 503 || body.Status != 503 || res.Header.Get("Retry-After") == "" || refused.Load() != 1 {
				t.Errorf("got %s, %+v, %d refusals, error %v; want one refusal with 503 and Retry-After", res.Status, body, refused.Load(), err)
			}
			for _, f := range files {
				f.Close()
			}
			if res, err = certified.Client().Get(url); err != nil || res.StatusCode != 200 {
				t.Fatalf("after releasing descriptors: got %v, %v; want 200", res, err)
			}
			res.Body.Close()
		})
	}
}
