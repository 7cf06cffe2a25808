package api

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/audit"
	"rotunda/control/delivery"
	"rotunda/control/people"
	"rotunda/control/room"
)

// Audited records an action that ended with err, unless it certainly had no effect. It returns err.
func (a *Router) Audited(ctx context.Context, e audit.Entry, err error) error {
	e.Unconfirmed = errors.Is(err, control.ErrUnknownOutcome) || errors.Is(err, people.ErrUnknownOutcome) || errors.Is(err, delivery.ErrUnknownOutcome)
	if err == nil || e.Unconfirmed {
		a.Audit(ctx, e)
	}
	return err
}

// Audit records an action of the caller in ctx. An empty e.Action means the action of the request's route.
// The actions of a room's own back end go only to the node's log.
func (a *Router) Audit(ctx context.Context, e audit.Entry) {
	c := ClaimsOf(ctx)
	e.Request = RequestID(ctx)
	if x := exchangeOf(ctx); x != nil {
		e.Action = cmp.Or(e.Action, x.route.AuditAction(), x.route.ID)
	}
	if action, ok := ctx.Value(adminKey{}).(string); ok {
		e.Action = cmp.Or(e.Action, action)
		e = e.ByAdmin(ctx)
	} else {
		e.Via, e.By, e.ByName, e.Token = audit.ViaAPI, c.User, c.Name, c.ID
	}
	if !c.Operator {
		withEntry(a.cfg.Logger, e).Info("for the room: " + e.Action)
		return
	}
	Record(ctx, a.cfg.Audit, a.cfg.Logger, e)
}

// Record writes an operator's action to the node's log and, unless log is nil, to the audit log.
func Record(ctx context.Context, log *audit.Log, logger *slog.Logger, e audit.Entry) {
	logger = withEntry(logger, e)
	logger.Info("operator: " + e.Action)
	if e.Room.Fenced() { // the audit log is stored in every region
		e.Detail, e.User, e.UserName = "", "", ""
	}
	if log == nil {
		return
	}
	if err := log.Record(ctx, e); err != nil {
		logger.Error("failed to save an operator's action in the audit log", "action", e.Action, "error", err)
	}
}

// withEntry returns a logger whose lines name the actor and the target of e.
func withEntry(logger *slog.Logger, e audit.Entry) *slog.Logger {
	return logger.With(optionalField("by", e.By), optionalField("token", e.Token), optionalField("via", e.Via), optionalField("address", e.Address),
		optionalField("request", e.Request), optionalField("room", e.Room), optionalField("user", e.User), optionalField("target", e.Target))
}

// optionalField returns a log field that is omitted if its value is empty.
func optionalField[S ~string](name string, value S) slog.Attr {
	if value == "" {
		return slog.Attr{}
	}
	return slog.String(name, string(value))
}

// CommandEntry returns the audit entry for a room command.
func CommandEntry(action string, id rotunda.RoomID, cmd room.Command) audit.Entry {
	e := audit.Entry{Action: action, Room: id}
	switch c := cmd.(type) {
	case room.End:
		e.Detail = c.Reason
	case room.Mute:
		e.User = c.User
	case room.Unsilence:
		e.User = c.User
	case room.Exempt:
		e.User = c.User
	case room.Unban:
		e.User = c.User
	case room.Warn:
		e.User, e.Detail = c.User, c.Reason
	case room.Remove:
		if e.User, e.Detail = c.User, c.Reason; c.Ban {
			e.Detail = strings.TrimSpace("Banned from the room. " + c.Reason)
		}
	}
	return e
}

// auditAccess records an operator's access to a private room, if only the operator scope admits them.
func (a *Router) auditAccess(ctx context.Context, action string, in admission) {
	if c := in.Claims; in.asOperator && a.recentAccess.first(a.cfg.Now(), c.ID+" "+action+" "+string(in.room)) {
		a.Audit(context.WithValue(ctx, claimsKey{}, c), audit.Entry{Action: action, Room: in.room})
	}
}

// AuditPrivateRead records that the operator in ctx reads a part of a room that only its owner may read. It does nothing for other
// callers, or if the route is not an audited read.
func (a *Router) AuditPrivateRead(ctx context.Context, id rotunda.RoomID) {
	c, _ := OptionalClaims(ctx)
	if x := exchangeOf(ctx); x != nil && x.auditsRead() {
		a.auditAccess(ctx, x.route.AuditAction(), admission{Claims: c, room: id, asOperator: c.Operator})
	}
}

// accessWindow is how long repeated requests, such as a player's range requests, count as one access.
const accessWindow = time.Minute

// recentAccess remembers the accesses that were recorded within the last accessWindow.
type recentAccess struct {
	mu sync.Mutex // guards at
	at map[string]time.Time
}

// first reports whether key was not recorded recently, and remembers it if so.
func (r *recentAccess) first(now time.Time, key string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.at, func(_ string, at time.Time) bool { return now.Sub(at) >= accessWindow })
	if _, recent := r.at[key]; recent {
		return false
	}
	if r.at == nil {
		r.at = map[string]time.Time{}
	}
	r.at[key] = now
	return true
}
