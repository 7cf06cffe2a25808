// Package recording is the feature that records rooms. It connects the store (package store) to live rooms, the control log
// and the mesh, and serves recordings as replays, downloads with tags, and podcast feeds.
package recording

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control/api"
	"rotunda/control/room"
	"rotunda/internal/dependency"
	"rotunda/metrics"
	"rotunda/node/audio/opus"
	"rotunda/node/bucket"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/feature"
	"rotunda/node/feature/recording/store"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/drain"
	"rotunda/node/webserver"
)

// Feature records rooms, replicates their recordings, and serves them as replays, downloads and podcast feeds. If
// recording is not allowed, existing recordings stay until they expire.
func Feature() feature.Definition {
	return feature.Definition{Name: "recordings", Open: open, Routes: remoteRoutes, Check: check, Probes: probes}
}

func check(cfg config.Config) config.Problems {
	_, err := cfg.Recording.OpenBucket(nil)
	if err == nil {
		return nil
	}
	key, _, _ := strings.Cut(err.Error(), ": ")
	return config.ProblemOf(key, err)
}

func probes(cfg config.Config, e env.Env) []dependency.Probe {
	if cfg.Recording.Store == "" {
		return nil
	}
	b, err := cfg.Recording.OpenBucket(e.Network)
	if err != nil {
		return []dependency.Probe{{Kind: dependency.Bucket, Try: func(context.Context) (string, error) { return "", err }}}
	}
	p := b.Probe()
	return []dependency.Probe{{Kind: p.Kind, Name: p.Name, Try: func(ctx context.Context) (string, error) {
		defer b.Close()
		return p.Try(ctx)
	}}}
}

func remoteRoutes(r *api.Router) { new(routes).extension().Routes(r) }

func open(h *feature.Host) (feature.Feature, error) {
	b, err := h.Config.Recording.OpenBucket(h.Env.Network)
	if err != nil {
		return feature.Feature{}, err
	}
	st, err := openStore(h, b)
	if err != nil {
		return feature.Feature{}, err
	}
	resumer := &resumer{host: h, store: st, bucket: b}
	h.Rooms.SetRecorder(liveRecorder{st, h.Mesh.Now, resumer})
	files, copies := library{st}, copies{h, st}
	a := &routes{
		files: files, feeds: newFeeds(h, st), locate: copies.locate, checkSpace: func() error { return checkSpace(h, st, b) },
		store: st, meshNow: h.Mesh.Now, now: h.Expiry.Now,
		offer:   api.RecordingOffer{Allowed: h.Config.Recording.Allowed, Keep: h.Retention(), EncodesMP3: encodesMP3},
		keeping: keepConfig{h.Config.Recording.PublishedBytes(), st.Size, st.CutOut}, plays: newPlayCounter(h),
	}
	return feature.Feature{
		API:      a.extension(),
		Admin:    []admin.Handler{admin.Recordings.Handle(copies.list)},
		Calls:    st.Calls(),
		BackUp:   copies.backUp,
		UserData: a.userData,
		Prune:    maintain(h, a.plays),
		Run: func(ctx context.Context) error {
			g, ctx := errgroup.WithContext(ctx)
			g.Go(func() error { return st.Run(ctx) })
			g.Go(func() error { return announcer{h, st}.run(ctx) })
			g.Go(func() error { return audit(ctx, h, st) })
			g.Go(func() error { return resumer.run(ctx) })
			g.Go(func() error { return a.plays.run(ctx) })
			return g.Wait()
		},
		Provides: provided{a, attachments{st}, copies, newPreviews(h, files), losses{st}, a.plays},
	}, nil
}

// provided holds the interfaces that the core and other features use.
type provided struct {
	feature.Recordings
	feature.Attachments
	drain.Holder
	webserver.Replays
	feature.Losses
	feature.PlayCounts
}

// attachments implements feature.Attachments.
type attachments struct{ *store.Store }

func (a attachments) Attachment(ctx context.Context, id rotunda.RoomID, atLeast int64) (feature.Attachment, error) {
	found, err := a.Store.Attachment(ctx, id, atLeast)
	return feature.Attachment(found), err
}

func openStore(h *feature.Host, b *bucket.Bucket) (st *store.Store, err error) {
	cfg, self := h.Config.Recording, h.Config.ID
	log := logView{
		node: self, control: h.Control, forgotten: h.People.Forgotten, tasks: h.Tasks, logger: h.Logger,
		keep: h.Retention(), now: h.Expiry.Now, horizon: h.Expiry.Horizon,
	}
	down, dir := downSince{}, filepath.Join(h.Config.Data, "recordings")
	return store.New(store.Config{
		Node: self, Dir: dir, Max: cfg.Bytes(), Codecs: opus.Codecs(), Jobs: h.Jobs, Logger: h.Logger,
		Dependencies: h.Dependencies, Bucket: b, BucketRegion: rotunda.Region(cfg.StoreResidency),
		Version: log.version, Room: log.room, RestoreWithdrawal: log.restoreWithdrawal, Copied: log.addCopy, Removed: h.Node.Removed,
		Call: func(ctx context.Context, node rotunda.NodeID, request []byte) ([]byte, error) {
			return callHolder(ctx, h.Mesh, node, request)
		},
		Space:      h.Env.Disks.Space,
		Unwritable: func() bool { return unwritable(h.Dependencies, h.Config.Data, dir) },
		Failed: func(id rotunda.RoomID, _ error) {
			if !recordableElsewhere(h, st, id) {
				h.Metrics.Unrecorded.Inc()
				log.suspend(id)
			}
		},
		Peers: func(id rotunda.RoomID, r store.Room) []rotunda.NodeID {
			all := replicaCandidates(id, []rotunda.NodeID{self}, r.Residency.Within(h.Mesh.Cores()))
			return slices.Concat(slices.DeleteFunc(slices.Clone(all), st.Full), slices.DeleteFunc(all, func(n rotunda.NodeID) bool { return !st.Full(n) }))
		},
		Replacement: func(id rotunda.RoomID, r store.Room) rotunda.NodeID {
			holders := slices.DeleteFunc(append(r.Others, self), st.Full) // a full holder cannot complete its copy
			holders = slices.DeleteFunc(holders, h.Node.Removed)          // it cannot return, so its replacement does not wait
			return down.replacement(time.Now(), id, holders, st.WithSpace(r.Residency.Within(h.Mesh.Cores())))
		},
		Used: func(bytes int64) { exportStats(h.Metrics, bytes, st.Stats()) },
	})
}

// unwritable reports whether the disk of the recordings fails for a reason other than space, which the store measures itself. That
// disk has its own status only if it differs from that of the data directory.
func unwritable(board *dependency.Board, data, recordings string) bool {
	s := board.Status(dependency.Disk, recordings)
	if s.Name == "" {
		s = board.Status(dependency.Disk, data)
	}
	return s.Failing() && s.Cause != dependency.Full
}

// recordableElsewhere reports whether another node records a room that this node cannot, or can be chosen to record it.
func recordableElsewhere(h *feature.Host, st *store.Store, id rotunda.RoomID) bool {
	s, listed := h.Control.Directory.Room(id)
	residency, known := h.Control.Fence(id)
	cores := residency.Within(h.Mesh.Cores())
	// An edge does not record, and does not learn which nodes are full, so it would keep its standby.
	if !listed || !known || !slices.ContainsFunc(cores, func(m rotunda.Member) bool { return m.ID == s.Home }) {
		return false
	}
	// The home alone decides, because it chooses the standby, and nodes receive notices at different times.
	return s.Home != h.Config.ID || slices.ContainsFunc(st.WithSpace(cores), func(m rotunda.Member) bool {
		return m.ID != h.Config.ID && (m.State == rotunda.Alive || m.State.Up() && m.ID == s.Standby)
	})
}

// checkSpace returns errNoSpace if no node and no bucket can take a new recording.
func checkSpace(h *feature.Host, st *store.Store, b *bucket.Bucket) error {
	if b != nil && !h.Dependencies.Status(dependency.Bucket, b.String()).Failing() {
		return nil
	}
	if slices.ContainsFunc(st.WithSpace(h.Mesh.Cores()), func(m rotunda.Member) bool { return m.State.Up() }) {
		return nil
	}
	return errNoSpace
}

var errNoSpace = fmt.Errorf("no node has space for a recording; ask the operator: %w", room.ErrConflict)

// holderTimeout bounds one request to another node about recordings.
const holderTimeout = 10 * time.Second

// callHolder sends a request about recordings to another node. It fails at once if gossip reports that node as down.
func callHolder(ctx context.Context, mesh *cascade.Mesh, node rotunda.NodeID, request []byte) ([]byte, error) {
	if !slices.ContainsFunc(mesh.Members(), func(m rotunda.Member) bool { return m.ID == node && m.State.Up() }) {
		return nil, fmt.Errorf("node %s is down", node)
	}
	ctx, cancel := context.WithTimeout(ctx, holderTimeout)
	defer cancel()
	return mesh.Call(ctx, node, request)
}

func exportStats(m *metrics.Set, bytes int64, stats store.Stats) {
	m.Recorded.Set(float64(bytes))
	m.RecordingsAtRisk.Set(float64(stats.UnderReplicated))
	m.RecordingsUnknown.Set(float64(stats.Unknown))
	m.UploadBacklog.Set(float64(stats.Backlog))
	m.DeletionOverdue.Set(stats.DeletionOverdue.Seconds())
	m.BucketFailing.Set(metrics.Bool(stats.BucketFailing))
}
