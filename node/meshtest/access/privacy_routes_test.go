package access_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/rtc"
	"rotunda/internal/network"
	"rotunda/node/meshtest"
)

// outlet is a route that returns audio or captions.
type outlet struct{ id, path string }

// recorded reports whether the route serves the recording, which has its own access.
func (o outlet) recorded() bool { return strings.Contains(o.path, "record") || o.id == "getUserVoice" }

// anonymous reports whether the route is the HLS playlist, whose segments are the same for every caller.
func (o outlet) anonymous() bool { return o.id == "getPlaylist" }

// outlets returns all such routes of the route table, from which the OpenAPI document is generated.
func outlets(t *testing.T) []outlet {
	data, err := os.ReadFile("../../../docs/reference/openapi.json")
	noError(t, err)
	var document struct {
		Paths map[string]map[string]struct {
			OperationID string
			Responses   map[string]struct{ Content map[string]any }
		}
	}
	noError(t, json.Unmarshal(data, &document))
	// A new route is tested unless it has one of these types, or is listed here.
	otherTypes := regexp.MustCompile(`json|^image/|^text/(csv|calendar)$|sdpfrag$`)
	otherRoutes := []string{"followRoom", "followAllRooms", "postCaptionText", "getCaptionSeq", "startPublishing"}
	otherRoutes = append(otherRoutes, "playEvidence") // see TestPrivacyStoriesOfEvidence
	all := []outlet{{"rewindRecorded", "/v1/rooms/{room}/rewind.opus?recorded=true"}, {"getTranscript", "/v1/rooms/{room}/recording/transcript"}}
	for path, methods := range document.Paths {
		for _, op := range methods {
			_, carries := op.Responses["101"]
			for _, response := range op.Responses {
				carries = carries || slices.ContainsFunc(slices.Collect(maps.Keys(response.Content)), func(t string) bool { return !otherTypes.MatchString(t) })
			}
			if op.OperationID == "rewind" {
				path += "?seconds=60"
			}
			if carries && !slices.Contains(otherRoutes, op.OperationID) {
				all = append(all, outlet{op.OperationID, path})
			}
		}
	}
	slices.SortFunc(all, func(a, b outlet) int { return strings.Compare(a.id, b.id) })
	return all
}

// read returns what u receives from the route until ctx ends. It is empty if u is refused.
func (o outlet) read(ctx context.Context, u *meshtest.User, id rotunda.RoomID) []byte {
	switch o.id {
	case "startListening":
		return readWHEP(ctx, u, id)
	case "openAudioSocket":
		return readSocket(ctx, u, id)
	}
	path := strings.NewReplacer("{room}", string(id), "{user}", "sam", "{name}", "replay.opus").Replace(o.path)
	if !o.anonymous() {
		body, _ := fetchAs(ctx, u, u.URL(path))
		return body
	}
	var segments []byte
	for played := map[string]bool{}; ctx.Err() == nil; time.Sleep(time.Second) { // a player reloads the playlist
		segments = append(segments, readPlaylist(ctx, u, u.URL(path), played)...)
	}
	return segments
}

// readPlaylist returns the segments that a playlist names, directly or through another playlist, and that were not played yet.
func readPlaylist(ctx context.Context, u *meshtest.User, address string, played map[string]bool) (segments []byte) {
	if played[address] {
		return nil
	}
	body, from := fetchAs(ctx, u, address)
	if !bytes.HasPrefix(body, []byte("#EXTM3U")) {
		played[address] = body != nil
		return body
	}
	for line := range strings.Lines(string(body)) {
		if named, err := from.Parse(strings.TrimSpace(line)); err == nil && !strings.HasPrefix(line, "#") {
			segments = append(segments, readPlaylist(ctx, u, named.String(), played)...)
		}
	}
	return segments
}

// fetchAs returns the body of a successful response, and its address after redirects.
func fetchAs(ctx context.Context, u *meshtest.User, address string) ([]byte, *url.URL) {
	q, _ := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	q.Close, q.Header = true, http.Header{"Authorization": {"Bearer " + u.Token()}, "User-Agent": {"Mozilla/5.0"}} // a browser gets earlier audio
	client := http.Client{Transport: network.Transport(u.Network), CheckRedirect: func(next *http.Request, _ []*http.Request) error {
		next.Close, next.Header = true, q.Header
		return nil
	}}
	res, err := client.Do(q)
	if err != nil {
		return nil, nil
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return nil, nil
	}
	body, _ := io.ReadAll(res.Body) // a stream ends with ctx
	return body, res.Request.URL
}

func readWHEP(ctx context.Context, u *meshtest.User, id rotunda.RoomID) (all []byte) {
	var mu sync.Mutex
	var received []byte
	p, err := rtc.DialPlayer(ctx, meshtest.SessionAt(u, id, "/whep"), func(r rtc.Received) {
		mu.Lock()
		defer mu.Unlock()
		received = append(received, r.Payload...)
	})
	if err != nil {
		return nil
	}
	<-ctx.Done()
	_ = p.Close(context.WithoutCancel(ctx)) // fails if the node has ended the session
	mu.Lock()
	defer mu.Unlock()
	return bytes.Clone(received)
}

func readSocket(ctx context.Context, u *meshtest.User, id rotunda.RoomID) (all []byte) {
	conn, err := dialSocket(ctx, u, id, "encoding=opus")
	if err != nil {
		return nil
	}
	defer conn.CloseNow()
	for {
		_, b, err := conn.Read(ctx)
		var message struct{ Media struct{ Payload []byte } }
		if err != nil || json.Unmarshal(b, &message) != nil {
			return all
		}
		all = append(all, message.Media.Payload...)
	}
}
