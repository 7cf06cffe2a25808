package operator

import (
	"context"
	"net/http"

	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/node/ops/admin"
)

type (
	// AuditCall selects entries of the audit log.
	AuditCall struct {
		By     string `query:"by" maxLength:"71" example:"olga" doc:"Only actions of this operator or admin key, or admin-port for all those through an admin port."`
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

// AdminAudit lists the entries of the audit log.
var AdminAudit = actions.DeclareList("GET /v1/moderation/audit", (*routes).listAudit,
	func(page *api.PageOf[auditBody]) []AuditEntry { return page.Body.Entries }, api.Operation{
		ID: "listAudit", Method: http.MethodGet, Path: "/audit", Summary: "Read the audit log", Audit: api.NotAudited,
		About: "Lists the most recent actions of operators on any node, including those that came through an admin port.",
	})

func (a *routes) listAudit(ctx context.Context, in *AuditCall) (*api.PageOf[auditBody], error) {
	limit := pageSize(in.Limit)
	some, next, err := api.Page(a.auditEntries(*in, limit+1), func(e AuditEntry) api.Place { return auditPlace(&e.Entry) }, in.Cursor, limit)
	for i, e := range some {
		if e.Room != "" && !e.Room.Fenced() && !api.FromAdminPort(ctx) { // the command shows no titles
			s, _ := a.cfg.Control.Directory.Find(ctx, e.Room)
			some[i].RoomTitle = s.Title
		}
	}
	link := api.NextLink("/v1/operator/audit", map[string]string{"by": in.By, "room": in.Room, "user": in.User}, limit, next)
	return &api.PageOf[auditBody]{Link: link, Body: auditBody{Entries: some, NextCursor: next}}, err
}

func auditPlace(e *audit.Entry) api.Place { return api.Place{Rank: -e.At.UnixMicro(), ID: e.ID} }

// auditEntries returns the first n entries that match a query's filters and follow its cursor, newest first.
func (a *routes) auditEntries(q AuditCall, n int) []AuditEntry {
	found := []AuditEntry{}
	if a.cfg.Audit == nil {
		return found
	}
	after, paging, _ := api.ParseCursor(q.Cursor) // api.Page reports the error
	matches := func(want, value string) bool { return want == "" || want == value }
	for e := range a.cfg.Audit.All {
		byCaller := matches(admin.KeyName(q.By), string(e.By)) || e.Via == audit.ViaAdmin && q.By == string(api.AdminUser)
		if paging && auditPlace(e).Compare(after) <= 0 || !byCaller || !matches(q.Room, string(e.Room)) || !matches(q.User, string(e.User)) {
			continue
		}
		if found = append(found, AuditEntry{Entry: *e}); len(found) == n {
			break
		}
	}
	return found
}
