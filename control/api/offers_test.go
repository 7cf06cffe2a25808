package api

import (
	"testing"

	"rotunda"
	"rotunda/control/eventlog"
)

// While an older node is up, the API refuses exactly what that node would mishandle.
func TestOlderNodesGateRoomOptions(t *testing.T) {
	var oldest rotunda.Capability
	n := newNode(t, "n1", new(eventlog.Memory), func(c *Config) {
		c.Supports = func(c rotunda.Capability) bool { return c <= oldest }
		c.Extensions = []Extension{{Routes: (*Router).OfferAttendance}}
	})
	ada := bearer(t, "ada", nil)
	scheduled, weekly := `{"title":"x","startsAt":"`+inDays(1)+`"`, `{"rule":"weekly","timeZone":"UTC"}`
	room := n.want(201, "POST", "/v1/rooms", ada, scheduled+"}").header.Get("Location")
	for _, c := range []struct {
		needs              rotunda.Capability
		method, path, body string
	}{
		{rotunda.CapabilityPrivateRooms, "POST", "/v1/rooms", `{"title":"x","visibility":"private"}`},
		{rotunda.CapabilityAttendance, "POST", "/v1/rooms", `{"title":"x","attendance":true}`},
		{rotunda.CapabilityRecurringRooms, "POST", "/v1/rooms", scheduled + `,"repeat":` + weekly + "}"},
		{rotunda.CapabilityRecurringRooms, "PUT", room + "/repeat", weekly},
		{rotunda.CapabilityInterpretation, "PUT", room + "/languages/es", ""},
	} {
		oldest = c.needs - 1
		if a := n.ask(c.method, c.path, ada, c.body); a.status != 503 || a.slug() != "upgrading" {
			t.Errorf("%s %s %s beside an older node: %d %s, want upgrading", c.method, c.path, c.body, a.status, a.raw)
		}
		oldest = c.needs
		if a := n.ask(c.method, c.path, ada, c.body); a.status/100 != 2 {
			t.Errorf("%s %s %s after the upgrade: %d %s", c.method, c.path, c.body, a.status, a.raw)
		}
	}
	oldest = 0
	n.want(200, "DELETE", room+"/repeat", ada, "") // a series can always be stopped
}
