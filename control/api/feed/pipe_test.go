package feed

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

// wrappingListener returns TLS connections in a wrapper, as a port shared with TURN does.
type wrappingListener struct{ net.Listener }

type wrappedTLS struct{ *tls.Conn }

func (c wrappedTLS) TLSConn() *tls.Conn { return c.Conn }

func (l wrappingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return wrappedTLS{conn.(*tls.Conn)}, nil
}

func TestHijackUnwrapsTLS(t *testing.T) {
	source := httptest.NewTLSServer(nil)
	defer source.Close()
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn := hijack(w, r)
		defer conn.Close()
		if _, ok := conn.(*tls.Conn); !ok {
			t.Errorf("hijack returned a %T, want a *tls.Conn", conn)
		}
	}))
	s.Listener = wrappingListener{tls.NewListener(s.Listener, source.TLS)}
	s.Start()
	defer s.Close()
	res, err := source.Client().Get("https://" + s.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	_, _ = res.Body.Read(make([]byte, 1)) // returns when the handler closes the connection
}
