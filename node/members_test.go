package node

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/internal/health"
)

func statusAndBody(t *testing.T, method, url string) (int, string) {
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	must(t, err)
	response, err := http.DefaultClient.Do(q)
	must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	must(t, err)
	return response.StatusCode, string(body)
}

// One node starts with a missing node in its data directory. The other learns of it, and forgets it for both.
func TestMissingNodeIsSharedAndForgotten(t *testing.T) {
	since := time.Now().Add(-24 * time.Hour)
	m := startNodesWith(t, 2, func(n *Node) {
		if n.cfg.IsControl() {
			must(t, n.saveMembers(health.State{Nodes: []health.Node{{
				ID: "gone-1", Region: "ap-south", Addresses: rotunda.Addresses{Cascade: "127.0.0.1:1"}, Seen: since, MissingSince: since, Confirmed: true,
			}}}))
			n.loadMembers()
		}
	})
	lists := func(n *Node) bool {
		return slices.ContainsFunc(n.Members(), func(m rotunda.Member) bool { return m.ID == "gone-1" && m.State == rotunda.Dead })
	}
	admin := "http://" + m.nodes[1].admin.Addr().String()
	for path, want := range map[string]string{"/metrics": `rotunda_peer_missing{peer="gone-1",peer_region="ap-south",role="edge"} 1`, "/v1/targets": "gone-1"} {
		m.eventually(path+" of the second node lists the missing node", func() bool {
			m.nodes[0].known.mu.Lock()
			m.nodes[0].known.reportDue = time.Time{} // do not wait for the periodic report
			m.nodes[0].known.mu.Unlock()
			_, body := statusAndBody(t, "GET", admin+path)
			return strings.Contains(body, want)
		})
	}
	for id, want := range map[string]int{"us-east-1": http.StatusConflict, "nobody": http.StatusNotFound, "gone-1": http.StatusNoContent} {
		if status, body := statusAndBody(t, "DELETE", admin+"/v1/members/"+id); status != want {
			t.Errorf("forget %s: %d %s, want %d", id, status, body, want)
		}
	}
	m.eventually("both nodes have forgotten it", func() bool { return !lists(m.nodes[0]) && !lists(m.nodes[1]) })
}

func TestPublicReadiness(t *testing.T) {
	m := startNodes(t, 1)
	check := func(base string, want int, reason string) {
		t.Helper()
		if status, body := statusAndBody(t, "GET", base+"/readyz"); status != want || !strings.Contains(body, reason) {
			t.Errorf("/readyz: %d %s, want %d %s", status, body, want, reason)
		}
		if status, body := statusAndBody(t, "GET", base+"/"); status != want || !strings.Contains(body, "<html") {
			t.Errorf("/: %d and %d bytes, want %d and the page", status, len(body), want)
		}
	}
	check(m.urls[0], http.StatusOK, `{"ready":true}`)
	m.nodes[0].drain.set(order{Until: time.Now().Add(time.Hour)})
	check(m.urls[0], http.StatusServiceUnavailable, `{"ready":false,"reason":"draining"}`)
	m.nodes[0].drain.set(order{})

	starting := &Node{began: time.Now(), ready: make(chan struct{})}
	server := httptest.NewServer(starting.withReadiness(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "<html>") })))
	defer server.Close()
	check(server.URL, http.StatusServiceUnavailable, `{"ready":false,"reason":"starting"}`)
	if starting.refusesClients(starting.began) || !starting.refusesClients(starting.began.Add(startGrace)) {
		t.Errorf("gossip must report a start as not ready from %v on", startGrace)
	}
}
