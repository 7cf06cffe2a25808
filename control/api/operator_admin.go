package api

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
	"rotunda/control/auth/token"
	"rotunda/control/people"
	"rotunda/control/room"
)

// AdminUser is the user ID under which bans and answers are stored if they come through the admin port.
const AdminUser rotunda.UserID = "admin-port"

// adminKey is the context key of the caller's address in a request to the admin port.
type adminKey struct{}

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

// AdminHandler serves the moderation commands under /v1/moderation. It does not authenticate its callers, so it is only
// for the admin port. Lists are plain JSON arrays and errors are {"error": "…"}, like everything else on that port.
func (a *API) AdminHandler() http.Handler {
	mux := http.NewServeMux()
	handle := func(pattern string, do func(context.Context, *http.Request, adminBody) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { serveAdmin(w, r, do) })
	}
	handle("GET /v1/moderation/reports", func(_ context.Context, r *http.Request, _ adminBody) (any, error) {
		return a.queued(a.reports(r.URL.Query().Get("state") != "answered")), nil
	})
	handle("POST /v1/moderation/reports/{report}/answer", func(ctx context.Context, r *http.Request, b adminBody) (any, error) {
		id := r.PathValue("report")
		report, err := a.answer(ctx, strings.ToUpper(id), b.Answer)
		return report, describeMissing(err, "report "+id+" does not exist")
	})
	handle("GET /v1/moderation/bans", func(context.Context, *http.Request, adminBody) (any, error) {
		return a.bansOf(a.cfg.People.Bans()), nil
	})
	handle("PUT /v1/moderation/bans/{user}", func(ctx context.Context, r *http.Request, b adminBody) (any, error) {
		user := rotunda.UserID(r.PathValue("user"))
		if err := user.Valid(); err != nil {
			return nil, fmt.Errorf("%w: %v", room.ErrInvalid, err)
		}
		err := a.ban(ctx, user, b.Reason)
		return map[string]any{"user": user, "name": a.names().of(user), "banned": true}, err
	})
	handle("DELETE /v1/moderation/bans/{user}", func(ctx context.Context, r *http.Request, _ adminBody) (any, error) {
		user := rotunda.UserID(r.PathValue("user"))
		err := describeMissing(a.unban(ctx, user), string(user)+" is not banned")
		return map[string]any{"user": user, "name": a.names().of(user), "banned": false}, err
	})
	handle("POST /v1/moderation/rooms/{room}/end", func(ctx context.Context, r *http.Request, b adminBody) (any, error) {
		id := rotunda.RoomID(r.PathValue("room"))
		before, _ := a.cfg.Control.Room(id)
		already := before.State == room.Ended || a.cfg.Control.EndPending(id)
		err := a.endRoom(ctx, id, b.Reason)
		return map[string]any{"room": id, "state": room.Ended, "pending": a.cfg.Control.EndPending(id), "alreadyEnded": already}, err
	})
	handle("GET /v1/moderation/audit", func(_ context.Context, r *http.Request, _ adminBody) (any, error) {
		q := r.URL.Query()
		entries := a.auditEntries(auditCall{By: q.Get("by"), Room: q.Get("room"), User: q.Get("user")})
		if limit, err := strconv.Atoi(q.Get("limit")); err == nil && limit > 0 {
			entries = entries[:min(len(entries), limit)]
		}
		return entries, nil
	})
	return Identified(mux)
}

func serveAdmin(w http.ResponseWriter, r *http.Request, do func(context.Context, *http.Request, adminBody) (any, error)) {
	ctx := context.WithValue(r.Context(), claimsKey{}, token.Claims{User: AdminUser, Operator: true})
	ctx = context.WithValue(ctx, adminKey{}, remoteAddress(r).String())
	var in adminBody
	var out any
	err := json.NewDecoder(io.LimitReader(r.Body, bodyMax)).Decode(&in)
	if err == nil || errors.Is(err, io.EOF) {
		out, err = do(ctx, r, in)
	} else {
		err = fmt.Errorf("%w: body: %v", room.ErrInvalid, err)
	}
	status := http.StatusOK
	if err != nil {
		p, known := problemOf(err)
		text := p.Error()
		switch {
		case !known, errors.As(err, new(missingError)):
			text = err.Error()
		case len(p.Edges) > 0:
			text = fmt.Sprintf("the room is restricted to the regions %v: use the admin address of a node there, such as %s", p.Regions, p.Edges[0].Node)
		}
		status, out = p.Status, map[string]string{"error": text}
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(out) // fails only if the client has disconnected
}
