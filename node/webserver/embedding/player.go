package embedding

import (
	"bytes"
	"encoding/json"
	"html/template"
	"net/http"
	"net/url"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/api/routes"
	"rotunda/control/room"
	"rotunda/node/webserver/brand"
	"rotunda/node/webserver/preview"
	"rotunda/node/webserver/webapp"
)

// card is the part of the player that changes with the room. The page contains it, and its script polls it as JSON at any node
// (client/web/src/embed-card.ts).
type card struct {
	State    room.Phase     `json:"state"` // empty if there is no room to show
	Title    string         `json:"title"`
	Status   string         `json:"status"`
	Link     string         `json:"link"`
	Locked   bool           `json:"locked"`
	Playable bool           `json:"playable"` // the room has a replay
	Room     rotunda.RoomID `json:"room"`     // it changes in the player of a host, a show or a series
}

// Player serves the player for the room named by the path value {room}, which follows the room's series. A request that accepts only
// JSON gets the player's card.
func (s Server) Player(w http.ResponseWriter, r *http.Request) {
	id := rotunda.RoomID(r.PathValue("room"))
	if id.Private() && s.Admitted != nil {
		s.Look = s.Admitted
	}
	c, ok := s.find(r, id)
	var current routes.Current
	if (c.Series || !ok) && s.Series != nil && len(s.Pages) > 0 {
		var err error
		if current, err = s.Series(r, id); err != nil && wantsCard(r) {
			s.Refuse(w, r, http.StatusServiceUnavailable) // the script keeps its room
			return
		}
	}
	if to := successor(c, current, r.URL.Query()); to != "" && to != id {
		if later, found := s.find(r, to); found {
			c, ok = later, true
		}
	}
	if !ok {
		s.Refuse(w, r, http.StatusNotFound)
		return
	}
	s.serveRoom(w, r, c, current.NextAt)
}

// successor returns the room of a series that the player of c shows, or "" for c itself. A post about one episode keeps that episode's
// replay while nothing is live, and always if it selects a moment.
func successor(c preview.Preview, current routes.Current, query url.Values) rotunda.RoomID {
	switch {
	case query.Has("live"):
		return current.Room()
	case query.Has("t"), c.State == room.Scheduled:
		return ""
	case c.Replay.Playable:
		return current.Live
	}
	return current.Room()
}

// HostPlayer serves the player for the host or the show named by the path value {user}. It shows only public rooms.
func (s Server) HostPlayer(w http.ResponseWriter, r *http.Request) {
	if len(s.Pages) == 0 {
		s.Refuse(w, r, http.StatusNotFound)
		return
	}
	host, current := s.Host(r, r.PathValue("user"))
	if c, ok := s.find(r, current.Room()); ok {
		s.serveRoom(w, r, c, current.NextAt)
		return
	}
	language := acceptedLanguage(r.Header.Get("Accept-Language"))
	s.respond(w, r, http.StatusOK, language, card{Title: host.Host, Status: wordsOf(language).Idle})
}

// serveRoom serves the player of a room. next is the start of the next room, or zero.
func (s Server) serveRoom(w http.ResponseWriter, r *http.Request, c preview.Preview, next time.Time) {
	r.SetPathValue("room", string(c.Room))
	link := c.Link(s.URL)
	if passage := passageQuery(r.URL.Query()); passage != "" && c.Replay.Playable {
		c, link = c.AsPassage(0), link+passage
	}
	if access := accessOf(r); access != "" {
		link += "#" + access
	}
	status := c.Describe()
	if c.State == room.Ended && !next.IsZero() {
		status += " · " + strings.Replace(wordsOf(c.Language).Next, "{}", preview.FormatTime(next), 1)
	}
	s.respond(w, r, http.StatusOK, c.Language, card{c.State, c.Title, status, link, c.Locked, c.Replay.Playable, c.Room})
}

func wantsCard(r *http.Request) bool { return r.Header.Get("Accept") == "application/json" }

// Refuse serves a player that says, in the visitor's language, that the room is unavailable. It reveals nothing about the room.
func (s Server) Refuse(w http.ResponseWriter, r *http.Request, status int) {
	language := acceptedLanguage(r.Header.Get("Accept-Language"))
	reason := wordsOf(language).Unavailable
	if len(s.Pages) == 0 {
		reason = wordsOf(language).Disabled
	}
	s.respond(w, r, status, language, card{Status: reason})
}

// accessOf returns the parameters of a request that grant access to a private room, or "".
func accessOf(r *http.Request) string {
	access := url.Values{}
	for _, name := range []string{"key", "token"} {
		if value := r.URL.Query().Get(name); value != "" && rotunda.RoomID(r.PathValue("room")).Private() {
			access.Set(name, value)
		}
	}
	return access.Encode()
}

func (s Server) respond(w http.ResponseWriter, r *http.Request, status int, language string, c card) {
	h := w.Header()
	h.Set("Cache-Control", "no-cache")
	h.Set("Vary", "Accept, Accept-Language")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	body := []byte(marshal(c))
	if wantsCard(r) {
		h.Set("Content-Type", "application/json")
		h.Set("Access-Control-Allow-Origin", "*")
	} else {
		css, cdn := style+s.Brand.CSS(), ""
		if s.CDN != nil && c.State == room.Live {
			cdn = s.CDN(r)
		}
		if cdn != "" {
			css = strings.ReplaceAll(css, "url(/assets/", "url("+cdn+"/cdn/assets/")
		}
		var err error
		if body, err = s.render(r, language, c, css, cdn); err != nil {
			http.Error(w, "", http.StatusInternalServerError)
			return
		}
		h.Set("Content-Type", "text/html; charset=utf-8")
		h.Set("Content-Security-Policy", s.policy(css, cdn))
	}
	w.WriteHeader(status)
	_, _ = w.Write(body) // fails only if the client has disconnected
}

func (s Server) render(r *http.Request, language string, c card, css, cdn string) ([]byte, error) {
	generic := preview.Preview{Language: language, State: room.Ended}
	text := struct {
		words
		Ended string `json:"ended"`
	}{wordsOf(language), generic.Describe()}
	query := strings.TrimSuffix("?"+accessOf(r), "?")
	var b bytes.Buffer
	err := page.Execute(&b, struct {
		Card                                      card
		Room, Language, Open, CardJSON, WordsJSON string
		CDN, Version                              string
		CDNScript                                 template.JS
		Live, Script, HLS                         bool
		Words                                     words
		Brand                                     brand.Brand
		Style                                     template.CSS
		Access                                    template.URL // query string that grants access to a private room, including the '?'
	}{
		c, url.PathEscape(r.PathValue("room")), language, generic.Invite(), marshal(c), marshal(text), cdn, webapp.EmbedVersion(), template.JS(webapp.CDNScript()),
		c.State == room.Live, len(s.Pages) > 0, !rotunda.RoomID(r.PathValue("room")).Confidential(),
		text.words, s.Brand, template.CSS(css), template.URL(query),
	})
	return b.Bytes(), err
}

func marshal(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // strings and booleans always marshal
	}
	return string(b)
}

// policy returns the page's Content-Security-Policy.
func (s Server) policy(css, cdn string) string {
	ancestors := strings.Join(s.Pages, " ")
	if ancestors == "" {
		ancestors = "*" // the page then has only the refusal, and no script
	}
	scripts := s.URL // a sandboxed page has an opaque origin that 'self' may not match, so the policy also lists our URLs
	if node := strings.TrimSuffix(s.NodeURL, "/"); node != "" && node != s.URL {
		scripts += " " + node
	}
	images := s.URL
	if cdn != "" {
		scripts, images = scripts+" "+cdn+"/cdn/ "+webapp.HashSource(webapp.CDNScript()), images+" "+cdn+"/cdn/"
	}
	return "default-src 'none'; script-src 'self' " + scripts + "; style-src " + webapp.HashSource(css) + "; " +
		"img-src 'self' " + images + "; media-src 'self' blob: https: http:; connect-src 'self' https: http: wss: ws:; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors " + ancestors
}
