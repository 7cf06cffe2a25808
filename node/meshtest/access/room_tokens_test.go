package access_test

import (
	"context"
	"encoding/base64"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/client/api"
	"rotunda/control/auth/token"
	"rotunda/internal/network"
	"rotunda/node/meshtest"
)

// wiretap records what a client sends to one node over TCP.
type wiretap struct {
	network.Network
	node *meshtest.Node

	mu   sync.Mutex
	sent strings.Builder
}

type tappedConn struct {
	net.Conn
	tap *wiretap
}

func (w *wiretap) Dial(ctx context.Context, address string, opts network.DialOptions) (net.Conn, error) {
	conn, err := w.Network.Dial(ctx, address, opts)
	if err == nil && strings.HasPrefix(address, string(w.node.ID)+":") {
		return tappedConn{conn, w}, nil
	}
	return conn, err
}

func (c tappedConn) Write(b []byte) (int, error) {
	c.tap.mu.Lock()
	c.tap.sent.Write(b)
	c.tap.mu.Unlock()
	return c.Conn.Write(b)
}

// roomTokens returns how many different tokens were sent. It fails the test for any that is not a room token.
func (w *wiretap) roomTokens(t *testing.T) int {
	t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	seen := map[string]bool{}
	for _, match := range regexp.MustCompile(`eyJ[\w-]+\.([\w-]+)\.`).FindAllStringSubmatch(w.sent.String(), -1) {
		claims, err := base64.RawURLEncoding.DecodeString(match[1])
		if noError(t, err); !seen[match[1]] && !strings.Contains(string(claims), token.AudienceRoom) {
			t.Errorf("%s received the token %s", w.node.ID, claims)
		}
		seen[match[1]] = true
	}
	return len(seen)
}

// The speaker and the listener of a private room start at a distant core node, and move to the edge in their region. It sees only
// room tokens, and the clients outlast their original tokens.
func TestClientsShowEdgesOnlyRoomTokens(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east")
		core, edge := m.Node("us-east"), m.AddEdge("ap-south")
		room := core.Guest("host").CreateRoomWith(`{"title":"Closed","visibility":"private","admission":{"members":["bob"]}}`)
		var taps []*wiretap
		user := func(name string, claims token.Claims) *meshtest.User {
			claims.Expires = time.Now().Add(20 * time.Second)
			u := edge.WithToken(name, claims).At(core) // the machine is in the edge's region, and the link names the core node
			taps = append(taps, &wiretap{Network: u.Network, node: edge})
			u.Network = taps[len(taps)-1]
			return u
		}
		ada, bob := user("ada", token.Claims{User: "ada", Room: room, Role: "speaker"}), user("bob", token.Claims{User: "bob"})
		ada.SpeakWithFailover(room, 440)
		listener := bob.ListenWithFailover(room)
		m.Await("both use the edge", func() bool { return edge.Metric("rotunda_speakers") == 1 && edge.Metric("rotunda_listeners") == 1 })
		time.Sleep(time.Minute)
		if r := bob.Request("GET", api.RoomPath(room, ""), ""); r.Status != http.StatusUnauthorized {
			t.Errorf("the original token gets %d, want it to have expired", r.Status)
		}

		m.Drain(edge)
		time.Sleep(2 * time.Second)
		if s := listener.Stop(); s.Missing > 0 || s.Node != string(core.ID) || core.Metric("rotunda_speakers") != 1 {
			t.Errorf("the listener misses %d packets and ends at %s, want none, and both clients at the core node", s.Missing, s.Node)
		}
		for _, tap := range taps {
			if n := tap.roomTokens(t); n < 2 {
				t.Errorf("the edge received %d room tokens from a client, want at least 2", n)
			}
		}
	})
}
