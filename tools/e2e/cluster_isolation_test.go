package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"
)

// isolationMax is the longest time that the listeners of an isolated node may receive no audio.
const isolationMax = 10 * time.Second

// falseAlarmStall is how long the machine must stall before a client suspects its node and moves to another one.
const falseAlarmStall = 250 * time.Millisecond

// blockUDP blocks or unblocks all UDP traffic between node i and the other nodes. It drops the packets by routing them
// to a gateway that does not exist.
func (m *islands) blockUDP(i int, blocked bool) {
	verb := map[bool]string{true: "add", false: "del"}[blocked]
	for j, node := range m.nodes {
		to := fmt.Sprintf("10.77.0.%d", i+1)
		if j == i {
			to = "10.77.0.0/24"
		}
		node.ip("neigh replace 10.77.0.99 lladdr 02:00:00:00:00:99 dev mesh")
		node.ip("route replace default via 10.77.0.99 table 77")
		node.ip("rule " + verb + " to " + to + " ipproto udp table 77")
	}
}

// getNoRedirect sends a GET request without following redirects.
func getNoRedirect(t *testing.T, url string) *http.Response {
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), "GET", url, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	a, err := http.DefaultTransport.RoundTrip(q)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = a.Body.Close() })
	return a
}

// readiness returns the status and the body of a node's /readyz.
func (m *mesh) readiness(t *testing.T, i int) (int, string) {
	t.Helper()
	admin, _ := m.row(t, i)
	a := getNoRedirect(t, "http://"+admin+"/readyz")
	body, _ := io.ReadAll(a.Body)
	return a.StatusCode, string(body)
}

// TestListenersLeaveIsolatedNode isolates a room's standby, first by blocking UDP and then by blocking all
// traffic. The node's listeners move to other nodes, new listeners are redirected, and the listeners of the other nodes
// are not affected.
func TestListenersLeaveIsolatedNode(t *testing.T) {
	if os.Getenv("ROTUNDA_URLS") != "" {
		t.Skip("cannot partition the external mesh in ROTUNDA_URLS")
	}
	trials(t, func(t *testing.T, r *trial) {
		m := startIslands(t)
		isolateStandby(t, r, m, "udp_blocked", m.blockUDP)
		isolateStandby(t, r, m, "cut_off", m.cut)
	})
}

func isolateStandby(t *testing.T, r *trial, m *islands, name string, fault func(i int, on bool)) {
	ada, cyd := newCaller(t, m.urls[0], "Ada"), newCaller(t, m.urls[1], "Cyd")
	room, unknown := m.roomWithStandby(t, ada, name, m.ids[2]), m.roomWithStandby(t, ada, "Elsewhere", m.ids[1])
	ada.speak(room)
	bystander := cyd.hear(room)
	listen := terminal(t, "listen", m.urls[2]+"/r/"+room, "--json")
	sent := func(i int) float64 { return m.series(t, i, "rotunda_egress_packets_total") }
	from := sent(2)
	until(t, "the listener hears", func() bool { return listen.said("listening") && sent(2) > from+25 })
	stream := getNoRedirect(t, m.urls[2]+"/v1/rooms/"+room+"/listen.opus")
	ended := make(chan time.Time, 1)
	go func() { _, _ = io.Copy(io.Discard, stream.Body); ended <- time.Now() }()
	until(t, "the node counts both listeners", func() bool { return m.series(t, 2, "rotunda_listeners") == 2 })

	bystander.reset()
	fault(2, true)
	began := time.Now()
	until(t, "the node has no listeners left", func() bool { return m.series(t, 2, "rotunda_listeners") == 0 })
	r.within(name+"_listener_moved", time.Since(began), isolationMax) // the listener leaves once it receives audio from its new node
	r.within(name+"_http_stream_ended", (<-ended).Sub(began), isolationMax)
	if status, body := m.readiness(t, 2); status != http.StatusServiceUnavailable || !strings.Contains(body, "isolated") {
		t.Errorf("%s: /readyz of the isolated node: %d %s", name, status, body)
	}
	if status, body := m.readiness(t, 1); status != http.StatusOK {
		t.Errorf("%s: /readyz of a connected node: %d %s", name, status, body)
	}
	for _, id := range []string{room, unknown} {
		a := getNoRedirect(t, m.urls[2]+"/v1/rooms/"+id+"/listen.opus")
		if to := a.Header.Get("Location"); a.StatusCode != http.StatusTemporaryRedirect || strings.HasPrefix(to, m.urls[2]) {
			t.Errorf("%s: a new HTTP player gets %s, Location %q", name, a.Status, to)
		}
	}
	voice := cyd.at(m.urls[2]).hear(room)
	until(t, "a new WHEP player hears the room", func() bool { _, packets := voice.gap(); return packets > 50 })

	h := listen.stopped()
	if h.Node == m.ids[2] || h.Sessions != 2 {
		r.miss(falseAlarmStall, "%s: %d sessions, the last at %s\n%s", name, h.Sessions, h.Node, listen.stderr.tail(2000))
	}
	gap, _ := bystander.gap()
	r.within(name+"_bystander_gap", gap, homeGapMax)
	ada.call("POST", "/v1/rooms/"+room+"/end", "", http.StatusOK, nil)
	fault(2, false)
	until(t, "the node is ready again", func() bool { status, _ := m.readiness(t, 2); return status == http.StatusOK })
}

// TestAnIsolatedHostMoves isolates the room's home, to which the host and a listener are connected. Both must move to
// the majority partition, so that all listeners hear the host again.
func TestAnIsolatedHostMoves(t *testing.T) {
	if os.Getenv("ROTUNDA_URLS") != "" {
		t.Skip("cannot partition the external mesh in ROTUNDA_URLS")
	}
	trials(t, isolatedHostMoves)
}

func isolatedHostMoves(t *testing.T, r *trial) {
	m := startIslands(t)
	for i, fault := range []func(int, bool){m.blockUDP, m.cut} {
		ada, cyd := newCaller(t, m.urls[2], "Ada"), newCaller(t, m.urls[1], "Cyd")
		room := m.roomWithStandby(t, ada, "An isolated host", m.ids[0])
		speak := terminal(t, "speak", m.urls[2]+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "120s")
		outside := cyd.hear(room)
		inside := terminal(t, "listen", m.urls[2]+"/r/"+room, "--json")
		until(t, "both listeners have heard four seconds", func() bool { _, packets := outside.gap(); return packets > 200 && inside.said("listening") })
		outside.reset()
		fault(2, true)
		until(t, "the isolated node is empty", func() bool {
			return m.series(t, 2, "rotunda_listeners")+m.series(t, 2, "rotunda_speakers") == 0
		})
		_, before := outside.gap()
		until(t, "the host is heard outside", func() bool { _, packets := outside.gap(); return packets > before+50 })
		h := inside.stopped()
		gap, _ := outside.gap()
		name := []string{"udp_blocked", "cut_off"}[i]
		r.within(name+"_host_gap_outside", gap, isolationMax)
		r.within(name+"_program_gap_inside", h.gap(), isolationMax)
		if moves := strings.Count(speak.stderr.String(), ": reconnecting"); moves != 1 || h.Sessions != 2 {
			r.miss(falseAlarmStall, "the host moved %d times and the listener %d times, want once each\n%s\n%s", moves, h.Sessions-1, speak.stderr.tail(2000), inside.stderr.tail(2000))
		}
		ada.at(m.urls[0]).call("POST", "/v1/rooms/"+room+"/end", "", http.StatusOK, nil)
		fault(2, false)
		until(t, "the node is ready again", func() bool { status, _ := m.readiness(t, 2); return status == http.StatusOK })
	}
}

// TestASpeakerReconnectsWithoutTheLog kills two of three nodes, including the speaker's node. The speaker reconnects to
// the remaining node and is heard there, whether or not that node is the room's standby.
func TestASpeakerReconnectsWithoutTheLog(t *testing.T) {
	for _, survivor := range []string{"standby", "neither"} {
		t.Run(survivor, func(t *testing.T) {
			m, ada, room := spoken(t, "Without the log")
			last, other := 1, 2
			if _, standby := ada.placed(room); (standby == m.ids[1]) != (survivor == "standby") {
				last, other = other, last
			}
			voice := newCaller(t, m.urls[last], "Cyd").hear(room)
			until(t, "the speaker is heard", func() bool { _, packets := voice.gap(); return packets > 50 })
			voice.reset()
			m.kill(t, other)
			m.kill(t, 0)
			until(t, "the speaker is heard for three more seconds", func() bool { _, packets := voice.gap(); return packets > 150 })
			gap, _ := voice.gap()
			fmt.Printf("reconnect_without_the_log_%s_gap_ms %d\n", survivor, gap.Milliseconds())
			if status, body := m.readiness(t, last); status != http.StatusOK || strings.Contains(body, "isolated") {
				t.Errorf("/readyz of the survivor: %d %s", status, body)
			}
		})
	}
}
