package store

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"rotunda"
	"rotunda/control/atomicfile"
	"rotunda/internal/network"
	"rotunda/internal/peercall"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/bucket"
	"rotunda/node/feature/recording/segment"
)

// roomLog models what the control log knows of the test's room.
type roomLog struct {
	consented, withdrawn map[rotunda.SSRC]time.Time
	holders              []rotunda.NodeID
	residency            rotunda.Fence
	ended                bool
	unknown, down        bool
	delete               Reason
}

func (l roomLog) clone() roomLog {
	l.consented, l.withdrawn, l.holders = maps.Clone(l.consented), maps.Clone(l.withdrawn), slices.Clone(l.holders)
	return l
}

// cluster is a set of stores with a modeled log and network. The test runs their background jobs step by step.
type cluster struct {
	*testing.T
	stores      map[rotunda.NodeID]*Store
	partitioned map[rotunda.NodeID]bool // unreachable for other nodes
	draining    rotunda.NodeID
	log         roomLog
	clock       time.Time // time of the log's events
	frames      int       // frames recorded so far
	output      bytes.Buffer
	logger      *slog.Logger

	bucket     *bucket.Bucket
	bucketDown atomic.Bool
}

func newCluster(t *testing.T, nodes ...rotunda.NodeID) *cluster {
	c := &cluster{T: t, stores: map[rotunda.NodeID]*Store{}, partitioned: map[rotunda.NodeID]bool{}, clock: began}
	c.logger = slog.New(slog.NewTextHandler(&c.output, nil))
	c.log = roomLog{consented: map[rotunda.SSRC]time.Time{1: began, 2: began}, withdrawn: map[rotunda.SSRC]time.Time{}}
	for _, id := range nodes {
		c.start(id)
	}
	return c
}

// start starts a new node, or restarts one with its data.
func (c *cluster) start(id rotunda.NodeID) *Store {
	var dir string
	if old := c.stores[id]; old != nil {
		dir = old.cfg.Dir
		old.recorders.write(time.Now(), true)
	} else {
		dir = c.TempDir()
	}
	peers := func(rotunda.RoomID, Room) []rotunda.NodeID {
		return slices.DeleteFunc(sortedKeys(c.stores), func(n rotunda.NodeID) bool {
			return n == id || c.partitioned[n] || c.partitioned[id] || n == c.draining
		})
	}
	s, err := New(Config{
		Node: id, Dir: dir, Max: 8 << 20, Codecs: opus.Codecs(), Bucket: c.bucket, BucketRegion: "eu", Logger: c.logger, Peers: peers,
		Version: func(rotunda.RoomID) string { return fmt.Sprint(c.log) },
		Room:    func(context.Context, rotunda.RoomID) (Room, error) { return c.room(id) },
		Call: func(ctx context.Context, node rotunda.NodeID, request []byte) ([]byte, error) {
			if c.partitioned[node] || c.partitioned[id] || c.stores[node] == nil {
				return nil, errors.New("unreachable")
			}
			return c.stores[node].Calls()[peercall.Recordings](ctx, request)
		},
		RestoreWithdrawal: func(_ context.Context, _ rotunda.RoomID, ssrc rotunda.SSRC, _ time.Time) { c.withdraw(ssrc) },
		Replacement:       func(rotunda.RoomID, Room) rotunda.NodeID { return "" },
		Copied:            func(context.Context, rotunda.RoomID) error { c.list(id); return nil },
		Failed:            func(rotunda.RoomID, error) {},
	})
	must(c.T, err)
	s.disk.diskSpace = func(string) (free, total int64) { return 1 << 40, 1 << 40 }
	s.disk.files.Around = func(step atomicfile.Step, do func() error) error {
		if step.Name == atomicfile.Sync || step.Name == atomicfile.SyncFolder { // syncing is too slow for tests with many seeds
			return nil
		}
		return do()
	}
	c.stores[id] = s
	return s
}

func (c *cluster) room(at rotunda.NodeID) (Room, error) {
	l := c.log.clone()
	switch {
	case l.down:
		return Room{}, errors.New("the log is unavailable")
	case l.unknown:
		return Room{Unknown: true}, nil
	case l.delete != "":
		return Room{Delete: l.delete}, nil
	}
	r := Room{Speakers: map[rotunda.SSRC]bool{}, ConsentedAt: l.consented, Withdrawn: l.withdrawn, Ended: l.ended, Residency: l.residency, Unlisted: !slices.Contains(l.holders, at)}
	for ssrc := range l.consented {
		r.Speakers[ssrc] = true
	}
	r.Others = slices.DeleteFunc(l.holders, func(n rotunda.NodeID) bool { return n == at })
	return r, nil
}

func (c *cluster) list(id rotunda.NodeID) {
	if !slices.Contains(c.log.holders, id) {
		c.log.holders = append(c.log.holders, id)
	}
}

func (c *cluster) withdraw(ssrc rotunda.SSRC) {
	c.clock = c.clock.Add(time.Second)
	at := c.clock
	if next := c.log.withdrawn[ssrc].Add(time.Millisecond); next.After(at) {
		at = next
	}
	delete(c.log.consented, ssrc)
	c.log.withdrawn[ssrc] = at
}

func (c *cluster) grantConsent(ssrc rotunda.SSRC) {
	c.clock = c.clock.Add(time.Second)
	c.log.consented[ssrc] = c.clock
}

const turnFrames = 25

// payloads are Opus packets that all differ, so that each identifies a frame.
var payloads = sync.OnceValue(func() (all [][]byte) {
	enc, err := opus.NewEncoder(opus.EncoderConfig{})
	if err != nil {
		panic(err)
	}
	samples := make([]float32, rotunda.FrameTicks)
	for i := range 24 * turnFrames {
		tone, buf := pcm.Tone{Hertz: 300 + float64(i), Amplitude: .3}, make([]byte, opus.PacketMax)
		tone.Fill(samples)
		n, err := enc.Encode(samples, buf)
		if err != nil {
			panic(err)
		}
		all = append(all, buf[:n])
	}
	return all
})

// speak records half a second of a speaker on the given nodes, in a segment of its own, and returns the numbers of its
// frames.
func (c *cluster) speak(ssrc rotunda.SSRC, recorders ...rotunda.NodeID) (frames []int) {
	for i := range turnFrames {
		frames = append(frames, c.frames+i)
	}
	c.frames += turnFrames
	for _, id := range recorders {
		s := c.stores[id]
		c.list(id)
		recorder := s.Recorder(testRoom)
		s.Observe(testRoom, c.log.withdrawn)
		s.eraser.applyObserved()
		for _, n := range frames {
			position := n + n/turnFrames*150 // three seconds pass between turns
			at := began.Add(time.Duration(position) * rotunda.FrameDuration)
			recorder.Add(at, segment.Track{SSRC: ssrc, Epoch: 1}, &segment.Packet{
				Seq: rotunda.Seq(n + 1), Timestamp: uint32(position * rotunda.FrameTicks), Origin: at.UnixMicro(), Level: 14, Payload: payloads()[n],
			})
		}
		s.Stop(testRoom)
		s.recorders.write(time.Now(), true)
	}
	return frames
}

// maintain runs the background jobs of the given nodes once, or those of all nodes.
func (c *cluster) maintain(nodes ...rotunda.NodeID) {
	if len(nodes) == 0 {
		nodes = sortedKeys(c.stores)
	}
	for _, id := range nodes {
		s := c.stores[id]
		s.Compare(c.Context())
		if s.cfg.Bucket != nil {
			if err := errors.Join(s.uploader.upload(c.Context(), time.Now()), s.uploader.sweep(c.Context())); err != nil && !c.bucketDown.Load() {
				c.Fatalf("%s: %v", id, err)
			}
		}
		s.replicator.rooms.update(testRoom, func(st *replication) { st.surveyed = time.Time{} })
		s.replicator.replicate(c.Context(), time.Now())
		c.runCopies()
	}
}

func (c *cluster) runCopies() {
	for _, id := range sortedKeys(c.stores) {
		for s := c.stores[id]; len(s.replicator.copying) > 0; {
			s.replicator.copy(c.Context(), <-s.replicator.copying)
		}
	}
}

// drain hands a node's recordings over and, if that succeeds, removes the node with its data.
func (c *cluster) drain(id rotunda.NodeID) bool {
	c.draining = id
	defer func() { c.draining = "" }()
	s, now := c.stores[id], time.Now()
	h := s.HandOver(now, false)
	for range 4 {
		if pending, stuck := h.Step(c.Context(), now); pending+stuck == 0 {
			delete(c.stores, id)
			return true
		}
		if s.cfg.Bucket != nil {
			_ = s.uploader.upload(c.Context(), now) // it fails during an outage
		}
		c.runCopies()
		now = now.Add(handOverTimeout)
	}
	return false
}

func frameOf(payload []byte) int {
	return slices.IndexFunc(payloads(), func(p []byte) bool { return bytes.Equal(p, payload) })
}

// held returns the frames that are stored on any disk or in the bucket, ignoring consent in the log. It fails the test
// if the bucket has old versions of deleted objects.
func (c *cluster) held() []int {
	c.Helper()
	found := map[int]bool{}
	add := func(key [segment.KeySize]byte, sealed []byte, err error) {
		c.Helper()
		must(c.T, err)
		_, packets, err := segment.Read(key, sealed)
		must(c.T, err)
		for _, p := range packets {
			found[int(p.Seq)-1] = true
		}
	}
	for _, s := range c.stores {
		segments, err := s.disk.scan(testRoom)
		must(c.T, err)
		for _, g := range segments {
			if g.onDisk() {
				add(s.disk.sealed(testRoom, g.segmentInfo))
			}
		}
	}
	if c.bucket != nil {
		defer c.bucketDown.Store(c.bucketDown.Swap(false))
		_, err := c.bucket.Delete(c.Context(), "", func(key string) bool { // lists all versions and deletes none
			if o, ok := parseObject(key); ok {
				add((&surveyor{cfg: &Config{Bucket: c.bucket}}).download(c.Context(), o))
			}
			return false
		})
		must(c.T, err)
	}
	return sortedKeys(found)
}

// served is a recording as a node serves it.
type served struct {
	content  []byte
	etag     string
	complete bool
	frames   []int
}

func (c *cluster) fetch(id rotunda.NodeID) (r served) {
	c.Helper()
	f, err := c.stores[id].File(c.Context(), testRoom, "")
	if errors.Is(err, ErrNone) {
		return served{complete: true}
	}
	must(c.T, err)
	defer f.Close()
	r.etag, r.complete = Describe(f)
	r.content, err = io.ReadAll(f)
	must(c.T, err)
	in, err := opus.NewReader(bytes.NewReader(r.content))
	must(c.T, err)
	for {
		p, err := in.Next()
		if errors.Is(err, io.EOF) {
			return r
		}
		must(c.T, err)
		if n := frameOf(p.Payload); n >= 0 {
			r.frames = append(r.frames, n)
		}
	}
}

// expect checks that a node serves exactly these frames.
func (c *cluster) expect(id rotunda.NodeID, complete bool, turns ...[]int) served {
	c.Helper()
	r := c.fetch(id)
	if want := slices.Concat(turns...); !slices.Equal(r.frames, want) || r.complete != complete {
		c.Errorf("%s serves the frames %v (complete: %v), want %v (%v)", id, r.frames, r.complete, want, complete)
	}
	return r
}

func (c *cluster) expectHeld(turns ...[]int) {
	c.Helper()
	if got, want := c.held(), slices.Concat(turns...); !slices.Equal(got, want) {
		c.Errorf("the frames %v are stored, want %v", got, want)
	}
}

// useBucket restarts all nodes with a new prefix in the bucket at path. h serves the bucket while bucketDown is not
// set.
func (c *cluster) useBucket(h http.Handler, path string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if c.bucketDown.Load() {
			http.Error(w, "down", http.StatusServiceUnavailable)
			return
		}
		h.ServeHTTP(w, q)
	}))
	c.Cleanup(server.Close)
	cfg := bucket.Config{URL: server.URL + path + "/" + rand.Text(), AccessKey: "rotunda", SecretKey: "test-secret", RetryDelay: time.Microsecond}
	if name, hosted := strings.CutSuffix(path, hostedSuffix); hosted {
		cfg.URL, cfg.Network = "http://"+name[1:]+hostedSuffix+"/recordings/"+rand.Text(), proxied{network.System(), server.URL}
	}
	var err error
	c.bucket, err = bucket.New(cfg)
	must(c.T, err)
	c.Cleanup(c.bucket.Close)
	for id := range c.stores {
		c.start(id)
	}
}

// hostedSuffix, at the end of a bucket's path, makes useBucket put the bucket's name into the host name. tools/seaweedfs serves
// this domain.
const hostedSuffix = ".s3.test"

// proxied sends all HTTP requests to one server.
type proxied struct {
	network.Network
	server string
}

func (p proxied) Proxy(*http.Request) (*url.URL, error) { return url.Parse(p.server) }

// hostStyle lets a path-style server that checks no signatures accept the bucket's name in the host name.
func hostStyle(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if name, hosted := strings.CutSuffix(q.Host, hostedSuffix); hosted {
			q.URL.Path = "/" + name + q.URL.Path
		}
		h.ServeHTTP(w, q)
	})
}

func fakeBucket(t *testing.T, versioned bool) (h http.Handler, path string) {
	backend := s3mem.New()
	must(t, backend.CreateBucket("test"))
	if !versioned {
		return gofakes3.New(backend, gofakes3.WithoutVersioning()).Server(), "/test"
	}
	must(t, backend.SetVersioningConfiguration("test", gofakes3.VersioningConfiguration{Status: gofakes3.VersioningEnabled}))
	return gofakes3.New(backend).Server(), "/test"
}

// eachBucket runs a test with a plain and a versioned bucket, in both URL styles: those in ROTUNDA_TEST_BUCKETS (see tools/seaweedfs), or
// else those of gofakes3.
func eachBucket(t *testing.T, test func(t *testing.T, h http.Handler, path string)) {
	external := strings.Fields(os.Getenv("ROTUNDA_TEST_BUCKETS"))
	for i, name := range []string{"plain", "versioned", "plain in the host name", "versioned in the host name"} {
		t.Run(name, func(t *testing.T) {
			h, path := fakeBucket(t, i%2 == 1)
			h = hostStyle(h)
			if len(external) == 2 {
				u, err := url.Parse(external[i%2])
				must(t, err)
				h, path = httputil.NewSingleHostReverseProxy(&url.URL{Scheme: u.Scheme, Host: u.Host}), u.Path
			}
			if i >= 2 {
				path += hostedSuffix
			}
			test(t, h, path)
		})
	}
}
