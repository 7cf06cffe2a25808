package recording

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/feature"
	"rotunda/node/feature/recording/store"
)

const (
	// readyScanEvery is how often a node looks for recordings that have no recording_ready event yet.
	readyScanEvery = time.Second
	// readyWindow is how long after the end of a room the nodes try to build its recording. It also limits the work
	// after an upgrade from a version without the event.
	readyWindow = 24 * time.Hour
	// readyNodesMax nodes try to build a recording, each readyStagger after the previous one. The later ones matter only
	// if the first is alive but cannot build the file.
	readyNodesMax = 3
	readyStagger  = time.Minute
	// readyIncompleteAfter is how long after the end of a room an unreachable holder delays the event.
	readyIncompleteAfter = 30 * time.Second
	// readyHostsMax is how many hosts' recordings a node prepares at a time. Each host has one in progress.
	readyHostsMax = 64
	// Replays that the directory lists within readyStartup of a start count as unchanged, so that a restart encodes nothing.
	readyStartup = 10 * time.Second
)

// readyAttempt is the outcome of this node's latest attempt to build a room's recording.
type readyAttempt struct {
	retry   time.Time // no attempt is made before this time
	seq     uint64    // the room's sequence number before the attempt
	emptyAt uint64    // the room's sequence number when it was found to have no audio
}

// announcer appends the event recording_ready to the logs of recorded rooms. It also measures a recording again
// after a trim or a withdrawal, and has the MP3 file of a published replay encoded before podcast apps request it.
type announcer struct {
	host  *feature.Host
	store *store.Store
}

// readyWork is the announcer's progress. Only the goroutine of run uses it.
type readyWork struct {
	started  time.Time
	attempts map[rotunda.RoomID]readyAttempt
	busy     map[rotunda.UserID]bool      // the hosts that have an attempt in progress
	prepared map[rotunda.RoomID]uint64    // for each published replay, the sequence number at which it last needed no work
	ended    map[rotunda.RoomID]time.Time // when each pending room ended, on the monotonic clock
}

// age returns how long ago a pending room ended. Unlike the difference to EndedAt, it grows even if a clock was ahead or is set back.
func (w readyWork) age(now time.Time, s room.Summary) time.Duration {
	if _, seen := w.ended[s.ID]; !seen {
		w.ended[s.ID] = time.Now().Add(-max(0, now.Sub(*s.EndedAt)))
	}
	return time.Since(w.ended[s.ID])
}

// readyResult is a finished attempt.
type readyResult struct {
	room room.Summary
	err  error
}

// run builds the recordings of ended rooms and appends their recording_ready events, until ctx ends. The
// work is derived from the room directory, so another node continues it if this one dies.
func (a announcer) run(ctx context.Context) error {
	w := readyWork{
		time.Now(), map[rotunda.RoomID]readyAttempt{}, map[rotunda.UserID]bool{}, map[rotunda.RoomID]uint64{}, map[rotunda.RoomID]time.Time{},
	}
	results := make(chan readyResult, readyHostsMax)
	var running sync.WaitGroup
	defer running.Wait()
	tick := time.NewTicker(readyScanEvery)
	defer tick.Stop()
	for {
		for _, s := range a.due(w) {
			if host := cmp.Or(s.Publisher, s.Host); !w.busy[host] && len(w.busy) < readyHostsMax {
				w.busy[host] = true
				age := w.age(a.host.Mesh.Now(), s)
				running.Go(func() { results <- readyResult{s, a.prepare(ctx, s, age)} })
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		case r := <-results:
			if ctx.Err() != nil {
				return nil
			}
			a.finish(w, r.room, r.err)
		}
	}
}

// finish records the outcome of an attempt.
func (a announcer) finish(w readyWork, s room.Summary, err error) {
	attempt := readyAttempt{retry: time.Now().Add(max(readyScanEvery, w.age(a.host.Mesh.Now(), s)/4)), seq: s.Seq}
	switch {
	case errors.Is(err, store.ErrNone):
		attempt.emptyAt = s.Seq
	case err != nil:
		a.host.Logger.Info("a recording is not ready; will retry", "room", s.ID, "error", err)
	}
	// A failure is not repeated for the MP3 file alone, because its first download also encodes it.
	w.attempts[s.ID], w.prepared[s.ID] = attempt, s.Seq
	delete(w.busy, cmp.Or(s.Publisher, s.Host))
}

// due returns the rooms whose recordings this node should build now, the most recently ended first. It removes the
// attempts of rooms that need no further one.
func (a announcer) due(w readyWork) (due []room.Summary) {
	now, ended := a.host.Mesh.Now(), a.host.Control.Directory.List(room.Ended)
	pending, listed := map[rotunda.RoomID]bool{}, map[rotunda.RoomID]bool{}
	for _, e := range ended.Entries() {
		if !e.Recorded || e.EndedAt == nil {
			continue
		}
		listed[e.ID] = true
		if _, seen := w.prepared[e.ID]; !seen && time.Since(w.started) < readyStartup {
			w.prepared[e.ID] = e.Seq
		}
		edited := e.Replay && w.prepared[e.ID] < e.Seq
		if e.RecordingReady && !e.DurationPending && !edited || !e.RecordingReady && now.Sub(*e.EndedAt) > readyWindow {
			continue
		}
		pending[e.ID] = true
		if e.RecordingReady && w.attempts[e.ID].seq < e.Seq {
			delete(w.attempts, e.ID) // it may have changed again
		}
		if last := w.attempts[e.ID]; time.Now().Before(last.retry) || last.emptyAt == e.Seq || w.busy[cmp.Or(e.Publisher, e.Host)] {
			continue
		}
		residency, known := a.host.Control.Fence(e.ID)
		if known && shouldAnnounce(a.host.Config.ID, e.Summary, a.builders(residency), e.EndedAt.Add(w.age(now, e.Summary))) {
			due = append(due, e.Summary)
		}
	}
	maps.DeleteFunc(w.attempts, func(id rotunda.RoomID, _ readyAttempt) bool { return !pending[id] })
	maps.DeleteFunc(w.ended, func(id rotunda.RoomID, _ time.Time) bool { return !pending[id] })
	maps.DeleteFunc(w.prepared, func(id rotunda.RoomID, _ uint64) bool { return !listed[id] })
	slices.SortFunc(due, func(a, b room.Summary) int { return b.EndedAt.Compare(*a.EndedAt) })
	return due
}

// builders returns the nodes that may build a recording. It omits those that have no space, unless that applies to all.
func (a announcer) builders(residency rotunda.Fence) []rotunda.Member {
	all := residency.Within(a.host.Mesh.Cores())
	if able := a.store.WithSpace(all); slices.ContainsFunc(able, func(m rotunda.Member) bool { return m.State == rotunda.Alive }) {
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

// prepare builds a room's recording, stores its outline and appends the event. Soon after the end of the room, it fails if the
// file is incomplete.
func (a announcer) prepare(ctx context.Context, s room.Summary, age time.Duration) error {
	allowIncomplete := age >= readyIncompleteAfter && !s.RecordingReady
	state, err := a.host.Control.Sync(ctx, s.ID) // the directory can be ahead of the state that the store reads
	if err != nil {
		return err
	}
	r, err := a.store.Playable(ctx, s.ID)
	if err != nil {
		return err
	}
	outlines := outlines(a)
	f, err := a.store.File(ctx, s.ID, "")
	if errors.Is(err, store.ErrNone) && a.store.Unchanged(ctx, s.ID, r) {
		return cmp.Or(outlines.put(ctx, s.ID, outline{Audio: r.AudioVersion()}), err)
	}
	if err != nil {
		return err
	}
	defer f.Close()
	_, complete := store.Describe(f)
	// The outline is stored before the event, which makes nodes write the feed again.
	if complete || allowIncomplete || s.RecordingReady {
		if _, _, err := outlines.get(ctx, s.ID, r); err != nil {
			return err
		}
	}
	if !complete && !allowIncomplete {
		return errors.New("a node that stores part of it is unreachable or still recording")
	}
	index, _, err := store.IndexOf(f)
	if err != nil {
		return err
	}
	duration := room.Seconds(max(1, index.Length.Round(time.Second)/time.Second))
	ready := room.MarkRecordingReady{Incomplete: !complete || len(index.Gaps) > 0, Duration: duration, Seq: state.Seq}
	if _, err := a.host.Control.Do(ctx, s.ID, room.Actor{System: true}, ready); err != nil || !s.Replay {
		return err
	}
	return library{a.store}.prepareMP3(ctx, s.ID)
}
