package node

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/room"
	"rotunda/node/feature/bots"
	"rotunda/node/identity"
)

// botAt returns a user whose token has the claim "bot".
func (m *testMesh) botAt(node int, user string) *person {
	m.t.Helper()
	kid, key, err := identity.LoadSigningKey(m.nodes[node].cfg.Tokens.SigningKey)
	must(m.t, err)
	signer, err := token.NewSigner(kid, key)
	must(m.t, err)
	raw, err := signer.Mint(token.Claims{User: rotunda.UserID(user), Name: user, ID: rand.Text(), Bot: true, Issued: time.Now(), Expires: time.Now().Add(time.Hour)})
	must(m.t, err)
	return &person{m: m, url: m.urls[node], User: user, Token: raw}
}

// Every node marks the users whose token has the claim "bot", however they are connected.
func TestBotClaimOnAllNodes(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 3, bots.Feature())
		ada := m.guest(0, "Ada")
		id := ada.createRoom("Bots")
		ada.follow(id)
		wait := func(node int, what string, holds func(room.View) bool) {
			t.Helper()
			m.every(askAgain, fmt.Sprintf("node %d: %s", node, what), func() bool {
				var v room.View
				ada.at(node).do("GET", "/rooms/"+id, nil, &v, http.StatusOK)
				return holds(v)
			})
		}
		m.guest(1, "Bob").follow(id)
		m.botAt(1, "follower").follow(id)
		m.botAt(2, "listener").listenHere(id, 1)
		m.botAt(1, "asker").do("POST", "/rooms/"+id+"/requests", map[string]any{}, nil, http.StatusOK)
		for node := range 3 {
			wait(node, "two bots are connected and one is in the queue", func(v room.View) bool {
				return len(v.Bots) == 2 && v.Bots["follower"] == room.ViewBot{Name: "follower"} && v.Bots["listener"] == room.ViewBot{Name: "listener"} && v.Requests["asker"].Bot
			})
		}
		m.every(time.Second, "the participant list marks the bots", func() bool {
			var page struct {
				Participants []struct {
					User string
					Bot  bool
				}
			}
			ada.do("GET", "/rooms/"+id+"/participants", nil, &page, http.StatusOK)
			var bots []string
			for _, p := range page.Participants {
				if p.Bot {
					bots = append(bots, p.User)
				}
			}
			return len(page.Participants) == 4 && slices.Equal(bots, []string{"follower", "listener"})
		})
		m.stops[2]()
		wait(1, "the stopped node's bot is gone", func(v room.View) bool { return len(v.Bots) == 1 && v.Bots["follower"].Name != "" })
	})
}

// upgradeStatus opens an audio socket for the rest of the test, and returns the status of the handshake.
func (p *person) upgradeStatus(id, receive string) int {
	p.m.t.Helper()
	q, err := http.NewRequestWithContext(p.m.t.Context(), "GET", p.url+"/v1/rooms/"+id+"/audio?receive="+receive, nil)
	must(p.m.t, err)
	q.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}, "Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {"dGhlIHNhbXBsZSBub25jZQ=="}}
	if p.Token != "" {
		q.Header.Set("Authorization", "Bearer "+p.Token)
	}
	a, err := p.m.client.Do(q)
	must(p.m.t, err)
	p.m.t.Cleanup(func() { a.Body.Close() })
	return a.StatusCode
}

// No socket receives separate voices unless the room can be notified.
func TestSeparateVoicesNeedANotice(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 2, bots.Feature())
		ada := m.guest(1, "Ada")
		id := ada.createRoom("Outage")
		ada.follow(id)
		anonymous, known, newcomer := &person{m: m, url: m.urls[1]}, m.botAt(1, "known"), m.botAt(1, "newcomer")
		if got := anonymous.upgradeStatus(id, "speakers"); got != http.StatusUnauthorized {
			t.Errorf("without a token: status %d, want 401", got)
		}
		if got := known.upgradeStatus(id, "speakers"); got != http.StatusSwitchingProtocols {
			t.Fatalf("with a token: status %d, want 101", got)
		}
		m.every(askAgain, "the room lists it", func() bool {
			var v room.View
			ada.do("GET", "/rooms/"+id, nil, &v, http.StatusOK)
			return v.Bots["known"].SeparateVoices
		})

		m.stops[0]()
		m.eventually("the log is unavailable", func() bool { return !m.nodes[1].services.Load().control.Available() })
		for _, c := range []struct {
			who     *person
			receive string
			want    int
		}{
			{known, "speakers", http.StatusSwitchingProtocols},
			{newcomer, "speakers", http.StatusServiceUnavailable},
			{newcomer, "mix", http.StatusSwitchingProtocols},
		} {
			if got := c.who.upgradeStatus(id, c.receive); got != c.want {
				t.Errorf("%s with receive=%s: status %d, want %d", c.who.User, c.receive, got, c.want)
			}
		}
	})
}
