package webserver

import (
	"context"
	"errors"
	"time"

	"rotunda/control/api"
	"rotunda/node/media/whip"
)

// abandonedWithin is the time in which a client may cancel a join without that counting against the node's health.
const abandonedWithin = 2 * time.Second

// trackJoin records the start of a join. The caller must pass the result to answered.
func (s *server) trackJoin(ctx context.Context) (answered func(error)) {
	began, record := time.Now(), s.Outcomes.Opening()
	return func(err error) {
		abandoned := ctx.Err() != nil && time.Since(began) < abandonedWithin
		record(err != nil && !abandoned && isNodeFault(err))
	}
}

// isNodeFault reports whether the node has caused a join to fail. Refusals and a full node do not count.
func isNodeFault(err error) bool {
	_, redirected := errors.AsType[*whip.Redirect](err)
	_, waits := errors.AsType[*whip.Waiting](err)
	full := redirected || waits || errors.Is(err, whip.ErrBusy) || errors.Is(err, api.ErrOverloaded)
	return !full && !errors.Is(err, whip.ErrOffer) && api.IsServerError(err)
}
