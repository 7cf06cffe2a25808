package page

import (
	"fmt"
	"net/http"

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
