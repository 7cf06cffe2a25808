package node

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/config"
	"rotunda/node/drain"
	"rotunda/node/internal/health"
)

func (m *testMesh) statusAndBody(method, url string) (int, string) {
	t := m.t
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	must(t, err)
	response, err := m.client.Do(q)
	must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	must(t, err)
	return response.StatusCode, string(body)
}

// One node starts with a missing node in its data directory. The other learns of it, and forgets it for both.
func TestMissingNodeIsSharedAndForgotten(t *testing.T) {
	virtual(t, func(t *testing.T) {
		since := time.Now().Add(-24 * time.Hour)
		m := startNodesWith(t, 2, func(c *config.Config, _ *Options) {
			if c.IsControl() {
				saved, err := json.Marshal(health.State{Nodes: []health.Node{{
					ID: "gone-1", Region: "ap-south", Addresses: rotunda.Addresses{Cascade: "127.0.0.1:1"}, Seen: since, MissingSince: since, Confirmed: true,
				}}})
				must(t, err)
				must(t, os.MkdirAll(c.Data, 0o700))
				must(t, os.WriteFile(filepath.Join(c.Data, "members.json"), saved, 0o600))
			}
		})
		lists := func(n *Node) bool {
			return slices.ContainsFunc(n.members.List(), func(m rotunda.Member) bool { return m.ID == "gone-1" && m.State == rotunda.Dead })
		}
		admin := "http://" + m.nodes[1].sockets.admin.Addr().String()
		for path, want := range map[string]string{"/metrics": `rotunda_peer_missing{peer="gone-1",peer_region="ap-south",role="edge"} 1`, "/v1/targets": "gone-1"} {
			m.eventually(path+" of the second node lists the missing node", func() bool {
				_, body := m.statusAndBody("GET", admin+path)
				return strings.Contains(body, want)
			})
		}
		for id, want := range map[string]int{"us-east-1": http.StatusConflict, "nobody": http.StatusNotFound, "gone-1": http.StatusNoContent} {
			if status, body := m.statusAndBody("DELETE", admin+"/v1/members/"+id); status != want {
				t.Errorf("forget %s: %d %s, want %d", id, status, body, want)
			}
		}
		m.eventually("both nodes have forgotten it", func() bool { return !lists(m.nodes[0]) && !lists(m.nodes[1]) })
	})
}

func TestStartIsReportedAfterAGracePeriod(t *testing.T) {
	starting := &Node{began: time.Now(), ready: make(chan struct{})}
	starting.verdict.Store(new(verdict))
	if starting.refusesClients(starting.began) || !starting.refusesClients(starting.began.Add(startGrace)) {
		t.Errorf("gossip must report a start as not ready from %v on", startGrace)
	}
}

func TestPublicReadiness(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 1)
		check := func(want int, reason string) {
			t.Helper()
			if status, body := m.statusAndBody("GET", m.urls[0]+"/readyz"); status != want || !strings.Contains(body, reason) {
				t.Errorf("/readyz: %d %s, want %d %s", status, body, want, reason)
			}
			if status, body := m.statusAndBody("GET", m.urls[0]+"/"); status != want || !strings.Contains(body, "<html") {
				t.Errorf("/: %d and %d bytes, want %d and the page", status, len(body), want)
			}
		}
		check(http.StatusOK, `{"ready":true}`)
		ada := m.guest(0, "Ada")
		ada.sayTone(ada.createRoom("Keeps the drain from finishing"), 440)
		must(t, m.nodes[0].drain.Order(t.Context(), drain.Request{Node: m.nodes[0].cfg.ID, Deadline: time.Hour, Force: true}, func() {}))
		m.eventually("the node is draining", m.nodes[0].drain.Draining)
		check(http.StatusServiceUnavailable, `{"ready":false,"reason":"draining"}`)
	})
}
