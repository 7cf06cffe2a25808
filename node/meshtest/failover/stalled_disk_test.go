package failover_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/client/api"
	"rotunda/node/meshtest"
)

// Restrictions from another node take effect within a second at a home whose disk has stalled, and at its edge.
func TestRestrictionsReachAStalledNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "eu-west")
		us, eu := m.Node("us-east"), m.Node("eu-west")
		edge := m.AddEdge("eu-west")
		ada, bob, eve, mal := eu.Guest("ada"), eu.Guest("bob"), eu.Guest("eve"), eu.Guest("mal")
		id := ada.CreateRoom()
		bob.JoinStage(id, ada)
		bob.Speak(id, 440)
		ssrc, heard := ada.AwaitSpeaker(id, bob).SSRC, ada.At(edge).Meter(id)
		removed, banned := eve.At(edge).Play(id, "", new(meshtest.Meter).Receive), mal.Play(id, "", new(meshtest.Meter).Receive)
		do := func(u *meshtest.User, method, path, body string) {
			u.At(us).Expect(http.StatusOK, method, api.RoomPath(id, path), body)
		}
		wantHeard := func(when string, want bool) {
			time.Sleep(time.Second)
			heard.Reset()
			if time.Sleep(time.Second); heard.Packets(ssrc) > 0 != want {
				t.Errorf("%s, the listener received %d packets of the speaker", when, heard.Packets(ssrc))
			}
		}
		speaker := "/participants/" + string(bob.User)

		m.StallDisk(eu)
		do(ada, "DELETE", "/participants/"+string(eve.User), `{"ban":true}`)
		meshtest.WantEndWithin(t, "the session at the edge", removed.Done(), time.Second)
		do(ada, "POST", speaker+"/mute", "")
		wantHeard("after the mute", false)
		do(bob, "DELETE", speaker+"/mute", "")
		wantHeard("after the unmute", true)

		began := time.Now()
		ada.Expect(http.StatusOK, "POST", api.RoomPath(id, speaker+"/mute"), "") // the other node appends it
		meshtest.WantAtMost(t, "a mute at the stalled node", time.Since(began), 3*time.Second)
		wantHeard("after the mute at the stalled node", false)
		do(bob, "DELETE", speaker+"/mute", "")
		wantHeard("after the second unmute", true)

		for i := range 20 { // more than an announcement repeats
			do(ada, "PATCH", "", fmt.Sprintf(`{"title":"Title %d"}`, i))
		}
		do(ada, "PUT", speaker+"/role", `{"role":"listener"}`)
		wantHeard("after the demotion", false)
		if r := us.Operator("olga").Request("PUT", "/v1/operator/bans/"+string(mal.User), "{}"); r.Status >= http.StatusMultipleChoices {
			t.Fatalf("the operator's ban: %+v", r)
		}
		meshtest.WantEndWithin(t, "the banned user's session", banned.Done(), time.Second)
		do(ada, "POST", "/end", "")
		if time.Sleep(time.Second); ada.View(id).State != "ended" {
			t.Error("the room has not ended at the stalled node")
		}
	})
}

// An unhealthy node is neither ready nor recommended, unless every node is unhealthy.
func TestUnhealthyNodeIsNotRecommended(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "eu-west")
		us, eu := m.Node("us-east"), m.Node("eu-west")
		ada := us.Guest("ada")
		want := func(when string, status int, problems ...string) {
			t.Helper()
			ready, live := eu.AdminGet("/readyz"), eu.AdminGet("/healthz")
			offered := strings.Contains(ada.Expect(http.StatusOK, "GET", "/v1/edges", ""), eu.URL)
			if ready.Status != status || live.Status != http.StatusOK || offered != (status == http.StatusOK) {
				t.Errorf("%s: /readyz %+v, /healthz %d, offered %t", when, ready, live.Status, offered)
			}
			for _, problem := range problems {
				if !strings.Contains(ready.Body, problem) || !strings.Contains(live.Body, problem) {
					t.Errorf("%s: %s and %s, want %q in both", when, ready.Body, live.Body, problem)
				}
			}
		}
		resume := m.StallDisk(eu)
		time.Sleep(30 * time.Second)
		want("with a stalled disk", http.StatusServiceUnavailable, "unhealthy", "commands fail", "the disk does not respond")
		resume()
		time.Sleep(5 * time.Second)
		want("afterwards", http.StatusOK)

		m.StopLog() // no node can load another room
		var joins sync.WaitGroup
		for _, n := range m.Nodes() {
			joins.Go(func() {
				for range 4 {
					if r := ada.At(n).Request("GET", api.RoomPath("k3v9q7m2x4ab", "/listen.opus?pin"), ""); r.Status != http.StatusServiceUnavailable {
						t.Errorf("a join at %s: %d, want 503", n.ID, r.Status)
					}
				}
			})
		}
		joins.Wait()
		want("when joins fail everywhere", http.StatusOK, "unhealthy", "recent joins have failed")
	})
}
