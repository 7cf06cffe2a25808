package access_test

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/node/meshtest"
)

// accessCallers are the columns of testdata/access.txt, which describes them.
var accessCallers = []string{"stranger", "guest", "banned", "listener", "speaker", "host", "owner", "link", "ticket", "other", "manage", "operator", "withdraw", "download"}

const accessKey = "the-key-of-the-invitation-link"

// accessRoom is a recorded room with one user in each role. Every accessRoom has its own users, so a call that changes
// a user affects no other room.
type accessRoom struct {
	id, title string
	show      string                    // the owner's; the host is on its team
	question  string                    // an approved one, by the listener
	users     map[string]*meshtest.User // keyed by caller; "target" is the speaker used for {user} in routes
}

func newAccessRoom(m *meshtest.Mesh, visibility, phase string, audio bool) *accessRoom {
	suffix := strings.ToLower(rand.Text()[:10])
	r := &accessRoom{title: "secret" + suffix, users: map[string]*meshtest.User{"stranger": m.Nth(0).Bearer(""), "link": m.Nth(0).Bearer("")}}
	mint := func(name string, c token.Claims, sign func(token.Claims) (string, error)) *meshtest.User {
		c.Issued, c.ID = time.Now().UTC().Truncate(time.Second), rand.Text()
		c.Expires = c.Issued.Add(time.Hour)
		if c.User == "" {
			c.User = rotunda.UserID(name + "-" + suffix)
		}
		raw, err := sign(c)
		noError(m.T(), err)
		r.users[name] = m.Nth(0).Bearer(raw)
		r.users[name].User = c.User
		return r.users[name]
	}
	signer := m.Signer()
	for _, name := range []string{"banned", "listener", "speaker", "host", "owner", "target"} {
		mint(name, token.Claims{}, signer.Mint)
	}
	owner, host, speaker := r.users["owner"], r.users["host"], r.users["speaker"]
	create := map[string]any{"title": r.title, "externalId": r.title, "visibility": visibility, "attendance": true, "policy": map[string]any{"questions": "automatic"}}
	if visibility == "private" {
		create["admission"] = map[string]any{"members": []string{r.users["listener"].ID(), r.users["banned"].ID()}}
	}
	var created struct{ ID string }
	owner.Do("POST", "/rooms", create, &created, http.StatusCreated)
	r.id = created.ID
	path, id := "/rooms/"+r.id, rotunda.RoomID(r.id)
	mint("guest", token.Claims{User: rotunda.UserID("g_" + suffix)}, signer.Mint)
	mint("ticket", token.Claims{Room: id, Role: rotunda.Listener}, signer.Mint)
	mint("other", token.Claims{Room: "another", Role: rotunda.Host}, signer.Mint)
	mint("manage", token.Claims{Room: id, Manage: true}, signer.Mint)
	mint("operator", token.Claims{Operator: true}, signer.Mint)
	mint("download", token.Claims{User: owner.User, Room: id}, signer.MintDownload)

	owner.Do("POST", path+"/recording", nil, nil, http.StatusOK)
	for _, p := range []*meshtest.User{host, speaker, r.users["target"]} {
		owner.Do("POST", path+"/invitations", map[string]any{"user": p.ID()}, nil, http.StatusOK)
		p.Do("POST", path+"/invitations/"+p.ID()+"/accept", map[string]any{}, nil, http.StatusOK)
	}
	speaker.Do("PUT", path+"/recording/agreement", nil, nil, http.StatusOK)
	var withdrawal struct{ Token string }
	speaker.Do("POST", path+"/recording/agreement", nil, &withdrawal, http.StatusCreated)
	r.users["withdraw"] = m.Nth(0).Bearer(withdrawal.Token)
	owner.Do("DELETE", path+"/participants/"+r.users["banned"].ID(), map[string]any{"ban": true}, nil, http.StatusOK)
	owner.Do("PUT", path+"/participants/"+host.ID()+"/role", map[string]any{"role": "host"}, nil, http.StatusOK)
	owner.Do("PUT", path+"/participants/"+owner.ID()+"/role", map[string]any{"role": "listener"}, nil, http.StatusOK)
	if visibility == "private" { // a link of the owner would have ended with their role
		host.Do("PATCH", path+"/admission", map[string]any{"key": accessKey}, nil, http.StatusOK)
	}
	var asked struct{ ID string }
	r.users["listener"].Do("POST", path+"/questions", map[string]any{"text": r.title}, &asked, http.StatusCreated)
	r.question = asked.ID
	host.Do("POST", path+"/polls", map[string]any{"text": r.title, "options": []string{"Yes", "No"}}, nil, http.StatusOK)
	if audio {
		stop := speaker.SayTone(r.id, 440)
		speaker.Do("DELETE", path+"/participants/"+speaker.ID()+"/mute", nil, nil, http.StatusOK)
		m.Await("some audio is recorded", func() bool {
			status, body := speaker.Try("GET", path+"/rewind.opus?recorded=true", nil, "")
			return status == http.StatusOK && len(body) > 4000
		})
		stop()
	}
	if phase != "live" {
		host.Do("POST", path+"/end", nil, nil, http.StatusOK)
	}
	if phase == "ended" && visibility != "private" {
		owner.Do("PATCH", path+"/recording", map[string]any{"access": "public"}, nil, http.StatusOK)
	}
	return r
}

// discard erases a room that is no longer needed, because every open room costs CPU time. The room may already be erased.
func (r *accessRoom) discard() { r.users["manage"].Try("DELETE", "/rooms/"+r.id, nil, "") }

const emptyPlaybackReport = `{"code":"K7QM-2X9F","transport":"udp","periodMs":0}`

// accessBodies are valid request bodies, for the routes that need one.
var accessBodies = map[string]string{
	"POST /v1/guests": `{"name":"Gil"}`, "POST /v1/rooms": `{"title":"Another"}`, "PATCH /v1/profile": `{"bio":"Hello"}`,
	"POST ~/playback": emptyPlaybackReport, "POST ~/whep/{session}/playback": emptyPlaybackReport,
	"POST ~/recording/backfill": `{}`, "POST /v1/guests/token": `{}`, "POST /v1/guests/transfers/redeem": `{"transfer":"invalid"}`,
	"POST /v1/guests/recovery/redeem": `{"key":"invalid"}`,
	"POST /v1/operator/revocations":   `{"jti":"unused"}`, "POST /v1/operator/webhooks": `{"url":"not a URL"}`,
	"PATCH ~": `{"description":"Changed"}`, "PATCH ~/admission": `{}`, "PATCH ~/recording": `{"whole":true}`, "PATCH ~/recording/transcript/{id}": `{"text":"Corrected"}`,
	"POST ~/invitations": `{"user":"newcomer"}`, "PUT ~/participants/{user}/role": `{"role":"listener"}`, "POST ~/participants/{user}/warn": `{"reason":"Loud"}`,
	"POST ~/pins": `{"url":"https://example.org/"}`, "PUT ~/pins/{pin}/place": `{"place":1}`, "POST ~/reactions": `{"emoji":"👏"}`,
	"PATCH ~/repeat": `{"record":true}`, "PUT ~/repeat": `{"rule":"weekly","timeZone":"UTC"}`,
	"POST ~/replay/reports": `{"reason":"Spam"}`, "POST /v1/hosts/{user}/reports": `{"reason":"Spam"}`,
	"POST /v1/shows": `{"name":"Tides"}`, "PATCH /v1/shows/{show}": `{"bio":"Hello"}`, "POST /v1/shows/{show}/move": `{"rooms":["nosuchroom00"]}`,
	"POST /v1/shows/{show}/team": `{"key":"invalid"}`, "PUT /v1/shows/{show}/team/{user}": `{"role":"host"}`,
	"POST ~/reports": `{"reason":"Spam"}`, "POST ~/rotation/extend": `{"by":10}`,
	"POST ~/handoff": `{"to":"nosuchroom00"}`, "POST ~/handoff-requests": `{"from":"nosuchroom00"}`,
	"PUT /v1/push/subscription": `{"subscription":{"endpoint":"not a URL","keys":{"p256dh":"","auth":""}}}`, "POST /v1/push/unsubscribe": `{"endpoint":"none"}`,
	"PUT /v1/hosts/{user}/announcements/{service}": `{"url":"not a URL"}`,
	"POST ~/captions/device":                       `{"id":"1","text":"Hello"}`, "PUT ~/captions/device": `{"captioned":false}`,
	"POST ~/captions": `{"lines":[{"text":"Hello"}]}`, "PATCH ~/captions/settings": `{"language":"en"}`, "PUT ~/interpreters/{user}": `{"language":"es"}`,
	"POST ~/questions": `{"text":"Why?"}`, "POST ~/questions/{question}/reports": `{"reason":"Spam"}`,
	"POST ~/polls": `{"text":"Why?","options":["A","B"]}`, "PUT ~/polls/{poll}/vote": `{"option":1}`,
	"PUT ~/speaker-link": `{"key":"a-key-for-the-link-for-speakers"}`, "POST ~/speaker-link": `{"key":"a-key-for-the-link-for-speakers"}`,
}

// accessQueries are the query strings that refer to the room, for routes that need one.
var accessQueries = map[string]string{
	"GET /v1/edges": "room={room}", "GET /v1/edges/regions": "room={room}", "GET /v1/rooms": "externalId={title}", "GET /v1/rooms (search)": "q={title}",
	"GET /oembed": "url=/r/{room}", "GET /v1/people": "user={user}", "GET ~/rewind.opus": "seconds=5", "GET /v1/operator/users": "q={user}",
}

// request returns a caller's request to a route. In a route, ~ stands for /v1/rooms/{room}.
func (r *accessRoom) request(route, caller string) (*http.Request, error) {
	method, path, _ := strings.Cut(strings.TrimSuffix(route, " (search)"), " ")
	query := accessQueries[route]
	if caller == "link" {
		query += "&key=" + accessKey
	}
	if strings.Contains(route, "{show}") && r.show == "" {
		r.show = string(r.users["owner"].CreateShow("A show", r.users["host"], r.users["target"]))
	}
	if hostRoute(route) {
		path = strings.Replace(path, "{user}", r.users["host"].ID(), 1)
	}
	path = strings.Replace(path, "/tracks/{user}", "/tracks/"+r.users["speaker"].ID(), 1) // the only user with recorded audio
	path = strings.Replace(path, "/voices/{user}", "/voices/"+r.users["speaker"].ID(), 1)
	address := strings.NewReplacer(
		"~", "/v1/rooms/"+r.id, "{room}", r.id, "{title}", r.title, "{user}", r.users["target"].ID(), "{file}", r.users["owner"].ID()+".xml", "{pin}", "p1",
		"{budget}", "none", "{show}", r.show, "{service}", "slack",
		"{name}", "episode.opus", "{session}", strings.Repeat("0", 32), "{hash}", strings.Repeat("0", 32), "{id}", "none", "{report}", "1", "{node}", "none", "{lang}", "es",
		"{code}", "0000-0000",
		"{question}", r.question, "{poll}", "1",
	).Replace(strings.TrimSuffix(path+"?"+strings.TrimPrefix(query, "&"), "?"))
	body, contentType := accessBodies[route], "application/json"
	switch {
	case strings.HasSuffix(path, "/whip"), strings.HasSuffix(path, "/whep"):
		body, contentType = "v=0", "application/sdp"
	case method == http.MethodPut && strings.HasSuffix(path, "/avatar"):
		body, contentType = "not a picture", "image/png"
	}
	p := r.users[caller]
	req, err := http.NewRequest(method, p.Base+address, strings.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", route, err)
	}
	if body != "" {
		req.Header.Set("Content-Type", contentType)
	}
	if p.Token() != "" {
		req.Header.Set("Authorization", "Bearer "+p.Token())
	}
	return req, nil
}
