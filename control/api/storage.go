package api

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/budget"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// Storage says when the storage budgets refuse a request with a token. Every such request is charged the bytes that it stores.
type Storage int

// The classes of requests. The zero value means Unbudgeted for DELETE and for Urgent operations, and Budgeted otherwise.
const (
	// Budgeted requests stop when a budget is spent, or when the log is nearly full.
	Budgeted Storage = iota + 1
	// Reserved requests keep a room running, but can be repeated without end. They may use twice the budget, and all of the log.
	Reserved
	// Personal requests delete the caller's data or tokens. No budget stops them. Every node remembers each, so their rate is limited.
	Personal
	// Unbudgeted requests are never refused. They store nothing, or only undo what a request of another class has done.
	Unbudgeted
)

func (op Operation) storage() Storage {
	switch {
	case op.Storage != 0:
		return op.Storage
	case op.Method == http.MethodDelete || op.Consistency == Urgent:
		return Unbudgeted
	}
	return Budgeted
}

// Budgets limits what callers can store. The zero value of each field means its default.
type Budgets struct {
	Bytes     budget.Limits
	UserRooms int // scheduled and live rooms of one host; see hostRooms for the default
	MeshRooms int // scheduled and live rooms in all; default 100000
}

func (b Budgets) withDefaults() Budgets {
	b.MeshRooms = cmp.Or(b.MeshRooms, 100_000)
	return b
}

// hostRooms returns how many open rooms the holder of c may create for one host. A back end may use an ordinary account.
func (b Budgets) hostRooms(c token.Claims) int {
	switch {
	case b.UserRooms != 0:
		return b.UserRooms
	case IsGuest(c.User):
		return 1000
	case c.Create || c.Manage || c.AssignHost:
		return b.MeshRooms
	}
	return max(1000, b.MeshRooms/2)
}

func (a *Router) setBudgets(b Budgets) {
	a.budgets.Store(&b)
	if a.cfg.Ledger != nil {
		a.cfg.Ledger.SetLimits(b.Bytes)
	}
}

// Log provides the ID and the size of the control log.
type Log interface {
	// ID returns the log's ID. It is not part of backups, so it serves as the key that hides addresses.
	ID() string
	Space() eventlog.Space
}

// GuestsPercent and accountsPercent are the shares of the log's quota at which Budgeted requests stop. GuestsPercent
// also applies to Budgets.MeshRooms.
const GuestsPercent, accountsPercent = 75, 85

// errStorage means that a budget is spent, or that the log is nearly full.
var errStorage = errors.New("limit reached")

// IsGuest reports whether u is the ID of a guest.
func IsGuest(u rotunda.UserID) bool { return strings.HasPrefix(string(u), token.GuestPrefix) }

// hasBudget is false for operators and back ends.
func (a *Router) hasBudget(c token.Claims) bool {
	return a.cfg.Ledger != nil && !c.Operator && !c.Manage && !c.AssignHost
}

func (a *Router) payer(ctx context.Context, c token.Claims, id rotunda.RoomID) budget.Caller {
	p := budget.Caller{User: c.User, Guest: IsGuest(c.User), Room: id}
	if address := AddressOf(ctx); p.Guest && address != "" {
		hash := hmac.New(sha256.New, []byte(a.cfg.Log.ID()))
		hash.Write([]byte(address))
		p.Address = hex.EncodeToString(hash.Sum(nil)[:12])
	}
	return p
}

// Meter checks that the holder of c may make a request of a class, and returns a context whose writes are charged to them.
// id is the room that the request concerns, if any.
func (a *Router) Meter(ctx context.Context, class Storage, c token.Claims, id rotunda.RoomID) (context.Context, error) {
	percent := int64(accountsPercent)
	if IsGuest(c.User) {
		percent = GuestsPercent
	}
	if class == Budgeted && !c.Operator && a.cfg.Log != nil && a.cfg.Log.Space().Above(percent) {
		return ctx, fmt.Errorf("%w: the control log is more than %d %% full, so the operator must free space", errStorage, percent)
	}
	if !a.hasBudget(c) {
		return ctx, nil
	}
	if err := a.checkBudgets(ctx, class, c, id); err != nil {
		return ctx, err
	}
	return budget.WithMeter(ctx, func(bytes int64) { a.cfg.Ledger.Charge(a.payer(ctx, c, id), bytes) }), nil
}

func (a *Router) checkBudgets(ctx context.Context, class Storage, c token.Claims, id rotunda.RoomID) error {
	var spent *budget.SpentError
	switch class {
	case Personal:
		if err := allow(a.limits.removals, a.cfg.Now(), "self "+string(c.User)); err != nil || !IsGuest(c.User) {
			return err
		}
		return allow(a.limits.departures, a.cfg.Now(), AddressOf(ctx))
	case Reserved:
		spent = a.cfg.Ledger.Refusal(a.payer(ctx, c, id), budget.Reserved)
	case Budgeted:
		p := a.payer(ctx, c, id)
		if spent = a.cfg.Ledger.Refusal(p, budget.Audience); spent != nil && !a.inAudience(ctx, c, id) {
			spent = a.cfg.Ledger.Refusal(p, budget.Hosting)
		}
	}
	if spent == nil {
		return nil
	}
	return &waitError{fmt.Errorf("%w: %w", errStorage, spent), spent.RetryAt.Sub(a.cfg.Now())}
}

// inAudience reports whether a request concerns a room in which the holder of c only listens.
func (a *Router) inAudience(ctx context.Context, c token.Claims, id rotunda.RoomID) bool {
	if id == "" || c.Room == id && c.Role.OnStage() {
		return false
	}
	s, err := a.cfg.Control.Get(ctx, id)
	return err != nil || s.Host != c.User && c.Show == "" && !s.Role(c.User).OnStage()
}

// metered wraps the handler of an operation, so that it runs only within the caller's budgets and is charged what it stores.
func (a *Router) metered(op Operation, do http.HandlerFunc) http.HandlerFunc {
	if !op.NeedsToken {
		return do
	}
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, err := a.Meter(r.Context(), op.storage(), ClaimsOf(r.Context()), rotunda.RoomID(r.PathValue("room")))
		if err != nil {
			a.Refuse(w, r, err)
			return
		}
		do(w, r.WithContext(ctx))
	}
}

// storageOf returns the class of a command that a user has given at an edge.
func storageOf(cmd room.Command) Storage {
	switch cmd.(type) {
	case room.Publish, room.Unmute:
		return Reserved
	}
	return Unbudgeted
}

// unpacedMax is how many bytes a user can store before paceRemoval applies to them: about 300 bans.
const unpacedMax = 64 << 10

// paceRemoval limits the rate at which a caller without any reserve removes listeners. The log does not know who listens, so it
// records the removal of any ID, and such requests could fill it. Bans have their own rate, so that removals do not delay them.
func (a *Router) paceRemoval(ctx context.Context, id rotunda.RoomID, cmd room.Command) error {
	c := ClaimsOf(ctx)
	remove, ok := cmd.(room.Remove)
	if !ok || !a.hasBudget(c) {
		return nil
	}
	p := a.payer(ctx, c, id)
	spent := a.cfg.Ledger.Refusal(p, budget.Reserved)
	if spent == nil || a.cfg.Ledger.Status(p.Own()).Used < unpacedMax || !a.inAudience(ctx, token.Claims{User: remove.User}, id) {
		return nil
	}
	return allow(a.limits.removals, a.cfg.Now(), fmt.Sprintf("%t %s", remove.Ban || remove.Everywhere, spent.Name))
}

// AdmitRoom checks the limits on open rooms for a new room of the given host. It counts the rooms that this node can read.
func (a *Router) AdmitRoom(c token.Claims, host rotunda.UserID) error {
	if c.Operator {
		return nil
	}
	b, all, own := a.budgets.Load(), 0, 0
	for _, phase := range []room.Phase{room.Scheduled, room.Live} {
		index := a.cfg.Control.Directory.List(phase)
		all += len(index.Entries())
	}
	for _, e := range a.cfg.Control.Directory.RoomsWith(host) {
		if e.Host == host && e.State != room.Ended {
			own++
		}
	}
	switch {
	case all >= b.MeshRooms:
		return fmt.Errorf("%w: the mesh can have %d scheduled and live rooms (limits.mesh_rooms)", errStorage, b.MeshRooms)
	case own >= b.hostRooms(c):
		return fmt.Errorf("%w: a host can have %d scheduled and live rooms (limits.user_rooms)", errStorage, b.hostRooms(c))
	case IsGuest(c.User) && all*100 >= b.MeshRooms*GuestsPercent:
		return fmt.Errorf("%w: guests cannot create rooms while the mesh has %d %% of its %d rooms (limits.mesh_rooms)", errStorage, GuestsPercent, b.MeshRooms)
	}
	return nil
}
