package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/internal/rendezvous"
	"rotunda/internal/textfile"
	"rotunda/node/audio/opus"
	"rotunda/node/bucket"
	"rotunda/node/config"
	"rotunda/node/feature/recording"
)

// peerTimeout bounds one request to another node about recordings.
const peerTimeout = 10 * time.Second

// recordingService implements api.Recordings with the node's recording store.
type recordingService struct {
	*recording.Store
	allowed   bool
	retention time.Duration
	language  string // the interpretation channel; empty for the floor
}

// openBucket returns the configured bucket, or nil if there is none.
func openBucket(cfg config.Recording) (*bucket.Bucket, error) {
	if cfg.Store == "" {
		return nil, nil
	}
	secret, err := textfile.Line(cfg.StoreSecretFile)
	if err != nil {
		return nil, fmt.Errorf("recording.store_secret_file: %w", err)
	}
	return bucket.New(bucket.Config{URL: cfg.Store, Region: cfg.StoreRegion, AccessKey: strings.TrimSpace(cfg.StoreKeyID), SecretKey: secret})
}

// openRecordings opens the node's recordings. If recording is no longer allowed, existing recordings stay until they
// expire.
func (n *Node) openRecordings(decisions *control.Control, persons *people.Store) (r recordingService, err error) {
	keep := n.cfg.Recording.Retention()
	r.allowed, r.retention = n.cfg.Recording.Allowed, keep
	store, err := openBucket(n.cfg.Recording)
	if err != nil {
		return r, err
	}
	down := downSince{}
	r.Store, err = recording.New(recording.Config{
		Node: n.cfg.ID, Dir: filepath.Join(n.cfg.Data, "recordings"), Max: n.cfg.Recording.Bytes(), Codecs: opus.Codecs(), Logger: n.logger,
		Bucket: store, BucketRegion: rotunda.Region(n.cfg.Recording.StoreResidency),
		Version: func(id rotunda.RoomID) string {
			_, forgotten := persons.Forgotten("")
			return recordingVersion(decisions, id, n.mesh.Now(), keep) + forgotten.String()
		},
		Room: func(ctx context.Context, id rotunda.RoomID) (recording.Room, error) {
			kept, ended, err := n.rooms.Load().Recordable(ctx, id)
			if err == nil && kept.Delete == "" && !ended.IsZero() && n.mesh.Now().Sub(ended) > keep {
				return recording.Room{Delete: recording.Expired}, nil
			}
			return kept, err
		},
		Call: n.callHolder,
		Failed: func(id rotunda.RoomID, _ error) {
			n.metrics.Unrecorded.Inc()
			n.rooms.Load().StopRecording(id)
		},
		RestoreWithdrawal: func(ctx context.Context, id rotunda.RoomID, voice rotunda.SSRC) {
			n.rooms.Load().Withdraw(ctx, id, voice)
		},
		Peers: func(id rotunda.RoomID, r recording.Room) []rotunda.NodeID {
			return replicaCandidates(id, []rotunda.NodeID{n.cfg.ID}, r.Residency.Within(n.mesh.Members()))
		},
		Replacement: func(id rotunda.RoomID, r recording.Room) rotunda.NodeID {
			return down.replacement(time.Now(), id, append(r.Others, n.cfg.ID), r.Residency.Within(n.mesh.Members()))
		},
		Copied: func(ctx context.Context, id rotunda.RoomID) error {
			_, err := decisions.Do(ctx, id, room.Actor{System: true}, room.AddRecordingCopy{Node: n.cfg.ID})
			return err
		},
		Used: n.reportRecordings,
	})
	if err != nil {
		return r, fmt.Errorf("recordings: %w", err)
	}
	n.recordings.Store(r.Store)
	return r, nil
}

// callHolder sends a request about recordings to another node. It fails at once if gossip reports that node as down.
func (n *Node) callHolder(ctx context.Context, node rotunda.NodeID, request []byte) ([]byte, error) {
	if !slices.ContainsFunc(n.mesh.Members(), func(m rotunda.Member) bool { return m.ID == node && m.State.Up() }) {
		return nil, fmt.Errorf("node %s is down", node)
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	return n.mesh.Fetch(ctx, node, request)
}

func (n *Node) reportRecordings(bytes int64) {
	stats, failing := n.recordings.Load().Stats(), 0.0
	if stats.BucketFailing {
		failing = 1
	}
	n.metrics.Recorded.Set(float64(bytes))
	n.metrics.RecordingsAtRisk.Set(float64(stats.UnderReplicated))
	n.metrics.RecordingsUnknown.Set(float64(stats.Unknown))
	n.metrics.UploadBacklog.Set(float64(stats.Backlog))
	n.metrics.BucketFailing.Set(failing)
}

// listRecordings serves the locations of all recordings of the mesh.
func (n *Node) listRecordings(w http.ResponseWriter, q *http.Request) {
	select {
	case <-n.ready:
	default:
		fail(w, http.StatusServiceUnavailable, errors.New("the node is starting"))
		return
	}
	answer(w, http.StatusOK, n.locateRecordings(q.Context()))
}

// locateRecordings asks all reachable nodes and the bucket which recordings they hold.
func (n *Node) locateRecordings(ctx context.Context) []recording.Location {
	var nodes []rotunda.NodeID
	for _, m := range n.mesh.Members() {
		if m.State.Up() {
			nodes = append(nodes, m.ID)
		}
	}
	var ended []rotunda.RoomID // ended rooms, whose recordings are listed even if no copy is reachable
	for _, s := range n.control.Load().Rooms() {
		if s.State == room.Ended {
			ended = append(ended, s.ID)
		}
	}
	return n.recordings.Load().Locate(ctx, nodes, ended)
}

// replicaCandidates returns the live members that are not draining and not excluded, in rendezvous order. The order
// only places new copies: readers find a recording through the holders that the log lists.
func replicaCandidates(id rotunda.RoomID, exclude []rotunda.NodeID, members []rotunda.Member) (all []rotunda.NodeID) {
	for _, m := range members {
		if m.State == rotunda.Alive && !slices.Contains(exclude, m.ID) {
			all = append(all, m.ID)
		}
	}
	rendezvous.Sort(id, all)
	return all
}

// replaceHolderAfter is how long a node that holds a recording may be down before the recording is copied to another
// node. It is longer than an upgrade takes, so that upgrades cause no copying.
const replaceHolderAfter = 10 * time.Minute

// downSince maps nodes to the time when they were first seen down. Only the store's replication goroutine uses it.
type downSince map[rotunda.NodeID]time.Time

// replacement returns the node that should get a new copy of a recording, or "" if two holders remain or no node is
// eligible. All nodes choose the same replacement.
func (a downSince) replacement(now time.Time, id rotunda.RoomID, holders []rotunda.NodeID, members []rotunda.Member) rotunda.NodeID {
	kept := 0
	for _, holder := range holders {
		if slices.ContainsFunc(members, func(m rotunda.Member) bool { return m.ID == holder && m.State.Up() }) {
			delete(a, holder)
			kept++
			continue
		}
		if _, known := a[holder]; !known {
			a[holder] = now
		}
		if now.Sub(a[holder]) < replaceHolderAfter {
			kept++
		}
	}
	if all := replicaCandidates(id, holders, members); kept < 2 && len(all) > 0 {
		return all[0]
	}
	return ""
}

// recordingVersion returns a string that changes whenever a room's recording may need to be deleted or updated: when
// the room's log grows, and when the recording expires. For a room that is no longer listed, it changes every minute.
func recordingVersion(c *control.Control, id rotunda.RoomID, now time.Time, keep time.Duration) string {
	s, ok := c.Room(id)
	if !ok {
		return now.Truncate(time.Minute).String()
	}
	return strconv.FormatUint(s.Seq, 10) + strconv.FormatBool(s.EndedAt != nil && now.Sub(*s.EndedAt) > keep)
}

// Allowed reports whether hosts may record.
func (r recordingService) Allowed() bool { return r.allowed }

// Channel implements api.Recordings.
func (r recordingService) Channel(language string) api.Recordings {
	r.language = language
	return r
}

// recordedFile converts a file and an error from the store to their API equivalents.
func recordedFile(f *os.File, err error) (api.RecordedFile, error) {
	if err != nil {
		return api.RecordedFile{}, recordingError(err)
	}
	etag, complete := recording.Describe(f)
	return api.RecordedFile{File: f, ETag: etag, Complete: complete}, nil
}

// Index returns the start, length, size, speaker turns, pauses and skips of a room's recording.
func (r recordingService) Index(ctx context.Context, id rotunda.RoomID) (api.RecordedIndex, error) {
	f, err := recordedFile(r.Store.File(ctx, id, r.language))
	if err != nil {
		return api.RecordedIndex{}, err
	}
	defer f.File.Close()
	index, size, err := recording.IndexOf(f.File)
	all := api.RecordedIndex{Began: index.Began, Length: index.Length, Size: size, Complete: f.Complete, Languages: index.Languages}
	for _, t := range index.Turns {
		all.Turns = append(all.Turns, api.RecordedTurn(t))
	}
	for _, p := range index.Pauses {
		all.Pauses = append(all.Pauses, api.RecordedPause(p))
	}
	for _, skip := range index.Skips {
		all.Skips = append(all.Skips, api.RecordedSkip(skip))
	}
	return all, recordingError(err)
}

// Kept returns how long a recording is retained after its room ends.
func (r recordingService) Kept() time.Duration { return r.retention }

// recordingError translates the store's errors to those of the API.
func recordingError(err error) error {
	switch {
	case errors.Is(err, recording.ErrNone):
		return fs.ErrNotExist
	case errors.Is(err, recording.ErrUnavailable):
		return api.ErrRecordingUnavailable
	}
	return err
}
