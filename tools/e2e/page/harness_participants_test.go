package page

import (
	"fmt"
	"net/http"
	"testing"

	"rotunda/tools/e2e"
)

// stage makes c ask to speak, and host approve.
func stage(c *e2e.Caller, host *e2e.Caller, room string) {
	c.T.Helper()
	c.Call("POST", "/v1/rooms/"+room+"/requests", `{}`, http.StatusOK, nil)
	host.Call("POST", "/v1/rooms/"+room+"/requests/"+c.User+"/approve", `{}`, http.StatusOK, nil)
	e2e.Until(c.T, "the node knows who is on stage", func() bool { _, on := c.Member(room, c.User); return on })
}

// seesHands waits until a moderator's queue counts n requests.
func (p *page) seesHands(n int) {
	p.t.Helper()
	p.until(fmt.Sprintf("sees %d hands", n), fmt.Sprintf(`(document.querySelector(".queue-head .count")?.innerText ?? "0") === "%d"`, n), e2e.Patience)
}

// The members of a request that create a private room with an invitation, and the fragment of that invitation's link.
const (
	privately  = `"visibility":"private","admission":{"key":"the-key-of-the-invitation-link"}`
	invitation = "#key=the-key-of-the-invitation-link"
)

// visibilities are the kinds of room that the tests of sharing, failover, moves and replays run for.
var visibilities = []string{"public", "private"}

// newRoom creates a public or private room, and returns its ID and the fragment that its link needs.
func newRoom(host *e2e.Caller, title, visibility string) (room, fragment string) {
	host.T.Helper()
	if visibility == "public" {
		return host.Room(title), ""
	}
	var made struct{ ID string }
	host.Call("POST", "/v1/rooms", fmt.Sprintf(`{"title":%q,%s}`, title, privately), http.StatusCreated, &made)
	return made.ID, invitation
}

// inEachKindOfRoom runs a test for a public and for a private room.
func inEachKindOfRoom(t *testing.T, test func(t *testing.T, visibility string)) {
	for _, visibility := range visibilities {
		t.Run(visibility, func(t *testing.T) { test(t, visibility) })
	}
}
