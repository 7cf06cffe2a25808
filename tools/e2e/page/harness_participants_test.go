package page

import (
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
