package routes

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"rotunda/control/eventlog"
)

func TestHostToken(t *testing.T) {
	n := newNode(t, "n1", new(eventlog.Memory), nil)
	guest := func(name string) string {
		return at(n.want(http.StatusCreated, "POST", "/v1/guests", "", fmt.Sprintf(`{"name":%q}`, name)).body, "token").(string)
	}
	start := time.Now().Add(10 * 24 * time.Hour)
	schedule := func(host string) string {
		body := fmt.Sprintf(`{"title":"Tides","startsAt":%q}`, start.Format(time.RFC3339))
		return "/v1/rooms/" + at(n.want(http.StatusCreated, "POST", "/v1/rooms", host, body).body, "id").(string)
	}
	ada, account := guest("Ada"), bearer(t, "cyd", nil)
	room, other := schedule(ada), schedule(ada)

	n.want(http.StatusForbidden, "POST", room+"/host-token", guest("Bob"), "")
	n.want(http.StatusForbidden, "POST", room+"/host-token", n.roomToken(ada, room), "")
	n.want(http.StatusForbidden, "POST", schedule(account)+"/host-token", account, "")

	got := n.want(http.StatusOK, "POST", room+"/host-token", ada, "").body
	expires, err := time.Parse(time.RFC3339, at(got, "expires").(string))
	if err != nil || expires.Sub(start.Add(hostTokenGrace)).Abs() > 2*time.Second {
		t.Errorf("the token expires at %v (%v), want 30 days after %v", expires, err, start)
	}
	returning := at(got, "token").(string)
	n.want(http.StatusForbidden, "POST", other+"/start", returning, "")
	n.want(http.StatusOK, "POST", room+"/start", returning, "")
	n.want(http.StatusForbidden, "POST", room+"/host-token", returning, "")

	n.want(http.StatusNoContent, "POST", "/v1/profile/sign-out", ada, "")
	n.want(http.StatusUnauthorized, "POST", room+"/mute-all", returning, "")
}
