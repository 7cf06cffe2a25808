package api

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/feature/attendance"
	"rotunda/node/feature/attendance/ledger"
)

var errAttendanceUpgrading = errors.New("attendance needs every node of the mesh to run a version that supports it")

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
	csvAnswer struct {
		Type        string `header:"Content-Type" example:"text/csv; charset=utf-8" doc:"The media type."`
		Disposition string `header:"Content-Disposition" example:"attachment; filename=\"attendance-k3v9q7m2x4ab.csv\"" doc:"The file name."`
		Body        []byte
	}
)

func (a *API) registerAttendance() {
	const tag, root = "Rooms", "/v1/rooms/{room}/attendance"
	refusals := []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable}
	register(a, operation{
		id: "getAttendance", method: http.MethodGet, path: root, tag: tag, summary: "Get a room's attendance",
		about: "Lists the signed-in users who attended an ended room that was created with attendance. Guests are not listed. The " +
			"event attendance_ready announces the report. Requires the token of the room's first host, or the scope room:manage.",
		user: true, errors: refusals,
	}, a.getAttendance)
	register(a, operation{
		id: "getAttendanceCSV", method: http.MethodGet, path: root + ".csv", tag: tag, summary: "Download a room's attendance",
		about: "Returns all pages of getAttendance as one CSV file, in UTF-8 with a byte order mark. An apostrophe precedes any text " +
			"that a spreadsheet would read as a formula.",
		user: true, errors: refusals,
		more: map[string]*huma.Response{"200": {
			Description: "The report.", Content: map[string]*huma.MediaType{"text/csv": {Schema: &huma.Schema{Type: huma.TypeString}}},
		}},
	}, a.getAttendanceCSV)
}

// attendanceReport returns a room and its report, if the caller may read it.
func (a *API) attendanceReport(ctx context.Context, id rotunda.RoomID) (*room.State, attendance.Report, error) {
	c := claimsOf(ctx)
	actor, s, err := a.actor(ctx, c, id)
	if err == nil && s.KeepsAttendance() && !s.Attendance.Ready { // the caller may have learned of the end through another node
		s, err = a.cfg.Control.Newest(ctx, id)
	}
	switch {
	case err != nil:
	case !s.Erased.At.IsZero():
		err = errErased
	case s.KeepsAttendance() && !c.Manages(id) && !s.OwnsAttendance(actor):
		err = fmt.Errorf("only the room's first host and its back end can read attendance: %w", room.ErrForbidden)
	case a.cfg.Attendance == nil:
		err = attendance.ErrNotKept
	default:
		report, err := a.cfg.Attendance.Report(ctx, s)
		return s, report, err
	}
	return nil, attendance.Report{}, err
}

func (a *API) getAttendance(ctx context.Context, in *attendanceCall) (*pageOf[attendanceBody], error) {
	s, report, err := a.attendanceReport(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return nil, err
	}
	some, next, err := page(report.Attendees, func(u ledger.Attendee) place { return place{id: string(u.User)} }, in.Cursor, in.Limit)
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
	return &pageOf[attendanceBody]{Link: nextLink("/v1/rooms/"+in.Room+"/attendance", nil, in.Limit, next), Body: body}, nil
}

func attendanceEntryOf(u ledger.Attendee) attendanceEntry {
	return attendanceEntry{User: u.User, Name: u.Name, JoinedAt: time.Unix(u.First, 0).UTC(), LeftAt: time.Unix(u.Last, 0).UTC(), Seconds: u.Seconds}
}

func (a *API) getAttendanceCSV(ctx context.Context, in *roomCall) (*csvAnswer, error) {
	s, report, err := a.attendanceReport(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return nil, err
	}
	records := [][]string{{"user", "name", "joinedAt", "leftAt", "seconds"}}
	for _, u := range report.Attendees {
		e := attendanceEntryOf(u)
		records = append(records, []string{
			spreadsheetText(string(e.User)), spreadsheetText(e.Name), e.JoinedAt.Format(time.RFC3339), e.LeftAt.Format(time.RFC3339), strconv.FormatInt(e.Seconds, 10),
		})
	}
	file := bytes.NewBufferString("\ufeff") // without a byte order mark, Excel does not read the file as UTF-8
	w := csv.NewWriter(file)
	w.UseCRLF = true
	if err := w.WriteAll(records); err != nil {
		return nil, err
	}
	return &csvAnswer{Type: "text/csv; charset=utf-8", Disposition: `attachment; filename="attendance-` + string(s.ID) + `.csv"`, Body: file.Bytes()}, nil
}

// spreadsheetText returns s with an apostrophe before each character that could start a formula. A cell can begin at the
// start of s, and also after a semicolon or a tab, because spreadsheets use those as separators in many locales.
func spreadsheetText(s string) string {
	var b strings.Builder
	start := true
	for _, r := range s {
		if start && strings.ContainsRune("=+-@＝＋－＠", r) {
			b.WriteByte('\'')
		}
		b.WriteRune(r)
		start = strings.ContainsRune(";\t\r\n", r) || start && (r == ' ' || r == '"')
	}
	return b.String()
}
