package whip

import (
	"strings"
	"testing"
)

// The parameter save-data reaches Open and survives a redirect to another node.
func TestSaveData(t *testing.T) {
	for query, want := range map[string]bool{"": false, "?save-data": true, "?save-data=true": true, "?save-data=0": false} {
		b := newBench(t)
		b.err = &Redirect{URL: "https://b.test/v1/rooms/r1/whep"}
		location := b.do("POST", "/v1/rooms/r1/whep"+query, "v=0", "Content-Type: application/sdp").Header().Get("Location")
		if len(b.asked) != 1 || b.asked[0].SaveData != want || strings.HasSuffix(location, "&save-data") != want {
			t.Errorf("%q: got requests %+v and Location %q, want SaveData %t", query, b.asked, location, want)
		}
	}
}
