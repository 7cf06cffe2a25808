package feature

import (
	"context"
	"net/http"

	"rotunda/control/api"
	"rotunda/node/ops/admin"
)

// RegisterOperator is like api.Register, for a route that needs an operator's token and that edges proxy. op.Path is relative to /v1/operator.
func RegisterOperator[I, O any](to api.Registrar, op api.Operation, handle func(context.Context, *I) (*O, error)) {
	op.Path = "/v1/operator" + op.Path
	op.Tag = "Operator"
	op.Edge = api.Proxy
	op.Tokens = api.OperatorTokens
	op.NeedsToken = true
	api.Register(to, op, handle)
}

// Actions lists the operator's actions of a feature. An action is one function that both the operator API and the admin port serve.
// R is the receiver of these functions. Declare actions only to initialize package-level variables.
type Actions[R any] struct {
	// Spec applies to all routes on the admin port. Each action adds its pattern.
	Spec admin.Spec

	public []func(api.Registrar, R)
	admin  []func(R) admin.Handler
}

// Declare adds an action, and returns the route that commands call. pattern is its method and path on the admin port, and op is as for
// RegisterOperator. Both ports respond with the result of do, except that the API omits it if op.Status is 204.
//
// The admin port does not check the constraints in the tags of In, and does not apply their defaults.
func (s *Actions[R]) Declare[In, Out any](pattern string, do func(R, context.Context, *In) (Out, error), op api.Operation) admin.Route[In, Out] {
	if op.Status == http.StatusNoContent {
		s.addPublic(op, convertResult(do, func(Out) *api.EmptyResponse { return &api.EmptyResponse{} }))
	} else {
		s.addPublic(op, convertResult(do, func(out Out) *api.BodyOf[Out] { return &api.BodyOf[Out]{Body: out} }))
	}
	return s.addAdmin(pattern, op, do)
}

// DeclareList is like Declare, for a function that returns the API's whole response. The admin port responds only with the items in it.
func (s *Actions[R]) DeclareList[In, Response, Item any](
	pattern string, list func(R, context.Context, *In) (*Response, error), items func(*Response) []Item, op api.Operation,
) admin.Route[In, []Item] {
	s.addPublic(op, list)
	return s.addAdmin(pattern, op, convertResult(list, items))
}

func (s *Actions[R]) addPublic[In, Response any](op api.Operation, do func(R, context.Context, *In) (*Response, error)) {
	s.public = append(s.public, func(to api.Registrar, receiver R) {
		RegisterOperator(to, op, func(ctx context.Context, in *In) (*Response, error) { return do(receiver, ctx, in) })
	})
}

func (s *Actions[R]) addAdmin[In, Out any](pattern string, op api.Operation, do func(R, context.Context, *In) (Out, error)) admin.Route[In, Out] {
	spec := s.Spec
	spec.Pattern = pattern
	route := admin.Declare[In, Out](spec)
	s.admin = append(s.admin, func(receiver R) admin.Handler {
		return route.Handle(func(r *http.Request, in In) (Out, error) {
			return do(receiver, api.AdminContext(r, op.AuditAction()), &in)
		})
	})
	return route
}

// convertResult returns a function that calls do, and converts its result unless it fails.
func convertResult[R, In, From, To any](do func(R, context.Context, In) (From, error), convert func(From) To) func(R, context.Context, In) (To, error) {
	return func(receiver R, ctx context.Context, in In) (to To, err error) {
		from, err := do(receiver, ctx, in)
		if err != nil {
			return to, err
		}
		return convert(from), nil
	}
}

// Register adds the actions to the operator API.
func (s *Actions[R]) Register(to api.Registrar, receiver R) {
	for _, register := range s.public {
		register(to, receiver)
	}
}

// Handlers returns the actions for Feature.Admin.
func (s *Actions[R]) Handlers(receiver R) (all []admin.Handler) {
	for _, bind := range s.admin {
		all = append(all, bind(receiver))
	}
	return all
}
