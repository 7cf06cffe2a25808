package operator

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"strings"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/budget"
	"rotunda/control/people"
	"rotunda/control/report"
	"rotunda/control/room"
	"rotunda/internal/problem"
	"rotunda/node/ops/admin"
)

// The routes of the moderation commands on the admin port.
var (
	AdminProblems    = declare[admin.None, map[rotunda.NodeID][]problem.Problem]("GET /v1/problems")
	AdminReports     = declare[ReportsQuery, []QueuedReport]("GET /v1/moderation/reports")
	AdminAnswer      = declare[AnswerRequest, QueuedReport]("POST /v1/moderation/reports/{report}/answer")
	AdminBans        = declare[admin.None, []Ban]("GET /v1/moderation/bans")
	AdminBan         = declare[ReasonRequest, BanResult]("PUT /v1/moderation/bans/{user}")
	AdminUnban       = declare[admin.None, BanResult]("DELETE /v1/moderation/bans/{user}")
	AdminUsers       = declare[UsersQuery, []KnownUser]("GET /v1/moderation/users")
	AdminDeleteUser  = declare[admin.None, KnownUser]("DELETE /v1/moderation/users/{user}")
	AdminEndRoom     = declare[ReasonRequest, EndResult]("POST /v1/moderation/rooms/{room}/end")
	AdminTakeDown    = declare[ReasonRequest, TakedownResult]("POST /v1/moderation/rooms/{room}/takedown")
	AdminRoomStats   = declare[admin.None, RoomStats]("GET /v1/moderation/rooms/{room}/stats")
	AdminBudgets     = declare[admin.None, []budget.Status]("GET /v1/moderation/budgets")
	AdminResetBudget = declare[admin.None, budget.Status]("DELETE /v1/moderation/budgets/{budget}")
	AdminAudit       = declare[AuditQuery, []AuditEntry]("GET /v1/moderation/audit")
)

func declare[In, Out any](pattern string) admin.Route[In, Out] {
	return admin.Declare[In, Out](admin.Spec{Pattern: pattern, NeedsStart: true, BodyMax: api.BodyMax, BodyOptional: true})
}

// The requests and responses of those routes.
type (
	ReportsQuery struct {
		State string `query:"state"` // "answered"; any other value selects the open reports
	}
	AuditQuery struct {
		By    string `query:"by"`
		Room  string `query:"room"`
		User  string `query:"user"`
		Limit string `query:"limit"` // a positive number; any other value means no limit
	}
	UsersQuery struct {
		Search string `query:"q"` // a user ID, or a part of a name
	}
	AnswerRequest struct {
		Answer string `json:"answer"`
	}
	ReasonRequest struct {
		Reason string `json:"reason"`
	}
	BanResult struct {
		Banned bool           `json:"banned"`
		Name   string         `json:"name"`
		User   rotunda.UserID `json:"user"`
	}
	EndResult struct {
		AlreadyEnded bool           `json:"alreadyEnded"`
		Pending      bool           `json:"pending"` // the control log does not have the decision yet
		Room         rotunda.RoomID `json:"room"`
		State        room.Phase     `json:"state"`
	}
	TakedownResult struct {
		Room rotunda.RoomID `json:"room"`
	}
)

// missingError is [people.ErrUnknown] with a message that names what is missing.
type missingError string

func (e missingError) Error() string { return string(e) }
func (missingError) Unwrap() error   { return people.ErrUnknown }

// describeMissing replaces the message of [people.ErrUnknown] or [report.ErrUnknown] with text. It returns other errors unchanged.
func describeMissing(err error, text string) error {
	if errors.Is(err, people.ErrUnknown) || errors.Is(err, report.ErrUnknown) {
		return missingError(text)
	}
	return err
}

func (a *routes) adminHandlers() []admin.Handler {
	all := []admin.Handler{
		AdminProblems.Handle(func(r *http.Request, _ admin.None) (map[rotunda.NodeID][]problem.Problem, error) {
			return a.collector.problems(r.Context())
		}),
		AdminReports.Handle(func(r *http.Request, q ReportsQuery) ([]QueuedReport, error) {
			all, err := a.cfg.People.Reports.All(r.Context())
			return a.queued(r.Context(), all, withState(all, q.State != "answered")), err
		}),
		AdminAnswer.Handle(func(r *http.Request, in AnswerRequest) (QueuedReport, error) {
			id := r.PathValue("report")
			report, err := a.answer(r.Context(), strings.ToUpper(id), ackBody{Answer: in.Answer})
			return report, describeMissing(err, "report "+id+" does not exist")
		}),
		AdminBans.Handle(func(r *http.Request, _ admin.None) ([]Ban, error) {
			return a.bansOf(r.Context(), a.cfg.People.Bans("", math.MaxInt)), nil
		}),
		AdminBan.Handle(func(r *http.Request, in ReasonRequest) (BanResult, error) {
			user := rotunda.UserID(r.PathValue("user"))
			if err := user.Valid(); err != nil {
				return BanResult{}, fmt.Errorf("%w: %v", room.ErrInvalid, err)
			}
			err := a.ban(r.Context(), user, in.Reason, "")
			return BanResult{User: user, Name: a.nameOf(r.Context(), user), Banned: true}, err
		}),
		AdminUnban.Handle(func(r *http.Request, _ admin.None) (BanResult, error) {
			user := rotunda.UserID(r.PathValue("user"))
			err := a.unban(r.Context(), user)
			return BanResult{User: user, Name: a.nameOf(r.Context(), user)}, err
		}),
		AdminEndRoom.Handle(func(r *http.Request, in ReasonRequest) (EndResult, error) {
			id := rotunda.RoomID(r.PathValue("room"))
			before, _ := a.cfg.Control.Directory.Find(r.Context(), id)
			already := before.State == room.Ended || a.cfg.Control.EndPending(id)
			err := a.endRoom(r.Context(), id, in.Reason)
			return EndResult{Room: id, State: room.Ended, Pending: a.cfg.Control.EndPending(id), AlreadyEnded: already}, err
		}),
		AdminTakeDown.Handle(func(r *http.Request, in ReasonRequest) (TakedownResult, error) {
			id := rotunda.RoomID(r.PathValue("room"))
			return TakedownResult{Room: id}, a.takeDown(r.Context(), id, in.Reason)
		}),
		AdminRoomStats.Handle(func(r *http.Request, _ admin.None) (RoomStats, error) {
			return a.roomStats(r.Context(), rotunda.RoomID(r.PathValue("room")))
		}),
		AdminBudgets.Handle(func(*http.Request, admin.None) ([]budget.Status, error) { return a.cfg.Ledger.Spent(), nil }),
		AdminResetBudget.Handle(func(r *http.Request, _ admin.None) (budget.Status, error) {
			name := budget.Name(r.PathValue("budget"))
			err := a.resetBudget(r.Context(), name)
			return a.cfg.Ledger.Status(name), err
		}),
		AdminAudit.Handle(func(_ *http.Request, q AuditQuery) ([]AuditEntry, error) {
			limit, _ := strconv.Atoi(q.Limit) // 0 after an error, which means no limit
			return a.auditEntries(auditCall{By: q.By, Room: q.Room, User: q.User}, limit), nil
		}),
	}
	all = append(all, a.userHandlers()...)
	for i := range all {
		all[i].Serve = a.asOperator(all[i].Serve)
	}
	return all
}

func (a *routes) userHandlers() []admin.Handler {
	return []admin.Handler{
		AdminUsers.Handle(func(r *http.Request, q UsersQuery) ([]KnownUser, error) {
			return a.findUsers(r.Context(), strings.TrimSpace(q.Search)).Users, nil
		}),
		AdminDeleteUser.Handle(func(r *http.Request, _ admin.None) (KnownUser, error) {
			user := rotunda.UserID(r.PathValue("user"))
			if err := user.Valid(); err != nil {
				return KnownUser{}, fmt.Errorf("%w: %v", room.ErrInvalid, err)
			}
			known := KnownUser{User: user, Name: a.nameOf(r.Context(), user), Banned: a.cfg.People.Banned(user)}
			return known, a.deleteUser(r.Context(), user)
		}),
	}
}

// asOperator lets next use the code of the operator API. It provides a request ID and an operator's claims, and converts that API's errors.
func (a *routes) asOperator(next admin.Serve) admin.Serve {
	return func(w http.ResponseWriter, r *http.Request) (err error) {
		api.Identified(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			err = next(w, r.WithContext(api.AdminContext(r)))
		})).ServeHTTP(w, r)
		if err == nil {
			return nil
		}
		if admin.HasStatus(err, http.StatusBadRequest) { // the request could not be decoded
			err = fmt.Errorf("%w: body: %v", room.ErrInvalid, err)
		}
		status, text := a.AdminError(err)
		if errors.As(err, new(missingError)) {
			text = err.Error()
		}
		return &admin.Error{Status: status, Text: text}
	}
}
