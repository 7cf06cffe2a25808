package attendance

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/room"
	"rotunda/node/feature/attendance/ledger"
)

// routes serves the feature's part of the API.
type routes struct {
	*api.Router
	service *Service
}

type (
	attendanceCall struct {
		Room   string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Limit  int    `query:"limit" minimum:"1" maximum:"1000" default:"1000" example:"100" doc:"The maximum number of users in the response."`
		Cursor string `query:"cursor" maxLength:"128" example:"" doc:"The nextCursor of the previous page."`
	}
	attendanceBody struct {
		Attendees  []attendanceEntry `json:"attendees" nullable:"false" doc:"The signed-in users who listened or spoke, sorted by user ID."`
		Total      int               `json:"total" example:"24" doc:"The number of users on all pages."`
		Truncated  bool              `json:"truncated" example:"false" doc:"Whether users are missing because more than 10,000 attended."`
		Ready      bool              `json:"ready" example:"true" doc:"Whether the event attendance_ready has occurred. Until then, the last seconds of the room may be missing."`
		Expires    time.Time         `json:"expires" example:"2026-12-23T13:00:00Z" doc:"When the report expires."`
		NextCursor string            `json:"nextCursor,omitempty" doc:"The cursor for the next page. Omitted on the last page."`
	}
	attendanceEntry struct {
		User     rotunda.UserID `json:"user" example:"u18" doc:"The user's ID."`
		Name     string         `json:"name" example:"Alan" doc:"The user's display name at the time. May be empty."`
		JoinedAt time.Time      `json:"joinedAt" example:"2026-11-23T12:01:00Z" doc:"When the user first connected."`
		LeftAt   time.Time      `json:"leftAt" example:"2026-11-23T13:00:00Z" doc:"When the user last disconnected, or the room ended."`
		Seconds  int64          `json:"seconds" example:"3480" doc:"How long the user was connected. Time on several devices at once counts once."`
	}
)

func (a *routes) register() {
	const tag, root = "Rooms", "/v1/rooms/{room}/attendance"
	refusals := []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable}
	api.Register(a, api.Operation{
		ID: "getAttendance", Method: http.MethodGet, Path: root, Tag: tag, Summary: "Get a room's attendance",
		About: "Lists the signed-in users who attended an ended room that was created with attendance. Guests are not listed. The " +
			"event attendance_ready announces the report. Requires the token of the room's first host, or the scope room:manage.",
		NeedsToken: true, Consistency: api.Strict, Errors: refusals,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, a.getAttendance)
	api.Register(a, api.Operation{
		ID: "getAttendanceCSV", Method: http.MethodGet, Path: root + ".csv", Tag: tag, Summary: "Download a room's attendance",
		About: "Returns all pages of getAttendance as one CSV file, in UTF-8 with a byte order mark. An apostrophe precedes any text " +
			"that a spreadsheet would read as a formula.",
		NeedsToken: true, Consistency: api.Strict, Errors: refusals,
		Responses: map[int]api.Content{http.StatusOK: {Description: "The report.", Types: []string{"text/csv"}}},
		Edge:      api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, a.getAttendanceCSV)
}

// attendanceReport returns a room and its report, if the caller may read it.
func (a *routes) attendanceReport(ctx context.Context, id rotunda.RoomID) (*room.State, Report, error) {
	c := api.ClaimsOf(ctx)
	actor, s, err := a.RoomActor(ctx, c, id)
	switch {
	case err != nil:
	case !s.Erased.At.IsZero():
		err = api.ErrErased
	case s.KeepsAttendance() && !c.Manages(id) && !s.OwnsAttendance(actor):
		err = fmt.Errorf("only the room's first host and its back end can read attendance: %w", room.ErrForbidden)
	default:
		report, err := a.service.Report(ctx, s)
		return s, report, err
	}
	return nil, Report{}, err
}

func (a *routes) getAttendance(ctx context.Context, in *attendanceCall) (*api.PageOf[attendanceBody], error) {
	s, report, err := a.attendanceReport(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return nil, err
	}
	some, next, err := api.Page(report.Attendees, func(u ledger.Attendee) api.Place { return api.Place{ID: string(u.User)} }, in.Cursor, in.Limit)
	if err != nil {
		return nil, err
	}
	body := attendanceBody{
		Attendees: []attendanceEntry{}, Total: len(report.Attendees), Truncated: report.Truncated, Ready: s.Attendance.Ready,
		Expires: report.Expires, NextCursor: next,
	}
	for _, u := range some {
		body.Attendees = append(body.Attendees, attendanceEntryOf(u))
	}
	return &api.PageOf[attendanceBody]{Link: api.NextLink("/v1/rooms/"+in.Room+"/attendance", nil, in.Limit, next), Body: body}, nil
}

func attendanceEntryOf(u ledger.Attendee) attendanceEntry {
	return attendanceEntry{User: u.User, Name: u.Name, JoinedAt: time.Unix(u.First, 0).UTC(), LeftAt: time.Unix(u.Last, 0).UTC(), Seconds: u.Seconds}
}

func (a *routes) getAttendanceCSV(ctx context.Context, in *api.RoomCall) (*api.CSV, error) {
	s, report, err := a.attendanceReport(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return nil, err
	}
	records := [][]string{{"user", "name", "joinedAt", "leftAt", "seconds"}}
	for _, u := range report.Attendees {
		e := attendanceEntryOf(u)
		records = append(records, []string{
			string(e.User), e.Name, e.JoinedAt.Format(time.RFC3339), e.LeftAt.Format(time.RFC3339), strconv.FormatInt(e.Seconds, 10),
		})
	}
	return api.CSVFile("attendance-"+string(s.ID), records), nil
}
