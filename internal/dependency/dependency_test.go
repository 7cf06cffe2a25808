package dependency

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

var keys = Keys{Address: "x.url", Credentials: "x.key_file", CA: "x.ca"}

func TestDiagnoses(t *testing.T) {
	request := func(err error) error { return keys.Fault(&url.Error{Op: "Get", URL: "https://h/s3cret", Err: err}) }
	for _, c := range []struct {
		err   error
		cause Cause
		key   string
	}{
		{keys.Status(403, "no\r\n\x1b[2J"), Credentials, "x.key_file"}, {keys.Status(429, ""), RateLimited, "x.url"},
		{keys.Status(404, ""), Configuration, "x.url"}, {keys.Status(502, ""), Failing, "x.url"},
		{request(x509.UnknownAuthorityError{}), Certificate, "x.ca"}, {request(&net.DNSError{}), Unreachable, "x.url"},
		{request(context.DeadlineExceeded), Unreachable, "x.url"}, {request(keys.Status(401, "")), Credentials, "x.key_file"},
		{errors.New(strings.Repeat("x", 10_000)), Failing, ""},
	} {
		got := Diagnose(c.err)
		if got.Cause != c.cause || got.Key != c.key || !strings.Contains(got.Remedy, c.key) || len(got.Error) > errorMax ||
			strings.ContainsAny(got.Error, "\r\n\x1b") || strings.Contains(got.Error, "s3cret") {
			t.Errorf("%.60v: got %+v, want %s and %q", c.err, got, c.cause, c.key)
		}
	}
}

func TestFailureEndsWithSuccessOrDisuse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b Board
		b.Record(Push, "a", keys.Status(500, ""))
		b.Record(Push, "b", keys.Status(500, ""))
		b.Record(ACME, "c", &Fault{Cause: RateLimited, Wait: time.Hour, Err: errors.New("wait")})
		b.Record(Push, "b", nil)
		b.Record(Push, "b", context.Canceled)
		if got := b.Warnings(); len(got) != 2 || b.Status(Push, "b").Error == "" {
			t.Errorf("the warnings are %q, and all are %v", got, b.All())
		}
		time.Sleep(staleAfter + time.Second)
		if got := b.Warnings(); len(got) != 1 || !strings.HasPrefix(got[0], "acme c ") {
			t.Errorf("the warnings are %q, want only the service that asked for a wait", got)
		}
	})
}

func TestMonitorSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Minute)
		defer cancel()
		began, minutes := time.Now(), []int(nil)
		results := []error{keys.Status(500, ""), &Fault{Wait: 20 * time.Minute, Err: errors.New("wait")}, nil, nil}
		new(Board).Monitor(ctx, Probe{Try: func(context.Context) (string, error) {
			minutes = append(minutes, int(time.Since(began).Minutes()))
			return "", results[len(minutes)-1]
		}}, time.Hour)
		if want := []int{0, 1, 21, 81}; !slices.Equal(minutes, want) {
			t.Errorf("probes ran at the minutes %v, want %v", minutes, want)
		}
	})
}
