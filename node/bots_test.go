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
	t.Parallel()
	m := startNodes(t, 3)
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
	m.botAt(2, "listener").listen(id, 1)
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
}
