package node

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"rotunda/node/client/rtc"
)

// playersOffer is what a player of ours offers.
func (m *testMesh) playersOffer() (offer string) {
	m.t.Helper()
	capture := &http.Client{Transport: roundTripper(func(q *http.Request) (*http.Response, error) {
		b, err := io.ReadAll(q.Body)
		offer = string(b)
		return &http.Response{StatusCode: http.StatusNotFound, Body: http.NoBody, Request: q}, err
	})}
	if _, err := rtc.DialPlayer(m.t.Context(), rtc.ClientConfig{Network: m.network, URL: m.urls[0] + "/whep", HTTP: capture}, func(rtc.Received) {}); err == nil || offer == "" {
		m.t.Fatalf("no offer (%v)", err)
	}
	return offer
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(q *http.Request) (*http.Response, error) { return f(q) }

// asks has a player's offer answered.
func (p *person) asks(at, offer string, headers ...string) *http.Response {
	p.m.t.Helper()
	q, err := http.NewRequest("POST", p.url+"/v1/rooms/"+at, strings.NewReader(offer))
	must(p.m.t, err)
	q.Header.Set("Content-Type", "application/sdp")
	q.Header.Set("Authorization", "Bearer "+p.Token)
	for i := 0; i < len(headers); i += 2 {
		q.Header.Set(headers[i], headers[i+1])
	}
	a, err := p.m.noRedirects().Do(q)
	must(p.m.t, err)
	a.Body.Close()
	return a
}

// A node that has as many listeners as limits.listeners sends newcomers on to one that has room, pages by a problem with Retry-After; where
// none has room, all are told to come back. Who listens goes on listening, and raised by a reload the limit lets the next one in.
func TestFull(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 2)
		ada := m.guest(0, "Ada")
		room := ada.createRoom("Full house")
		limit := func(node, listeners int) {
			t.Helper()
			cfg := m.nodes[node].cfg
			cfg.Limits.Listeners = listeners
			must(t, m.nodes[node].Reload(cfg))
		}
		limit(1, 1)
		ear := m.guest(1, "Bob").listen(room, 1)
		ada.sayTone(room, 440)
		ada.do("DELETE", "/rooms/"+room+"/participants/"+ada.User+"/mute", nil, nil, http.StatusOK)
		m.eventually("Bob hears Ada", func() bool { return ear.hasTone(440) })

		offer, cyd := m.playersOffer(), m.guest(1, "Cyd")
		if a := cyd.asks(room+"/whep", offer); a.StatusCode != http.StatusTemporaryRedirect || a.Header.Get("Location") != m.urls[0]+"/v1/rooms/"+room+"/whep?sent-on" {
			t.Errorf("a player is answered %d, Location %q", a.StatusCode, a.Header.Get("Location"))
		}
		if a := cyd.asks(room+"/whep", offer, "Origin", m.urls[1]); a.StatusCode != http.StatusServiceUnavailable || a.Header.Get("Retry-After") == "" {
			t.Errorf("a page is answered %d, Retry-After %q", a.StatusCode, a.Header.Get("Retry-After"))
		}
		moved := cyd.listen(room, 1) // as a player that follows
		m.eventually("Cyd hears Ada at the other node", func() bool { return moved.hasTone(440) })
		m.eventually("each node has one listener", func() bool {
			return m.counted(0, "rotunda_listeners") == 1 && m.counted(1, "rotunda_listeners") == 1
		})

		limit(0, 1)
		dee := m.guest(1, "Dee")
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		_, err := rtc.DialPlayer(ctx, rtc.ClientConfig{Network: m.network, URL: m.urls[1] + "/v1/rooms/" + room + "/whep", Token: dee.Token}, func(rtc.Received) {})
		if err == nil {
			t.Error("both nodes are full, and one takes another listener")
		}
		t.Logf("a player that goes where it is sent: %v", err)
		for node := range m.nodes {
			if a := dee.at(node).asks(room+"/whep?sent-on", offer); a.StatusCode != http.StatusServiceUnavailable || a.Header.Get("Retry-After") == "" {
				t.Errorf("node %d is full too and answers %d, Retry-After %q", node, a.StatusCode, a.Header.Get("Retry-After"))
			}
		}
		heard := [2]int{ear.count(), moved.count()}
		m.eventually("who was there first goes on hearing", func() bool {
			return ear.count() > heard[0]+25 && moved.count() > heard[1]+25 && ear.hasTone(440) && moved.hasTone(440)
		})
		limit(1, 2)
		if a := dee.asks(room+"/whep", offer); a.StatusCode != http.StatusCreated {
			t.Errorf("after the limit is raised: status %d, want 201", a.StatusCode)
		}
	})
}

// A place that becomes free goes to the listener who has waited longest. Users on stage do not wait in line.
func TestWaitingForAPlace(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 1)
		ada := m.guest(0, "Ada")
		room := ada.createRoom("Full house")
		offer := m.playersOffer()
		limit := func(listeners int) {
			cfg := m.nodes[0].cfg
			cfg.Limits.Listeners = listeners
			must(t, m.nodes[0].Reload(cfg))
		}
		want := func(who *person, status int, position string) {
			t.Helper()
			a := who.asks(room+"/whep", offer)
			if got := a.Header.Get("Rotunda-Position"); a.StatusCode != status || got != position || position != "" && a.Header.Get("Retry-After") != "2" {
				t.Errorf("status %d, position %q, Retry-After %q; want %d and %q", a.StatusCode, got, a.Header.Get("Retry-After"), status, position)
			}
		}
		bob, cyd, dee, mallory := m.guest(0, "Bob"), m.guest(0, "Cyd"), m.guest(0, "Dee"), m.guest(0, "Mallory")
		ada.do("DELETE", "/rooms/"+room+"/participants/"+mallory.User, map[string]bool{"ban": true}, nil, http.StatusOK)
		limit(1)
		want(m.guest(0, "Eve"), http.StatusCreated, "")
		want(mallory, http.StatusForbidden, "")
		want(bob, http.StatusServiceUnavailable, "1")
		want(cyd, http.StatusServiceUnavailable, "2")

		limit(2)
		want(dee, http.StatusServiceUnavailable, "3")
		want(cyd, http.StatusServiceUnavailable, "2")
		want(bob, http.StatusCreated, "")
		want(dee, http.StatusServiceUnavailable, "2")

		want(ada, http.StatusCreated, "")
		want(cyd, http.StatusServiceUnavailable, "1")
		if waiting, busy := m.counted(0, "rotunda_listeners_waiting"), m.counted(0, `rotunda_joins_total{result="busy"}`); waiting != 2 || busy != 3 {
			t.Errorf("%v listeners wait and %v joins count as busy, want 2 and 3", waiting, busy)
		}
	})
}
