package operator

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"rotunda/control/api"
	"rotunda/control/audit"
)

type (
	auditCall struct {
		By     string `query:"by" maxLength:"64" example:"olga" doc:"Only actions of this operator, or admin-port for those through an admin port."`
		Room   string `query:"room" maxLength:"64" example:"k3v9q7m2x4ab" doc:"Only actions that affect this room."`
		User   string `query:"user" maxLength:"64" example:"g_7h2k9m4p" doc:"Only actions that affect this user."`
		Limit  int    `query:"limit" minimum:"1" maximum:"100" default:"50" example:"50" doc:"The maximum number of results."`
		Cursor string `query:"cursor" maxLength:"128" doc:"The nextCursor value from the previous page."`
	}
	// AuditEntry is an action of an operator.
	AuditEntry struct {
		audit.Entry
		RoomTitle string `json:"roomTitle,omitempty" example:"What the tide leaves behind" doc:"The room's current title. Omitted if the room is no longer listed or is restricted to regions."`
	}
	auditBody struct {
		Entries    []AuditEntry `json:"entries" nullable:"false" doc:"The entries, newest first."`
		NextCursor string       `json:"nextCursor,omitempty" doc:"The cursor for the next page. Omitted on the last page."`
	}
)

func (a *routes) registerAudit() {
	api.Register(a, api.Operation{
		ID: "listAudit", Method: http.MethodGet, Path: "/v1/operator/audit", Tag: "Operator", Summary: "Read the audit log", NeedsToken: true,
		About: "Lists the most recent actions of operators on any node, including those that came through an admin port.",
		Edge:  api.Proxy, Tokens: api.OperatorTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, in *auditCall) (*api.PageOf[auditBody], error) {
		some, next, err := api.Page(a.auditEntries(*in), func(e AuditEntry) api.Place { return api.Place{Rank: -e.At.UnixMicro(), ID: e.ID} }, in.Cursor, in.Limit)
		for i, e := range some {
			if e.Room != "" && !e.Room.Fenced() {
				s, _ := a.cfg.Control.Find(ctx, e.Room)
				some[i].RoomTitle = s.Title
			}
		}
		link := api.NextLink("/v1/operator/audit", map[string]string{"by": in.By, "room": in.Room, "user": in.User}, in.Limit, next)
		return &api.PageOf[auditBody]{Link: link, Body: auditBody{Entries: some, NextCursor: next}}, err
	})
}

// auditEntries returns the entries that match a query's filters, newest first.
func (a *routes) auditEntries(q auditCall) []AuditEntry {
	all := []AuditEntry{}
	if a.cfg.Audit == nil {
		return all
	}
	matches := func(want, value string) bool { return want == "" || want == value }
	for _, e := range a.cfg.Audit.Entries() {
		by := e.By
		if e.Via == audit.ViaAdmin {
			by = api.AdminUser
		}
		if matches(q.By, string(by)) && matches(q.Room, string(e.Room)) && matches(q.User, string(e.User)) {
			all = append(all, AuditEntry{Entry: e})
		}
	}
	slices.SortStableFunc(all, func(x, y AuditEntry) int { return cmp.Or(y.At.Compare(x.At), cmp.Compare(x.ID, y.ID)) }) // the order of cursors
	return all
}
