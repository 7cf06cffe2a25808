// Package embedding lets other pages show a room: a player that they put into a frame, and the description by which many of them find it when somebody pastes a room's
// link (oEmbed). The operator names the pages; without any there is neither.
//
// The player asks for nothing: no cookie, no storage, no account. It lives in the strictest sandbox, and whoever wants to speak goes to the room itself, which nobody
// frames. It says what the lobby says of a room, and of one that is kept in regions nothing.
package embedding

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"html/template"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/web/preview"
)

// The size of the player in pixels, where a page does not give it less.
const width, height = 480, 190

// Config is what a Server needs.
type Config struct {
	URL   string                                       // of this node, as browsers have it, without a slash at the end
	Pages []string                                     // origins that may frame a room, or "*"; none: nobody may
	Look  func(id rotunda.RoomID) (preview.Card, bool) // false: there is no such room, or it is not to be spoken of
	// Admitted is Look for the player of a private room. The caller of Player has checked that the room admits the request.
	Admitted func(id rotunda.RoomID) (preview.Card, bool)
	// Replay finds a room that Look no longer lists but whose recording can still be played. It may be nil.
	// It also finds private rooms, which only Player shows.
	Replay func(r *http.Request, id rotunda.RoomID) (preview.Card, bool)
}

// Server answers for rooms in other pages. It is immutable.
type Server struct{ Config }

// Player answers the player of the room that the path's {room} names.
func (s Server) Player(w http.ResponseWriter, r *http.Request) {
	id, access := rotunda.RoomID(r.PathValue("room")), url.Values{}
	if id.Private() && s.Admitted != nil {
		s.Look = s.Admitted
		for _, name := range []string{"key", "token"} {
			if value := r.URL.Query().Get(name); value != "" {
				access.Set(name, value)
			}
		}
	}
	c, ok := s.find(r, id)
	if !ok {
		http.NotFound(w, r)
		return
	}
	said := wordsOf(c.Language)
	told, err := json.Marshal(said)
	if err != nil {
		panic(err) // strings alone
	}
	link, query := s.URL+"/r/"+string(c.Room), ""
	if len(access) > 0 {
		link, query = link+"#"+access.Encode(), "?"+access.Encode()
	}
	var b bytes.Buffer
	if err := page.Execute(&b, struct {
		preview.Card
		Link, Said, Open, Told string
		Live, Over             bool
		Words                  words
		Style                  template.CSS
		Access                 template.URL // the query that admits to a private room, with its '?'
	}{c, link, c.Describe(), c.Invite(), string(told), c.State == room.Live, c.State == room.Ended, said, style, template.URL(query)}); err != nil {
		http.Error(w, "", http.StatusInternalServerError)
		return
	}
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Cache-Control", "no-cache")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	// In a sandbox the page has no origin, and 'self' is nobody: the node's own name stands beside it.
	h.Set("Content-Security-Policy", "default-src 'none'; script-src 'self' "+s.URL+"; style-src 'sha256-"+styleHash+"'; media-src 'self' https: http:; connect-src 'self' https: http:; "+
		"base-uri 'none'; form-action 'none'; frame-ancestors "+strings.Join(s.Pages, " "))
	http.ServeContent(w, r, "", noTime, bytes.NewReader(b.Bytes()))
}

func (s Server) look(id rotunda.RoomID) (preview.Card, bool) {
	if len(s.Pages) == 0 {
		return preview.Card{}, false
	}
	return s.Look(id)
}

// find is like look, but also finds replays that are no longer listed. It may read the log.
func (s Server) find(r *http.Request, id rotunda.RoomID) (preview.Card, bool) {
	c, ok := s.look(id)
	if ok || len(s.Pages) == 0 || s.Replay == nil {
		return c, ok
	}
	return s.Replay(r, id)
}

// embedded is oEmbed's answer (oembed.com, 2.3.4).
type embedded struct {
	Version   string `json:"version"`
	Type      string `json:"type"`
	Title     string `json:"title"`
	Author    string `json:"author_name,omitempty"`
	Provider  string `json:"provider_name"`
	URL       string `json:"provider_url"`
	HTML      string `json:"html"`
	Width     int    `json:"width"`
	Height    int    `json:"height"`
	Thumbnail string `json:"thumbnail_url"`
	Wide      int    `json:"thumbnail_width"`
	High      int    `json:"thumbnail_height"`
}

// Describe answers what oEmbed asks of a room's link.
func (s Server) Describe(w http.ResponseWriter, r *http.Request) {
	asked := r.URL.Query()
	link, err := url.Parse(asked.Get("url"))
	if err != nil {
		http.NotFound(w, r)
		return
	}
	id, _ := rotunda.RoomOf(link.Path)
	c, ok := s.find(r, id)
	if !ok || id == "" || id.Private() {
		http.NotFound(w, r)
		return
	}
	if f := asked.Get("format"); f != "" && f != "json" {
		http.Error(w, "This node describes rooms in JSON.", http.StatusNotImplemented)
		return
	}
	at := s.URL + "/r/" + string(c.Room)
	out := embedded{
		Version: "1.0", Type: "rich", Title: c.Title, Author: c.Host, Provider: "Rotunda", URL: s.URL + "/", Width: least(width, asked.Get("maxwidth")), Height: least(height, asked.Get("maxheight")),
		Thumbnail: at + "/card.png", Wide: preview.Width, High: preview.Height,
	}
	out.HTML = `<iframe src="` + s.URL + `/embed/` + string(c.Room) + `" width="` + strconv.Itoa(out.Width) + `" height="` + strconv.Itoa(out.Height) +
		`" style="border: 0" allow="autoplay" title="` + template.HTMLEscapeString(c.Title) + `"></iframe>`
	h := w.Header()
	h.Set("Content-Type", "application/json; charset=utf-8")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Cache-Control", "public, max-age=60")
	_ = json.NewEncoder(w).Encode(out) // the client is gone, or gets it
}

// least is the smaller of a size and of what a page has room for.
func least(size int, most string) int {
	if n, err := strconv.Atoi(most); err == nil && n > 0 {
		return min(size, n)
	}
	return size
}

// Discovery is the line in the head of a room's page by which others find the description, "" where nobody may frame it.
func (s Server) Discovery(id rotunda.RoomID) string {
	if _, ok := s.look(id); !ok {
		return ""
	}
	to := s.URL + "/oembed?url=" + url.QueryEscape(s.URL+"/r/"+string(id))
	return `    <link rel="alternate" type="application/json+oembed" href="` + template.HTMLEscapeString(to) + "\" />\n"
}

var styleHash = func() string {
	sum := sha256.Sum256([]byte(style))
	return base64.StdEncoding.EncodeToString(sum[:])
}()
