package features_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/internal/hlswire"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// fill takes every place of the mesh with listeners of another room.
func fill(m *meshtest.Mesh) {
	id := m.Nth(0).Guest("other host").CreateRoom()
	for _, n := range m.Nodes() {
		n.Guest("early").ReceiveHere(string(id), 1)
	}
	time.Sleep(5 * time.Second) // gossip spreads the load
}

func TestHLSServesARoomWithASpeakerAtItsLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east")
		n, hosts := m.Nth(0), []*meshtest.User{m.Nth(0).Operator("ada"), m.Nth(0).Operator("bob")}
		var silent []rotunda.RoomID
		for i := range 65 {
			silent = append(silent, hosts[i%2].CreateRoom())
			object(n, silent[i], "nothing")
		}
		meshtest.WantText(t, "the problems after requests for missing files", n.Warnings(), false, "HLS")
		for _, id := range silent[:64] {
			newest(t, n, id)
		}
		if status, body := object(n, silent[64], "live.json"); status != http.StatusServiceUnavailable || !strings.Contains(body, "64 rooms") {
			t.Errorf("another silent room gets the status %d and %q, want the limit", status, body)
		}
		meshtest.WantText(t, "the problems", n.Warnings(), true, "limit of 64 rooms")
		ada := n.Guest("ada")
		event := ada.CreateRoom()
		ada.Speak(event, 440)
		time.Sleep(time.Second)
		for range 3 {
			newest(t, n, event)
			for _, id := range silent {
				object(n, id, "live.json")
			}
		}
		newest(t, n, event)
	})
}

func TestHLSReportsCountOnlyDuringAnOverflow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startWithCDN(t)
		n := m.Nth(0)
		ada, eve := n.Guest("ada"), n.Bearer("")
		id := ada.CreateRoom()
		flood := func() (listeners, reactions int) {
			for range 4 {
				for range 100 {
					eve.Expect(http.StatusOK, http.MethodPost, api.RoomPath(id, "/hls-reports?weight=4&emoji=%F0%9F%98%82"), "")
				}
				time.Sleep(time.Second)
				sum := n.Parts().Rooms.Presence(id)
				listeners, reactions = max(listeners, sum.HLS), max(reactions, sum.Reactions["😂"])
			}
			return listeners, reactions
		}
		if listeners, reactions := flood(); listeners > 0 || reactions > 0 {
			t.Errorf("while places are free, reports add %d listeners and %d reactions", listeners, reactions)
		}
		fill(m)
		if listeners, reactions := flood(); listeners == 0 || listeners > 260 || reactions == 0 || reactions > 8 {
			t.Errorf("in a full mesh, one address adds %d listeners and %d reactions, want 1 to 260 and 1 to 8", listeners, reactions)
		}
	})
}

func TestReactionsAtTheCDNAreInTheSummary(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startWithCDN(t)
		ada := m.Nth(0).Guest("ada")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		fill(m)
		report := api.RoomPath(id, "/hls-reports")
		for i := range 3 {
			page := m.Nth(1).Browser(fmt.Sprint("page-", i))("page")
			for _, query := range []string{"", "?emoji=%F0%9F%98%82", "?emoji=%F0%9F%91%8F"} {
				page.Expect(http.StatusOK, http.MethodPost, report+query, "")
				time.Sleep(hlswire.Length)
			}
		}
		ada.EndRoom(id)
		if totals := ada.View(id).Totals; totals == nil || totals.Reacted != 3 {
			t.Errorf("the summary has %+v, want three listeners who reacted", totals)
		}
	})
}

func TestPlaylistAvoidsAFailedCDN(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		configure := func(c *config.Config) { c.HTTP.CDNURL, c.Limits.Players = cdnURL, 1 }
		m := meshtest.StartWith(t, meshtest.Options{Configure: configure}, "us-east")
		n := m.Nth(0)
		m.AddHost("cdn.test", "us-east") // nothing listens there
		m.AwaitEvery(time.Second, "the node has noticed", func() bool { return strings.Contains(n.Warnings(), cdnURL) })
		ada := n.Guest("ada")
		id := ada.CreateRoom()
		playlist := ada.Expect(http.StatusOK, http.MethodGet, api.RoomPath(id, "/listen.m3u8"), "")
		meshtest.WantText(t, "the playlist", playlist, true, "\n"+hlswire.Path(id, "live.m3u8"))
		object(n, id, fmt.Sprint(newest(t, n, id).Number, ".mp4"))
		time.Sleep(2 * hlswire.Length)
		playlist = ada.Expect(http.StatusOK, http.MethodGet, api.RoomPath(id, "/listen.m3u8"), "")
		meshtest.WantText(t, "the playlist of a node without places", playlist, true, cdnURL)
	})
}
