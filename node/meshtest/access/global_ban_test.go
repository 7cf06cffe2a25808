package access_test

import (
	"bytes"
	"net/http"
	"testing"

	"rotunda/node/meshtest"
)

// Whom the operator bans at one node is gone from the other: what they have open ends, and nothing new is opened, with
// whatever token they hold. What others report is counted on every node.
func testBannedEverywhere(t *testing.T, m *meshtest.Mesh) {
	ada, eve, olga := m.Nth(0).Guest("Ada"), m.Nth(1).Guest("Eve"), m.NamedOperator(0)
	room := ada.CreateTitledRoom("With Eve")
	ada.SayTone(room, 440)
	ada.Do("DELETE", "/rooms/"+room+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
	ear := eve.Receive(room, 1)
	m.Await("eve hears", func() bool { return ear.HasTone(440) })

	olga.Do("PUT", "/operator/bans/"+eve.ID(), map[string]any{"reason": "Spam."}, nil, http.StatusNoContent)
	m.Await("eve's session is over", func() bool { return m.Nth(1).Parts().Rooms.Sessions().Listeners == 0 })
	for i := range m.Nodes() {
		at := eve.AtNth(i)
		q, err := http.NewRequest("POST", m.Nth(i).URL+"/v1/rooms/"+room+"/whep", bytes.NewReader([]byte("v=0\r\n")))
		noError(t, err)
		q.Header.Set("Content-Type", "application/sdp")
		q.Header.Set("Authorization", "Bearer "+at.Token())
		a, err := m.Client().Do(q)
		noError(t, err)
		a.Body.Close()
		if a.StatusCode != http.StatusForbidden {
			t.Errorf("a banned user's offer at node %d: status %d, want 403", i, a.StatusCode)
		}
		at.Do("POST", "/rooms", map[string]any{"title": "Another"}, nil, http.StatusForbidden)
	}
	ada.AtNth(1).Do("POST", "/rooms/"+room+"/reports", map[string]any{"reason": "Spam."}, nil, http.StatusCreated)
	for i := range m.Nodes() {
		m.Await("every node's operator sees that a report waits, and how long", func() bool {
			return m.Nth(i).Metric("rotunda_reports") == 1 && m.Nth(i).Metric("rotunda_report_age_seconds") > 0
		})
	}
	if m.Nth(0).Parts().Rooms.Sessions().Speakers != 1 {
		t.Error("ada, who was not banned, is gone too")
	}
}
