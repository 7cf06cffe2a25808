package api

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/budget"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// Storage says how a request with a token counts against the storage budgets. GET requests never do.
type Storage int

// The classes of requests. The zero value means Reserved for DELETE and for Urgent operations, and Budgeted otherwise.
const (
	// Budgeted requests stop when a budget is spent, or when the log is nearly full.
	Budgeted Storage = iota + 1
	// Reserved requests moderate or remove something. They may use twice the budget, and all of the log.
	Reserved
	// Personal requests replace the caller's one entry of a kind, such as a sign-out. They are like Reserved ones, but only
	// the budget of a guest's address applies, because it takes new guests to store more.
	Personal
	// Unbudgeted requests store nothing, or only once for each thing that a Budgeted request has stored.
	Unbudgeted
)

func (op Operation) storage() Storage {
	switch {
	case op.Storage != 0:
		return op.Storage
	case op.Method == http.MethodDelete || op.Consistency == Urgent:
		return Reserved
	}
	return Budgeted
}

// Budgets limits what callers can store. The zero value of each field means its default.
type Budgets struct {
	Guest     int64 // bytes for each guest in a budget.Period; default 32 MiB
	Account   int64 // bytes for each other user; default 256 MiB
	Address   int64 // bytes for all guests of one address; default 512 MiB
	Room      int64 // bytes for all users in one room; default 2 GiB
	UserRooms int   // scheduled and live rooms of one host; default 1000
	MeshRooms int   // scheduled and live rooms in all; default 100000
}

func (b Budgets) withDefaults() Budgets {
	return Budgets{
		Guest: cmp.Or(b.Guest, 32<<20), Account: cmp.Or(b.Account, 256<<20), Address: cmp.Or(b.Address, 512<<20), Room: cmp.Or(b.Room, 2<<30),
		UserRooms: cmp.Or(b.UserRooms, 1000), MeshRooms: cmp.Or(b.MeshRooms, 100_000),
	}
}

// Log provides the ID and the size of the control log.
type Log interface {
	// ID returns the log's ID. It is not part of backups, so it serves as the key that hides addresses.
	ID() string
	Space() eventlog.Space
}

const (
	// GuestsPercent and accountsPercent are the shares of the log's quota at which Budgeted requests stop. GuestsPercent
	// also applies to Budgets.MeshRooms.
	GuestsPercent, accountsPercent = 75, 85

	// A request is charged its cost and the size of its body, up to chargedBodyMax. No request stores more than that.
	chargedBodyMax = 64 << 10
	requestCost    = 1 << 10
	replicatedCost = 16 << 10  // of a request that adds something to the memory of every node
	reportCost     = 256 << 10 // operators read every report, so the mesh keeps few
)

// errStorage means that a budget is spent, or that the log is nearly full.
var errStorage = errors.New("limit reached")

func isGuest(u rotunda.UserID) bool { return strings.HasPrefix(string(u), guestPrefix) }

// payer is a caller in the ledger.
type payer struct {
	name  string
	limit int64
	what  string // describes the limit to the caller
}

// payers returns who is charged for a request: the user, and then a guest's address. Operators and back ends have no budget.
func (a *Router) payers(c token.Claims, address string) []payer {
	b := a.budgets.Load()
	switch {
	case c.Operator || c.Manage || c.AssignHost || a.cfg.Ledger == nil:
		return nil
	case !isGuest(c.User):
		return []payer{{"user/" + string(c.User), b.Account, "your budget (limits.account_storage_mib)"}}
	}
	hash := hmac.New(sha256.New, []byte(a.cfg.Log.ID()))
	hash.Write([]byte(address))
	return []payer{
		{"user/" + string(c.User), b.Guest, "your budget (limits.guest_storage_mib)"},
		{fmt.Sprintf("address/%x", hash.Sum(nil)[:12]), b.Address, "the budget of your network's guests (limits.address_storage_mib)"},
	}
}

// admitStorage checks that the holder of c may store more. If so, it returns a function that charges for the request. id is the
// room that the request concerns, if any. A room's budget never limits its moderation.
func (a *Router) admitStorage(class Storage, c token.Claims, address string, id rotunda.RoomID) (charge func(bytes int64), err error) {
	percent := int64(accountsPercent)
	if isGuest(c.User) {
		percent = GuestsPercent
	}
	if class == Budgeted && !c.Operator && a.cfg.Log != nil && a.cfg.Log.Space().Above(percent) {
		return nil, fmt.Errorf("%w: the control log is more than %d %% full, so the operator must free space", errStorage, percent)
	}
	now, payers := a.cfg.Now(), a.payers(c, address)
	if class == Personal && len(payers) > 0 {
		payers = payers[1:]
	}
	if class == Budgeted && len(payers) > 0 && id.Valid() == nil {
		payers = append(payers, payer{"room/" + string(id), a.budgets.Load().Room, "this room's budget (limits.room_storage_mib)"})
	}
	for _, p := range payers {
		used := a.cfg.Ledger.Used(now, p.name)
		if used >= p.limit && class == Budgeted || used >= 2*p.limit {
			return nil, fmt.Errorf("%w: %s of %d MiB is spent until %s", errStorage, p.what, p.limit>>20, budget.Renewal(now).Format(time.RFC3339))
		}
	}
	return func(bytes int64) {
		for _, p := range payers {
			a.cfg.Ledger.Charge(now, p.name, bytes)
		}
	}, nil
}

// metered wraps the handler of an operation, so that it runs only within the caller's budgets and is charged unless it is refused.
func (a *Router) metered(op Operation, do http.HandlerFunc) http.HandlerFunc {
	if !op.NeedsToken || op.storage() == Unbudgeted {
		return do
	}
	return func(w http.ResponseWriter, r *http.Request) {
		charge, err := a.admitStorage(op.storage(), ClaimsOf(r.Context()), AddressOf(r.Context()), rotunda.RoomID(r.PathValue("room")))
		if err != nil {
			a.Refuse(w, r, err)
			return
		}
		body, response := &countingBody{ReadCloser: r.Body}, &statusWriter{ResponseWriter: w}
		r.Body = body
		do(response, r)
		if response.status < http.StatusBadRequest || response.status == http.StatusGatewayTimeout {
			charge(cmp.Or(op.Cost, requestCost) + min(body.bytes, chargedBodyMax))
		}
	}
}

// ChargeStorage charges the holder of c for data that is stored by other means than a metered operation. It returns an error
// instead if a budget is spent. The charge is like that of a Reserved request, so it does not stop a live room early.
func (a *Router) ChargeStorage(ctx context.Context, c token.Claims, bytes int64) error {
	charge, err := a.admitStorage(Reserved, c, AddressOf(ctx), "")
	if err == nil {
		charge(bytes)
	}
	return err
}

// ChargeMicrophone charges for the events of one microphone session.
func (a *Router) ChargeMicrophone(ctx context.Context, c token.Claims) error {
	return a.ChargeStorage(ctx, c, requestCost)
}

type countingBody struct {
	io.ReadCloser
	bytes int64
}

func (b *countingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.bytes += int64(n)
	return n, err
}

// admitRoom checks the limits on open rooms for a new room of the given host. It counts the rooms that this node can read.
func (a *Router) admitRoom(c token.Claims, host rotunda.UserID) error {
	if c.Operator {
		return nil
	}
	b, all, own := a.budgets.Load(), 0, 0
	for _, phase := range []room.Phase{room.Scheduled, room.Live} {
		index := a.cfg.Control.List(phase)
		all += len(index.Entries())
		for _, e := range index.Entries() {
			if e.Host == host {
				own++
			}
		}
	}
	switch {
	case own >= b.UserRooms:
		return fmt.Errorf("%w: a host can have %d scheduled and live rooms (limits.user_rooms)", errStorage, b.UserRooms)
	case all >= b.MeshRooms:
		return fmt.Errorf("%w: the mesh can have %d scheduled and live rooms (limits.mesh_rooms)", errStorage, b.MeshRooms)
	case isGuest(c.User) && all*100 >= b.MeshRooms*GuestsPercent:
		return fmt.Errorf("%w: guests cannot create rooms while the mesh has %d %% of its %d rooms (limits.mesh_rooms)", errStorage, GuestsPercent, b.MeshRooms)
	}
	return nil
}
