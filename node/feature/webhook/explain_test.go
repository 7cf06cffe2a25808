package webhook

import (
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rotunda/node/feature/webhook/queue"
)

func TestStoredReasonLosesItsURL(t *testing.T) {
	for stored, want := range map[string]string{
		`cannot connect to the endpoint: Post "https://example.org/SECRET?a=\"b": EOF`: "cannot connect to the endpoint: EOF",
		`cannot connect to the endpoint: Post "https://example.org/trunc?sig=SECR`:     "cannot connect to the endpoint: ",
		"HTTP status 500": "HTTP status 500",
	} {
		if got := withoutURL(stored); got != want {
			t.Errorf("withoutURL(%q) = %q, want %q", stored, got, want)
		}
	}
}

func TestConnectTimeoutSuggestsProxy(t *testing.T) {
	err := &url.Error{Op: "Post", URL: "https://example.org/SECRET", Err: &net.OpError{Op: "dial", Addr: &net.TCPAddr{IP: net.IPv4(192, 0, 2, 7), Port: 443}, Err: os.ErrDeadlineExceeded}}
	if got := explain(queue.Response{}, err); !strings.Contains(got, "no connection to 192.0.2.7:443") || !strings.Contains(got, "HTTPS_PROXY") {
		t.Errorf("got %q, want the address and a hint about proxies", got)
	}
}

func TestInvalidURLIsNotRepeated(t *testing.T) {
	for _, address := range []string{"https://ada:SECRET/x@example.org/", "http://example.org/SECRET", "https://example.org/#SECRET", "SECRET", "https://example.org/" + strings.Repeat("SECRET", 400)} {
		if err := CheckURL(address, nil); err == nil || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("CheckURL(%.40q) = %v, want an error without the URL", address, err)
		}
	}
}

func TestTargetID(t *testing.T) {
	const want = "c12e5cb1406e1" // as in earlier versions
	for _, address := range []string{"https://example.org/a@b?c", "https://ada:old@example.org/a@b?c", "https://ada:n@w@example.org/a@b?c"} {
		if got := (Target{URL: address}).ID(); got != want {
			t.Errorf("ID of %s = %s, want %s", address, got, want)
		}
	}
}

func TestParseHeaders(t *testing.T) {
	got, err := ParseHeaders("# gateway\r\nauthorization:  Bearer a:b \r\n\nX-Tag : 1\nx-tag: 2")
	if diff := cmp.Diff(http.Header{"Authorization": {"Bearer a:b"}, "X-Tag": {"1", "2"}}, got); err != nil || diff != "" {
		t.Errorf("error %v, diff (-want +got):\n%s", err, diff)
	}
	for _, text := range []string{"SECRET", "Bearer SECRET: x", "SECRET:", "webhook-id: SECRET", "Host: SECRET", "A: SECRET\x00"} {
		if _, err := ParseHeaders("\n" + text); err == nil || !strings.HasPrefix(err.Error(), "line 2") || strings.Contains(strings.ToUpper(err.Error()), "SECRET") {
			t.Errorf("ParseHeaders(%q) = %v, want an error with the line number and without the value", text, err)
		}
	}
}

// Accepted headers are unchanged after they are written and parsed again.
func FuzzParseHeaders(f *testing.F) {
	f.Add("Authorization: Bearer x\r\n# comment\nA:\tb\nA: c")
	f.Fuzz(func(t *testing.T, text string) {
		headers, err := ParseHeaders(text)
		if err != nil {
			return
		}
		var wire strings.Builder
		_ = headers.Write(&wire)
		if again, err := ParseHeaders(wire.String()); err != nil || !cmp.Equal(headers, again) {
			t.Errorf("%q: got %q, then %q and %v", text, headers, again, err)
		}
	})
}
