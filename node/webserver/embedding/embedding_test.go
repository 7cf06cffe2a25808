package embedding

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/webserver/preview"
)

const node = "https://fra-1.example.org"

// newHandler returns the routes of a node that allows the given origins to embed its rooms.
func newHandler(pages ...string) http.Handler {
	rooms := map[rotunda.RoomID]preview.Preview{
		"tides":  {Room: "tides", Title: `Tides & "<b>salt"`, Host: "Ada", State: room.Live, Language: "es"},
		"locked": {Room: "locked", State: room.Live, Locked: true}, "silent": {Room: "silent", State: room.Ended},
		"over":  {Room: "over", Title: "Over", State: room.Ended, Replay: preview.Replay{Playable: true}},
		"later": {Room: "later", Title: "Later", State: room.Scheduled}, "off": {Room: "off", Title: "Off", State: room.Ended, Cancelled: true},
	}
	s := Server{Config{URL: node, Pages: pages, Look: func(id rotunda.RoomID) (preview.Preview, bool) { c, ok := rooms[id]; return c, ok }}}
	s.Replay = func(_ *http.Request, id rotunda.RoomID) (preview.Preview, bool) {
		return preview.Preview{Room: id, Title: "Old", State: room.Ended, Replay: preview.Replay{Playable: true}}, id == "unlisted"
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /embed/{room}", s.Player)
	mux.HandleFunc("GET /oembed", s.Describe)
	mux.HandleFunc("GET /tags/{room}", func(w http.ResponseWriter, r *http.Request) {
		_, _ = w.Write([]byte(s.Discovery(rotunda.RoomID(r.PathValue("room")), r.URL.Query())))
	})
	return mux
}

func get(h http.Handler, path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
	return w
}

// Only the configured origins may embed a room, and user-supplied text is escaped.
func TestPlayer(t *testing.T) {
	h := newHandler("https://blog.example.org", "https://*.example.net")
	for path, wants := range map[string][]string{
		"/embed/tides":    {`src="/v1/rooms/tides/listen.opus"`, "Tides &amp; &#34;&lt;b&gt;salt&#34;", "En directo", "Ir a la sala", `<html lang="es">`, node + "/r/tides"},
		"/embed/over":     {`src="/v1/rooms/over/recording.opus"`, `src="/v1/rooms/over/recording.m4a"`, "Open room"},
		"/embed/later":    {"Starts"},
		"/embed/unlisted": {`src="/v1/rooms/unlisted/recording.opus"`, `src="/v1/rooms/unlisted/recording/files/replay.mp3"`, `role="status">Listen<`},

		"/embed/unlisted?t=100&end=160":             {`role="status">Passage<`, node + "/r/unlisted?t=100&amp;end=160"},
		"/oembed?url=/r/over%3Ft%3D100%26end%3D160": {`/embed/over?t=100\u0026amp;end=160`},
	} {
		a := get(h, path)
		for _, want := range wants {
			if !strings.Contains(a.Body.String(), want) {
				t.Errorf("%s lacks %s:\n%s", path, want, a.Body)
			}
		}
		if strings.HasPrefix(path, "/oembed") {
			continue
		}
		if p := a.Header().Get("Content-Security-Policy"); !strings.HasSuffix(p, "frame-ancestors https://blog.example.org https://*.example.net") || !strings.Contains(p, "script-src 'self' "+node+";") {
			t.Errorf("Content-Security-Policy = %q, want the configured frame-ancestors and the node in script-src", p)
		}
	}
	if body := get(h, "/embed/off").Body.String(); strings.Contains(body, "<audio") || !strings.Contains(body, ">Cancelled<") {
		t.Errorf("a cancelled room must say so and have no player:\n%s", body)
	}
	for _, path := range []string{"/embed/later", "/embed/locked", "/embed/silent"} {
		if a := get(h, path); strings.Contains(a.Body.String(), "<audio") {
			t.Errorf("%s has a player although nothing can be played", path)
		}
	}
	for path, h := range map[string]http.Handler{"/embed/none": h, "/embed/tides": newHandler(), "/embed/unlisted": newHandler(), "/oembed?url=" + node + "/r/tides": newHandler(), "/oembed?url=" + node + "/r/none": h, "/oembed": h} {
		if a := get(h, path); a.Code != http.StatusNotFound {
			t.Errorf("%s: got status %d, want 404", path, a.Code)
		}
	}
}

// A refusal is a sentence that the allowed origins can show, and the script gets the same card as JSON.
func TestRefusalAndCard(t *testing.T) {
	const sentence = "Ce salon n’est pas disponible."
	for _, c := range []struct {
		h                    http.Handler
		path, accept         string
		status               int
		body, header, suffix string
	}{
		{newHandler("https://blog.example.org"), "/embed/none", "text/html", 404, `role="status">` + sentence, "Content-Security-Policy", "ancestors https://blog.example.org"},
		{newHandler(), "/embed/tides", "text/html", 404, `role="status">Ce service n’autorise pas l’intégration.`, "Content-Security-Policy", "ancestors *"},
		{newHandler("*"), "/embed/none", "application/json", 404, `{"state":"","title":"","status":"` + sentence, "Access-Control-Allow-Origin", "*"},
		{newHandler("*"), "/embed/over", "application/json", 200, `{"state":"ended","title":"Over","status":"Listen"`, "Access-Control-Allow-Origin", "*"},
	} {
		r, a := httptest.NewRequest("GET", c.path, nil), httptest.NewRecorder()
		r.Header = http.Header{"Accept": {c.accept}, "Accept-Language": {"sv-FI, fr;q=0.9, en;q=0.8"}}
		if c.h.ServeHTTP(a, r); a.Code != c.status || !strings.Contains(a.Body.String(), c.body) || !strings.HasSuffix(a.Header().Get(c.header), c.suffix) {
			t.Errorf("%s as %s: got %d %v\n%s", c.path, c.accept, a.Code, a.Header(), a.Body)
		}
	}
	if body := get(newHandler(), "/embed/tides").Body.String(); strings.Contains(body, "<script") {
		t.Error("while embedding is off, any origin may show the page, so it must not load the room later")
	}
}

// oEmbed consumers need only the room's link, even if a chat app has changed its case or appended punctuation.
func TestDescribe(t *testing.T) {
	h := newHandler("*")
	a := get(h, "/oembed?maxwidth=300&url="+node+"/r/Tides).")
	var got struct {
		Version, Type, HTML, Title string
		Author                     string `json:"author_name"`
		Width, Height              int
	}
	if err := json.Unmarshal(a.Body.Bytes(), &got); err != nil {
		t.Fatal(err, a.Body)
	}
	if got.Version != "1.0" || got.Type != "rich" || got.Author != "Ada" || got.Width != 300 || got.Height != height || got.Title != `Tides & "<b>salt"` {
		t.Errorf("unexpected oEmbed response %+v", got)
	}
	if want := `<iframe src="` + node + `/embed/tides" width="300" height="190" style="border: 0" allow="autoplay; translator" title="Tides &amp; &#34;&lt;b&gt;salt&#34;"></iframe>`; got.HTML != want {
		t.Errorf("%s\nwant %s", got.HTML, want)
	}
	if a := get(h, "/oembed?format=xml&url="+node+"/r/tides"); a.Code != http.StatusNotImplemented {
		t.Errorf("format=xml: got status %d, want 501", a.Code)
	}
	if got := get(h, "/tags/tides").Body.String(); !strings.Contains(got, `href="`+node+`/oembed?url=https%3A%2F%2Ffra-1.example.org%2Fr%2Ftides"`) {
		t.Errorf("the oEmbed discovery link is missing in %s", got)
	}
}
