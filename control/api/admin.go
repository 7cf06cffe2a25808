package api

import (
	"context"
	"fmt"
	"net/http"

	"rotunda"
	"rotunda/control/auth/token"
)

// AdminUser is the user ID under which bans and answers are stored if they come through the admin port.
const AdminUser rotunda.UserID = "admin-port"

// adminKey is the context key that marks a request to the admin port. Its value is the request's audit action.
type adminKey struct{}

// AdminContext returns the context of a request that the admin port has authenticated, in which the caller is the operator AdminUser.
// action is the default for Router.Audit. It checks nothing, so never use it for another request.
func AdminContext(r *http.Request, action string) context.Context {
	ctx := context.WithValue(r.Context(), claimsKey{}, token.Claims{User: AdminUser, Operator: true})
	return context.WithValue(ctx, adminKey{}, action)
}

// FromAdminPort reports whether ctx is derived from an AdminContext.
func FromAdminPort(ctx context.Context) bool { return ctx.Value(adminKey{}) != nil }

// AdminError returns the HTTP status of an error, and its text for an operator's terminal.
func (a *Router) AdminError(err error) (status int, text string) {
	p, known := problemOf(a.problems, err)
	switch {
	case !known:
		return p.Status, err.Error()
	case len(p.Edges) > 0:
		return p.Status, fmt.Sprintf("the room is restricted to the regions %v: use the admin address of a node there, such as %s", p.Regions, p.Edges[0].Node)
	}
	return p.Status, p.Error()
}
