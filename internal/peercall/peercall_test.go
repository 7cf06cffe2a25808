package peercall

import (
	"context"
	"testing"
)

// The requests are written out, because released nodes send these bytes.
func TestServeRoutesReleasedRequests(t *testing.T) {
	named := func(name string) Handler { return func(context.Context, []byte) []byte { return []byte(name) } }
	table := Table{RoomState: named("state"), Forward: named("forward"), Recordings: named("recordings")}
	for request, want := range map[string]string{
		`{"v":1,"room":"abc"}`:                     "state",
		`{"v":2,"room":"abc","commands":[]}`:       "forward",
		`{"recording":1,"room":"abc","copy":true}`: "recordings",
		`{"v":3,"room":"abc"}`:                     "",
		`{"recording":2}`:                          "",
		`{"v":"1"}`:                                "",
		`{}`:                                       "",
		"\x00":                                     "",
	} {
		if got := string(table.Serve(t.Context(), []byte(request))); got != want {
			t.Errorf("Serve(%q) = %q, want %q", request, got, want)
		}
	}
}
