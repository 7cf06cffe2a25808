package peercall

import (
	"cmp"
	"context"
	"fmt"
	"testing"

	"rotunda"
)

// The requests are written out, because released nodes send these bytes.
func TestServeRoutesReleasedRequests(t *testing.T) {
	named := func(p Protocol, name string) Table {
		return Method[struct{}, []byte]{Protocol: p}.Serve(func(context.Context, struct{}) ([]byte, error) { return []byte(name), nil })
	}
	table := Join(named(RoomState, "state"), named(Forward, "forward"), named(Recordings, "recordings"))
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
		got, err := table.Serve(t.Context(), Caller{}, []byte(request))
		if string(got) != want || (err != nil) != (want == "") {
			t.Errorf("Serve(%q) = %q, %v, want %q", request, got, err, want)
		}
	}
}

// Each row has the results for a public, a private and a restricted room, for each of four callers: a core node inside the room's
// regions, one outside, an edge that serves the room, and one that does not.
func TestServeChecksTheCaller(t *testing.T) {
	rows := map[Protocol]string{
		RoomState:      "yyy yyy yyy y--",
		Forward:        "yyy yy- --- ---",
		RoomEntries:    "yyy yy- --- ---",
		Recordings:     "yyy yy- --- ---",
		Captions:       "yyy yy- --- ---",
		WebCertificate: "yyy yyy --- ---",
		WebAsset:       "yyy yyy --- ---",
		Report:         "yyy yyy --- ---",
		Playback:       "yyy yyy --- ---",
		Settings:       "yyy yyy --- ---",
		LogSection:     "yyy yyy --- ---",
		Evidence:       "yyy yy- --- ---",
		HLSSegment:     "yyy yy- --- ---",
		{Version: 99}:  "--- --- --- ---",
	}
	yes, no := func(rotunda.RoomID) bool { return true }, func(rotunda.RoomID) bool { return false }
	for _, p := range append(Protocols(), Protocol{Version: 99}) {
		table, got := Table{p: func(context.Context, []byte) ([]byte, error) { return []byte("y"), nil }}, ""
		for _, from := range []Caller{{Inside: yes}, {Inside: no}, {Edge: true, Inside: yes, Serves: yes}, {Edge: true, Inside: yes, Serves: no}} {
			got += " "
			for _, room := range []rotunda.RoomID{"abc", rotunda.PrivateID("abc"), rotunda.FencedID("abc")} {
				request := fmt.Appendf(nil, `{"v":%d,"recording":%d,"room":%q}`, p.Version, p.Recording, room)
				response, _ := table.Serve(t.Context(), from, request)
				got += cmp.Or(string(response), "-")
			}
		}
		if got[1:] != rows[p] {
			t.Errorf("%+v admits %q, want %q", p, got[1:], rows[p])
		}
	}
}
