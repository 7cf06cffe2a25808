package feature

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/room"
	"rotunda/internal/peercall"
	"rotunda/node/config"
	"rotunda/node/ops/admin"
)

// Set is the open features of a node. Its methods combine the fields of the same names.
type Set []Feature

// Open opens the features in order, and stores them in h.Features. An edge keeps only the routes of those that it does not run.
func (h *Host) Open(definitions []Definition) error {
	for _, d := range definitions {
		if h.Edge && !d.OnEdges {
			h.Features = append(h.Features, Feature{API: api.Extension{Routes: d.Routes, Remote: d.Routes != nil}})
			continue
		}
		f, err := d.Open(h)
		if err != nil {
			return fmt.Errorf("%s: %w", d.Name, err)
		}
		h.Features = append(h.Features, f)
	}
	return nil
}

// Check returns the problems that the features find in a configuration.
func Check(definitions []Definition, cfg config.Config) (problems config.Problems) {
	for _, d := range definitions {
		if d.Check != nil {
			problems = append(problems, d.Check(cfg)...)
		}
	}
	return problems
}

// Find returns the first feature that provides the interface T. ok is false if this node has none.
func Find[T any](s Set) (provider T, ok bool) {
	for _, f := range s {
		if provider, ok = f.Provides.(T); ok {
			break
		}
	}
	return provider, ok
}

// API returns the extensions of the API.
func (s Set) API() (all []api.Extension) {
	for _, f := range s {
		all = append(all, f.API)
	}
	return all
}

// Admin returns the handlers of the admin port.
func (s Set) Admin() (all []admin.Handler) {
	for _, f := range s {
		all = append(all, f.Admin...)
	}
	return all
}

// Calls returns the handlers of requests from other nodes.
func (s Set) Calls() peercall.Table {
	return merge(s, func(f Feature) peercall.Table { return f.Calls })
}

// Streams returns the features' streams in the control log.
func (s Set) Streams() map[rotunda.RoomID]control.RepairFunc {
	return merge(s, func(f Feature) map[rotunda.RoomID]control.RepairFunc { return f.Streams })
}

// merge returns the union of one map of each feature. Two features with the same key are a programming error.
func merge[M ~map[K]V, K comparable, V any](s Set, field func(Feature) M) M {
	all := M{}
	for _, f := range s {
		for k, v := range field(f) {
			if _, taken := all[k]; taken {
				panic(fmt.Sprintf("feature: two features register %v", k))
			}
			all[k] = v
		}
	}
	return all
}

// AutoStreams returns the streams that a restore may replace.
func (s Set) AutoStreams() (all []rotunda.RoomID) {
	for _, f := range s {
		all = append(all, f.AutoStreams...)
	}
	return all
}

// BackUp adds every feature's data to a backup.
func (s Set) BackUp(ctx context.Context, to Archive) error {
	for _, f := range s {
		if f.BackUp == nil {
			continue
		}
		if err := f.BackUp(ctx, to); err != nil {
			return err
		}
	}
	return nil
}

// UserData adds every feature's data about a user to an export.
func (s Set) UserData(ctx context.Context, u rotunda.UserID, state *room.State, data map[string]any) error {
	var errs []error
	for _, f := range s {
		if f.UserData != nil {
			errs = append(errs, f.UserData(ctx, u, state, data))
		}
	}
	return errors.Join(errs...)
}

// Pending reports whether any feature still needs a room's events up to a sequence number.
func (s Set) Pending(ctx context.Context, id rotunda.RoomID, upTo uint64) bool {
	return slices.ContainsFunc(s, func(f Feature) bool { return f.Pending != nil && f.Pending(ctx, id, upTo) })
}

// Prune calls every feature, even if one fails.
func (s Set) Prune(ctx context.Context, state *room.State) error {
	var errs []error
	for _, f := range s {
		if f.Prune != nil {
			errs = append(errs, f.Prune(ctx, state))
		}
	}
	return errors.Join(errs...)
}

// Health returns the problems of all features.
func (s Set) Health() (all []Problem) {
	for _, f := range s {
		if f.Health != nil {
			all = append(all, f.Health()...)
		}
	}
	return all
}

// Reload calls every feature, even if one fails.
func (s Set) Reload(cfg config.Config) error {
	var errs []error
	for _, f := range s {
		if f.Reload != nil {
			errs = append(errs, f.Reload(cfg))
		}
	}
	return errors.Join(errs...)
}

// Run runs all features until ctx ends or one fails.
func (s Set) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, f := range s {
		if f.Run != nil {
			g.Go(func() error { return f.Run(ctx) })
		}
	}
	return g.Wait()
}
