package recording

import (
	"context"
	"errors"
	"sync"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
	"rotunda/internal/dependency"
	"rotunda/internal/wait"
	"rotunda/node/bucket"
	"rotunda/node/feature"
	"rotunda/node/feature/recording/store"
)

// resumeEvery is how often a node checks whether its suspended recordings can be stored again.
const resumeEvery = 5 * time.Second

// resumer restarts suspended recordings.
type resumer struct {
	host   *feature.Host
	store  *store.Store
	bucket *bucket.Bucket // may be nil

	suspended sync.Map // the IDs of the suspended rooms that this node serves
}

// Suspended implements rooms.Recorder.
func (r *resumer) Suspended(id rotunda.RoomID) { r.suspended.Store(id, true) }

// run resumes recordings until ctx ends.
func (r *resumer) run(ctx context.Context) error {
	for wait.Sleep(ctx, resumeEvery) {
		for key := range r.suspended.Range {
			r.suspended.Delete(key) // first, so that a new suspension is not forgotten
			if !r.resume(ctx, key.(rotunda.RoomID)) {
				r.suspended.Store(key, true)
			}
		}
	}
	return nil
}

// resume restarts a room's recording if this node can have it stored, and reports whether it is no longer suspended.
func (r *resumer) resume(ctx context.Context, id rotunda.RoomID) bool {
	h := r.host
	s, err := h.Control.Get(ctx, id)
	if err != nil {
		return errors.Is(err, control.ErrUnknownRoom)
	}
	if !s.Recording.Suspended {
		return true
	}
	self := h.Config.ID
	inBucket := r.bucket != nil && s.Fence.Holds(rotunda.Region(h.Config.Recording.StoreResidency)) &&
		!h.Dependencies.Status(dependency.Bucket, r.bucket.String()).Failing()
	here := (s.Home == self || s.Standby.Node == self) && (inBucket || !r.store.Full(self))
	if !here && (s.Home != self || !recordableElsewhere(h, r.store, id)) {
		return false
	}
	_, err = h.Control.Do(ctx, id, room.Actor{System: true}, room.ResumeRecording{})
	return err == nil
}
