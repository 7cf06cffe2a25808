package webserver

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/control"
	"rotunda/control/room"
	"rotunda/node/internal/outcome"
	"rotunda/node/media/whip"
	"rotunda/node/ops/drain"
)

func TestOnlyTheNodesFaultsMakeItUnhealthy(t *testing.T) {
	for _, c := range []struct {
		err       error
		waited    time.Duration // before the client canceled the request
		unhealthy bool
	}{
		{control.ErrUnavailable, abandonedWithin, true},
		{control.ErrUnavailable, abandonedWithin - 1, false},
		{control.ErrUnknownRoom, abandonedWithin, false},
		{room.ErrForbidden, abandonedWithin, false},
		{whip.ErrOffer, abandonedWithin, false},
		{whip.ErrFull, abandonedWithin, false},
		{drain.ErrDraining, abandonedWithin, false},
		{nil, abandonedWithin, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &server{Outcomes: new(outcome.Recorder)}
			for range 10 {
				ctx, cancel := context.WithCancel(t.Context())
				answered := s.trackJoin(ctx)
				time.Sleep(c.waited)
				cancel()
				answered(c.err)
			}
			if v := s.Outcomes.Judge(outcome.Audio{}, false); (v.Failures != nil) != c.unhealthy {
				t.Errorf("%v after %v: %+v, want unhealthy = %t", c.err, c.waited, v, c.unhealthy)
			}
		})
	}
}
