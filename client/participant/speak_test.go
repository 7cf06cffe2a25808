package participant

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rotunda/client/api"
)

// The speaker notices a denial even if it happens before the speaker first fetches the room.
func TestImmediateDenial(t *testing.T) {
	fetches := 0
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/requests"):
			fmt.Fprint(w, `{"seq":2,"state":"live","requests":{"bob":{}}}`)
		case strings.HasSuffix(r.URL.Path, "/events"):
			w.Header().Set("Content-Type", "text/event-stream")
			fmt.Fprint(w, "event: snapshot\ndata: {}\n\nevent: denied\ndata: {}\n\n")
		default: // the first view predates the request and must be ignored
			fetches++
			fmt.Fprintf(w, `{"seq":%d,"state":"live"}`, 2*fetches-1)
		}
	}))
	defer s.Close()
	c := api.New(s.URL, s.Client())
	c.User = "bob"
	p := speaker{Client: c, room: "k3v9q7m2x4ab", log: slog.New(slog.DiscardHandler)}
	if err := p.requestToSpeak(t.Context()); err == nil || err.Error() != "the host declined" || fetches != 2 {
		t.Errorf("after %d fetches: %v", fetches, err)
	}
}
