// Package embedding lets other websites embed a room. It serves a player for an iframe, and the oEmbed description that
// many sites fetch when a user pastes a room's link. The operator lists the allowed origins; if there are none, both
// are disabled.
//
// The player needs no cookie, storage or account, and works in the strictest iframe sandbox. To speak, a user opens the
// room's own page, which cannot be embedded. The player shows the same details as the lobby, and nothing about a room
// that is restricted to regions.
package embedding

import (
	"encoding/json"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"rotunda"
	"rotunda/control/api/routes"
	"rotunda/control/room"
	"rotunda/internal/roomlink"
	"rotunda/node/webserver/brand"
	"rotunda/node/webserver/preview"
)

// width and height are the player's size in pixels, unless the embedding page asks for a smaller one.
const width, height = 480, 190

// Config configures a Server.
type Config struct {
	Brand brand.Brand
	URL   string // public URL of this node, without a trailing slash
	// NodeURL is the base URL of this node, if URL is a name that several nodes share.
	NodeURL string
	Pages   []string                                        // origins that may embed a room, or "*"; empty: embedding is disabled
	Look    func(id rotunda.RoomID) (preview.Preview, bool) // returns false if the room does not exist or must not be disclosed
	// Admitted replaces Look for the player of a private room. The caller of Player must have checked that the request
	// has access to the room.
	Admitted func(id rotunda.RoomID) (preview.Preview, bool)
	// Replay finds a room that Look no longer lists but whose recording can still be played. It may be nil.
	// It also finds private rooms, which only Player shows.
	Replay func(r *http.Request, id rotunda.RoomID) (preview.Preview, bool)
	// Series returns the current rooms of a room's series that the request may see. It may be nil.
	Series func(r *http.Request, id rotunda.RoomID) (routes.Current, error)
	// Host returns the preview and the current rooms of a host or a show. Both are zero for a user without public rooms.
	Host func(r *http.Request, user string) (preview.Preview, routes.Current)
	// CDN returns the base URL of the CDN through which the requested player loads its files and listens, or "". It may be nil.
	CDN func(r *http.Request) string
}

// Server serves the embedded player and its oEmbed description. It is immutable.
type Server struct{ Config }

// passageQuery returns the query string of the passage that a link's query selects, or "".
func passageQuery(query url.Values) string {
	if passage, ok := preview.PassageOf(query); ok {
		return passage.Query()
	}
	return ""
}

// playerQuery returns the query string that a room's player takes from the room's link, or "".
func playerQuery(query url.Values) string {
	if query.Has("live") {
		return "?live"
	}
	return passageQuery(query)
}

func (s Server) look(id rotunda.RoomID) (preview.Preview, bool) {
	if len(s.Pages) == 0 {
		return preview.Preview{}, false
	}
	return s.Look(id)
}

// find is like look, but also finds replays that are no longer listed, and those of private rooms. It may read the log.
func (s Server) find(r *http.Request, id rotunda.RoomID) (preview.Preview, bool) {
	c, ok := s.look(id)
	if ok && !(id.Private() && c.State == room.Ended) || len(s.Pages) == 0 || s.Replay == nil {
		return c, ok
	}
	if replay, found := s.Replay(r, id); found {
		return replay, true
	}
	return c, ok
}

// oEmbedResponse is the response of the oEmbed endpoint (oembed.com, section 2.3.4).
type oEmbedResponse struct {
	Version         string `json:"version"`
	Type            string `json:"type"`
	Title           string `json:"title"`
	Author          string `json:"author_name,omitempty"`
	Provider        string `json:"provider_name"`
	URL             string `json:"provider_url"`
	HTML            string `json:"html"`
	Width           int    `json:"width"`
	Height          int    `json:"height"`
	Thumbnail       string `json:"thumbnail_url"`
	ThumbnailWidth  int    `json:"thumbnail_width"`
	ThumbnailHeight int    `json:"thumbnail_height"`
}

// subject holds the details of a link for its oEmbed description.
type subject struct{ title, author, player, thumbnail string }

// subjectOf describes the link to a room, a host or a show. It reports false if that cannot be embedded.
func (s Server) subjectOf(r *http.Request, link *url.URL) (subject, bool) {
	if user, isHost := strings.CutPrefix(link.Path, "/u/"); isHost && len(s.Pages) > 0 {
		c, _ := s.Host(r, strings.TrimSuffix(user, "/"))
		id := c.Profile.User
		return subject{c.Host, c.Host, roomlink.Host(s.URL+"/embed", id), roomlink.HostFile(s.URL, id, "card.png")}, id != ""
	}
	id, _ := roomlink.RoomOf(link.Path)
	c, ok := s.find(r, id)
	return subject{c.Title, c.Host, s.URL + "/embed/" + string(c.Room) + playerQuery(link.Query()), c.Link(s.URL) + "/card.png"}, ok && id != "" && !id.Private()
}

// Describe serves the oEmbed description of a link.
func (s Server) Describe(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	link, err := url.Parse(query.Get("url"))
	if err != nil {
		http.NotFound(w, r)
		return
	}
	c, ok := s.subjectOf(r, link)
	if !ok {
		http.NotFound(w, r)
		return
	}
	if f := query.Get("format"); f != "" && f != "json" {
		http.Error(w, "Only the JSON format is supported.", http.StatusNotImplemented)
		return
	}
	out := oEmbedResponse{
		Version: "1.0", Type: "rich", Title: c.title, Author: c.author, Provider: s.Brand.Title(), URL: s.URL + "/", Width: limitSize(width, query.Get("maxwidth")), Height: limitSize(height, query.Get("maxheight")),
		Thumbnail: c.thumbnail, ThumbnailWidth: preview.Width, ThumbnailHeight: preview.Height,
	}
	out.HTML = `<iframe src="` + template.HTMLEscapeString(c.player) + `" width="` + strconv.Itoa(out.Width) + `" height="` + strconv.Itoa(out.Height) +
		`" style="border: 0" allow="autoplay; translator" title="` + template.HTMLEscapeString(c.title) + `"></iframe>`
	h := w.Header()
	h.Set("Content-Type", "application/json; charset=utf-8")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Cache-Control", "public, max-age=60")
	_ = json.NewEncoder(w).Encode(out) // fails only if the client has disconnected
}

// limitSize returns size, or limit if that is a smaller positive number.
func limitSize(size int, limit string) int {
	if n, err := strconv.Atoi(limit); err == nil && n > 0 {
		return min(size, n)
	}
	return size
}

// Discovery returns the tags by which other sites find the player in the head of a room's page, or "" if the room cannot
// be embedded. These are the oEmbed link and, if every origin may embed, the twitter:player tags. Sites such as Mastodon
// replace the preview image with that player, so it must not be offered to a site that cannot show it.
func (s Server) Discovery(id rotunda.RoomID, query url.Values) string {
	if _, ok := s.look(id); !ok || id.Private() {
		return ""
	}
	path := string(id) + playerQuery(query)
	return s.discoveryTags(s.URL+"/r/"+path, s.URL+"/embed/"+path)
}

// HostDiscovery is like Discovery for the page of a host or a show that has public rooms.
func (s Server) HostDiscovery(user rotunda.UserID) string {
	if len(s.Pages) == 0 {
		return ""
	}
	return s.discoveryTags(roomlink.Host(s.URL, user), roomlink.Host(s.URL+"/embed", user))
}

func (s Server) discoveryTags(link, player string) string {
	to := s.URL + "/oembed?url=" + url.QueryEscape(link)
	tags := `    <link rel="alternate" type="application/json+oembed" href="` + template.HTMLEscapeString(to) + "\" />\n"
	if !slices.Contains(s.Pages, "*") {
		return tags
	}
	return tags + fmt.Sprintf(playerTags, template.HTMLEscapeString(player), width, height)
}

const playerTags = `    <meta name="twitter:player" content="%s" />
    <meta name="twitter:player:width" content="%d" />
    <meta name="twitter:player:height" content="%d" />
`
