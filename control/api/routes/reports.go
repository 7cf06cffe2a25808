package routes

import (
	"context"
	"fmt"
	"net/http"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/people"
	"rotunda/control/report"
)

type (
	reportBody struct {
		User   rotunda.UserID `json:"user,omitempty" maxLength:"64" pattern:"^[A-Za-z0-9_.:-]*$" example:"g_7h2k9m4p" doc:"The user to report. Omit it to report the room."`
		Reason string         `json:"reason" minLength:"1" maxLength:"1120" example:"Harassment" doc:"A single line of 1 to 280 characters."`
		Note   string         `json:"note,omitempty" maxLength:"8000" example:"For ten minutes now." doc:"At most 2,000 characters. Line breaks are allowed."`
		Danger bool           `json:"danger,omitempty" example:"false" doc:"Someone is in danger. The operator is alerted at once."`
	}
	roomReportCall struct {
		api.RoomCall
		Pass string `query:"pass" maxLength:"256" example:"x4ab" doc:"The pass that shows that you may listen to a locked room."`
		Body reportBody
	}
	hostReportCall struct {
		User string `path:"user" maxLength:"128" example:"g_7h2k9m4p" doc:"The host's user ID."`
		Body api.NoticeBody
	}
	reportsBody struct {
		Reports []api.Report `json:"reports" nullable:"false" doc:"The reports, newest first."`
	}
)

func (a *routes) registerReports() {
	const tag = "Reports"
	api.Register(a, a.ReportOperation(api.Operation{
		ID: "report", Path: "/v1/rooms/{room}/reports", Tag: tag, Summary: "Report a room or a user",
		About: "Sends a report to the mesh operator, even if the room has ended. No one in the room is notified. A user can have at " +
			"most 20 open reports. Reports are stored in the control log without encryption, even for rooms that are restricted to regions.",
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}), a.report)
	api.Register(a, a.NoticeOperation(api.Operation{
		ID: "reportHost", Path: "/v1/hosts/{user}/reports", Summary: "Report a host's page",
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}), a.reportHost)
	api.Register(a, api.Operation{
		ID: "listOwnReports", Method: http.MethodGet, Path: "/v1/reports", Tag: tag, Summary: "List your reports",
		About: "Returns your reports and their answers. A report is kept for 90 days after its answer, or for 180 days if it gets none.", NeedsToken: true, Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, _ *struct{}) (*api.BodyOf[reportsBody], error) {
		who := api.ClaimsOf(ctx).User
		out := &api.BodyOf[reportsBody]{Body: reportsBody{Reports: []api.Report{}}}
		list, err := a.cfg.People.Reports.By(ctx, who)
		if err != nil {
			return nil, err
		}
		for i := len(list) - 1; i >= 0 && len(out.Body.Reports) < listMax; i-- {
			out.Body.Reports = append(out.Body.Reports, api.ReportOf(list[i]))
		}
		return out, nil
	})
}

// listMax is how many entries one answer has at most.
const listMax = 100

func (a *routes) report(ctx context.Context, in *roomReportCall) (*api.BodyOf[api.Report], error) {
	c, id := api.ClaimsOf(ctx), rotunda.RoomID(in.Room)
	if err := c.For(id); err != nil {
		return nil, err
	}
	s, err := a.cfg.Control.Get(ctx, id)
	if err != nil {
		return nil, err
	}
	return a.FileSpeechReport(ctx, s, report.Report{User: in.Body.User, Reason: in.Body.Reason, Note: in.Body.Note, Danger: in.Body.Danger}, in.Pass)
}

func (a *routes) reportHost(ctx context.Context, in *hostReportCall) (*api.BodyOf[api.Report], error) {
	h, ok := FindHost(ctx, a.Router, in.User)
	if !ok {
		return nil, fmt.Errorf("host: %w", people.ErrUnknown)
	}
	r := in.Body.Report(report.HostPage)
	r.User, r.Name, r.Host, r.HostName = h.Person.User, h.Person.Name, h.Person.User, h.Person.Name
	return a.FileNotice(ctx, nil, r)
}
