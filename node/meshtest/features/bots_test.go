package features_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/room"
	"rotunda/node/feature/bots"
	"rotunda/node/meshtest"
)

// botAt returns a user whose token has the claim "bot".
func botAt(m *meshtest.Mesh, node int, user string) *meshtest.User {
	m.T().Helper()
	return m.Nth(node).SignIn(token.Claims{User: rotunda.UserID(user), Name: user, Bot: true})
}

// Every node marks the users whose token has the claim "bot", however they are connected.
func TestBotClaimOnAllNodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 3, bots.Feature())
		ada := m.Nth(0).Guest("Ada")
		id := ada.CreateTitledRoom("Bots")
		ada.FollowEvents(id)
		wait := func(node int, what string, holds func(room.View) bool) {
			t.Helper()
			m.Await(fmt.Sprintf("node %d: %s", node, what), func() bool {
				var v room.View
				ada.AtNth(node).Do("GET", "/rooms/"+id, nil, &v, http.StatusOK)
				return holds(v)
			})
		}
		m.Nth(1).Guest("Bob").FollowEvents(id)
		botAt(m, 1, "follower").FollowEvents(id)
		botAt(m, 2, "listener").ReceiveHere(id, 1)
		botAt(m, 1, "asker").Do("POST", "/rooms/"+id+"/requests", map[string]any{}, nil, http.StatusOK)
		for node := range 3 {
			wait(node, "two bots are connected and one is in the queue", func(v room.View) bool {
				return len(v.Bots) == 2 && v.Bots["follower"] == room.ViewBot{Name: "follower"} && v.Bots["listener"] == room.ViewBot{Name: "listener"} && v.Requests["asker"].Bot
			})
		}
		m.AwaitEvery(time.Second, "the participant list marks the bots", func() bool {
			var page struct {
				Participants []struct {
					User string
					Bot  bool
				}
			}
			ada.Do("GET", "/rooms/"+id+"/participants", nil, &page, http.StatusOK)
			var bots []string
			for _, p := range page.Participants {
				if p.Bot {
					bots = append(bots, p.User)
				}
			}
			return len(page.Participants) == 4 && slices.Equal(bots, []string{"follower", "listener"})
		})
		m.Stop(m.Nth(2))
		wait(1, "the stopped node's bot is gone", func(v room.View) bool { return len(v.Bots) == 1 && v.Bots["follower"].Name != "" })
	})
}

// upgradeStatus opens an audio socket for the rest of the test, and returns the status of the handshake.
func upgradeStatus(p *meshtest.User, id, receive string) int {
	p.T().Helper()
	q, err := http.NewRequestWithContext(p.T().Context(), "GET", p.Base+"/v1/rooms/"+id+"/audio?receive="+receive, nil)
	noError(p.T(), err)
	q.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}, "Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {"dGhlIHNhbXBsZSBub25jZQ=="}}
	if p.Token() != "" {
		q.Header.Set("Authorization", "Bearer "+p.Token())
	}
	a, err := p.HTTP.Do(q)
	noError(p.T(), err)
	p.T().Cleanup(func() { a.Body.Close() })
	return a.StatusCode
}

// No socket receives separate voices unless the room can be notified.
func TestSeparateVoicesNeedANotice(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 2, bots.Feature())
		ada := m.Nth(1).Guest("Ada")
		id := ada.CreateTitledRoom("Outage")
		ada.FollowEvents(id)
		anonymous, known, newcomer := m.Nth(1).Bearer(""), botAt(m, 1, "known"), botAt(m, 1, "newcomer")
		if got := upgradeStatus(anonymous, id, "speakers"); got != http.StatusUnauthorized {
			t.Errorf("without a token: status %d, want 401", got)
		}
		if got := upgradeStatus(known, id, "speakers"); got != http.StatusSwitchingProtocols {
			t.Fatalf("with a token: status %d, want 101", got)
		}
		m.Await("the room lists it", func() bool {
			var v room.View
			ada.Do("GET", "/rooms/"+id, nil, &v, http.StatusOK)
			return v.Bots["known"].SeparateVoices
		})

		m.StopFirstNodeAndLog()
		m.Await("the log is unavailable", func() bool { return !m.Nth(1).Parts().Control.Available() })
		for _, c := range []struct {
			who     *meshtest.User
			receive string
			want    int
		}{
			{known, "speakers", http.StatusSwitchingProtocols},
			{newcomer, "speakers", http.StatusServiceUnavailable},
			{newcomer, "mix", http.StatusSwitchingProtocols},
		} {
			if got := upgradeStatus(c.who, id, c.receive); got != c.want {
				t.Errorf("%s with receive=%s: status %d, want %d", c.who.ID(), c.receive, got, c.want)
			}
		}
	})
}
