// Package store stores the audio of recorded rooms on the node's disk and, optionally, in a bucket. It builds a
// recording's file on request.
//
// Each room has a directory, with a subdirectory for each speaker that holds a key and the segments encrypted with it
// (package segment). The room's home and standby both record. The node that builds the file fetches the other holders'
// segments. docs/internals/recording-timeline.md describes the formats.
//
// The package uses these terms:
//
//   - A holder is a node that stores segments of a room.
//   - A withdrawal is a speaker's revocation of consent. It deletes the audio recorded of that speaker so far.
//   - A generation is the audio of a speaker between two withdrawals, identified by the time of the earlier one.
//   - A label marks a segment of an interpretation channel, and names the speakers whose withdrawal also deletes it.
//   - A premix is a part of the program that was mixed while the room was live, to speed up building the file.
//   - A gap is a period of audio that a speaker has sent, and that no holder has (package gaps).
//   - The log is the mesh's control log. Restoring it from a backup can lose recent withdrawals.
//
// The invariant: segments are deleted only because of a recorded erasure, withdrawal or expiry, never because a room is
// unknown or a node is unreachable. A segment that is in the bucket may also be evicted from the disk.
//
// A Store may be used concurrently.
package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/internal/dependency"
	"rotunda/internal/jobstatus"
	"rotunda/internal/peercall"
	"rotunda/internal/wait"
	"rotunda/node/audio/mix"
	"rotunda/node/bucket"
)

const (
	// writeEvery is how often buffered audio is written. A crash of the process loses at most this much on one node.
	writeEvery = 500 * time.Millisecond
	// compareEvery is how often the stored rooms are compared with the log.
	compareEvery = 15 * time.Second
)

// Errors that callers distinguish.
var (
	ErrNone        = errors.New("the room has no recorded audio")
	ErrFull        = errors.New("the storage limit for recordings is reached")
	ErrUnavailable = errors.New("no holder of the recording is reachable")
)

// errLost may be temporary, because a disk can be mounted again or restored.
var errLost = fmt.Errorf("no holder has any of the recording's audio: %w", ErrUnavailable)

// Config configures a Store.
type Config struct {
	Node   rotunda.NodeID
	Dir    string
	Max    int64 // bytes that segments and cached files may use together
	Codecs mix.Codecs

	Space      func(dir string) (free, total int64) // of the disk; nil: unknown
	Unwritable func() bool                          // reports that the disk refuses writes; may be nil

	Bucket       *bucket.Bucket // nil: recordings stay on the nodes' disks
	BucketRegion rotunda.Region // where the bucket is, for residency; empty: unknown

	// Room returns the log's record of a room. Version returns a value that changes whenever that record may have
	// changed.
	Room    func(context.Context, rotunda.RoomID) (Room, error)
	Version func(rotunda.RoomID) string
	// RestoreWithdrawal writes a speaker's withdrawal back to a log that lost it in a restore from a backup. It is
	// called repeatedly until the log no longer shows the speaker's outdated consent.
	RestoreWithdrawal func(ctx context.Context, id rotunda.RoomID, speaker rotunda.SSRC, at time.Time)
	// Call reaches the Store.Calls of another node.
	Call peercall.Transport
	// Peers returns the other nodes that are alive, not draining and allowed to hold the room, in order of preference.
	Peers func(rotunda.RoomID, Room) []rotunda.NodeID
	// Removed reports whether a node has been removed from the mesh, so that its audio cannot return. It may be nil.
	Removed func(rotunda.NodeID) bool
	// Replacement returns the node that should replace a lost holder, or "". Copied records in the log that this node
	// now holds the recording.
	Replacement func(rotunda.RoomID, Room) rotunda.NodeID
	Copied      func(context.Context, rotunda.RoomID) error

	Failed func(rotunda.RoomID, error) // called repeatedly, until Stop, while this node cannot record a room
	Used   func(bytes int64)           // called periodically with the disk usage
	Jobs   *jobstatus.Board            // receives the results of deletions; may be nil
	Logger *slog.Logger

	Dependencies *dependency.Board // receives the status of the bucket; may be nil
}

// Room is the control log's record of a room's recording. With the zero Room, nothing is played and nothing is deleted.
type Room struct {
	Speakers    map[rotunda.SSRC]bool      // speakers who currently consent
	ConsentedAt map[rotunda.SSRC]time.Time // when each speaker consented
	Lapsed      []rotunda.SSRC             // speakers whose consent has expired; their audio is hidden until it is withdrawn
	Withdrawn   map[rotunda.SSRC]time.Time // each speaker's latest withdrawal, even if they consented again
	Delete      Reason                     // why the whole recording must be deleted; empty: it is kept
	Expired     bool                       // the recording is not played, but is stored and replicated until Delete is set
	Unknown     bool                       // the log does not know the room, or does not know that it was recorded

	Others    []rotunda.NodeID // the holders other than this node
	Unlisted  bool             // the log does not list this node as a holder
	Recorders []rotunda.NodeID // home and standby while recording is on
	Ended     bool
	StartedAt time.Time // the backstage before it is not recorded
	EndedAt   time.Time

	Residency rotunda.Fence // the regions in which the recording may be stored
	Premix    bool          // the room is live and this node, its home, premixes it

	Owner rotunda.UserID // the host whose share of the build queues the room uses

	HadAudio bool // the recording was measured, and no withdrawal can have removed its audio since

	Runs    []room.Run // the frames that the recording should have
	Outages []room.Outage

	TrimStart, TrimEnd time.Time     // the trim points; zero: not trimmed
	Dropped            []room.Upload // the uploaded passages that are not played
	Cuts               room.Cuts
}

// Stats describes the health of a Store.
type Stats struct {
	UnderReplicated int   // recordings on this node that have no second copy
	Unknown         int   // recordings on this node with audio that the log does not account for
	Backlog         int64 // bytes that wait for upload
	BucketFailing   bool  // the latest upload or deletion failed

	DeletionOverdue time.Duration // how long the oldest pending deletion has been failing
}

// Store holds this node's recordings. Create it with New. Each of its parts uses only those listed before it.
type Store struct {
	cfg        *Config // shared with the parts; never changed
	disk       *disk
	catalog    *catalog
	recorders  *recorderSet
	eraser     *eraser
	surveyor   *surveyor
	comparer   *comparer
	uploader   *uploader
	auditor    *auditor
	replicator *replicator
	premixer   *premixer
	builder    *builder

	*attachments
	full fullNodes
}

// New opens the recordings in config.Dir. The directory is created when it is first needed.
func New(config Config) (*Store, error) {
	cfg := &config
	d, err := openDisk(cfg)
	if err != nil {
		return nil, err
	}
	s := &Store{cfg: cfg, disk: d, catalog: &catalog{cfg: cfg, disk: d}, recorders: newRecorderSet(cfg, d)}
	s.eraser = &eraser{cfg: cfg, disk: d, recorders: s.recorders}
	s.surveyor = &surveyor{cfg: cfg, disk: d, catalog: s.catalog, recorders: s.recorders, eraser: s.eraser}
	s.comparer = &comparer{cfg: cfg, disk: d, catalog: s.catalog, recorders: s.recorders, eraser: s.eraser, surveyor: s.surveyor}
	s.uploader = &uploader{cfg: cfg, disk: d, catalog: s.catalog, recorders: s.recorders, eraser: s.eraser, enforced: map[rotunda.RoomID]string{}}
	s.auditor = &auditor{cfg: cfg, disk: d, catalog: s.catalog, surveyor: s.surveyor}
	s.replicator = &replicator{
		cfg: cfg, disk: d, catalog: s.catalog, recorders: s.recorders, surveyor: s.surveyor, comparer: s.comparer, uploader: s.uploader, auditor: s.auditor,
		copying: make(chan rotunda.RoomID, 64), finished: make(chan rotunda.RoomID, 64),
	}
	s.attachments = &attachments{cfg: cfg, disk: d, catalog: s.catalog, surveyor: s.surveyor, eraser: s.eraser, uploader: s.uploader}
	s.premixer = &premixer{cfg: cfg, disk: d, catalog: s.catalog, recorders: s.recorders, eraser: s.eraser, surveyor: s.surveyor}
	s.builder = &builder{
		cfg: cfg, disk: d, catalog: s.catalog, surveyor: s.surveyor, comparer: s.comparer,
		stopped: make(chan struct{}),
	}
	return s, nil
}

// Run writes, deletes, replicates and uploads recordings until ctx ends. Each job has its own goroutine, so a slow log,
// peer or bucket never delays writing.
func (s *Store) Run(ctx context.Context) error {
	defer close(s.builder.stopped)
	var jobs sync.WaitGroup
	defer jobs.Wait()
	jobs.Go(func() { s.premixer.run(ctx) })
	jobs.Go(func() { repeat(ctx, premixEvery, premixEvery, func() { s.premixer.remix(ctx, time.Now()) }) })
	jobs.Go(func() { s.eraser.followRecorders(ctx) })
	jobs.Go(func() { s.replicator.serveCopies(ctx) })
	jobs.Go(func() { repeat(ctx, writeEvery, compareEvery, func() { s.Compare(ctx) }) })
	jobs.Go(func() { repeat(ctx, compareEvery, replicateEvery, func() { s.replicator.replicate(ctx, time.Now()) }) })
	jobs.Go(func() { repeat(ctx, writeEvery, writeEvery, func() { s.freeSpace(time.Now()) }) })
	jobs.Go(func() { s.announceFull(ctx) })
	if s.cfg.Bucket != nil {
		jobs.Go(func() { s.uploader.run(ctx) })
		jobs.Go(func() { s.uploader.monitor(ctx) })
	}
	tick := time.NewTicker(writeEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			s.recorders.write(time.Now(), true)
			return nil
		case <-s.recorders.stopping:
		case <-tick.C:
		}
		now := time.Now()
		for _, id := range s.recorders.write(now, false) {
			s.replicator.recorded(now, id)
		}
		s.recorders.reportFailures(now)
		s.cfg.Used(s.disk.used.Load() + s.disk.cached.Load())
	}
}

// repeat calls f after the first delay and then with the given pause between calls, until ctx ends.
func repeat(ctx context.Context, first, pause time.Duration, f func()) {
	for delay := first; wait.Sleep(ctx, delay); delay = pause {
		f()
	}
}

// Stats returns the results of the latest background checks.
func (s *Store) Stats() Stats {
	stats := Stats{BucketFailing: s.uploader.failing.Load(), DeletionOverdue: s.eraser.pending.overdue(time.Now())}
	for _, st := range s.replicator.rooms.all() {
		if st.underReplicated {
			stats.UnderReplicated++
		}
	}
	for _, st := range s.comparer.rooms.all() {
		if st.unknown {
			stats.Unknown++
		}
	}
	for _, st := range s.uploader.rooms.all() {
		stats.Backlog += st.backlog
	}
	return stats
}

// perRoom holds in-memory state for each room that has a directory. The zero value is ready for concurrent use.
type perRoom[T any] struct {
	mu    sync.Mutex // guards rooms
	rooms map[rotunda.RoomID]T
}

// get returns a room's state, which is the zero value at first.
func (p *perRoom[T]) get(id rotunda.RoomID) T {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.rooms[id]
}

// update changes a room's state with f, which runs under the lock, and returns the result.
func (p *perRoom[T]) update(id rotunda.RoomID, f func(*T)) T {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rooms == nil {
		p.rooms = map[rotunda.RoomID]T{}
	}
	st := p.rooms[id]
	f(&st)
	p.rooms[id] = st
	return st
}

// forget deletes a room's state.
func (p *perRoom[T]) forget(id rotunda.RoomID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.rooms, id)
}

// all returns a copy of all states.
func (p *perRoom[T]) all() map[rotunda.RoomID]T {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.rooms)
}

// prune deletes the state of the rooms that have no directory.
func (p *perRoom[T]) prune(d *disk) {
	known := p.all() // before the listing, so that the state of a room that is created meanwhile stays
	if len(known) == 0 {
		return
	}
	stored := d.stored()
	p.mu.Lock()
	defer p.mu.Unlock()
	for id := range known {
		if _, ok := slices.BinarySearch(stored, id); !ok {
			delete(p.rooms, id)
		}
	}
}
