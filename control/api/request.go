package api

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"net/http"
	"regexp"
	"strings"

	"rotunda/control"
)

// requestHeader carries a request's id, both ways.
const requestHeader = "X-Request-Id"

// requestWords are the ids that are taken over from a caller: they go into logs and answers. A traceparent (W3C Trace Context) gives its trace.
var (
	requestWords = regexp.MustCompile(`^[A-Za-z0-9._-]{8,64}$`)
	traceWords   = regexp.MustCompile(`^00-([0-9a-f]{32})-[0-9a-f]{16}-[0-9a-f]{2}$`)
)

// RequestID is the id of the request that ctx belongs to; "" where there is none.
func RequestID(ctx context.Context) string { return control.Request(ctx) }

// requestID returns the caller's own request ID if it is well formed, and otherwise a random one.
func requestID(h http.Header) string {
	if id := h.Get(requestHeader); requestWords.MatchString(id) {
		return id
	}
	if trace := traceWords.FindStringSubmatch(h.Get("Traceparent")); trace != nil && strings.Trim(trace[1], "0") != "" {
		return trace[1]
	}
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// Identified gives an ID to each request to a handler of the admin port.
func Identified(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(withRequestID(r.Context(), w, r)))
	})
}

// withRequestID adds the ID of r to ctx and to the response, so that a user's report can be found in the logs.
func withRequestID(ctx context.Context, w http.ResponseWriter, r *http.Request) context.Context {
	id := requestID(r.Header)
	w.Header().Set(requestHeader, id)
	return control.WithRequest(ctx, id)
}
