package operator

import (
	"context"
	"fmt"
	"net/http"

	"rotunda/control"
	"rotunda/control/api"
	"rotunda/internal/wait"
	"rotunda/node/feature"
	"rotunda/node/ops/logadmin"
)

func (a *routes) registerSpace() {
	measuring := make(chan struct{}, 1) // a semaphore, because each request reads the whole log
	feature.RegisterOperator(a, api.Operation{
		ID: "getLogSpace", Method: http.MethodGet, Path: "/log/space", Summary: "Show what fills the control log", Audit: api.NotAudited,
		About: "Reads the whole log, which takes several seconds for each gigabyte.", Errors: unavailable(),
	}, func(ctx context.Context, _ *struct{}) (*api.BodyOf[logadmin.Space], error) {
		if !wait.Send(ctx, measuring, struct{}{}) {
			return nil, ctx.Err()
		}
		defer func() { <-measuring }()
		space, err := a.host.Node.LogSpace(ctx)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", control.ErrUnavailable, err)
		}
		return &api.BodyOf[logadmin.Space]{Body: space}, nil
	})
}
