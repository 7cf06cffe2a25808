package recording

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"rotunda"
)

// Reason is a recorded cause for deleting audio.
type Reason string

// The only reasons for which audio is deleted.
const (
	Erased    Reason = "erased"    // the room was erased
	Dropped   Reason = "dropped"   // the owner deleted the recording
	Expired   Reason = "expired"   // the retention period (recording.keep) has passed since the room ended
	Withdrawn Reason = "withdrawn" // a speaker withdrew consent or deleted their profile
)

// Compare applies the erasures, withdrawals and expiries in the log to the stored rooms. If the log has no record of a
// room or of a speaker's consent, Compare keeps the audio and logs a warning.
func (s *Store) Compare(ctx context.Context) {
	for _, id := range s.stored() {
		if ctx.Err() != nil {
			return
		}
		version := s.cfg.Version(id)
		if st := s.update(id, nil); st.version == version && !st.unknown {
			continue
		}
		// Store the version before comparing, so that it does not overwrite a recheck requested during the comparison.
		s.update(id, func(st *status) { st.version = version })
		settled, err := s.compareRoom(ctx, id)
		if err != nil {
			s.cfg.Logger.Error("cannot apply the log to a recording", "room", id, "error", err)
		}
		if !settled {
			s.recheck(id)
		}
	}
	s.mu.Lock()
	known := slices.Collect(maps.Keys(s.rooms))
	s.mu.Unlock()
	stored := s.stored()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range known {
		if _, ok := slices.BinarySearch(stored, id); !ok {
			delete(s.rooms, id)
		}
	}
}

// recheck makes the next Compare look at the room even if its log has not changed.
func (s *Store) recheck(id rotunda.RoomID) { s.update(id, func(st *status) { st.version = "" }) }

// compareRoom applies the log to one room. It reports whether the room needs no further comparison until its log
// changes.
func (s *Store) compareRoom(ctx context.Context, id rotunda.RoomID) (settled bool, err error) {
	recorder, _ := s.recorder(id)
	room, outdated, err := s.lookUp(ctx, id)
	if err != nil {
		return false, nil // the log is unavailable
	}
	if room.Delete != "" {
		return false, s.deleteRoom(id, room.Delete)
	}
	if err := s.adopt(id, room, room.withdrawals()); err != nil {
		return false, err
	}
	if len(outdated) > 0 {
		s.restoreWithdrawals(ctx, id, room)
	}
	own, err := s.listSegments(id)
	if err != nil {
		return false, err
	}
	unknown := slices.ContainsFunc(speech(own), func(p segmentInfo) bool { return room.Unknown || !p.consented(room.Speakers) && recorder == nil })
	if unknown && !s.update(id, nil).unknown {
		s.cfg.Logger.Warn("keeping a recording that the log does not account for", "room", id, "room_known", !room.Unknown)
	}
	s.update(id, func(st *status) { st.unknown = unknown })
	if room.Unknown {
		return false, nil
	}
	err = errors.Join(s.removeCached(id, s.cacheStem(id, room)), s.editState(id, func(st *state) {
		// Nodes that are still recording have new audio, so this node's copy of their audio is no longer complete.
		for _, node := range room.Recorders {
			delete(st.Covers, node)
		}
	}))
	return err == nil && recorder == nil && len(outdated) == 0, err
}

// restoreWithdrawals writes back to the log the withdrawals that it lost in a restore from a backup. If the speaker
// consented again after such a withdrawal, writing it again would also delete the audio recorded under the new consent.
// The method therefore does nothing until every holder has confirmed that there was no later consent. Until then, the
// speaker is left out of playback.
func (s *Store) restoreWithdrawals(ctx context.Context, id rotunda.RoomID, room Room) {
	// The restored log may not list all holders yet, so all live nodes are asked.
	room.Others = slices.Compact(slices.Sorted(slices.Values(slices.Concat(room.Others, s.cfg.Peers(id, room)))))
	v, err := s.survey(ctx, id, room, fastLimits)
	if err != nil || len(v.missing) > 0 {
		return
	}
	// Wait for an unreachable holder even if its audio was copied, because it may know of a later consent. The
	// exception is a room that this node is recording: waiting would continue to record the speaker without consent.
	if _, active := s.recorder(id); !active && len(v.peers) < len(room.withoutBucket().Others) {
		return
	}
	_, outdated, _ := s.lookUp(ctx, id) // after an error, the next comparison retries
	for _, ssrc := range outdated {
		s.cfg.RestoreWithdrawal(ctx, id, ssrc)
	}
}

// Observe informs the store of the withdrawals in a room that is being recorded. Call it after the last Recorder.Add
// for the speakers who withdrew. It does not block.
func (s *Store) Observe(id rotunda.RoomID, withdrawn map[rotunda.SSRC]time.Time) {
	now := timesOf(withdrawn)
	s.mu.Lock()
	defer s.mu.Unlock()
	if old, ok := s.observed[id]; ok && maps.Equal(old, now) {
		return
	}
	s.observed[id] = now
	select {
	case s.observing <- struct{}{}:
	default:
	}
}

// followRecorders applies each withdrawal that Observe reports as soon as it is reported. If it waited, the speaker
// could consent again in the meantime, and their new audio would be deleted together with the withdrawn audio.
func (s *Store) followRecorders(ctx context.Context) {
	retry := time.NewTicker(compareEvery)
	defer retry.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.observing:
		case <-retry.C:
		}
		s.applyObserved()
	}
}

func (s *Store) applyObserved() {
	s.mu.Lock()
	maps.DeleteFunc(s.observed, func(id rotunda.RoomID, _ times) bool { return s.recorders[id] == nil })
	observed := maps.Clone(s.observed)
	s.mu.Unlock()
	for id, withdrawn := range observed {
		// The state file is written even without withdrawals: it marks this node as a holder before there is any audio.
		if err := errors.Join(s.withdraw(id, state{Withdrawn: withdrawn}, true), s.editState(id, func(*state) {})); err != nil {
			s.cfg.Logger.Error("cannot delete withdrawn audio", "room", id, "error", err)
		}
	}
}

// adopt applies withdrawals that this node learned from the log or from other holders. If this node is recording the
// room, adopt applies only the withdrawals reported through Observe. The recorder may still be adding audio under the
// old consent for any other withdrawal, and applying it early would make that audio look newly consented.
func (s *Store) adopt(id rotunda.RoomID, room Room, known state) error {
	s.mu.Lock()
	observed, ok := s.observed[id]
	s.mu.Unlock()
	if _, active := s.recorder(id); active && ok && !room.Ended {
		known.Withdrawn = observed
	}
	return s.withdraw(id, known, !room.Unknown)
}

// withdraw deletes the segments that the withdrawals in known exclude, and then saves those withdrawals in the state
// file.
//
// complete means that known includes all withdrawals in the log. The remaining segments are then valid, even those that
// an earlier Rotunda version wrote, so withdraw clears state.Legacy.
func (s *Store) withdraw(id rotunda.RoomID, known state, complete bool) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	held, err := s.readState(id)
	if err != nil {
		return err
	}
	known = held.merge(known)
	known.Legacy = held.Legacy && !complete
	changed := !slices.Equal(known.encode(), held.encode())
	if len(known.Withdrawn)+len(known.Cutoffs) > 0 {
		if err := s.purge(id, known, held); err != nil {
			return err
		}
	}
	if !changed {
		return nil
	}
	s.sweepDue.Store(true)
	return s.writeState(id, known)
}

// purge deletes the segments that known excludes. The caller holds s.changing.
func (s *Store) purge(id rotunda.RoomID, known, held state) error {
	t, _ := s.recorder(id)
	if t != nil {
		t.writing.Lock()
		defer t.writing.Unlock()
	}
	segments, err := s.scan(id)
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
			if err := s.removeCached(id, ""); err != nil {
				return err
			}
		}
	}
	for _, ssrc := range sortedKeys(excluded) {
		var paths []string
		for _, g := range excluded[ssrc] {
			paths = append(append(paths, s.path(id, g.segmentInfo)), g.receipts...)
		}
		if dir := s.speakerDir(id, ssrc); len(excluded[ssrc]) == total[ssrc] {
			paths = []string{filepath.Join(dir, keyName), dir} // delete the key first, which makes the segments unreadable
		}
		if err := s.remove(paths...); err != nil {
			return err
		}
		s.cfg.Logger.Info("deleted recorded audio", "room", id, "reason", Withdrawn, "ssrc", ssrc, "segments", len(excluded[ssrc]))
	}
	if slices.ContainsFunc(excluded[premixSSRC], func(g segmentFile) bool { return g.Label != "" }) {
		s.update(id, func(st *status) { st.remix = true })
	}
	return nil
}

// deleteRoom deletes everything that this node has of a room.
func (s *Store) deleteRoom(id rotunda.RoomID, why Reason) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	all, err := s.scan(id)
	if err != nil {
		return err
	}
	t, _ := s.recorder(id)
	if t != nil {
		t.writing.Lock()
		defer t.writing.Unlock()
	}
	var keys []string
	for _, g := range all {
		if t != nil {
			t.drop(g.SSRC)
		}
		keys = append(keys, filepath.Join(s.speakerDir(id, g.SSRC), keyName))
	}
	if err := s.remove(append(slices.Compact(keys), s.dir(id))...); err != nil {
		return err
	}
	s.sweepDue.Store(true)
	s.cfg.Logger.Info("deleted recorded audio", "room", id, "reason", why, "segments", len(all))
	return nil
}
