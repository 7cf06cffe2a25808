package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/control/report"
	"rotunda/control/room"
)

// ReplacedAnswer is an answer that a later one has replaced.
type ReplacedAnswer struct {
	Answer string         `json:"answer" example:"Banned. Thank you." doc:"The text of the answer."`
	By     rotunda.UserID `json:"by" example:"olga" doc:"The operator who gave it, or admin-port."`
	ByName string         `json:"byName,omitempty" example:"Olga" doc:"That operator's name, if known."`
}

// answeredError is a [room.ErrConflict] that describes the answer which the caller has not seen.
type answeredError struct{ by, answer string }

func (e answeredError) Error() string {
	if e.answer == "" {
		return e.by + " has closed this report in the meantime, without a message"
	}
	return fmt.Sprintf("%s has answered this report in the meantime: “%s”", e.by, e.answer)
}

func (answeredError) Unwrap() error { return room.ErrConflict }

// AdminAnswer closes a report.
var AdminAnswer = actions.Declare("POST /v1/moderation/reports/{report}/answer", (*routes).answerReport, api.Operation{
	ID: "answerReport", Method: http.MethodPost, Path: "/reports/{report}/ack", Summary: "Answer a report", Audit: api.AuditChange,
	About: "The reporter can read the answer. A new answer replaces the previous one, which the response has in replaced. " +
		"With expect, the request fails with 409 if another answer has been given in the meantime.",
	Errors: append([]int{http.StatusNotFound}, api.WriteErrors...),
})

func (a *routes) answerReport(ctx context.Context, in *AckCall) (QueuedReport, error) {
	id := strings.ToUpper(in.Report)
	b := cmp.Or(in.Body, &AckBody{})
	expected, err := time.Parse(time.RFC3339, b.Expect) // zero for an open report
	if err != nil && b.Expect != "" && b.Expect != "open" {
		return QueuedReport{}, fmt.Errorf("expect: %w: must be open or the closedAt of an answer", room.ErrInvalid)
	}
	var before report.Report
	r, err := a.cfg.People.Reports.Answer(ctx, api.ClaimsOf(ctx).User, id, b.Answer, func(stored report.Report) error {
		before = stored
		if b.Expect != "" && !stored.Open() && !stored.Closed.Equal(expected) {
			return room.ErrConflict
		}
		return nil
	})
	if errors.Is(err, room.ErrConflict) {
		err = answeredError{cmp.Or(a.nameOf(ctx, before.AnsweredBy), "Another operator"), before.Answer}
	}
	if err := a.Audited(ctx, audit.Entry{Target: id, Room: r.Room, User: r.User, UserName: r.Name, Detail: b.Answer}, err); err != nil {
		return QueuedReport{}, describeMissing(err, "report "+in.Report+" does not exist")
	}
	all, _ := a.cfg.People.Reports.All(ctx) // the context is optional
	out := a.queued(ctx, all, []*report.Report{&r})[0]
	if !before.Open() {
		out.Replaced = &ReplacedAnswer{Answer: before.Answer, By: before.AnsweredBy, ByName: a.nameOf(ctx, before.AnsweredBy)}
	}
	return out, nil
}
