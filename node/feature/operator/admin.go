package operator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/budget"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/node/internal/httpserver"
)

// adminBody is the union of the request bodies on the admin port.
type adminBody struct {
	Answer string `json:"answer"`
	Reason string `json:"reason"`
}

// missingError is [people.ErrUnknown] with a message for a terminal.
type missingError string

func (e missingError) Error() string { return string(e) }
func (missingError) Unwrap() error   { return people.ErrUnknown }

// describeMissing replaces the message of [people.ErrUnknown] with text. It returns other errors unchanged.
func describeMissing(err error, text string) error {
	if errors.Is(err, people.ErrUnknown) {
		return missingError(text)
	}
	return err
}

// adminRoutes returns the feature's routes on the admin port. Lists are plain JSON arrays and errors are
// {"error": "…"}, like everything else on that port.
func (a *routes) adminRoutes() map[string]http.HandlerFunc {
	all := map[string]http.HandlerFunc{}
	handle := func(pattern string, do func(context.Context, *http.Request, adminBody) (any, error)) {
		all[pattern] = a.host.OnceStarted(api.Identified(a.serveAdmin(do)).ServeHTTP)
	}
	handle("GET /v1/problems", func(ctx context.Context, _ *http.Request, _ adminBody) (any, error) { return a.collector.problems(ctx) })
	handle("GET /v1/moderation/reports", func(ctx context.Context, r *http.Request, _ adminBody) (any, error) {
		reports, err := a.reports(ctx, r.URL.Query().Get("state") != "answered")
		return a.queued(ctx, reports), err
	})
	handle("POST /v1/moderation/reports/{report}/answer", func(ctx context.Context, r *http.Request, b adminBody) (any, error) {
		id := r.PathValue("report")
		report, err := a.answer(ctx, strings.ToUpper(id), b.Answer)
		return report, describeMissing(err, "report "+id+" does not exist")
	})
	handle("GET /v1/moderation/bans", func(ctx context.Context, _ *http.Request, _ adminBody) (any, error) {
		return a.bansOf(ctx, a.cfg.People.Bans()), nil
	})
	handle("PUT /v1/moderation/bans/{user}", func(ctx context.Context, r *http.Request, b adminBody) (any, error) {
		user := rotunda.UserID(r.PathValue("user"))
		if err := user.Valid(); err != nil {
			return nil, fmt.Errorf("%w: %v", room.ErrInvalid, err)
		}
		err := a.ban(ctx, user, b.Reason)
		return map[string]any{"user": user, "name": a.names(ctx, user).of(user), "banned": true}, err
	})
	handle("DELETE /v1/moderation/bans/{user}", func(ctx context.Context, r *http.Request, _ adminBody) (any, error) {
		user := rotunda.UserID(r.PathValue("user"))
		err := describeMissing(a.unban(ctx, user), string(user)+" is not banned")
		return map[string]any{"user": user, "name": a.names(ctx, user).of(user), "banned": false}, err
	})
	handle("POST /v1/moderation/rooms/{room}/end", func(ctx context.Context, r *http.Request, b adminBody) (any, error) {
		id := rotunda.RoomID(r.PathValue("room"))
		before, _ := a.cfg.Control.Find(ctx, id)
		already := before.State == room.Ended || a.cfg.Control.EndPending(id)
		err := a.endRoom(ctx, id, b.Reason)
		return map[string]any{"room": id, "state": room.Ended, "pending": a.cfg.Control.EndPending(id), "alreadyEnded": already}, err
	})
	handle("POST /v1/moderation/rooms/{room}/takedown", func(ctx context.Context, r *http.Request, b adminBody) (any, error) {
		id := rotunda.RoomID(r.PathValue("room"))
		return map[string]any{"room": id}, a.takeDown(ctx, id, b.Reason)
	})
	handle("GET /v1/moderation/budgets", func(context.Context, *http.Request, adminBody) (any, error) { return a.cfg.Ledger.Spent(), nil })
	handle("DELETE /v1/moderation/budgets/{budget}", func(ctx context.Context, r *http.Request, _ adminBody) (any, error) {
		name := budget.Name(r.PathValue("budget"))
		err := a.resetBudget(ctx, name)
		return a.cfg.Ledger.Status(name), err
	})
	handle("GET /v1/moderation/audit", func(_ context.Context, r *http.Request, _ adminBody) (any, error) {
		q := r.URL.Query()
		entries := a.auditEntries(auditCall{By: q.Get("by"), Room: q.Get("room"), User: q.Get("user")})
		if limit, err := strconv.Atoi(q.Get("limit")); err == nil && limit > 0 {
			entries = entries[:min(len(entries), limit)]
		}
		return entries, nil
	})
	return all
}

func (a *routes) serveAdmin(do func(context.Context, *http.Request, adminBody) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var in adminBody
		var out any
		err := json.NewDecoder(io.LimitReader(r.Body, api.BodyMax)).Decode(&in)
		if err == nil || errors.Is(err, io.EOF) {
			out, err = do(api.AdminContext(r), r, in)
		} else {
			err = fmt.Errorf("%w: body: %v", room.ErrInvalid, err)
		}
		if err == nil {
			httpserver.JSON(w, http.StatusOK, out)
			return
		}
		status, text := a.AdminError(err)
		if errors.As(err, new(missingError)) {
			text = err.Error()
		}
		httpserver.Error(w, status, errors.New(text))
	}
}
