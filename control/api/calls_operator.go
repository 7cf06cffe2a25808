package api

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/people"
	"rotunda/control/room"
)

type (
	queueCall struct {
		State  string `query:"state" enum:"open,answered" default:"open" example:"open" doc:"Whether to list open or answered reports."`
		Limit  int    `query:"limit" minimum:"1" maximum:"100" default:"50" example:"50" doc:"The maximum number of results."`
		Cursor string `query:"cursor" maxLength:"128" doc:"The nextCursor value from the previous page."`
	}
	queuedReport struct {
		Report
		By         rotunda.UserID `json:"by" example:"g_2m4p7h9k" doc:"The reporting user."`
		Name       string         `json:"name,omitempty" example:"Eve" doc:"The reported user's name at the time of the report."`
		Title      string         `json:"title" example:"What the tide leaves behind" doc:"The room's title at the time of the report."`
		Host       rotunda.UserID `json:"host" example:"g_9k2m4p7h" doc:"The room's host at the time of the report."`
		Seq        uint64         `json:"seq" example:"17" doc:"The room's sequence number at the time of the report."`
		AnsweredBy rotunda.UserID `json:"answeredBy,omitempty" example:"olga" doc:"The operator who answered the report."`
	}
	queueBody struct {
		Reports    []queuedReport `json:"reports" nullable:"false" doc:"The reports, oldest first."`
		Oldest     float64        `json:"oldestSeconds" example:"93.5" doc:"The age of the oldest open report, or 0 if none is open."`
		NextCursor string         `json:"nextCursor,omitempty" doc:"The cursor for the next page. Omitted on the last page."`
	}
	ackBody struct {
		Answer string `json:"answer,omitempty" maxLength:"1120" example:"Banned. Thank you." doc:"The outcome, shown to the reporter. At most 280 characters."`
	}
	ackCall struct {
		Report string `path:"report" maxLength:"64" example:"4PT7VJ2X" doc:"The report's id."`
		Body   *ackBody
	}
	ban struct {
		User   rotunda.UserID `json:"user" example:"g_7h2k9m4p" doc:"The banned user."`
		At     time.Time      `json:"at" example:"2026-11-23T12:09:00Z" doc:"When the ban started."`
		By     rotunda.UserID `json:"by" example:"olga" doc:"The operator who banned the user."`
		Reason string         `json:"reason,omitempty" example:"Spam." doc:"The reason."`
	}
	bansCall struct {
		Limit  int    `query:"limit" minimum:"1" maximum:"100" default:"50" example:"50" doc:"The maximum number of results."`
		Cursor string `query:"cursor" maxLength:"128" doc:"The nextCursor value from the previous page."`
	}
	bansBody struct {
		Bans       []ban  `json:"bans" nullable:"false" doc:"The bans, sorted by user ID."`
		NextCursor string `json:"nextCursor,omitempty" doc:"The cursor for the next page. Omitted on the last page."`
	}
	userCall struct {
		User rotunda.UserID `path:"user" maxLength:"64" pattern:"^[A-Za-z0-9_.:-]+$" example:"g_7h2k9m4p" doc:"The user ID."`
	}
	banCall struct {
		User rotunda.UserID `path:"user" maxLength:"64" pattern:"^[A-Za-z0-9_.:-]+$" example:"g_7h2k9m4p" doc:"The user ID."`
		Body *reasonBody
	}
	revokeBody struct {
		Token   string         `json:"token,omitempty" maxLength:"64" pattern:"^[A-Za-z0-9_.:-]*$" example:"4PT7VJ2X" doc:"The jti of the token to revoke. Set either token or user."`
		Expires *time.Time     `json:"expires,omitempty" example:"2099-11-24T00:00:00Z" doc:"When the token expires. The revocation is discarded after this time."`
		User    rotunda.UserID `json:"user,omitempty" maxLength:"64" pattern:"^[A-Za-z0-9_.:-]*$" doc:"Revokes every token issued to this user so far."`
	}
)

// registerOperator adds the calls for whoever runs the mesh. Their tokens carry the scope "operator" (docs/adr/0006).
func (a *API) registerOperator() {
	const tag, root = "Operator", "/v1/operator"
	register(a, operation{
		id: "listReports", method: http.MethodGet, path: root + "/reports", tag: tag, summary: "List reports", user: true, only: true,
	}, a.listReports)
	register(a, operation{
		id: "answerReport", method: http.MethodPost, path: root + "/reports/{report}/ack", tag: tag, summary: "Answer a report",
		about: "The reporter can read the answer. A new answer replaces the previous one.", user: true, only: true,
		errors: append([]int{http.StatusNotFound}, peopleErrors...),
	}, a.answerReport)
	register(a, operation{
		id: "listBans", method: http.MethodGet, path: root + "/bans", tag: tag, summary: "List mesh-wide bans", user: true, only: true,
	}, a.listBans)
	register(a, operation{
		id: "banEverywhere", method: http.MethodPut, path: root + "/bans/{user}", tag: tag, summary: "Ban a user from the mesh",
		about: "Every node rejects all of the user's tokens. The user's sessions end, and rooms that they host pass to a successor.",
		user:  true, only: true, status: http.StatusNoContent, errors: peopleErrors,
	}, a.banEverywhere)
	register(a, operation{
		id: "unbanEverywhere", method: http.MethodDelete, path: root + "/bans/{user}", tag: tag, summary: "Lift a mesh-wide ban",
		user: true, only: true, status: http.StatusNoContent, errors: append([]int{http.StatusNotFound}, peopleErrors...),
	}, func(ctx context.Context, in *userCall) (*emptyAnswer, error) {
		a.audit(ctx, "unban", "user", in.User)
		return &emptyAnswer{}, a.cfg.People.Unban(ctx, claimsOf(ctx).User, in.User)
	})
	register(a, operation{
		id: "revoke", method: http.MethodPost, path: root + "/revocations", tag: tag, summary: "Revoke tokens",
		about: "Revokes one token by its jti, or all tokens of a user, on every node.",
		user:  true, only: true, status: http.StatusNoContent, errors: peopleErrors,
	}, a.revoke)
	register(a, operation{
		id: "removeProfile", method: http.MethodDelete, path: root + "/profiles/{user}", tag: tag, summary: "Delete a user's profile",
		about: "Deletes the name, avatar and bio.", user: true, only: true, status: http.StatusNoContent, errors: peopleErrors,
	}, func(ctx context.Context, in *userCall) (*emptyAnswer, error) {
		a.audit(ctx, "remove profile", "user", in.User)
		return &emptyAnswer{}, a.cfg.People.Forget(ctx, claimsOf(ctx).User, in.User)
	})
}

// audit logs what an operator does, with the token that it was done with.
func (a *API) audit(ctx context.Context, what string, details ...any) {
	c := claimsOf(ctx)
	capacity := "operator: "
	if !c.Operator {
		capacity = "for the room: "
	}
	a.cfg.Logger.Info(capacity+what, append([]any{"by", c.User, "token", c.ID, "request", RequestID(ctx)}, details...)...)
}

func queuedOf(r people.Report) queuedReport {
	return queuedReport{Report: reportOf(r), By: r.By, Name: r.Name, Title: r.Title, Host: r.Host, Seq: r.Seq, AnsweredBy: r.AnsweredBy}
}

func (a *API) listReports(_ context.Context, in *queueCall) (*pageOf[queueBody], error) {
	list := a.cfg.People.Reports(func(r people.Report) bool { return r.Open() == (in.State == "open") })
	some, next, err := page(list, func(r people.Report) place { return place{int64(r.Order), r.ID} }, in.Cursor, in.Limit)
	if err != nil {
		return nil, err
	}
	out := &pageOf[queueBody]{Body: queueBody{Reports: []queuedReport{}, NextCursor: next}}
	for _, r := range some {
		out.Body.Reports = append(out.Body.Reports, queuedOf(r))
	}
	if open := a.cfg.People.Reports(people.Report.Open); len(open) > 0 {
		out.Body.Oldest = max(0, a.cfg.Now().Sub(open[0].At).Seconds())
	}
	out.Link = nextLink("/v1/operator/reports", map[string]string{"state": in.State}, in.Limit, next)
	return out, nil
}

func (a *API) answerReport(ctx context.Context, in *ackCall) (*bodyOf[queuedReport], error) {
	answer := ""
	if in.Body != nil {
		answer = in.Body.Answer
	}
	a.audit(ctx, "answer report", "report", in.Report)
	r, err := a.cfg.People.Answer(ctx, claimsOf(ctx).User, in.Report, answer)
	if err != nil {
		return nil, err
	}
	return &bodyOf[queuedReport]{Body: queuedOf(r)}, nil
}

func (a *API) listBans(_ context.Context, in *bansCall) (*pageOf[bansBody], error) {
	some, next, err := page(a.cfg.People.Bans(), func(b people.BannedUser) place { return place{0, string(b.User)} }, in.Cursor, in.Limit)
	if err != nil {
		return nil, err
	}
	out := &pageOf[bansBody]{Body: bansBody{Bans: []ban{}, NextCursor: next}}
	for _, b := range some {
		out.Body.Bans = append(out.Body.Bans, ban{User: b.User, At: b.At, By: b.By, Reason: b.Reason})
	}
	out.Link = nextLink("/v1/operator/bans", nil, in.Limit, next)
	return out, nil
}

// banEverywhere bans a person from the mesh, and takes the rooms that they host out of their hands at once; everything else
// of theirs ends because every node refuses them (Store.Changed).
func (a *API) banEverywhere(ctx context.Context, in *banCall) (*emptyAnswer, error) {
	by := claimsOf(ctx).User
	if in.User == by {
		return nil, fmt.Errorf("you cannot ban yourself: %w", room.ErrInvalid)
	}
	a.audit(ctx, "ban", "user", in.User)
	if err := a.cfg.People.Ban(ctx, by, in.User, in.Body.text()); err != nil {
		return nil, err
	}
	for _, s := range a.cfg.Control.Rooms() {
		if s.Host != in.User || s.State != room.Live {
			continue
		}
		if err := a.banHost(ctx, s, in.Body.text()); err != nil {
			a.cfg.Logger.Warn("failed to transfer a banned host's room; it continues until the host times out", "room", s.ID, "error", err)
		}
	}
	return &emptyAnswer{}, nil
}

func (a *API) banHost(ctx context.Context, s control.Summary, reason string) error {
	_, err := a.cfg.Control.Do(ctx, s.ID, operatorActor(), room.Remove{User: s.Host, Ban: true, Reason: reason})
	return err
}

func (a *API) revoke(ctx context.Context, in *bodyOf[revokeBody]) (*emptyAnswer, error) {
	by, b := claimsOf(ctx).User, in.Body
	a.audit(ctx, "revoke", "revoked", b.Token, "user", b.User)
	switch {
	case (b.Token == "") == (b.User == "") || b.User != "" && b.Expires != nil:
		return nil, fmt.Errorf("set either token (with optional expires) or user: %w", room.ErrInvalid)
	case b.User != "":
		return &emptyAnswer{}, a.cfg.People.SignOut(ctx, by, b.User)
	case b.Expires != nil:
		return &emptyAnswer{}, a.cfg.People.Revoke(ctx, by, b.Token, *b.Expires)
	}
	return &emptyAnswer{}, a.cfg.People.Revoke(ctx, by, b.Token, time.Time{})
}
