package failover_test

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/client/rtc"
	"rotunda/node/meshtest"
)

// A node that has as many listeners as limits.listeners sends newcomers on to one that has room, pages by a problem with Retry-After; where
// none has room, all are told to come back. Who listens goes on listening, and raised by a reload the limit lets the next one in.
func TestFull(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 2)
		ada := m.Nth(0).Guest("Ada")
		room := ada.CreateTitledRoom("Full house")
		limit := func(node, listeners int) {
			t.Helper()
			cfg := m.Nth(node).Config()
			cfg.Limits.Listeners = listeners
			noError(t, m.Nth(node).ReloadWith(cfg))
		}
		limit(1, 1)
		ear := m.Nth(1).Guest("Bob").Receive(room, 1)
		ada.SayTone(room, 440)
		ada.Do("DELETE", "/rooms/"+room+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
		m.Await("Bob hears Ada", func() bool { return ear.HasTone(440) })

		offer, cyd := m.PlayersOffer(), m.Nth(1).Guest("Cyd")
		if a := cyd.PostOffer(room+"/whep", offer); a.StatusCode != http.StatusTemporaryRedirect ||
			a.Header.Get("Location") != m.Nth(0).URL+"/v1/rooms/"+room+"/whep?sent-on" {
			t.Errorf("a player is answered %d, Location %q", a.StatusCode, a.Header.Get("Location"))
		}
		if a := cyd.PostOffer(room+"/whep", offer, "Origin", m.Nth(1).URL); a.StatusCode != http.StatusServiceUnavailable || a.Header.Get("Retry-After") == "" {
			t.Errorf("a page is answered %d, Retry-After %q", a.StatusCode, a.Header.Get("Retry-After"))
		}
		moved := cyd.Receive(room, 1) // as a player that follows
		m.Await("Cyd hears Ada at the other node", func() bool { return moved.HasTone(440) })
		m.Await("each node has one listener", func() bool {
			return m.Nth(0).Metric("rotunda_listeners") == 1 && m.Nth(1).Metric("rotunda_listeners") == 1
		})

		limit(0, 1)
		time.Sleep(knownFull)
		dee := m.Nth(1).Guest("Dee")
		ctx, cancel := context.WithTimeout(t.Context(), meshtest.WaitMax)
		defer cancel()
		_, err := rtc.DialPlayer(ctx, rtc.ClientConfig{Network: m.Network(), URL: m.Nth(1).URL + "/v1/rooms/" + room + "/whep", Token: dee.Token()},
			func(rtc.Received) {})
		if err == nil {
			t.Error("both nodes are full, and one takes another listener")
		}
		t.Logf("a player that goes where it is sent: %v", err)
		for node := range m.Nodes() {
			if a := dee.AtNth(node).PostOffer(room+"/whep?sent-on", offer); a.StatusCode != http.StatusServiceUnavailable || a.Header.Get("Retry-After") == "" {
				t.Errorf("node %d is full too and answers %d, Retry-After %q", node, a.StatusCode, a.Header.Get("Retry-After"))
			}
		}
		heard := [2]int{ear.Count(), moved.Count()}
		m.Await("who was there first goes on hearing", func() bool {
			return ear.Count() > heard[0]+25 && moved.Count() > heard[1]+25 && ear.HasTone(440) && moved.HasTone(440)
		})
		limit(1, 2)
		if a := dee.PostOffer(room+"/whep", offer); a.StatusCode != http.StatusCreated {
			t.Errorf("after the limit is raised: status %d, want 201", a.StatusCode)
		}
	})
}

// A place that becomes free goes to the listener who has waited longest. Users on stage do not wait in line.
func TestWaitingForAPlace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 1)
		ada := m.Nth(0).Guest("Ada")
		room := ada.CreateTitledRoom("Full house")
		offer := m.PlayersOffer()
		limit := func(listeners int) {
			cfg := m.Nth(0).Config()
			cfg.Limits.Listeners = listeners
			noError(t, m.Nth(0).ReloadWith(cfg))
		}
		want := func(who *meshtest.User, status int, position string) {
			t.Helper()
			a := who.PostOffer(room+"/whep", offer)
			if got := a.Header.Get("Rotunda-Position"); a.StatusCode != status || got != position || position != "" && a.Header.Get("Retry-After") != "2" {
				t.Errorf("status %d, position %q, Retry-After %q; want %d and %q", a.StatusCode, got, a.Header.Get("Retry-After"), status, position)
			}
		}
		bob, cyd, dee, mallory := m.Nth(0).Guest("Bob"), m.Nth(0).Guest("Cyd"), m.Nth(0).Guest("Dee"), m.Nth(0).Guest("Mallory")
		ada.Do("DELETE", "/rooms/"+room+"/participants/"+mallory.ID(), map[string]bool{"ban": true}, nil, http.StatusOK)
		limit(1)
		want(m.Nth(0).Guest("Eve"), http.StatusCreated, "")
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
		if waiting, began := m.Nth(0).Metric("rotunda_listeners_waiting"), m.Nth(0).Metric(`rotunda_joins_total{result="waiting"}`); waiting != 2 || began != 3 {
			t.Errorf("%v listeners wait and %v joins count as waiting, want 2 and 3", waiting, began)
		}
	})
}
