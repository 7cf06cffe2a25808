package routes

import (
	"testing"
	"time"

	"rotunda/control/api"
	"rotunda/control/eventlog"
)

func TestPrivateReadCountsOnce(t *testing.T) {
	now := time.Now()
	n := newNode(t, "n1", new(eventlog.Memory), func(c *api.Config) {
		c.Now, c.Limits.Reads = func() time.Time { return now }, api.Rate{PerSecond: 1, Burst: 1}
	})
	ada := bearer(t, "ada", nil)
	room := n.want(201, "POST", "/v1/rooms", ada, `{"title":"Tides","visibility":"private"}`).header.Get("Location")
	n.want(200, "GET", room, ada, "")
	n.want(429, "GET", room, ada, "")
}
