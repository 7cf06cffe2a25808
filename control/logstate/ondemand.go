package logstate

import (
	"context"
	"errors"

	"rotunda/control/eventlog"
)

// OnDemand is a Store for a stream that is rarely used. Its users call Refresh instead of Run.
type OnDemand[S any] struct {
	*Store[S]
	discarded func(Replica[S])
	logID     string // of the log that the replica was read from; guarded by the Store's lock
}

// NewOnDemand returns an OnDemand store. discarded, unless it is nil, receives the old replica when Refresh starts
// over. It is called with the write lock held.
func NewOnDemand[S any](cfg Config[S], discarded func(Replica[S])) *OnDemand[S] {
	return &OnDemand[S]{Store: New(cfg), discarded: discarded}
}

// Refresh applies the entries that were appended before the call. If another log has replaced the one that it read
// before, and the stream there does not continue the replica, it starts over. If the same log is damaged, it keeps the
// replica for Repair and returns an error that wraps eventlog.ErrBroken.
func (s *OnDemand[S]) Refresh(ctx context.Context) error {
	if s.at().Seq > 0 {
		if err := s.CatchUp(ctx); !errors.Is(err, eventlog.ErrBroken) {
			return err
		}
	}
	id, err := s.cfg.Log.Ping(ctx)
	if err != nil {
		return err
	}
	s.Update(func(r *Replica[S]) {
		if id == s.logID {
			return
		}
		if s.discarded != nil {
			s.discarded(*r)
		}
		s.logID, *r = id, s.Initial()
	})
	return s.CatchUp(ctx)
}
