package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control/people"
	"rotunda/control/room"
)

type (
	reportBody struct {
		User   rotunda.UserID `json:"user,omitempty" maxLength:"64" pattern:"^[A-Za-z0-9_.:-]*$" example:"g_7h2k9m4p" doc:"The user to report. Omit it to report the room."`
		Reason string         `json:"reason" minLength:"1" maxLength:"1120" example:"Harassment" doc:"A single line of 1 to 280 characters."`
		Note   string         `json:"note,omitempty" maxLength:"8000" example:"For ten minutes now." doc:"At most 2,000 characters. Line breaks are allowed."`
		Danger bool           `json:"danger,omitempty" example:"false" doc:"Someone is in danger. The operator is alerted at once."`
	}
	// NoticeBody is the request body of a report about published content.
	NoticeBody struct {
		Reason string `json:"reason" minLength:"1" maxLength:"1120" example:"Harassment" doc:"A single line of 1 to 280 characters."`
		Note   string `json:"note,omitempty" maxLength:"8000" example:"From minute 12." doc:"At most 2,000 characters. Line breaks are allowed."`
		Danger bool   `json:"danger,omitempty" example:"false" doc:"Someone is in danger. The operator is alerted at once."`
	}
	hostReportCall struct {
		User string `path:"user" maxLength:"128" example:"g_7h2k9m4p" doc:"The host's user ID."`
		Body NoticeBody
	}
	// Report is exported for the document, which leaves out what it embeds otherwise.
	Report struct {
		ID     string         `json:"id" example:"4PT7VJ2X" doc:"The report's id."`
		At     time.Time      `json:"at" example:"2026-11-23T12:07:00Z" doc:"The time of the event."`
		Room   rotunda.RoomID `json:"room" example:"k3v9q7m2x4ab" doc:"The room, which may have ended. Empty if a host's page was reported."`
		User   rotunda.UserID `json:"user,omitempty" example:"g_7h2k9m4p" doc:"The reported user. Omitted if the room was reported."`
		Reason string         `json:"reason" example:"Harassment" doc:"The reason."`
		Note   string         `json:"note,omitempty" example:"For ten minutes now." doc:"Additional details."`
		Open   bool           `json:"open" example:"false" doc:"Whether the report is still unanswered."`
		Answer string         `json:"answer,omitempty" example:"Banned. Thank you." doc:"The operator's answer."`
		Closed *time.Time     `json:"closedAt,omitempty" doc:"When the report was answered."`

		Subject people.Subject `json:"subject,omitempty" enum:"replay,host" example:"replay" doc:"Set if a replay or a host's page was reported."`
		Danger  bool           `json:"danger,omitempty" example:"false" doc:"Whether the reporter said that someone is in danger."`
	}
	reportsBody struct {
		Reports []Report `json:"reports" nullable:"false" doc:"The reports, newest first."`
	}
)

func (a *API) registerReports() {
	const tag = "Reports"
	Register(a, a.ReportOperation(Operation{
		ID: "report", Path: "/v1/rooms/{room}/reports", Tag: tag, Summary: "Report a room or a user",
		About: "Sends a report to the mesh operator, even if the room has ended. No one in the room is notified. A user can have at " +
			"most 20 open reports. Reports are stored in the control log without encryption, even for rooms that are restricted to regions.",
		Edge: Proxy, Tokens: RoomTokens, Audit: NotAudited,
	}), a.report)
	Register(a, a.NoticeOperation(Operation{
		ID: "reportHost", Path: "/v1/hosts/{user}/reports", Summary: "Report a host's page",
		Edge: Proxy, Tokens: UserTokens, Audit: NotAudited,
	}), a.reportHost)
	Register(a, Operation{
		ID: "listOwnReports", Method: http.MethodGet, Path: "/v1/reports", Tag: tag, Summary: "List your reports",
		About: "Returns your reports and their answers. A report is kept for 90 days after its answer, or for 180 days if it gets none.", NeedsToken: true, Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Edge: Proxy, Tokens: UserTokens, Audit: NotAudited,
	}, func(ctx context.Context, _ *struct{}) (*BodyOf[reportsBody], error) {
		who := ClaimsOf(ctx).User
		out := &BodyOf[reportsBody]{Body: reportsBody{Reports: []Report{}}}
		list, err := a.cfg.People.ReportsBy(ctx, who)
		if err != nil {
			return nil, err
		}
		for i := len(list) - 1; i >= 0 && len(out.Body.Reports) < listMax; i-- {
			out.Body.Reports = append(out.Body.Reports, ReportOf(list[i]))
		}
		return out, nil
	})
}

// listMax is how many entries one answer has at most.
const listMax = 100

// ReportOf is a report as its reporter sees it.
func ReportOf(r people.Report) Report {
	out := Report{ID: r.ID, At: r.At, Room: r.Room, User: r.User, Reason: r.Reason, Note: r.Note, Open: r.Open(), Answer: r.Answer}
	out.Subject, out.Danger = r.Subject, r.Urgent()
	if r.Anonymous {
		out.User = ""
	}
	if !r.Open() {
		out.Closed = &r.Closed
	}
	return out
}

func (a *API) report(ctx context.Context, in *RoomAnd[reportBody]) (*BodyOf[Report], error) {
	c, id := ClaimsOf(ctx), rotunda.RoomID(in.Room)
	if err := c.For(id); err != nil {
		return nil, err
	}
	s, err := a.cfg.Control.Get(ctx, id)
	if err != nil {
		return nil, err
	}
	return a.FileReport(ctx, s, people.Report{User: in.Body.User, Reason: in.Body.Reason, Note: in.Body.Note, Danger: in.Body.Danger})
}

func (a *API) reportHost(ctx context.Context, in *hostReportCall) (*BodyOf[Report], error) {
	h, ok := a.Host(ctx, in.User)
	if !ok {
		return nil, fmt.Errorf("host: %w", people.ErrUnknown)
	}
	r := in.Body.Report(people.HostPage)
	r.User, r.Name, r.Host, r.HostName = h.Person.User, h.Person.Name, h.Person.User, h.Person.Name
	return a.FileNotice(ctx, nil, r)
}

// Report returns the report that b describes.
func (b NoticeBody) Report(subject people.Subject) people.Report {
	return people.Report{Subject: subject, Reason: b.Reason, Note: b.Note, Danger: b.Danger}
}

// NoticeOperation completes an operation that calls FileNotice.
func (a *Router) NoticeOperation(op Operation) Operation {
	op = a.ReportOperation(op)
	op.Tag, op.NeedsToken, op.AcceptsToken, op.IgnoresBadToken = "Reports", false, true, true
	op.Errors, op.Rate = append([]int{http.StatusNotFound}, op.Errors...), nil // the rate depends on the token
	op.About += "Sends a report to the mesh operator. A token is optional, but only a reporter with a token can read the answer. " +
		"Without one, the limit of 20 open reports applies to the caller's address."
	return op
}

// FileNotice is like FileReport, for a caller who may have no token. s is nil if the report concerns no room.
func (a *Router) FileNotice(ctx context.Context, s *room.State, r people.Report) (*BodyOf[Report], error) {
	c, ok := OptionalClaims(ctx)
	limiter, caller := a.limits.reports, "user "+string(c.User)
	if !ok {
		limiter, caller = a.limits.notices, AddressOf(ctx)
	}
	if err := a.Allow(limiter, caller); err != nil {
		return nil, err
	}
	if !ok { // 16 bits of the address's keyed hash are enough for a limit, and too few to identify the reporter
		sum := a.keys.Load().derivedSigner().Digest("reporter", caller)
		c.User = rotunda.UserID(fmt.Sprintf("%s%x", people.TokenlessPrefix, sum[:2]))
	}
	ctx, err := a.Meter(context.WithValue(ctx, claimsKey{}, c), Reserved, c, "")
	if err != nil {
		return nil, err
	}
	return a.FileReport(ctx, s, r)
}

// EvidenceOffer describes how the node keeps the evidence of reports.
type EvidenceOffer struct {
	Audio bool // the evidence includes the reported speaker's last minute
	// Keep is called after a report was stored. s is nil if the report concerns no room.
	Keep func(ctx context.Context, s *room.State, r people.Report)
}

// OfferEvidence declares that reports have evidence. Call it from Extension.Routes.
func (a *Router) OfferEvidence(o EvidenceOffer) { a.offers.evidence = o }

// ReportOperation completes an operation that calls FileReport, with the limits that all reports share.
func (a *Router) ReportOperation(op Operation) Operation {
	op.Method, op.NeedsToken, op.Status, op.Errors = http.MethodPost, true, http.StatusCreated, WriteErrors
	op.Storage, op.Rate = Reserved, a.limits.reports
	return op
}

// FileReport sends the caller's report about a room to the operator. r holds its subject, reason and note.
func (a *Router) FileReport(ctx context.Context, s *room.State, r people.Report) (_ *BodyOf[Report], err error) {
	c := ClaimsOf(ctx)
	if r.By = c.User; s == nil {
		r.ByName = c.Name
	} else {
		r.Room, r.Host, r.Seq = s.ID, s.Host, s.Seq
	}
	if s != nil && !s.ID.Fenced() { // reports are stored in every region, so they must not copy a restricted room's content
		r.Title, r.HostName, r.ByName, r.Name = s.Details.Title, s.NameOf(s.Host), c.Name, cmp.Or(r.Name, a.nameInRoom(ctx, s, r.User))
	}
	if r, err = a.cfg.People.Report(ctx, r); err != nil {
		return nil, err
	}
	if keep := a.offers.evidence.Keep; keep != nil {
		keep(ctx, s, r)
	}
	return &BodyOf[Report]{Body: ReportOf(r)}, nil
}
