// Package budget limits what callers store in the control log.
//
// Each user, each room and the guests of each address have a budget, which refills at its size per Period. Code that writes to the log
// reports the bytes with Stored, and the API charges them to the caller. A Ledger shares the levels between nodes, and is safe for
// concurrent use.
package budget

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"rotunda"
)

const (
	// Period is the time in which a spent budget refills completely.
	Period = 30 * 24 * time.Hour
	// pause is how long a spent budget must refill before it can be used again. Otherwise it would be spent for only seconds at a time.
	pause = time.Hour
	// lightShare is the divisor of a guest's budget below which they are not held responsible for the budget of their address.
	lightShare = 8
)

// Limits holds the sizes of the budgets in bytes. The zero value of each field means its default.
type Limits struct {
	Guest   int64 // default 32 MiB
	Account int64 // for each other user; default 256 MiB
	Address int64 // for all guests of one address; default 512 MiB
	Room    int64 // for the audience of one room; default 2 GiB
}

// Name identifies a budget: guest:USER, account:USER, address:HASH or room:ID.
type Name string

// Kind returns the part of the name before the first colon.
func (n Name) Kind() string {
	kind, _, _ := strings.Cut(string(n), ":")
	return kind
}

func (l Limits) of(n Name) int64 {
	switch n.Kind() {
	case "guest":
		return cmp.Or(l.Guest, 32<<20)
	case "address":
		return cmp.Or(l.Address, 512<<20)
	case "room":
		return cmp.Or(l.Room, 2<<30)
	}
	return cmp.Or(l.Account, 256<<20)
}

// level is the used part of a budget at a time. It is the stored form of a row.
type level struct {
	Used  int64     `json:"used"`
	At    time.Time `json:"at"`
	Spent bool      `json:"spent,omitempty"`
}

func refill(limit int64, d time.Duration) int64 {
	return int64(float64(limit) * d.Seconds() / Period.Seconds())
}

// add returns the level at now, with bytes added.
func (v level) add(now time.Time, limit, bytes int64) level {
	if now.After(v.At) {
		v.Used, v.At = max(0, v.Used-refill(limit, min(now.Sub(v.At), 3*Period))), now.UTC()
	}
	v.Used = min(v.Used+bytes, 3*limit) // limits the wait after an operator has lowered the budget
	v.Spent = v.Used >= limit || v.Spent && v.Used > limit-refill(limit, pause)
	return v
}

// Status describes a budget.
type Status struct {
	Name    Name      `json:"name" example:"guest:g_7h2k9m4p" doc:"The budget: guest:USER, account:USER, address:HASH or room:ID."`
	Used    int64     `json:"used" example:"33554432" doc:"The stored bytes that have not been refilled yet."`
	Limit   int64     `json:"limit" example:"33554432" doc:"The budget's size in bytes."`
	RetryAt time.Time `json:"retryAt,omitzero" doc:"When a spent budget can be used again."`
}

func (v level) status(n Name, limit int64) Status {
	s := Status{Name: n, Used: v.Used, Limit: limit}
	if v.Spent {
		excess := time.Duration(float64(v.Used-limit) / float64(limit) * float64(Period))
		s.RetryAt = v.At.Add(excess + pause + 2*time.Second).Truncate(time.Second)
	}
	return s
}

func (s Status) spent() bool { return !s.RetryAt.IsZero() }

// refusal returns nil if the budget allows a request. The reserve is as large as the budget.
func (s Status) refusal(reserve bool) *SpentError {
	if !s.spent() || reserve && s.Used < 2*s.Limit {
		return nil
	}
	if reserve {
		s.RetryAt = s.RetryAt.Add(-Period)
	}
	return &SpentError{s}
}

// SpentError means that a budget does not allow a request until RetryAt.
type SpentError struct{ Status }

func (e *SpentError) Error() string {
	kind := e.Name.Kind()
	whose := cmp.Or(map[string]string{"address": "the budget of your network's guests", "room": "this room's budget"}[kind], "your budget")
	return fmt.Sprintf("%s (limits.%s_storage_mib) of %d MiB is spent until %s", whose, kind, e.Limit>>20, e.RetryAt.Format(time.RFC3339))
}

// Caller describes who pays for a request.
type Caller struct {
	User    rotunda.UserID
	Guest   bool
	Address string         // the hash of a guest's address; empty if it is unknown
	Room    rotunda.RoomID // empty if the request concerns no room
}

// Own returns the name of the caller's own budget.
func (c Caller) Own() Name {
	if c.Guest {
		return Name("guest:" + c.User)
	}
	return Name("account:" + c.User)
}

func (c Caller) budgets() []Name {
	names := []Name{c.Own()}
	if c.Address != "" {
		names = append(names, Name("address:"+c.Address))
	}
	if c.Room != "" {
		names = append(names, Name("room:"+c.Room))
	}
	return names
}

// Priority says which budgets can refuse a request.
type Priority int

const (
	// Audience requests stop when any of the caller's budgets is spent.
	Audience Priority = iota
	// Hosting requests ignore the room's budget. They may use the reserve of the address if the caller has stored little.
	Hosting
	// Reserved requests are like Hosting ones, and may also use the caller's own reserve.
	Reserved
)

// decide returns the refusal that lasts longest, or nil. The caller's own budget comes first.
func decide(p Priority, budgets []Status) *SpentError {
	own := budgets[0]
	longest := own.refusal(p == Reserved)
	for _, shared := range budgets[1:] {
		if p != Audience && shared.Name.Kind() == "room" {
			continue
		}
		light := own.Used < min(own.Limit, shared.Limit)/lightShare
		if e := shared.refusal(p != Audience && light); e != nil && (longest == nil || e.RetryAt.After(longest.RetryAt)) {
			longest = e
		}
	}
	return longest
}
