package api

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"rotunda/control/eventlog"
)

func TestRouteNeedsItsPolicy(t *testing.T) {
	n := newNode(t, "n1", new(eventlog.Memory), nil)
	for want, op := range map[string]Operation{
		"Edge is required":   {Tokens: NoTokens, Audit: NotAudited},
		"Tokens is required": {Edge: Proxy, Audit: NotAudited},
		"Audit is required":  {Edge: Proxy, Tokens: NoTokens},
		"is required":        {Edge: Proxy, Tokens: NoTokens, Audit: NotAudited, Variant: &Variant{}},
		"contradicts":        {Edge: Proxy, Tokens: OperatorTokens, Audit: NotAudited},
		"must name a room":   {Edge: Proxy, Tokens: RoomTokens, Audit: NotAudited},
		"guarded room":       {Edge: Proxy, Tokens: UserTokens, Audit: AuditRead},
	} {
		t.Run(want, func(t *testing.T) {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("registration ends with %q", got)
				}
			}()
			op.ID, op.Method, op.Path = want, "GET", "/v1/"+strings.ReplaceAll(want, " ", "-")
			Register(n.api, op, func(context.Context, *struct{}) (*struct{}, error) { return nil, nil })
		})
	}
}

func TestPrivateReadCountsOnce(t *testing.T) {
	now := time.Now()
	n := newNode(t, "n1", new(eventlog.Memory), func(c *Config) { c.Now, c.Limits.Reads = func() time.Time { return now }, Rate{1, 1} })
	ada := bearer(t, "ada", nil)
	room := n.want(201, "POST", "/v1/rooms", ada, `{"title":"Tides","visibility":"private"}`).header.Get("Location")
	n.want(200, "GET", room, ada, "")
	n.want(429, "GET", room, ada, "")
}
