package recording

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
	"rotunda/node/feature"
)

const (
	// readyScanEvery is how often a node looks for recordings that have no recording_ready event yet.
	readyScanEvery = time.Second
	// readyWindow is how long after the end of a room the nodes try to build its recording. It also limits the work
	// after an upgrade from a version without the event.
	readyWindow = 24 * time.Hour
	// readyNodesMax nodes try to build a recording, each readyStagger after the previous one. The later ones matter only
	// if the first is alive but cannot build the file, or runs an older version.
	readyNodesMax = 3
	readyStagger  = time.Minute
	// readyIncompleteAfter is how long after the end of a room an unreachable holder delays the event.
	readyIncompleteAfter = 30 * time.Second
)

// readyAttempt is the outcome of this node's latest attempt to build a room's recording.
type readyAttempt struct {
	retry   time.Time // no attempt is made before this time
	seq     uint64    // the room's sequence number before the attempt
	emptyAt uint64    // the room's sequence number when it was found to have no audio
}

// announcer appends the event recording_ready to the logs of recorded rooms. It also measures a recording again
// after a trim or a withdrawal.
type announcer struct {
	host  *feature.Host
	store *Store
}

// run builds the recordings of ended rooms and appends their recording_ready events, until ctx ends. The
// work is derived from the room directory, so another node continues it if this one dies.
func (a announcer) run(ctx context.Context) error {
	attempts := map[rotunda.RoomID]readyAttempt{}
	tick := time.NewTicker(readyScanEvery)
	defer tick.Stop()
	for ctx.Err() == nil {
		s, ok := a.next(attempts)
		if !ok {
			select {
			case <-ctx.Done():
			case <-tick.C:
			}
			continue
		}
		age := a.host.Mesh.Now().Sub(*s.EndedAt)
		err := announceRecording(ctx, a.host.Control, a.store, s.ID, age >= readyIncompleteAfter && !s.RecordingReady)
		attempt := readyAttempt{retry: a.host.Mesh.Now().Add(max(readyScanEvery, age/4)), seq: s.Seq}
		switch {
		case errors.Is(err, ErrNone):
			attempt.emptyAt = s.Seq
		case err != nil && ctx.Err() == nil:
			a.host.Logger.Info("a recording is not ready; will retry", "room", s.ID, "error", err)
		}
		attempts[s.ID] = attempt
	}
	return nil
}

// next returns the most recently ended room whose recording this node should build now. It removes the
// attempts of rooms that need no further one.
func (a announcer) next(attempts map[rotunda.RoomID]readyAttempt) (next room.Summary, ok bool) {
	now, ended, pending := a.host.Mesh.Now(), a.host.Control.List(room.Ended), map[rotunda.RoomID]bool{}
	for _, e := range ended.Entries() {
		if !e.Recorded || e.EndedAt == nil || e.RecordingReady && !e.DurationPending || !e.RecordingReady && now.Sub(*e.EndedAt) > readyWindow {
			continue
		}
		pending[e.ID] = true
		if e.RecordingReady && attempts[e.ID].seq < e.Seq {
			delete(attempts, e.ID) // it may have changed again
		}
		if last := attempts[e.ID]; now.Before(last.retry) || last.emptyAt == e.Seq || ok && e.EndedAt.Before(*next.EndedAt) {
			continue
		}
		residency, known := a.host.Control.Fence(e.ID)
		if known && shouldAnnounce(a.host.Config.ID, e.Summary, a.builders(residency), now) {
			next, ok = e.Summary, true
		}
	}
	maps.DeleteFunc(attempts, func(id rotunda.RoomID, _ readyAttempt) bool { return !pending[id] })
	return next, ok
}

// builders returns the nodes that may build a recording. It omits those that have no space, unless that applies to all.
func (a announcer) builders(residency rotunda.Fence) []rotunda.Member {
	all := residency.Within(a.host.Mesh.Cores())
	if able := a.store.withSpace(all); slices.ContainsFunc(able, func(m rotunda.Member) bool { return m.State == rotunda.Alive }) {
		return able
	}
	return all
}

// shouldAnnounce reports whether it is the turn of the node self to build an ended room's recording. The home and the
// standby come first, because they have the audio on their disks.
func shouldAnnounce(self rotunda.NodeID, s room.Summary, members []rotunda.Member, now time.Time) bool {
	live := replicaCandidates(s.ID, nil, members)
	var order []rotunda.NodeID
	for _, id := range append([]rotunda.NodeID{s.Home, s.Standby}, live...) {
		if len(order) < readyNodesMax && slices.Contains(live, id) && !slices.Contains(order, id) {
			order = append(order, id)
		}
	}
	rank := slices.Index(order, self)
	if s.RecordingReady { // only the length is missing, which does not justify several builds
		return rank == 0
	}
	return rank >= 0 && now.Sub(*s.EndedAt) >= time.Duration(rank)*readyStagger
}

// announceRecording builds a room's recording and appends the event. It fails if the file is incomplete, unless
// allowIncomplete is set.
func announceRecording(ctx context.Context, log *control.Control, store *Store, id rotunda.RoomID, allowIncomplete bool) error {
	state, err := log.Sync(ctx, id) // the directory can be ahead of the state that the store reads
	if err != nil {
		return err
	}
	f, err := store.File(ctx, id, "")
	if err != nil {
		return err
	}
	defer f.Close()
	_, complete := Describe(f)
	if !complete && !allowIncomplete {
		return errors.New("a node that stores part of it is unreachable or still recording")
	}
	index, _, err := IndexOf(f)
	if err != nil {
		return err
	}
	duration := room.Seconds(max(1, index.Length.Round(time.Second)/time.Second))
	_, err = log.Do(ctx, id, room.Actor{System: true}, room.MarkRecordingReady{Incomplete: !complete || len(index.Gaps) > 0, Duration: duration, Seq: state.Seq})
	return err
}
