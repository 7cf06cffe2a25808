// Package recording stores the audio of recorded rooms on the node's disk and, optionally, in a bucket. It builds a
// recording's file on request.
//
// Each room has a directory, with a subdirectory for each speaker that holds a key and the segments encrypted with it
// (package segment). The room's home and standby both record. The node that builds the file fetches the other holders'
// segments. docs/operate/recording-storage.md describes the formats.
//
// The package uses these terms:
//
//   - A holder is a node that stores segments of a room.
//   - A withdrawal is a speaker's revocation of consent. It deletes the audio recorded of that speaker so far.
//   - A generation is the audio of a speaker between two withdrawals, identified by the time of the earlier one.
//   - A label marks a segment of an interpretation channel, and names the speakers whose withdrawal also deletes it.
//   - A premix is a part of the program that was mixed while the room was live, to speed up building the file.
//   - The log is the cluster's control log. Restoring it from a backup can lose recent withdrawals.
//
// The invariant: segments are deleted only because of a recorded erasure, withdrawal or expiry, never because a room is
// unknown or a node is unreachable. A segment that is in the bucket may also be evicted from the disk.
//
// A Store may be used concurrently.
package recording

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"rotunda"
	"rotunda/control/atomicfile"
	"rotunda/node/audio/mix"
	"rotunda/node/bucket"
	"rotunda/node/feature/recording/segment"
)

const (
	// writeEvery is how often buffered audio is written. A crash loses at most this much on one node.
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

// Config configures a Store.
type Config struct {
	Node   rotunda.NodeID
	Dir    string
	Max    int64 // bytes that segments and cached files may use together
	Codecs mix.Codecs

	Bucket       *bucket.Bucket // nil: recordings stay on the nodes' disks
	BucketRegion rotunda.Region // where the bucket is, for residency; empty: unknown

	// Room returns the log's record of a room. Version returns a value that changes whenever that record may have
	// changed.
	Room    func(context.Context, rotunda.RoomID) (Room, error)
	Version func(rotunda.RoomID) string
	// RestoreWithdrawal writes a speaker's withdrawal back to a log that lost it in a restore from a backup. It is
	// called repeatedly until the log no longer shows the speaker's outdated consent.
	RestoreWithdrawal func(context.Context, rotunda.RoomID, rotunda.SSRC)
	// Call sends a request to another node's Serve method.
	Call func(ctx context.Context, node rotunda.NodeID, request []byte) ([]byte, error)
	// Peers returns the other nodes that are alive, not draining and allowed to hold the room, in order of preference.
	Peers func(rotunda.RoomID, Room) []rotunda.NodeID
	// Replacement returns the node that should replace a lost holder, or "". Copied records in the log that this node
	// now holds the recording.
	Replacement func(rotunda.RoomID, Room) rotunda.NodeID
	Copied      func(context.Context, rotunda.RoomID) error

	Failed func(rotunda.RoomID, error) // called repeatedly, until Stop, when a room can no longer be recorded
	Used   func(bytes int64)           // called periodically with the disk usage
	Logger *slog.Logger
}

// Room is the control log's record of a room's recording. With the zero Room, nothing is played and nothing is deleted.
type Room struct {
	Speakers    map[rotunda.SSRC]bool      // speakers who currently consent
	ConsentedAt map[rotunda.SSRC]time.Time // when each speaker consented
	Withdrawn   map[rotunda.SSRC]time.Time // each speaker's latest withdrawal, even if they consented again
	Delete      Reason                     // why the whole recording must be deleted; empty: it is kept
	Unknown     bool                       // the log does not know the room, or does not know that it was recorded

	Others    []rotunda.NodeID // the holders other than this node
	Unlisted  bool             // the log does not list this node as a holder
	Recorders []rotunda.NodeID // home and standby while recording is on
	Ended     bool

	Residency rotunda.Fence // the regions in which the recording may be stored
	Premix    bool          // the room is live and this node, its home, premixes it

	TrimStart, TrimEnd time.Time // the trim points; zero: not trimmed
}

// Stats describes the health of a Store.
type Stats struct {
	UnderReplicated int   // recordings on this node that have no second copy
	Unknown         int   // recordings on this node with audio that the log does not account for
	Backlog         int64 // bytes that wait for upload
	BucketFailing   bool  // the latest upload or deletion failed
}

// Store holds this node's recordings. Create it with New.
type Store struct {
	cfg         Config
	disk        atomicfile.Disk
	diskSpace   func(dir string) (free, total int64)
	legacy      map[rotunda.RoomID]bool // directories that had no state file at startup; read-only
	used        atomic.Int64            // bytes of segments and keys
	cached      atomic.Int64            // bytes of files that can be rebuilt
	builds      singleflight.Group      // keyed by the file's path
	buildSlot   chan struct{}           // semaphore: one file is built at a time, which leaves CPU time for live rooms
	channelSlot chan struct{}           // like buildSlot, for channels: one without premixes takes minutes, and must not delay other replays
	stopped     chan struct{}           // closed when Run ends
	copying     chan rotunda.RoomID     // rooms to replicate; requests are dropped when it is full, and peers repeat them
	observing   chan struct{}           // signaled when the observed field changes; never closed
	sweepDue    atomic.Bool             // a deletion has not reached the bucket yet

	changing sync.Mutex // serializes state file changes, deletions and the storing of premixes; taken before a recorder's writing

	mu        sync.Mutex // guards what follows
	recorders map[rotunda.RoomID]*Recorder
	observed  map[rotunda.RoomID]times // the withdrawals last reported through Observe
	rooms     map[rotunda.RoomID]*status
	enforced  map[rotunda.RoomID]string // digest of the withdrawals last applied to the bucket
	failing   bool                      // see Stats.BucketFailing
}

// status holds the in-memory state of a room's directory.
type status struct {
	version         string // Config.Version at the last comparison
	unknown         bool
	queued          bool             // the room is in Store.copying
	surveyed        time.Time        // when the other holders were last queried
	digest          string           // digest of the local segments at that time
	replicas        []rotunda.NodeID // the nodes that had all of those segments
	underReplicated bool             // see Stats.UnderReplicated
	backlog         int64
	uploaded        string                    // the state file that was last uploaded
	synced          string                    // Config.Version when the room last had nothing to upload
	remix           bool                      // a withdrawal has deleted premixes of a channel
	incomplete      map[string]incompleteFile // by language; never modified in place
}

// update calls f with the room's status, under the lock, and returns a copy of the result. A nil f only reads.
func (s *Store) update(id rotunda.RoomID, f func(*status)) status {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.rooms[id]
	if st == nil {
		st = &status{}
	}
	if f != nil {
		s.rooms[id] = st
		f(st)
	}
	return *st
}

// New opens the recordings in cfg.Dir. The directory is created when it is first needed.
func New(cfg Config) (*Store, error) {
	s := &Store{
		cfg: cfg, diskSpace: diskSpace, legacy: map[rotunda.RoomID]bool{}, buildSlot: make(chan struct{}, 1), channelSlot: make(chan struct{}, 1), stopped: make(chan struct{}),
		copying: make(chan rotunda.RoomID, 64), observing: make(chan struct{}, 1), recorders: map[rotunda.RoomID]*Recorder{},
		observed: map[rotunda.RoomID]times{}, rooms: map[rotunda.RoomID]*status{}, enforced: map[rotunda.RoomID]string{},
	}
	if _, err := os.ReadDir(cfg.Dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, id := range s.stored() {
		for _, name := range names(s.dir(id), tempPrefix) { // left by a crash
			if err := os.Remove(filepath.Join(s.dir(id), name)); err != nil {
				return nil, err
			}
		}
		used, cached, err := measure(s.dir(id))
		if err != nil {
			return nil, err
		}
		s.used.Add(used)
		s.cached.Add(cached)
		if _, err := os.Stat(filepath.Join(s.dir(id), stateName)); errors.Is(err, fs.ErrNotExist) {
			s.legacy[id] = true
		}
	}
	return s, nil
}

// Run writes, deletes, replicates and uploads recordings until ctx ends. Each job has its own goroutine, so a slow log,
// peer or bucket never delays writing.
func (s *Store) Run(ctx context.Context) error {
	defer close(s.stopped)
	var jobs sync.WaitGroup
	defer jobs.Wait()
	jobs.Go(func() { s.premixLoop(ctx) })
	jobs.Go(func() { repeat(ctx, premixEvery, premixEvery, func() { s.remix(ctx, time.Now()) }) })
	jobs.Go(func() { s.followRecorders(ctx) })
	jobs.Go(func() { s.serveCopies(ctx) })
	jobs.Go(func() { repeat(ctx, writeEvery, compareEvery, func() { s.Compare(ctx) }) })
	jobs.Go(func() { repeat(ctx, compareEvery, replicateEvery, func() { s.replicate(ctx, time.Now()) }) })
	jobs.Go(func() { repeat(ctx, writeEvery, writeEvery, func() { s.freeSpace(time.Now()) }) })
	if s.cfg.Bucket != nil {
		jobs.Go(func() { s.syncBucket(ctx) })
	}
	repeat(ctx, writeEvery, writeEvery, func() {
		now := time.Now()
		s.write(now, false)
		s.reportFailures(now)
		s.cfg.Used(s.used.Load() + s.cached.Load())
	})
	s.write(time.Now(), true)
	return nil
}

// repeat calls f after the first delay and then with the given pause between calls, until ctx ends.
func repeat(ctx context.Context, first, pause time.Duration, f func()) {
	timer := time.NewTimer(first)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
			f()
			timer.Reset(pause)
		}
	}
}

// Stats returns the results of the latest background checks.
func (s *Store) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	stats := Stats{BucketFailing: s.failing}
	for _, st := range s.rooms {
		if st.underReplicated {
			stats.UnderReplicated++
		}
		if st.unknown {
			stats.Unknown++
		}
		stats.Backlog += st.backlog
	}
	return stats
}

// recorder returns the room's recorder, if any, and whether it still accepts audio.
func (s *Store) recorder(id rotunda.RoomID) (t *Recorder, active bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t = s.recorders[id]
	return t, t != nil && !t.stopped
}

// names returns the names in dir that start with prefix. A directory that cannot be read has none.
func names(dir, prefix string) (all []string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) {
			all = append(all, e.Name())
		}
	}
	return all
}

// stored returns the rooms that have a directory. It ignores other entries, such as lost+found.
func (s *Store) stored() (all []rotunda.RoomID) {
	entries, _ := os.ReadDir(s.cfg.Dir) // New has checked that it is readable or absent
	for _, e := range entries {
		if id := rotunda.RoomID(e.Name()); e.IsDir() && id.Valid() == nil {
			all = append(all, id)
		}
	}
	return all
}

func (s *Store) dir(id rotunda.RoomID) string { return filepath.Join(s.cfg.Dir, string(id)) }

// premixSSRC is the SSRC of premixed segments.
const premixSSRC rotunda.SSRC = 0

const mixedName, mixedSuffix, segmentSuffix = "mixed", ".mix", ".voice"

// speakerDir returns the directory of a speaker's segments, or the directory of the premixes for premixSSRC.
func (s *Store) speakerDir(id rotunda.RoomID, ssrc rotunda.SSRC) string {
	if ssrc == premixSSRC {
		return filepath.Join(s.dir(id), mixedName)
	}
	return filepath.Join(s.dir(id), strconv.FormatUint(uint64(ssrc), 10))
}

// segmentInfo identifies a segment.
type segmentInfo struct {
	segment.Track
	Begun int64         `json:"begun"` // Origin of its first packet, or slightly earlier
	Size  int64         `json:"size"`
	Label segment.Label `json:"label,omitempty"`
}

// String returns the form of p that digest hashes. Nodes store and exchange those digests, so it must not change.
func (p segmentInfo) String() string {
	return fmt.Sprintf("{%v %d %d}%s", p.Track, p.Begun, p.Size, p.Label)
}

// speakers returns the speakers whose consent the segment needs: its own, and then those in its label.
func (p segmentInfo) speakers() []rotunda.SSRC {
	if p.SSRC == premixSSRC {
		return p.Label.Speakers()
	}
	return append([]rotunda.SSRC{p.SSRC}, p.Label.Speakers()...)
}

func (p segmentInfo) involves(ssrc rotunda.SSRC) bool { return slices.Contains(p.speakers(), ssrc) }

// consented reports whether all of the segment's speakers consent.
func (p segmentInfo) consented(consenting map[rotunda.SSRC]bool) bool {
	return !slices.ContainsFunc(p.speakers(), func(ssrc rotunda.SSRC) bool { return !consenting[ssrc] })
}

func infoOf(s segment.Source) segmentInfo {
	return segmentInfo{Track: s.Track, Label: s.Label, Begun: s.Begun}
}

// name returns the segment's file name. Earlier Rotunda versions cannot parse a name with a label, and ignore the file.
func (p segmentInfo) name() string {
	suffix := segmentSuffix
	if p.SSRC == premixSSRC {
		suffix = mixedSuffix
	}
	if p.Label != "" {
		suffix = "_" + string(p.Label) + suffix
	}
	return strconv.FormatUint(uint64(p.Epoch), 10) + "-" + strconv.FormatInt(p.Begun, 10) + suffix
}

// parseSegmentName is the inverse of segmentInfo.name.
func parseSegmentName(ssrc rotunda.SSRC, name string) (segmentInfo, bool) {
	epoch, begun, _ := strings.Cut(strings.TrimSuffix(name, filepath.Ext(name)), "-")
	begun, label, _ := strings.Cut(begun, "_")
	e, err1 := strconv.ParseUint(epoch, 10, 64)
	at, err2 := strconv.ParseInt(begun, 10, 64)
	p := segmentInfo{Track: segment.Track{SSRC: ssrc, Epoch: rotunda.Epoch(e)}, Begun: at}
	err3 := p.Label.UnmarshalText([]byte(label))
	return p, errors.Join(err1, err2, err3) == nil && p.name() == name
}

func (s *Store) path(id rotunda.RoomID, p segmentInfo) string {
	return filepath.Join(s.speakerDir(id, p.SSRC), p.name())
}
