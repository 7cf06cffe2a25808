package access_test

import (
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/client/api"
	"rotunda/node/config"
	"rotunda/node/feature/operator"
	"rotunda/node/meshtest"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/hostlink"
	"rotunda/node/ops/pki"
)

func inviteHost(t *testing.T, n *meshtest.Node, name, life string) (link hostlink.Status, host *meshtest.User) {
	t.Helper()
	return createHostLink(n, hostlink.Request{Host: name, Life: life})
}

func createHostLink(n *meshtest.Node, r hostlink.Request) (link hostlink.Status, host *meshtest.User) {
	link = meshtest.CallAdmin(n, admin.CreateHostLink, r)
	return link, n.Bearer(strings.TrimPrefix(link.URL, n.URL+"/#token="))
}

// wantLinkState checks a link's state in the list, and that it can create a room only if it is active.
func wantLinkState(t *testing.T, n *meshtest.Node, link hostlink.Status, state string) {
	t.Helper()
	all := meshtest.CallAdmin(n, admin.HostLinks, admin.None{})
	if !slices.Contains(all, hostlink.Status{Link: link.Link, State: state}) {
		t.Errorf("got %+v, want %s to be %s", all, link.ID, state)
	}
	_, bearer, _ := strings.Cut(link.URL, "#token=")
	if r := n.Bearer(bearer).Request("POST", "/v1/rooms", `{"title":"Tides"}`); (r.Status == http.StatusCreated) != (state == "active") {
		t.Errorf("a link that is %s gets %d %s", state, r.Status, r.Body)
	}
}

func TestHostLinkIsRevokedEverywhere(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Tokens.CreateRooms = "scope" }}, "us-east", "eu-west")
		us, eu, edge := m.Nth(0), m.Nth(1), m.AddEdge("eu-west")
		link, ada := inviteHost(t, us, "Ada Lovelace", "720h")
		wantLinkState(t, eu, link, "active")
		ada.Expect(http.StatusForbidden, "GET", "/v1/operator/mesh", "")
		if signature := link.URL[strings.LastIndex(link.URL, ".")+1:]; m.LogContains(signature) {
			t.Error("the control log contains the token")
		}
		if status, _ := edge.AdminRequest("GET", "/v1/host-links", nil); status != http.StatusForbidden {
			t.Errorf("an edge lists the links with status %d, want 403", status)
		}
		room := ada.CreateRoom()
		ada.At(edge).Speak(room, 440)
		m.Await("Ada speaks", func() bool { return edge.Parts().Rooms.Sessions().Speakers == 1 })

		for range 2 {
			meshtest.CallAdmin(eu, admin.RevokeHostLink.At(link.ID), admin.None{})
		}
		time.Sleep(time.Second) // the bound for closing connections
		if edge.Parts().Rooms.Sessions().Speakers != 0 {
			t.Error("the microphone's session has outlived the link")
		}
		wantLinkState(t, us, link, "revoked")
		_, again := createHostLink(eu, hostlink.Request{Host: " ada  LOVELACE", Life: "1h", Renew: true})
		again.Expect(http.StatusOK, "PATCH", api.RoomPath(room, ""), `{"title":"Still mine"}`)
	})
}

func TestHostsArePeople(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east")
		n, renew := m.Nth(0), hostlink.Request{Host: "MARIA", Life: "1h", Renew: true}
		first, maria := inviteHost(t, n, "Maria", "2h")
		private := api.RoomPath(maria.CreateRoomWith(`{"title":"Salaries","visibility":"private"}`), "")
		for _, body := range []string{`{"host":"maria","life":"1h"}`, `{"host":"Mario","life":"1h","renew":true}`} {
			if status := m.AdminStatus(0, "POST", "/v1/host-links", body); status != http.StatusBadRequest {
				t.Errorf("%s: got %d, want 400", body, status)
			}
		}
		second, _ := createHostLink(n, renew)
		want := hostlink.Host{User: first.User, ActiveLinks: 2, Name: "Maria", State: "active", Expires: first.Expires}
		if got := meshtest.CallAdmin(n, admin.Hosts, admin.None{}); !slices.Equal(got, []hostlink.Host{want}) {
			t.Errorf("got %+v, want %+v", got, want)
		}

		meshtest.CallAdmin(n, admin.RevokeHost, hostlink.Revocation{Host: " maria"})
		_, renewed := createHostLink(n, renew) // in the same second
		renewed.Expect(http.StatusOK, "GET", private, "")
		wantLinkState(t, n, first, "revoked")
		wantLinkState(t, n, second, "revoked")

		meshtest.CallAdmin(n, operator.AdminDeleteUser, operator.UserCall{User: first.User})
		if got := meshtest.CallAdmin(n, admin.Hosts, admin.None{}); len(got) > 0 {
			t.Errorf("a deleted host is listed: %+v", got)
		}
		_, namesake := inviteHost(t, n, "Maria", "1h")
		namesake.Expect(http.StatusNotFound, "GET", private, "")
	})
}

func TestHostLinkStates(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east")
		n := m.Nth(0)
		short, _ := inviteHost(t, n, "Ada", "1m")
		banned, _ := inviteHost(t, n, "Eve", "1h")
		old, _ := inviteHost(t, n, "李雷", "2160h")
		meshtest.CallAdmin(n, operator.AdminBan, operator.BanCall{User: banned.User})
		time.Sleep(2 * time.Minute)
		wantLinkState(t, n, short, "expired")
		wantLinkState(t, n, banned, "banned")
		for _, body := range []string{`{`, `{"host":" ","life":"1h"}`, `{"host":"Bob"}`, `{"host":"Bob","life":"2161h"}`, `{"host":"Eve","life":"1h"}`} {
			if status := m.AdminStatus(0, "POST", "/v1/host-links", body); status != http.StatusBadRequest {
				t.Errorf("%s: got %d, want 400", body, status)
			}
		}
		if status := m.AdminStatus(0, "DELETE", "/v1/host-links/host-typo", ""); status != http.StatusNotFound {
			t.Errorf("revoking an unknown link: got %d, want 404", status)
		}

		cfg := n.Config()
		cfg.Tokens.SigningKey, cfg.Tokens.Verify = filepath.Join(m.Dir(), "next.key"), []string{filepath.Join(m.Dir(), "token.pub")}
		_, err := pki.CreateSigningKey(cfg.Tokens.SigningKey, filepath.Join(m.Dir(), "next.pub"))
		noError(t, errors.Join(err, n.ReloadWith(cfg)))
		wantLinkState(t, n, old, "active")
		fresh, _ := inviteHost(t, n, "Bob", "1h")
		cfg.Tokens.Verify = nil
		noError(t, n.ReloadWith(cfg))
		wantLinkState(t, n, old, "key-removed")
		wantLinkState(t, n, fresh, "active")
	})
}
