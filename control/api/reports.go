package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/live"
	"rotunda/control/report"
	"rotunda/control/room"
)

// NoticeBody is the request body of a report about published content.
type NoticeBody struct {
	Reason string `json:"reason" minLength:"1" maxLength:"1120" example:"Harassment" doc:"A single line of 1 to 280 characters."`
	Note   string `json:"note,omitempty" maxLength:"8000" example:"From minute 12." doc:"At most 2,000 characters. Line breaks are allowed."`
	Danger bool   `json:"danger,omitempty" example:"false" doc:"Someone is in danger. The operator is alerted at once."`
}

// Report is exported for the document, which leaves out what it embeds otherwise.
type Report struct {
	ID     string         `json:"id" example:"4PT7VJ2X" doc:"The report's id."`
	At     time.Time      `json:"at" example:"2026-11-23T12:07:00Z" doc:"The time of the event."`
	Room   rotunda.RoomID `json:"room" example:"k3v9q7m2x4ab" doc:"The room, which may have ended. Empty if a host's page was reported."`
	User   rotunda.UserID `json:"user,omitempty" example:"g_7h2k9m4p" doc:"The reported user. Omitted if the room was reported."`
	Reason string         `json:"reason" example:"Harassment" doc:"The reason."`
	Note   string         `json:"note,omitempty" example:"For ten minutes now." doc:"Additional details."`
	Open   bool           `json:"open" example:"false" doc:"Whether the report is still unanswered."`
	Answer string         `json:"answer,omitempty" example:"Banned. Thank you." doc:"The operator's answer."`
	Closed *time.Time     `json:"closedAt,omitempty" doc:"When the report was answered."`

	Subject report.Subject `json:"subject,omitempty" enum:"replay,host" example:"replay" doc:"Set if a replay or a host's page was reported."`
	Danger  bool           `json:"danger,omitempty" example:"false" doc:"Whether the reporter said that someone is in danger."`
}

// ReportOf is a report as its reporter sees it.
func ReportOf(r report.Report) Report {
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

// Report returns the report that b describes.
func (b NoticeBody) Report(subject report.Subject) report.Report {
	return report.Report{Subject: subject, Reason: b.Reason, Note: b.Note, Danger: b.Danger}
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
func (a *Router) FileNotice(ctx context.Context, s *room.State, r report.Report) (*BodyOf[Report], error) {
	c, ok := OptionalClaims(ctx)
	limiter, caller := a.limits.Reports, "user "+string(c.User)
	if !ok {
		limiter, caller = a.limits.notices, AddressOf(ctx)
	}
	if err := a.Allow(limiter, caller); err != nil {
		return nil, err
	}
	if !ok { // 16 bits of the address's keyed hash are enough for a limit, and too few to identify the reporter
		sum := a.keys.Load().derivedSigner().Digest("reporter", caller)
		c.User = rotunda.UserID(fmt.Sprintf("%s%x", report.TokenlessPrefix, sum[:2]))
	}
	ctx, err := a.Meter(context.WithValue(ctx, claimsKey{}, c), Reserved, c, "")
	if err != nil {
		return nil, err
	}
	return a.FileReport(ctx, s, r)
}

// ReportOperation completes an operation that calls FileReport, with the limits that all reports share.
func (a *Router) ReportOperation(op Operation) Operation {
	op.Method, op.NeedsToken, op.Status, op.Errors = http.MethodPost, true, http.StatusCreated, WriteErrors
	op.Storage, op.Rate = Reserved, a.limits.Reports
	return op
}

// FileReport sends the caller's report about a room to the operator. r holds its subject, reason and note.
func (a *Router) FileReport(ctx context.Context, s *room.State, r report.Report) (*BodyOf[Report], error) {
	return a.fileReport(ctx, s, r, false)
}

// FileSpeechReport is like FileReport, but its evidence can include audio if the caller may listen. pass is as for MayListen.
func (a *Router) FileSpeechReport(ctx context.Context, s *room.State, r report.Report, pass string) (*BodyOf[Report], error) {
	c := ClaimsOf(ctx)
	err := a.MayListen(s, c, pass)
	if errors.Is(err, room.ErrEnded) && (!s.Locked() || c.User == s.Host || s.Role(c.User).OnStage()) { // a report may follow the end
		err = s.CheckRaid(c.User, c.GuestCreated(), time.Time{})
	}
	return a.fileReport(ctx, s, r, err == nil)
}

func (a *Router) fileReport(ctx context.Context, s *room.State, r report.Report, audible bool) (_ *BodyOf[Report], err error) {
	c := ClaimsOf(ctx)
	if r.By = c.User; s == nil {
		r.ByName = c.Name
	} else {
		r = a.withRoom(ctx, s, r)
	}
	if r, err = a.cfg.People.Reports.File(ctx, r); err != nil {
		return nil, err
	}
	if keep := a.offers.Evidence.Keep; keep != nil {
		keep(ctx, s, r, audible)
	}
	return &BodyOf[Report]{Body: ReportOf(r)}, nil
}

// withRoom adds the room, and who is responsible for it, to the caller's report.
func (a *Router) withRoom(ctx context.Context, s *room.State, r report.Report) report.Report {
	text := s.Text()
	encoded, _ := json.Marshal(text) // strings always encode
	digest := a.keys.Load().derivedSigner().Digest("reported text", string(s.ID)+string(encoded))
	r.Room, r.Host, r.Seq, r.Digest = s.ID, s.Host, s.Seq, fmt.Sprintf("%x", digest[:8])
	owner, ownerName := s.Responsible()
	if owner == s.Host || r.User != "" {
		owner, ownerName = "", ""
	}
	if r.Owner = owner; !s.ID.Fenced() { // reports are stored in every region, so they must not copy a restricted room's content
		r.Title, r.HostName, r.OwnerName = text.Title, s.NameOf(s.Host), ownerName
		r.ByName, r.Name = ClaimsOf(ctx).Name, cmp.Or(r.Name, a.nameInRoom(ctx, s, r.User))
	}
	return r
}

// rosterLookupTimeout limits the search for a reported listener's name.
const rosterLookupTimeout = time.Second

// nameInRoom returns the name under which a user takes part in a room, or "" if it is unknown.
func (a *Router) nameInRoom(ctx context.Context, s *room.State, u rotunda.UserID) string {
	if name := s.NameOf(u); name != "" || u == "" { // the user may have changed their profile since
		return name
	}
	if p, _ := a.ProfileOf(ctx, u); p.Name != "" || a.cfg.Presence == nil || s.Phase != room.Live {
		return p.Name
	}
	ctx, cancel := context.WithTimeout(ctx, rosterLookupTimeout)
	defer cancel()
	listeners, _ := a.cfg.Presence.Roster(ctx, s.ID, live.RosterQuery{After: previousID(u), Limit: 1}) // after an error, the report has no name
	if len(listeners.People) == 0 || listeners.People[0].User != u {
		return ""
	}
	return listeners.People[0].Name
}

// previousID returns the valid user ID that sorts immediately before u, or "" if there is none.
func previousID(u rotunda.UserID) rotunda.UserID {
	const alphabet, longest = "-.0123456789:ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz", 64
	prefix, i := u[:len(u)-1], strings.IndexByte(alphabet, u[len(u)-1])
	if i <= 0 {
		return prefix
	}
	return prefix + rotunda.UserID(alphabet[i-1:i]+strings.Repeat("z", max(0, longest-len(u))))
}
