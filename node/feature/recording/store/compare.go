package store

import (
	"context"
	"errors"
	"slices"

	"rotunda"
)

// comparer compares the stored rooms with the log, and uses the eraser to delete what the log no longer allows.
type comparer struct {
	cfg       *Config
	disk      *disk
	catalog   *catalog
	recorders *recorderSet
	eraser    *eraser
	surveyor  *surveyor

	rooms perRoom[comparison]
}

// comparison is the result of a room's last comparison.
type comparison struct {
	version string // Config.Version at that time
	unknown bool   // see Stats.Unknown
}

// Compare applies the erasures, withdrawals and expiries in the log to the stored rooms. If the log has no record of a
// room or of a speaker's consent, Compare keeps the audio and logs a warning.
func (s *Store) Compare(ctx context.Context) {
	s.comparer.compare(ctx)
	s.comparer.rooms.prune(s.disk)
	s.eraser.pending.prune(s.disk)
	s.disk.overflowed.prune(s.disk)
	s.disk.expected.prune(s.disk)
	s.disk.scrubbed.prune(s.disk)
	s.disk.requested.prune(s.disk)
	s.eraser.remixDue.prune(s.disk)
	s.uploader.rooms.prune(s.disk)
	s.replicator.rooms.prune(s.disk)
	s.builder.incomplete.prune(s.disk)
}

// compare implements Store.Compare.
func (c *comparer) compare(ctx context.Context) {
	for _, id := range c.disk.stored() {
		if ctx.Err() != nil {
			return
		}
		version := c.cfg.Version(id)
		if st := c.rooms.get(id); st.version == version && !st.unknown {
			continue
		}
		// Store the version before comparing, so that it does not overwrite a recheck requested during the comparison.
		c.rooms.update(id, func(st *comparison) { st.version = version })
		settled, err := c.compareRoom(ctx, id)
		if err != nil {
			c.cfg.Logger.Error("cannot apply the log to a recording", "room", id, "error", err)
		}
		if !settled {
			c.recheck(id)
		}
	}
}

// recheck makes the next Compare look at the room even if its log has not changed.
func (c *comparer) recheck(id rotunda.RoomID) {
	c.rooms.update(id, func(st *comparison) { st.version = "" })
}

// compareRoom applies the log to one room. It reports whether the room needs no further comparison until its log
// changes.
func (c *comparer) compareRoom(ctx context.Context, id rotunda.RoomID) (settled bool, err error) {
	recorder, _ := c.recorders.get(id)
	room, outdated, err := c.catalog.lookUp(ctx, id)
	if err != nil {
		return false, nil // the log is unavailable
	}
	if room.Delete != "" {
		return false, c.eraser.deleteRoom(id, room.Delete)
	}
	if err := c.eraser.adopt(id, room, room.withdrawals()); err != nil {
		return false, err
	}
	if len(outdated) > 0 {
		if room.Unlisted { // other nodes learn of a lost withdrawal only from holders, so this node registers even without audio
			_ = c.cfg.Copied(ctx, id) // the next comparison retries
		}
		c.restoreWithdrawals(ctx, id, room)
	}
	own, err := c.recorders.listSegments(id)
	if err != nil {
		return false, err
	}
	unlogged := func(ssrc rotunda.SSRC) bool { return !room.Speakers[ssrc] && !slices.Contains(room.Lapsed, ssrc) }
	unknown := slices.ContainsFunc(speech(own), func(p segmentInfo) bool {
		return room.Unknown || slices.ContainsFunc(p.speakers(), unlogged) && recorder == nil
	})
	if unknown && !c.rooms.get(id).unknown {
		c.cfg.Logger.Warn("keeping a recording that the log does not account for", "room", id, "room_known", !room.Unknown)
	}
	c.rooms.update(id, func(st *comparison) { st.unknown = unknown })
	if room.Unknown {
		return false, nil
	}
	err = errors.Join(c.disk.removeCached(id, c.disk.cacheStem(id, room)), c.disk.editState(id, func(st *state) {
		// Nodes that are still recording have new audio, so this node's copy of their audio is no longer complete.
		for _, node := range room.Recorders {
			delete(st.Covers, node)
		}
	}))
	return err == nil && recorder == nil && len(outdated) == 0, err
}

// restoreWithdrawals writes back to the log the withdrawals that it lost in a restore from a backup, with their original times.
// If the speaker consented again after such a withdrawal, writing it again would hide the audio recorded under the new consent.
// The method therefore does nothing until every holder has confirmed that there was no later consent. Until then, the
// speaker is left out of playback.
func (c *comparer) restoreWithdrawals(ctx context.Context, id rotunda.RoomID, room Room) {
	// The restored log may not list all holders yet, so all live nodes are asked.
	room.Others = slices.Compact(slices.Sorted(slices.Values(slices.Concat(room.Others, c.cfg.Peers(id, room)))))
	v, err := c.surveyor.survey(ctx, id, room, fastLimits)
	if err != nil || len(v.missing) > 0 {
		return
	}
	// Wait for an unreachable holder even if its audio was copied, because it may know of a later consent. The
	// exception is a room that this node is recording: waiting would continue to record the speaker without consent.
	if _, active := c.recorders.get(id); !active && len(v.peers) < len(room.withoutBucket().Others) {
		return
	}
	room, outdated, _ := c.catalog.lookUp(ctx, id) // after an error, the next comparison retries
	for _, ssrc := range outdated {
		c.cfg.RestoreWithdrawal(ctx, id, ssrc, room.Withdrawn[ssrc])
	}
}
