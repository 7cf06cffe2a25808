package embedding

import (
	"bytes"
	"encoding/json"
	"html/template"
	"net/http"
	"net/url"
	"strings"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/webserver/brand"
	"rotunda/node/webserver/preview"
	"rotunda/node/webserver/webapp"
)

// card is the part of the player that changes with the room. The page contains it, and its script polls it as JSON at any node
// (client/web/src/embed-card.ts).
type card struct {
	State    room.Phase `json:"state"` // empty if the room is unavailable
	Title    string     `json:"title"`
	Status   string     `json:"status"`
	Link     string     `json:"link"`
	Locked   bool       `json:"locked"`
	Playable bool       `json:"playable"` // the room has a replay
	Series   bool       `json:"series"`   // the room is an occurrence of a recurring room
}

// Player serves the player for the room named by the path value {room}. A request that accepts only JSON gets the player's card.
func (s Server) Player(w http.ResponseWriter, r *http.Request) {
	id := rotunda.RoomID(r.PathValue("room"))
	if id.Private() && s.Admitted != nil {
		s.Look = s.Admitted
	}
	c, ok := s.find(r, id)
	if !ok {
		s.Refuse(w, r, http.StatusNotFound)
		return
	}
	link := c.Link(s.URL)
	if passage := passageQuery(r.URL.Query()); passage != "" && c.Replay.Playable {
		c, link = c.AsPassage(0), link+passage
	}
	if access := accessOf(r); access != "" {
		link += "#" + access
	}
	s.respond(w, r, http.StatusOK, c.Language, card{c.State, c.Title, c.Describe(), link, c.Locked, c.Replay.Playable, c.Series})
}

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
	if r.Header.Get("Accept") == "application/json" {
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
