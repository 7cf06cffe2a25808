package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/control/people"
	"rotunda/control/report"
	"rotunda/control/room"
	"rotunda/control/sanitize"
	"rotunda/node/feature"
)

type (
	// QueueCall selects reports.
	QueueCall struct {
		Order  string `query:"order" enum:"oldest,newest" default:"oldest" example:"oldest" doc:"Which reports come first."`
		State  string `query:"state" enum:"open,answered" default:"open" example:"open" doc:"Whether to list open or answered reports."`
		Limit  int    `query:"limit" minimum:"1" maximum:"100" default:"50" example:"50" doc:"The maximum number of results."`
		Cursor string `query:"cursor" maxLength:"128" doc:"The nextCursor value from the previous page."`
	}
	// QueuedReport is a report as operators see it.
	QueuedReport struct {
		api.Report
		By         rotunda.UserID `json:"by" example:"g_2m4p7h9k" doc:"The reporting user, or anonymous if they had no token."`
		Name       string         `json:"name,omitempty" example:"Eve" doc:"The reported user's name at the time of the report."`
		Title      string         `json:"title" example:"What the tide leaves behind" doc:"The room's title at the time of the report."`
		Host       rotunda.UserID `json:"host" example:"g_9k2m4p7h" doc:"The room's host at the time of the report."`
		Seq        uint64         `json:"seq" example:"17" doc:"The room's sequence number at the time of the report."`
		AnsweredBy rotunda.UserID `json:"answeredBy,omitempty" example:"olga" doc:"The operator who answered the report, or admin-port."`

		ByName         string           `json:"byName,omitempty" example:"Bob" doc:"The reporting user's name, if known."`
		HostName       string           `json:"hostName,omitempty" example:"Ada" doc:"The host's name, if known."`
		AnsweredByName string           `json:"answeredByName,omitempty" example:"Olga" doc:"The answering operator's name, if known."`
		RoomState      room.Phase       `json:"roomState,omitempty" enum:"scheduled,live,ended" example:"live" doc:"The room's current state. Omitted if the room ended over a week ago or is restricted to other regions."`
		Visibility     room.Visibility  `json:"visibility,omitempty" enum:"unlisted,private" example:"unlisted" doc:"The room's visibility. Omitted if it is public or unknown."`
		Regions        []rotunda.Region `json:"regions,omitempty" nullable:"false" doc:"The regions that the room is restricted to. Only nodes there can show its title and names."`
		Banned         bool             `json:"banned,omitempty" doc:"Whether the reported user, or the host of a reported room, is banned from the mesh."`
		Recorded       bool             `json:"recorded,omitempty" doc:"Whether the room has ended and still has a recording. Omitted if roomState is."`
		Related        int              `json:"related" example:"2" doc:"The number of other reports, open or answered, about the same user or, for a reported room, about the same room."`
		Merged         int              `json:"merged,omitempty" example:"40" doc:"How many other users sent the same report, up to 10,000. They receive its answer too."`

		Owner    KnownUser       `json:"owner,omitzero" required:"false" doc:"The user who owns the reported room or replay, if that is not host."`
		Replaced *ReplacedAnswer `json:"replaced,omitempty" doc:"In the response to an answer, the earlier answer that it has replaced."`
	}
	queueBody struct {
		Reports    []QueuedReport `json:"reports" nullable:"false" doc:"The reports, oldest first unless order is newest. Open reports of danger precede all others."`
		Total      int            `json:"total" example:"3" doc:"The number of reports on all pages."`
		Oldest     float64        `json:"oldestSeconds" example:"93.5" doc:"The age of the oldest open report, or 0 if none is open."`
		NextCursor string         `json:"nextCursor,omitempty" doc:"The cursor for the next page. Omitted on the last page."`
	}
	// AckBody is the answer to a report.
	AckBody struct {
		Answer string `json:"answer,omitempty" maxLength:"1120" example:"Banned. Thank you." doc:"The outcome, shown to the reporter. At most 280 characters."`
		Expect string `json:"expect,omitempty" maxLength:"64" example:"open" doc:"Either open, or the closedAt of the answer to replace."`
	}
	// AckCall is a request to answer a report.
	AckCall struct {
		Report string `path:"report" maxLength:"64" example:"4PT7VJ2X" doc:"The report's id."`
		Body   *AckBody
	}
	// Ban is a ban from the whole mesh.
	Ban struct {
		User   rotunda.UserID `json:"user" example:"g_7h2k9m4p" doc:"The banned user."`
		At     time.Time      `json:"at" example:"2026-11-23T12:09:00Z" doc:"When the ban started."`
		By     rotunda.UserID `json:"by" example:"olga" doc:"The operator who banned the user, or admin-port."`
		Reason string         `json:"reason,omitempty" example:"Spam." doc:"The reason."`
		Name   string         `json:"name,omitempty" example:"Eve" doc:"The banned user's name, if known."`
		ByName string         `json:"byName,omitempty" example:"Olga" doc:"The operator's name, if known."`
	}
	bansBody struct {
		Bans       []Ban  `json:"bans" nullable:"false" doc:"The bans, sorted by user ID."`
		NextCursor string `json:"nextCursor,omitempty" doc:"The cursor for the next page. Omitted on the last page."`
	}
	// UserCall names a user.
	UserCall struct {
		User rotunda.UserID `path:"user" maxLength:"64" pattern:"^[A-Za-z0-9_.:-]+$" example:"g_7h2k9m4p" doc:"The user ID."`
	}
	// BanCall is a request to ban a user.
	BanCall struct {
		User rotunda.UserID `path:"user" maxLength:"64" pattern:"^[A-Za-z0-9_.:-]+$" example:"g_7h2k9m4p" doc:"The user ID."`
		Body *BanBody
	}
	// BanBody holds the details of a ban.
	BanBody struct {
		api.ReasonBody
		Name string `json:"name,omitempty" maxLength:"256" example:"Eve" doc:"The name for the list of bans and the audit log, if the user has no stored one."`
	}
	// BanResult is the state of a user after a ban or its removal.
	BanResult struct {
		Banned bool           `json:"banned"`
		Name   string         `json:"name"`
		User   rotunda.UserID `json:"user"`
	}
	revokeBody struct {
		Token   string         `json:"token,omitempty" maxLength:"64" pattern:"^[A-Za-z0-9_.:-]*$" example:"4PT7VJ2X" doc:"The jti of the token to revoke. Set either token or user."`
		Expires *time.Time     `json:"expires,omitempty" example:"2099-11-24T00:00:00Z" doc:"When the token expires. The revocation is discarded after this time."`
		User    rotunda.UserID `json:"user,omitempty" maxLength:"64" pattern:"^[A-Za-z0-9_.:-]*$" doc:"Revokes every token issued to this user so far."`
	}
)

// The actions on reports and bans.
var (
	AdminReports = actions.DeclareList("GET /v1/moderation/reports", (*routes).listReports,
		func(page *api.PageOf[queueBody]) []QueuedReport { return page.Body.Reports }, api.Operation{
			ID: "listReports", Method: http.MethodGet, Path: "/reports", Summary: "List reports", Audit: api.NotAudited,
		})
	AdminBans = actions.DeclareList("GET /v1/moderation/bans", (*routes).listBans,
		func(page *api.PageOf[bansBody]) []Ban { return page.Body.Bans }, api.Operation{
			ID: "listBans", Method: http.MethodGet, Path: "/bans", Summary: "List mesh-wide bans", Audit: api.NotAudited,
		})
	AdminBan = actions.Declare("PUT /v1/moderation/bans/{user}", (*routes).ban, api.Operation{
		ID: "banEverywhere", Method: http.MethodPut, Path: "/bans/{user}", Summary: "Ban a user from the mesh", Audit: api.AuditChange,
		About: "Every node rejects all of the user's tokens. The user's sessions end, they leave every stage and queue, " +
			"and live rooms that they host pass to a successor. Their scheduled rooms are cancelled, and their pins are removed. " +
			"The user can read the reason.",
		Status: http.StatusNoContent, Errors: api.WriteErrors,
	})
	AdminUnban = actions.Declare("DELETE /v1/moderation/bans/{user}", (*routes).unban, api.Operation{
		ID: "unbanEverywhere", Method: http.MethodDelete, Path: "/bans/{user}", Summary: "Lift a mesh-wide ban", Audit: api.AuditChange,
		Status: http.StatusNoContent, Errors: append([]int{http.StatusNotFound}, api.WriteErrors...),
	})
)

// register adds the routes that require a token with the scope "operator" (docs/adr/0006).
func (a *routes) register() {
	actions.Register(a, a)
	feature.RegisterOperator(a, api.Operation{
		ID: "revoke", Method: http.MethodPost, Path: "/revocations", Summary: "Revoke tokens", Audit: api.AuditChange,
		About: "Revokes one token by its jti, or all tokens of a user, on every node.", Status: http.StatusNoContent, Errors: api.WriteErrors,
	}, a.revoke)
	feature.RegisterOperator(a, api.Operation{
		ID: "removeProfile", Method: http.MethodDelete, Path: "/profiles/{user}", Summary: "Delete a user's profile", Audit: api.AuditChange,
		About: "Deletes only the name, avatar and bio, for moderation. See also deleteUser.", Status: http.StatusNoContent, Errors: api.WriteErrors,
	}, func(ctx context.Context, in *UserCall) (*api.EmptyResponse, error) {
		return &api.EmptyResponse{}, a.Audited(ctx, audit.Entry{User: in.User}, a.cfg.People.Forget(ctx, api.ClaimsOf(ctx).User, in.User))
	})
	a.registerOperatorMesh()
	a.registerOperatorRooms()
	a.registerSpace()
}

// withState returns the open or the answered reports.
func withState(all []*report.Report, open bool) []*report.Report {
	return slices.DeleteFunc(slices.Clone(all), func(r *report.Report) bool { return r.Closed.IsZero() != open })
}

// queued adds names and context to some of all reports.
func (a *routes) queued(ctx context.Context, all, reports []*report.Report) []QueuedReport {
	type subject struct {
		user rotunda.UserID
		room rotunda.RoomID
	}
	subjectOf := func(r *report.Report) subject {
		if r.User != "" {
			return subject{user: r.User}
		}
		return subject{room: r.Room}
	}
	var users []rotunda.UserID
	counts := map[subject]*int{}
	for _, r := range reports {
		users, counts[subjectOf(r)] = append(users, r.By, r.User, r.Host, r.Owner, r.AnsweredBy), new(int)
	}
	for _, r := range all {
		if n := counts[subjectOf(r)]; n != nil {
			*n++
		}
	}
	names, out := a.names(ctx, all, users...), []QueuedReport{}
	for _, shared := range reports {
		r := *shared
		merged := a.cfg.People.Reports.MergedCount(ctx, r)
		s, _ := a.cfg.Control.Directory.Find(ctx, r.Room)
		if s.State != "" && a.cfg.Control.EndPending(r.Room) {
			s.State = room.Ended
		}
		nameOf := func(u rotunda.UserID, stored string) string { return cmp.Or(stored, nameInSummary(s, u), names[u]) }
		fence, _ := a.cfg.Control.Fence(r.Room)
		r.Anonymous = false                                          // operators see every author
		if strings.HasPrefix(string(r.By), report.TokenlessPrefix) { // the rest is derived from their address
			r.By = "anonymous"
		}
		if r.Owner == "" && r.Subject == report.Replay && s.RecordingOwner != r.Host { // releases up to 0.9.0 did not store the owner
			r.Owner = s.RecordingOwner
		}
		out = append(out, QueuedReport{
			Report: api.ReportOf(r), By: r.By, ByName: nameOf(r.By, r.ByName), Name: nameOf(r.User, r.Name), Title: cmp.Or(r.Title, s.Title),
			Host: r.Host, HostName: nameOf(r.Host, r.HostName), Seq: r.Seq, AnsweredBy: r.AnsweredBy, AnsweredByName: names[r.AnsweredBy],
			RoomState: s.State, Visibility: s.Visibility, Regions: fence, Banned: a.cfg.People.Banned(cmp.Or(r.User, r.Host)), Recorded: a.recorded(s),
			Merged: merged, Related: merged + max(0, *counts[subjectOf(shared)]-1), Owner: a.known(r.Owner, nameOf(r.Owner, r.OwnerName)),
		})
	}
	return out
}

// nameInSummary returns a user's name if the room's summary has it.
func nameInSummary(s control.Summary, u rotunda.UserID) string {
	if i := slices.IndexFunc(s.Faces, func(f room.Face) bool { return f.User == u }); i >= 0 {
		return s.Faces[i].Name
	}
	if u == s.Host {
		return s.HostName
	}
	if u == s.RecordingOwner {
		return s.RecordingOwnerName
	}
	return ""
}

func (a *routes) listReports(ctx context.Context, in *QueueCall) (*api.PageOf[queueBody], error) {
	all, err := a.cfg.People.Reports.All(ctx)
	if err != nil {
		return nil, err
	}
	list := withState(all, in.State != "answered")
	sign, query := int64(1), map[string]string{"state": in.State}
	if in.Order == "newest" {
		slices.Reverse(list)
		sign, query["order"] = -1, in.Order
	}
	urgentFirst := !api.FromAdminPort(ctx) // the command lists reports in the order of their arrival
	place := func(r *report.Report) api.Place {
		if urgentFirst && r.Open() && r.Urgent() {
			return api.Place{Rank: sign*int64(r.Order) + math.MinInt64/2, ID: r.ID}
		}
		return api.Place{Rank: sign * int64(r.Order), ID: r.ID}
	}
	slices.SortStableFunc(list, func(x, y *report.Report) int { return cmp.Compare(place(x).Rank, place(y).Rank) })
	some, next, err := api.Page(list, place, in.Cursor, pageSize(in.Limit))
	if err != nil {
		return nil, err
	}
	out := &api.PageOf[queueBody]{Body: queueBody{Reports: a.queued(ctx, all, some), Total: len(list), NextCursor: next}}
	if open, since := a.cfg.People.Reports.Waiting(); open > 0 {
		out.Body.Oldest = max(0, a.cfg.Now().Sub(since).Seconds())
	}
	out.Link = api.NextLink("/v1/operator/reports", query, in.Limit, next)
	return out, nil
}

func (a *routes) listBans(ctx context.Context, in *api.PageCall) (*api.PageOf[bansBody], error) {
	after, _, _ := api.ParseCursor(in.Cursor) // api.Page reports the error
	bans := a.cfg.People.Bans(rotunda.UserID(after.ID), pageSize(in.Limit)+1)
	some, next, err := api.Page(bans, func(b people.BannedUser) api.Place { return api.Place{ID: string(b.User)} }, in.Cursor, pageSize(in.Limit))
	if err != nil {
		return nil, err
	}
	return &api.PageOf[bansBody]{Link: api.NextLink("/v1/operator/bans", nil, in.Limit, next), Body: bansBody{Bans: a.bansOf(ctx, some), NextCursor: next}}, nil
}

// bansOf adds names to bans.
func (a *routes) bansOf(ctx context.Context, bans []people.BannedUser) []Ban {
	var users []rotunda.UserID
	for _, b := range bans {
		users = append(users, b.User, b.By)
	}
	reports, _ := a.cfg.People.Reports.All(ctx)
	names, out := a.names(ctx, reports, users...), []Ban{}
	for _, b := range bans {
		out = append(out, Ban{User: b.User, Name: names[b.User], At: b.At, By: b.By, ByName: names[b.By], Reason: b.Reason})
	}
	return out
}

// ban bans a user from the mesh and transfers the rooms that they host. Their sessions end because every node rejects
// their tokens (people.Store.Changed), and RemoveBanned removes them, their pins and their scheduled rooms.
// No room gets a ban of its own, which would outlast this one.
// The request's name applies if the user's name is not stored. A listener's name is lost when the ban ends their sessions.
func (a *routes) ban(ctx context.Context, in *BanCall) (BanResult, error) {
	user, by := in.User, api.ClaimsOf(ctx).User
	body := cmp.Or(in.Body, &BanBody{})
	if err := user.Valid(); err != nil {
		return BanResult{}, fmt.Errorf("%w: %v", room.ErrInvalid, err)
	}
	if user == by {
		return BanResult{}, fmt.Errorf("you cannot ban yourself: %w", room.ErrInvalid)
	}
	err := a.cfg.People.Ban(ctx, by, user, body.Reason) // first, because looking up the name may wait for the log
	name := cmp.Or(a.nameOf(ctx, user), sanitize.Name(body.Name))
	if err := a.Audited(ctx, audit.Entry{User: user, UserName: name, Detail: body.Reason}, err); err != nil {
		return BanResult{}, err
	}
	for _, s := range a.cfg.Control.Directory.RoomsWith(user) {
		var cmd room.Command = room.Remove{User: user, Reason: body.Reason}
		switch {
		case s.State != room.Live || s.Host != user && s.Show != user:
			continue
		case s.Show == user:
			cmd = room.End{Reason: room.EndedHostRemoved}
		}
		if _, err := a.cfg.Control.Do(ctx, s.ID, api.OperatorActor(), cmd); err != nil {
			a.cfg.Logger.Warn("failed to transfer a banned host's room; it continues until the host times out", "room", s.ID, "error", err)
		}
	}
	return BanResult{User: user, Name: name, Banned: true}, nil
}

func (a *routes) unban(ctx context.Context, in *UserCall) (BanResult, error) {
	result := BanResult{User: in.User, Name: a.nameOf(ctx, in.User)}
	err := a.cfg.People.Unban(ctx, api.ClaimsOf(ctx).User, in.User)
	if errors.Is(err, people.ErrUnknown) && a.cfg.People.Banned(in.User) {
		return result, fmt.Errorf("the ban is an offline decision that the control log does not have yet: %w", people.ErrUnavailable)
	}
	return result, a.Audited(ctx, audit.Entry{User: in.User, UserName: result.Name}, describeMissing(err, string(in.User)+" is not banned"))
}

func (a *routes) revoke(ctx context.Context, in *api.BodyOf[revokeBody]) (*api.EmptyResponse, error) {
	by, b := api.ClaimsOf(ctx).User, in.Body
	var err error
	switch {
	case (b.Token == "") == (b.User == "") || b.User != "" && b.Expires != nil:
		return nil, fmt.Errorf("set either token (with optional expires) or user: %w", room.ErrInvalid)
	case b.User != "":
		err = a.cfg.People.SignOut(ctx, by, b.User)
	default:
		err = a.cfg.People.Revoke(ctx, by, b.Token, *cmp.Or(b.Expires, &time.Time{}))
	}
	return &api.EmptyResponse{}, a.Audited(ctx, audit.Entry{User: b.User, Target: b.Token}, err)
}
