package audit

import (
	"context"

	"rotunda"
)

// Caller is the authenticated caller of a request to the admin port.
type Caller struct {
	ID      string // the beginning of a key's hash, or "uid:" and the number of a local user
	Name    string // the name of a local user, if it is known
	Address string // the IP address from which a key was used
}

type callerKey struct{}

// WithCaller returns the context of a request to the admin port.
func WithCaller(ctx context.Context, c Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

// ByAdmin returns e as an action of the admin port's caller in ctx.
func (e Entry) ByAdmin(ctx context.Context) Entry {
	c, _ := ctx.Value(callerKey{}).(Caller)
	e.Via, e.By, e.ByName, e.Address = ViaAdmin, rotunda.UserID(c.ID), c.Name, c.Address
	return e
}
