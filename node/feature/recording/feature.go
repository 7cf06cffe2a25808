package recording

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control/api"
	"rotunda/internal/network"
	"rotunda/internal/peercall"
	"rotunda/internal/textfile"
	"rotunda/metrics"
	"rotunda/node/audio/opus"
	"rotunda/node/bucket"
	"rotunda/node/config"
	"rotunda/node/drain"
	"rotunda/node/feature"
	"rotunda/node/webserver"
)

// Feature records rooms, replicates their recordings, and serves them as replays, downloads and podcast feeds. If
// recording is not allowed, existing recordings stay until they expire.
func Feature() feature.Definition {
	return feature.Definition{Name: "recordings", Open: open, Check: func(cfg config.Config) config.Problems {
		_, err := openBucket(cfg.Recording, nil)
		return config.ProblemOf("recording.store_secret_file", err)
	}}
}

func open(h *feature.Host) (feature.Feature, error) {
	store, err := openStore(h)
	if err != nil {
		return feature.Feature{}, err
	}
	h.Rooms.SetRecorder(liveRecorder{store, h.Mesh.Now})
	files, copies := library{store: store}, copies{h, store}
	a := &routes{
		files: files, locate: copies.locate,
		offer: api.RecordingOffer{Allowed: h.Config.Recording.Allowed, Keep: h.Config.Recording.Retention()},
	}
	return feature.Feature{
		API:   a.extension(),
		Web:   map[string]http.Handler{"GET /feeds/{file}": newFeeds(h, files)},
		Admin: map[string]http.HandlerFunc{"GET /v1/recordings": h.OnceStarted(copies.list)},
		Calls: peercall.Table{peercall.Recordings: store.Serve},
		Run: func(ctx context.Context) error {
			g, ctx := errgroup.WithContext(ctx)
			g.Go(func() error { return store.Run(ctx) })
			g.Go(func() error { return announcer{h, store}.run(ctx) })
			return g.Wait()
		},
		Provides: provided{a, store.attachments, copies, newPreviews(h, files)},
	}, nil
}

// provided holds the interfaces that the core and other features use.
type provided struct {
	feature.Recordings
	feature.Attachments
	drain.Holder
	webserver.Replays
}

// openBucket returns the configured bucket, or nil if there is none.
func openBucket(cfg config.Recording, n network.Network) (*bucket.Bucket, error) {
	if cfg.Store == "" {
		return nil, nil
	}
	secret, err := textfile.Line(cfg.StoreSecretFile)
	if err != nil {
		return nil, fmt.Errorf("recording.store_secret_file: %w", err)
	}
	return bucket.New(bucket.Config{URL: cfg.Store, Region: cfg.StoreRegion, AccessKey: strings.TrimSpace(cfg.StoreKeyID), SecretKey: secret, Network: n})
}

func openStore(h *feature.Host) (store *Store, err error) {
	cfg, self := h.Config.Recording, h.Config.ID
	b, err := openBucket(cfg, h.Env.Network)
	if err != nil {
		return nil, err
	}
	log := logView{node: self, control: h.Control, forgotten: h.People.Forgotten, keep: cfg.Retention(), now: h.Mesh.Now, tasks: h.Tasks, logger: h.Logger}
	down := downSince{}
	return New(Config{
		Node: self, Dir: filepath.Join(h.Config.Data, "recordings"), Max: cfg.Bytes(), Codecs: opus.Codecs(), Jobs: h.Jobs, Logger: h.Logger,
		Bucket: b, BucketRegion: rotunda.Region(cfg.StoreResidency),
		Version: log.version, Room: log.room, RestoreWithdrawal: log.restoreWithdrawal, Copied: log.addCopy,
		Call: func(ctx context.Context, node rotunda.NodeID, request []byte) ([]byte, error) {
			return callHolder(ctx, h.Mesh, node, request)
		},
		Failed: func(id rotunda.RoomID, _ error) {
			h.Metrics.Unrecorded.Inc()
			log.stop(id)
		},
		Peers: func(id rotunda.RoomID, r Room) []rotunda.NodeID {
			return replicaCandidates(id, []rotunda.NodeID{self}, r.Residency.Within(h.Mesh.Cores()))
		},
		Replacement: func(id rotunda.RoomID, r Room) rotunda.NodeID {
			return down.replacement(time.Now(), id, append(r.Others, self), r.Residency.Within(h.Mesh.Cores()))
		},
		Used: func(bytes int64) { exportStats(h.Metrics, bytes, store.Stats()) },
	})
}

// holderTimeout bounds one request to another node about recordings.
const holderTimeout = 10 * time.Second

// callHolder sends a request about recordings to another node. It fails at once if gossip reports that node as down.
func callHolder(ctx context.Context, mesh *cascade.Mesh, node rotunda.NodeID, request []byte) ([]byte, error) {
	if !slices.ContainsFunc(mesh.Members(), func(m rotunda.Member) bool { return m.ID == node && m.State.Up() }) {
		return nil, fmt.Errorf("node %s is down", node)
	}
	ctx, cancel := context.WithTimeout(ctx, holderTimeout)
	defer cancel()
	return mesh.Fetch(ctx, node, request)
}

func exportStats(m *metrics.Set, bytes int64, stats Stats) {
	m.Recorded.Set(float64(bytes))
	m.RecordingsAtRisk.Set(float64(stats.UnderReplicated))
	m.RecordingsUnknown.Set(float64(stats.Unknown))
	m.UploadBacklog.Set(float64(stats.Backlog))
	m.BucketFailing.Set(metrics.Bool(stats.BucketFailing))
}
