package meshtest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// SetQuality changes a room's audio quality, and checks the status of the response.
func SetQuality(host *User, id rotunda.RoomID, quality string, status int) {
	host.Expect(status, "PATCH", api.RoomPath(id, ""), `{"policy":{"quality":"`+quality+`"}}`)
}

// AdminStatus sends a request to a node's admin port, and returns the status.
func (m *Mesh) AdminStatus(node int, method, path, body string) int {
	m.t.Helper()
	status, _ := m.Nth(node).AdminRequest(method, path, strings.NewReader(body))
	return status
}

// MemberState returns a node's state according to the first node.
func (m *Mesh) MemberState(node int) rotunda.MemberState {
	for _, other := range m.Nth(0).Parts().Mesh.Members() {
		if other.ID == m.Nth(node).ID {
			return other.State
		}
	}
	return ""
}

// PlayersOffer returns the SDP offer of the Go client's player.
func (m *Mesh) PlayersOffer() (offer string) {
	m.t.Helper()
	capture := &http.Client{Transport: roundTripper(func(q *http.Request) (*http.Response, error) {
		b, err := io.ReadAll(q.Body)
		offer = string(b)
		return &http.Response{StatusCode: http.StatusNotFound, Body: http.NoBody, Request: q}, err
	})}
	if _, err := rtc.DialPlayer(m.t.Context(), rtc.ClientConfig{Network: m.Network(), URL: m.Nth(0).URL + "/whep", HTTP: capture},
		func(rtc.Received) {}); err == nil || offer == "" {
		m.t.Fatalf("no offer (%v)", err)
	}
	return offer
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(q *http.Request) (*http.Response, error) { return f(q) }

// PostOffer posts an SDP offer to a path below /v1/rooms/, and does not follow redirects.
func (u *User) PostOffer(at, offer string, headers ...string) *http.Response {
	u.T().Helper()
	q, err := http.NewRequest("POST", u.Base+"/v1/rooms/"+at, strings.NewReader(offer))
	noError(u.T(), err)
	q.Header.Set("Content-Type", "application/sdp")
	q.Header.Set("Authorization", "Bearer "+u.Token())
	for i := 0; i < len(headers); i += 2 {
		q.Header.Set(headers[i], headers[i+1])
	}
	a, err := u.mesh.NoRedirects().Do(q)
	noError(u.T(), err)
	a.Body.Close()
	return a
}

// Do calls the API and decodes the response, which must have the wanted status.
func (u *User) Do(method, path string, body, into any, want int) {
	u.T().Helper()
	key := ""
	if u.mesh.opts.System { // send may retry
		key = fmt.Sprint("once ", u.mesh.nextUse("idempotency key"))
	}
	var status int
	var b []byte
	u.mesh.send(method+" "+path, func() (unavailable bool) {
		status, b = u.Try(method, path, body, key)
		return status != want && (status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout)
	})
	if status != want {
		u.T().Fatalf("%s %s: %d %s, want %d", method, path, status, b, want)
	}
	if into != nil {
		noError(u.T(), json.Unmarshal(b, into))
	}
}

// Try sends one request to a path below /v1. key is the idempotency key, and may be empty.
func (u *User) Try(method, path string, body any, key string) (status int, answer []byte) {
	u.T().Helper()
	var in io.Reader
	if body != nil {
		b, err := json.Marshal(body)
		noError(u.T(), err)
		in = bytes.NewReader(b)
	}
	q, err := http.NewRequest(method, u.Base+"/v1"+path, in)
	noError(u.T(), err)
	q.Header.Set("Idempotency-Key", key)
	if body != nil {
		q.Header.Set("Content-Type", "application/json")
	}
	if u.Token() != "" {
		q.Header.Set("Authorization", "Bearer "+u.Token())
	}
	a, err := u.HTTP.Do(q)
	noError(u.T(), err)
	defer a.Body.Close()
	answer, err = io.ReadAll(a.Body)
	noError(u.T(), err)
	return a.StatusCode, answer
}

// CreateTitledRoom makes u the host of a live room.
func (u *User) CreateTitledRoom(title string) string {
	u.T().Helper()
	var r struct {
		ID string `json:"id"`
	}
	u.Do("POST", "/rooms", map[string]any{"title": title}, &r, http.StatusCreated)
	return r.ID
}

// NoRedirects returns a client that does not follow redirects.
func (m *Mesh) NoRedirects() *http.Client {
	return &http.Client{Transport: m.Client().Transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// Poll repeats a GET request until holds accepts the decoded response.
func Poll[T any](p *User, path, what string, holds func(T) bool) (response T) {
	p.T().Helper()
	p.mesh.AwaitEvery(2*PollEvery, what, func() bool {
		var fresh T
		p.Do("GET", path, nil, &fresh, http.StatusOK)
		response = fresh
		return holds(fresh)
	})
	return response
}

// Stage is the part of a room that lists its speakers and removed users.
type Stage struct {
	Participants map[string]struct {
		Live, Muted bool
		Node        string
	}
	Removed map[string]struct{ Ban bool }
}

// Stage returns a room's stage according to u's node.
func (u *User) Stage(room string) (v Stage) {
	u.T().Helper()
	u.Do("GET", "/rooms/"+room, nil, &v, http.StatusOK)
	return v
}

// AwaitOnStage waits until u's own node knows that u is on stage.
func (u *User) AwaitOnStage(room string) {
	u.T().Helper()
	u.mesh.Await("the node knows who is on stage", func() bool {
		_, on := u.Stage(room).Participants[u.ID()]
		return on
	})
}

// Rewind downloads and decodes a room's rewind buffer.
func (u *User) Rewind(room, query string) (status int, heard []float32, until string) {
	u.T().Helper()
	var a *http.Response
	var b []byte
	for { // as often as the limit on askers lets
		q, err := http.NewRequest("GET", u.Base+"/v1/rooms/"+room+"/rewind.opus?"+query, nil)
		noError(u.T(), err)
		q.Header.Set("Authorization", "Bearer "+u.Token())
		a, err = u.HTTP.Do(q)
		noError(u.T(), err)
		b, err = io.ReadAll(a.Body)
		noError(u.T(), err)
		a.Body.Close()
		if a.StatusCode != http.StatusTooManyRequests {
			break
		}
		wait, err := strconv.Atoi(a.Header.Get("Retry-After"))
		noError(u.T(), err)
		time.Sleep(time.Duration(wait) * time.Second)
	}
	if a.StatusCode == http.StatusOK {
		var err error
		heard, err = opus.DecodeFile(bytes.NewReader(b), 70*pcm.Rate)
		noError(u.T(), err)
	}
	return a.StatusCode, heard, a.Header.Get("Rotunda-Until")
}

// roster is one page of a room's participants.
type roster struct {
	Participants []struct{ User, Name, Role string }
	NextCursor   string
	Complete     bool
}

// Roster reads all pages of a room's participants.
func (u *User) Roster(id, query string, limit int) (users []string, complete bool) {
	u.T().Helper()
	complete = true
	for cursor := ""; ; {
		var page roster
		u.Do("GET", fmt.Sprintf("/rooms/%s/participants?%s&limit=%d&cursor=%s", id, query, limit, url.QueryEscape(cursor)), nil, &page, http.StatusOK)
		for _, one := range page.Participants {
			users = append(users, one.User)
		}
		complete = complete && page.Complete
		if cursor = page.NextCursor; cursor == "" {
			return users, complete
		}
	}
}

// send calls try once in virtual time. In real time, a busy machine can make etcd unavailable, so it retries then.
func (m *Mesh) send(what string, try func() (unavailable bool)) {
	m.t.Helper()
	m.Await(what+" gets a response", func() bool { return !try() || !m.opts.System })
}

// Drain reads a stream in the background until it ends or leave is called. received is then sent the number of bytes. Tests must not close a
// body while it is being read: net/http then waits for a mutex, and virtual time stops.
func Drain(t testing.TB, open func(context.Context) (*http.Response, error)) (leave func(), received <-chan int64) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	stream, err := open(ctx)
	if err != nil {
		t.Fatal(err)
	}
	count := make(chan int64, 1)
	go func() {
		defer stream.Body.Close()
		n, _ := io.Copy(io.Discard, stream.Body)
		count <- n
	}()
	return cancel, count
}
