package node

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/config"
)

func TestShouldAnnounce(t *testing.T) {
	ended := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	s := room.Summary{ID: "room", Home: "a", Standby: "b", EndedAt: &ended}
	announcers := func(after time.Duration, dead ...rotunda.NodeID) (all []rotunda.NodeID) {
		var members []rotunda.Member
		for _, id := range []rotunda.NodeID{"a", "b", "c", "d", "e"} {
			if members = append(members, rotunda.Member{ID: id, State: rotunda.Alive}); slices.Contains(dead, id) {
				members[len(members)-1].State = rotunda.Dead
			}
		}
		for _, m := range members {
			if shouldAnnounce(m.ID, s, members, ended.Add(after)) {
				all = append(all, m.ID)
			}
		}
		return all
	}
	if first, second := announcers(0), announcers(0, "a"); !slices.Equal(first, []rotunda.NodeID{"a"}) || !slices.Equal(second, []rotunda.NodeID{"b"}) {
		t.Errorf("got %v, and %v without the home; want the home, and then the standby", first, second)
	}
	if others, later := announcers(0, "a", "b"), announcers(time.Hour); len(others) != 1 || len(later) != readyNodesMax {
		t.Errorf("got %v without both holders and %v after an hour, want 1 and %d nodes", others, later, readyNodesMax)
	}
}

// The endpoint receives recording_ready once, and the download then works. The room is restricted to a region.
func TestRecordingReadyWebhook(t *testing.T) {
	t.Parallel()
	endpoint := newTestEndpoint(t)
	m := startNodesWith(t, 2, func(n *Node) {
		n.cfg.Recording.Allowed = true
		must(t, n.applyTargets([]config.Webhook{endpoint.config()}))
	})
	m.eventually("the endpoint has a sender", func() bool { return m.nodes[1].hooks.Load().List()[0].Sender != "" })
	host := m.guest(1, "Ada")
	var created struct{ ID string }
	m.every(5*askAgain, "the region has a key", func() bool {
		status, body := host.ask("POST", "/rooms", map[string]any{"title": "Tides", "regions": []string{"eu-west"}}, "restricted")
		return status == http.StatusCreated && json.Unmarshal(body, &created) == nil
	})
	path := "/rooms/" + created.ID
	host.do("POST", path+"/recording", nil, nil, http.StatusOK)
	stop := host.sayTone(created.ID, 440)
	m.every(askAgain, "some audio is recorded", func() bool {
		host.ask("DELETE", path+"/participants/"+host.User+"/mute", nil, rand.Text())
		status, body := host.ask("GET", path+"/rewind.opus?recorded=true", nil, "")
		return status == http.StatusOK && len(body) > 4000
	})
	stop()
	host.do("POST", path+"/end", nil, nil, http.StatusOK)
	took := m.took(func() {
		m.eventually("the endpoint has the event", func() bool { return !endpoint.receivedAt("recording_ready " + created.ID).IsZero() })
	})
	t.Logf("recording_ready arrived %v after the end", took)
	if status, file := host.ask("GET", path+"/recording.opus", nil, ""); status != http.StatusOK || len(file) < 1000 {
		t.Errorf("download: got status %d and %d bytes", status, len(file))
	}

	decisions, id := m.nodes[1].control.Load(), rotunda.RoomID(created.ID)
	m.every(askAgain, "a second announcement succeeds", func() bool { // as a second node would
		return announceRecording(t.Context(), decisions, m.nodes[1].recordings.Load(), id, true) == nil
	})
	host.do("DELETE", path+"/recording.opus", nil, nil, http.StatusOK)
	m.eventually("the endpoint has the later event", func() bool { return !endpoint.receivedAt("recording_deleted " + created.ID).IsZero() })
	endpoint.mu.Lock()
	defer endpoint.mu.Unlock()
	ready := slices.Compact(slices.DeleteFunc(slices.Clone(endpoint.bodies), func(b string) bool { return !strings.Contains(b, `"recording_ready"`) }))
	if len(ready) != 1 || !strings.Contains(ready[0], `"ready":true`) {
		t.Errorf("got %q, want one event whose patch sets ready", ready)
	}
}
