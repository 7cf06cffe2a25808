package store

import (
	"context"
	"slices"
	"time"

	"rotunda"
	"rotunda/node/feature/recording/segment"
)

const (
	// auditsMax limits the recordings that one call of Store.Audit surveys.
	auditsMax = 100
	// A recording that has lost audio is surveyed again after reauditEvery, so that a repair is noticed soon.
	reauditEvery = time.Minute
)

// auditor finds the ended recordings whose audio no holder can supply any more.
type auditor struct {
	cfg      *Config
	disk     *disk
	catalog  *catalog
	surveyor *surveyor

	rooms perRoom[verdict]
}

// verdict is the result of a recording's last audit.
type verdict struct {
	at     time.Time
	inputs string // a digest of the holders' listings and of the edits
	lost   bool
	held   bool // the log lists this node as a holder
}

// Audit checks the given recordings that this node should hold and has no directory for, and those that have lost audio. The replicator
// checks the others. Call it periodically with the same kind of list; it surveys each intact recording only every surveyEvery.
func (s *Store) Audit(ctx context.Context, now time.Time, expected []rotunda.RoomID) {
	a, stored := s.auditor, s.disk.stored()
	isStored := func(id rotunda.RoomID) bool { _, found := slices.BinarySearch(stored, id); return found }
	known, wanted := a.rooms.all(), map[rotunda.RoomID]bool{}
	for _, id := range expected {
		wanted[id] = !isStored(id)
	}
	for id, v := range known {
		if wanted[id] = wanted[id] || v.lost && v.held; !wanted[id] && !isStored(id) {
			a.rooms.forget(id)
		}
	}
	due := slices.DeleteFunc(sortedKeys(wanted), func(id rotunda.RoomID) bool {
		age := now.Sub(known[id].at)
		return !wanted[id] || age < reauditEvery || age < surveyEvery && !known[id].lost
	})
	slices.SortStableFunc(due, func(x, y rotunda.RoomID) int { return known[x].at.Compare(known[y].at) })
	for _, id := range due[:min(len(due), auditsMax)] {
		room, err := a.catalog.room(ctx, id)
		if err != nil {
			continue
		}
		if room.Unlisted || !room.auditable() {
			a.rooms.update(id, func(v *verdict) { *v = verdict{} })
		} else if v, err := a.surveyor.survey(ctx, id, room, fastLimits); err == nil {
			a.judge(ctx, id, room, v)
		}
		a.rooms.update(id, func(v *verdict) { v.at = now })
	}
}

// OnlyGaps reports whether the file has none of the audio that was spoken, and exists only to list the gaps.
func (i Index) OnlyGaps() bool { return len(i.Gaps) > 0 && i.Length <= rotunda.FrameDuration }

// auditable reports whether a recording is finished and should still play.
func (r Room) auditable() bool { return r.Ended && !r.Expired && r.Delete == "" && !r.Unknown }

// judge reports whether a recording has lost audio on all of its holders. While a holder does not respond, it repeats the last verdict.
func (a *auditor) judge(ctx context.Context, id rotunda.RoomID, room Room, v *view) bool {
	last := a.rooms.get(id)
	if len(v.unreachable(a.cfg, room)) > 0 || v.incomplete() {
		return last.lost
	}
	next := verdict{at: last.at, held: !room.Unlisted}
	switch {
	case !room.auditable():
	case !v.hasSpeech():
		next.lost = room.HadAudio
	case slices.ContainsFunc(v.known.Losses, isLost):
		listings := map[rotunda.NodeID]string{a.cfg.Node: v.own.contentDigest()}
		for node, l := range v.peers {
			listings[node] = l.contentDigest()
		}
		next.inputs = Digest(listings, len(v.bucket.objects), a.disk.cacheStem(id, room))
		if next.lost = last.lost; next.inputs != last.inputs {
			var read bool
			if next.lost, read = a.lacksAudio(ctx, id, room, v); !read {
				return last.lost
			}
		}
	}
	if next.lost && !last.lost {
		a.cfg.Logger.Error("a recording has lost audio on all of its holders", "room", id)
	}
	a.rooms.update(id, func(v *verdict) { *v = next })
	return next.lost
}

func isLost(l loss) bool { return l.Kind == lost }

// lacksAudio reads all copies of the speakers who have a damaged segment, and reports whether the damage leaves a gap in the replay.
func (a *auditor) lacksAudio(ctx context.Context, id rotunda.RoomID, room Room, v *view) (lacks, read bool) {
	losses := slices.DeleteFunc(slices.Clone(v.known.Losses), func(l loss) bool { return !isLost(l) })
	room.Runs, room.Outages = nil, nil // what was never recorded is not damage
	languages := map[string]bool{}
	for _, l := range losses {
		languages[l.Language] = true
	}
	for _, language := range sortedKeys(languages) {
		sources := slices.DeleteFunc(a.surveyor.allSources(ctx, id, v, slowLimits), func(s segment.Source) bool {
			return !slices.ContainsFunc(losses, func(l loss) bool { return l.SSRC == s.SSRC })
		})
		lacks = lacks || len(room.gaps(language, countFrames(sources, language)(), losses)) > 0
	}
	return lacks, !v.unread()
}

// Lost returns the number of this node's recordings with audio that is missing or damaged on all holders. It does no I/O.
func (s *Store) Lost() (n int) {
	for _, v := range s.auditor.rooms.all() {
		if v.lost && v.held {
			n++
		}
	}
	return n
}

// unreachable returns the other nodes that hold a room, did not respond, and have not been removed.
func (v *view) unreachable(cfg *Config, room Room) (all []rotunda.NodeID) {
	for _, node := range room.withoutBucket().Others {
		if _, ok := v.peers[node]; !ok && (cfg.Removed == nil || !cfg.Removed(node)) {
			all = append(all, node)
		}
	}
	return all
}

// hasSpeech reports whether a reachable holder or the bucket lists a segment of a speaker.
func (v *view) hasSpeech() bool {
	found := len(speech(v.own.Segments))+len(v.bucket.objects) > 0
	for _, l := range v.peers {
		found = found || len(speech(l.Segments)) > 0
	}
	return found
}
