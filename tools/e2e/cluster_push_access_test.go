package e2e

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// subscriber returns a new guest whose browser has the service's ith subscription.
func (s *countingService) subscriber(url string, i int) *caller {
	c, to, encode := newCaller(s.t, url, "Bob"), s.subscription(i), base64.RawURLEncoding.EncodeToString
	body := fmt.Sprintf(`{"subscription":{"endpoint":%q,"expirationTime":null,"keys":{"p256dh":%q,"auth":%q}}}`, to.Endpoint, encode(to.Key), encode(to.Auth))
	c.call("PUT", "/v1/push/subscription", body, http.StatusOK, nil)
	return c
}

// nth waits until n subscriptions have received a message, and returns the last message.
func (s *countingService) nth(n int) string {
	until(s.t, fmt.Sprint(n, " subscriptions are notified"), func() bool { _, accepted := s.counts(); return accepted >= n })
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.accepted) != n {
		s.t.Fatalf("%d subscriptions were notified, want %d", len(s.accepted), n)
	}
	return string(s.decryptWithHTTPECE(s.body))
}

func TestPushRespectsRegionsAndAdmission(t *testing.T) {
	service := startCountingService(t, 100)
	m := startMesh(t)
	ada, bob := newCaller(t, m.urls[1], "Ada"), service.subscriber(m.urls[0], 0)
	bob.call("PUT", "/v1/following/hosts/"+ada.User, "", http.StatusOK, nil)

	var room struct{ ID string }
	until(t, "the region's key is in the log", func() bool {
		_, answer := ada.ask("GET", "/v1/regions", "", "")
		return strings.Contains(string(answer), "eu-west")
	})
	ada.call("POST", "/v1/rooms", `{"title":"Secret","regions":["eu-west"]}`, http.StatusCreated, &room)
	if got, want := service.nth(1), fmt.Sprintf(`{"kind":"started","room":%q,"tag":"started-%s"}`, room.ID, room.ID); got != want {
		t.Errorf("restricted room: got %s, want %s", got, want)
	}
	until(t, "the node in the room's region is the sender", func() bool { return m.series(t, 1, `rotunda_push_tries_total{result="accepted"}`) == 1 })

	const key = "the-key-of-the-invitation-link"
	startsAt := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	ada.call("POST", "/v1/rooms", fmt.Sprintf(`{"title":"Private","visibility":"private","admission":{"key":%q},"startsAt":%q}`, key, startsAt), http.StatusCreated, &room)
	path, cy := "/v1/rooms/"+room.ID, service.subscriber(m.urls[1], 1)
	cy.call("PUT", path+"/reminder", "", http.StatusNotFound, nil)
	cy.call("PUT", path+"/reminder?key="+key, "", http.StatusOK, nil)
	ada.call("POST", path+"/start", "", http.StatusOK, nil)
	if got := service.nth(2); !strings.Contains(got, `"title":"Private"`) {
		t.Errorf("private room: got %s", got)
	}
	cy.call("PUT", path+"/reminder?key="+key, "", http.StatusConflict, nil)

	ada.call("DELETE", "/v1/profile", "", http.StatusNoContent, nil)
	cy.call("DELETE", "/v1/profile", "", http.StatusNoContent, nil)
	until(t, "only Bob's subscription is left", func() bool {
		rows, _ := m.backupOf(t, 2)
		for key, value := range rows {
			if strings.HasPrefix(key, pushRows) && (strings.Contains(key+value, ada.User) || strings.Contains(key, cy.User)) {
				return false
			}
		}
		return rows[pushRows+"u/"+bob.User] != ""
	})
}
