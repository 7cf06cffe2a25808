package store

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/internal/jobstatus"
	"rotunda/internal/wait"
)

// Reason is a recorded cause for deleting audio.
type Reason string

// The only reasons for which audio is deleted.
const (
	Erased    Reason = "erased"    // the room was erased
	Dropped   Reason = "dropped"   // the owner deleted the recording
	Expired   Reason = "expired"   // the retention period (recording.keep) and the grace have passed; see package expiry
	Withdrawn Reason = "withdrawn" // a speaker withdrew consent or deleted their profile
)

// eraser deletes the local audio that a withdrawal, an erasure or an expiry forbids to keep.
type eraser struct {
	cfg       *Config
	disk      *disk
	recorders *recorderSet

	pending  pendingDeletions
	sweepDue atomic.Bool   // a deletion has not reached the bucket yet; the uploader clears it
	remixDue perRoom[bool] // a withdrawal has deleted premixes of a channel; the premixer clears it
}

// followRecorders applies each withdrawal that Observe reports as soon as it is reported. If it waited, the speaker
// could consent again in the meantime, and their new audio would be deleted together with the withdrawn audio.
func (e *eraser) followRecorders(ctx context.Context) {
	retry := time.NewTicker(compareEvery)
	defer retry.Stop()
	for wait.Either(ctx, e.recorders.observing, retry.C) {
		e.applyObserved()
	}
}

func (e *eraser) applyObserved() {
	for id, withdrawn := range e.recorders.allObserved() {
		// The state file is written even without withdrawals: it marks this node as a holder before there is any audio.
		err := errors.Join(e.withdraw(id, state{Withdrawn: withdrawn}, true), e.disk.editState(id, func(*state) {}))
		if e.cfg.Jobs.Record(jobstatus.AudioDeletion, string(id), err); err != nil {
			e.cfg.Logger.Error("cannot delete withdrawn audio", "room", id, "error", err)
		}
	}
}

// adopt applies withdrawals that this node learned from the log or from other holders. If this node is recording the
// room, adopt applies only the withdrawals reported through Observe. The recorder may still be adding audio under the
// old consent for any other withdrawal, and applying it early would make that audio look newly consented.
func (e *eraser) adopt(id rotunda.RoomID, room Room, known state) error {
	if observed, ok := e.recorders.observedIn(id); ok && !room.Ended {
		known.Withdrawn = observed
	}
	known.Losses = nil // they are copied with the audio
	return e.withdraw(id, known, !room.Unknown)
}

// withdraw deletes the segments that the withdrawals in known exclude, and then saves those withdrawals in the state
// file.
//
// complete means that known includes all withdrawals in the log. The remaining segments are then valid, even those that
// an earlier Rotunda version wrote, so withdraw clears state.Legacy.
func (e *eraser) withdraw(id rotunda.RoomID, known state, complete bool) error {
	e.disk.changing.Lock()
	defer e.disk.changing.Unlock()
	held, err := e.disk.readState(id)
	if err != nil {
		return err
	}
	known = held.merge(known)
	known.Legacy = held.Legacy && !complete
	changed := !slices.Equal(known.encode(), held.encode())
	if len(known.Withdrawn)+len(known.Cutoffs) > 0 {
		if err := e.pending.record(deletion{room: id}, e.purge(id, known, held)); err != nil {
			return err
		}
	}
	if err := e.disk.removeSuperseded(id, known); err != nil || !changed {
		return err
	}
	e.sweepDue.Store(true)
	return e.disk.writeState(id, known)
}

// purge deletes the segments that known excludes. The caller holds e.disk.changing.
func (e *eraser) purge(id rotunda.RoomID, known, held state) error {
	t, _ := e.recorders.get(id)
	if t != nil {
		t.writing.Lock()
		defer t.writing.Unlock()
	}
	segments, err := e.disk.scan(id)
	if err != nil {
		return err
	}
	total, excluded := map[rotunda.SSRC]int{}, map[rotunda.SSRC][]segmentFile{}
	for _, g := range segments {
		total[g.SSRC]++
		if known.excludes(g.segmentInfo, held) {
			excluded[g.SSRC] = append(excluded[g.SSRC], g)
		}
	}
	for ssrc := range known.Withdrawn.latest(known.Cutoffs) {
		ownAudio := slices.ContainsFunc(excluded[ssrc], func(g segmentFile) bool { return g.Label == "" })
		if ssrc != premixSSRC && (ownAudio || held.Withdrawn[ssrc] < known.Withdrawn[ssrc]) {
			if t != nil {
				t.drop(ssrc)
			}
			if err := e.disk.removeCached(id, ""); err != nil {
				return err
			}
		}
	}
	for _, ssrc := range sortedKeys(excluded) {
		var entries, paths []string
		for _, g := range excluded[ssrc] {
			if g.entry.path != "" {
				entries = append(entries, g.entry.path)
			}
			paths = append(append(paths, e.disk.path(id, g.segmentInfo)), g.receipts...)
		}
		if dir := e.disk.speakerDir(id, ssrc); len(excluded[ssrc]) == total[ssrc] {
			paths = []string{filepath.Join(dir, keyName), dir} // delete the key first, which makes the segments unreadable
		}
		if err := e.disk.remove(append(entries, paths...)...); err != nil {
			return err
		}
		e.cfg.Logger.Info("deleted recorded audio", "room", id, "reason", Withdrawn, "ssrc", ssrc, "segments", len(excluded[ssrc]))
	}
	if slices.ContainsFunc(excluded[premixSSRC], func(g segmentFile) bool { return g.Label != "" }) {
		e.remixDue.update(id, func(due *bool) { *due = true })
	}
	return nil
}

// deleteRoom deletes everything that this node has of a room.
func (e *eraser) deleteRoom(id rotunda.RoomID, why Reason) error {
	if e.cfg.Bucket != nil {
		e.pending.add(deletion{id, true})
	}
	e.sweepDue.Store(true)
	e.disk.changing.Lock()
	defer e.disk.changing.Unlock()
	all, err := e.disk.scan(id)
	if err != nil {
		return err
	}
	t, _ := e.recorders.get(id)
	if t != nil {
		t.writing.Lock()
		defer t.writing.Unlock()
	}
	var keys []string
	for _, g := range all {
		if t != nil {
			t.drop(g.SSRC)
		}
		keys = append(keys, filepath.Join(e.disk.speakerDir(id, g.SSRC), keyName))
	}
	if err := e.pending.record(deletion{room: id}, e.disk.remove(append(slices.Compact(keys), e.disk.dir(id))...)); err != nil {
		return err
	}
	e.disk.damaged.update(id, func(set *bool) { *set = false })
	e.cfg.Logger.Info("deleted recorded audio", "room", id, "reason", why, "segments", len(all))
	return nil
}
