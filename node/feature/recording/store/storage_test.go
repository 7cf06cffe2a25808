package store

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"rotunda"

	"rotunda/internal/peercall"
)

func TestHoldersDown(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	first, second := c.speak(1, "a"), c.speak(2, "b")
	c.log.ended = true
	c.partitioned["a"], c.partitioned["b"] = true, true
	if _, err := c.stores["c"].File(t.Context(), testRoom, ""); !errors.Is(err, ErrUnavailable) {
		t.Errorf("without holders: %v, want ErrUnavailable", err)
	}
	c.partitioned["a"] = false
	partial := c.expect("c", false, first)
	c.partitioned["b"] = false
	if whole := c.expect("c", true, first, second); whole.etag == partial.etag {
		t.Error("the complete file has the ETag of the incomplete one")
	}
	c.maintain() // the holders exchange what they lack,
	c.maintain() // and then confirm the result
	c.partitioned["b"] = true
	c.expect("a", true, first, second)
	if c.maintain("a"); c.stores["a"].Stats().UnderReplicated != 1 {
		t.Errorf("stats %+v, want one recording with too few copies", c.stores["a"].Stats())
	}
	c.partitioned["b"] = false
	if c.maintain("a"); c.stores["a"].Stats().UnderReplicated != 0 {
		t.Errorf("stats %+v after the holder returned", c.stores["a"].Stats())
	}
}

func TestHolderFailsDuringTheBuild(t *testing.T) {
	c := newCluster(t, "a", "b")
	first, second := c.speak(1, "a"), c.speak(2, "b")
	c.log.ended = true
	s := c.stores["a"]
	ask := s.cfg.Call
	s.cfg.Call = func(ctx context.Context, node rotunda.NodeID, request []byte) ([]byte, error) {
		defer func() { c.partitioned["b"] = true }() // after the listing
		return ask(ctx, node, request)
	}
	c.expect("a", false, first)
	s.cfg.Call, c.partitioned["b"] = ask, false
	s.builder.incomplete.update(testRoom, func(files *map[string]incompleteFile) {
		file := (*files)[""]
		file.retry = file.retry.Add(-rebuildPause)
		(*files)[""] = file
	})
	c.expect("a", true, first, second)
}

// A drained node stops as soon as its copies are confirmed, which is also when their new holders build their files.
func TestCopiedHolderFailsDuringTheBuild(t *testing.T) {
	for _, test := range []struct {
		name     string
		at       rotunda.NodeID
		failing  []rotunda.NodeID
		outdated bool // a records more after the copy
		damaged  bool // the copy at b
		complete bool
	}{
		{name: "the copy is local", at: "b", failing: []rotunda.NodeID{"a"}, complete: true},
		{name: "a peer has the copy", at: "c", failing: []rotunda.NodeID{"a"}, complete: true},
		{name: "the copy fails too", at: "c", failing: []rotunda.NodeID{"a", "b"}},
		{name: "the copy is damaged", at: "c", failing: []rotunda.NodeID{"a"}, damaged: true},
		{name: "the copy is outdated", at: "c", failing: []rotunda.NodeID{"a"}, outdated: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newCluster(t, "a", "b", "c")
			want := c.speak(1, "a")
			c.stores["b"].replicator.copy(t.Context(), testRoom)
			c.stores["a"].replicator.copy(t.Context(), testRoom)
			if test.outdated {
				c.speak(1, "a")
			}
			if d := c.stores["b"].disk; test.damaged {
				segments, err := d.scan(testRoom)
				must(t, err)
				must(t, os.WriteFile(d.path(testRoom, segments[0].segmentInfo), make([]byte, segments[0].Size), 0o600))
			}
			if test.damaged || slices.Contains(test.failing, "b") {
				want = nil
			}
			want = append(want, c.speak(2, test.at)...)
			c.log.ended = true
			call := c.stores[test.at].cfg.Call
			c.stores[test.at].cfg.Call = func(ctx context.Context, node rotunda.NodeID, message []byte) ([]byte, error) {
				if slices.Contains(test.failing, node) && bytes.Contains(message, []byte(`"pieces"`)) {
					return nil, errors.New("stopped after the listing")
				}
				return call(ctx, node, message)
			}
			c.expect(test.at, test.complete, want)
		})
	}
}

func TestDrainingAllHolders(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	first, second := c.speak(1, "a", "b"), c.speak(2, "b")
	c.log.ended = true
	if !c.drain("a") || !c.drain("b") {
		t.Fatal("a drain did not finish")
	}
	c.expect("c", true, first, second)
	if c.drain("c") {
		t.Error("the last node was drained with the only copy")
	}
}

func TestFailedDerivedFileIsNotCached(t *testing.T) {
	c := newCluster(t, "a")
	c.speak(1, "a")
	c.log.ended = true
	broken, writes := errors.New("write failed"), 0
	for _, want := range []error{broken, nil, nil} {
		f, err := c.stores["a"].builder.derived(t.Context(), testRoom, "", Derivation{Name: "x", Write: func(_ context.Context, dst io.Writer, _ *os.File) error {
			writes++
			_, err := dst.Write(make([]byte, 100_000*writes))
			return errors.Join(err, want)
		}})
		if !errors.Is(err, want) {
			t.Fatalf("Derived: %v, want %v", err, want)
		}
		if err == nil {
			b, err := io.ReadAll(f)
			if must(t, errors.Join(err, f.Close())); len(b) != 200_000 {
				t.Errorf("%d bytes, want those of the second write", len(b))
			}
		}
	}
}

func TestCachesAreEvictedBeforeRecordingStops(t *testing.T) {
	c := newCluster(t, "a")
	frames := c.speak(1, "a")
	s := c.stores["a"]
	c.fetch("a")
	s.cfg.Max = 2*s.disk.used.Load() + s.disk.used.Load()/2 // enough for another turn, but not with the cached file
	frames = append(frames, c.speak(1, "a")...)
	if s.freeSpace(time.Now().Add(time.Minute)); s.disk.cached.Load() != 0 || len(names(s.disk.dir(testRoom), filePrefix)) > 0 {
		t.Errorf("%d bytes are still cached: %v", s.disk.cached.Load(), names(s.disk.dir(testRoom), filePrefix))
	}
	c.expect("a", true, frames)

	var failure error
	s.cfg.Failed = func(_ rotunda.RoomID, err error) { failure = err }
	s.disk.diskSpace = func(string) (free, total int64) { return reserveMax - 1, 1 << 40 }
	s.Recorder(testRoom)
	s.freeSpace(time.Now())
	if s.recorders.reportFailures(time.Now()); !errors.Is(failure, errDiskLow) {
		t.Errorf("on a nearly full disk: got %v, want errDiskLow", failure)
	}
	c.expectHeld(frames)
}

func TestDirectoryIsALinkToAMount(t *testing.T) {
	c := newCluster(t, "a")
	c.speak(1, "a")
	old := c.stores["a"]
	must(t, os.Mkdir(filepath.Join(old.cfg.Dir, "lost+found"), 0))
	link := filepath.Join(t.TempDir(), "recordings[1]")
	must(t, os.Symlink(old.cfg.Dir, link))
	old.cfg.Dir = link
	s := c.start("a")
	if s.disk.used.Load() != old.disk.used.Load() {
		t.Errorf("%d bytes behind the link, want %d", s.disk.used.Load(), old.disk.used.Load())
	}
	c.fetch("a")
	c.log.delete = Dropped
	if c.maintain(); s.disk.used.Load() != 0 || s.disk.cached.Load() != 0 {
		t.Errorf("%d bytes used and %d cached after the deletion, want 0", s.disk.used.Load(), s.disk.cached.Load())
	}
}

// A recording from before the bucket was configured is uploaded, survives the loss of all holders, and is still subject
// to withdrawal and expiry.
func TestBucketOutlivesHolders(t *testing.T) {
	eachBucket(t, func(t *testing.T, h http.Handler, path string) {
		c := newCluster(t, "a", "b", "c")
		first, second := c.speak(1, "a", "b"), c.speak(2, "b")
		c.log.ended = true
		before := c.expect("a", true, first, second)
		c.useBucket(h, path)
		c.maintain("a", "b")
		delete(c.stores, "a")
		delete(c.stores, "b")
		if after := c.expect("c", true, first, second); after.etag != before.etag {
			t.Errorf("ETag %s from the bucket, %s from the disks", after.etag, before.etag)
		}
		all := c.stores["c"].Locate(t.Context(), []rotunda.NodeID{"c"}, nil)
		if len(all) != 1 || all[0].State != "ok" || !all[0].Bucket || len(all[0].Nodes) > 0 || !slices.Equal(all[0].Unreachable, []rotunda.NodeID{"a", "b"}) {
			t.Errorf("Locate = %+v, want one recording that is only in the bucket", all)
		}
		c.bucketDown.Store(true)
		if _, err := c.start("d").File(t.Context(), testRoom, ""); !errors.Is(err, ErrUnavailable) {
			t.Errorf("File without holders and bucket: %v, want ErrUnavailable", err)
		}
		c.withdraw(1)
		c.maintain()
		c.bucketDown.Store(false)
		c.expect("c", true, second)
		c.maintain()
		c.expectHeld(second)
		c.log.delete = Expired
		c.maintain()
		if n, err := c.bucket.Delete(t.Context(), "", func(string) bool { return true }); n > 0 || err != nil {
			t.Errorf("%d versions are left after the expiry (%v)", n, err)
		}
	})
}

// Segments are uploaded while the room is live and evicted only after that. A node without the bucket, as in a rolling
// upgrade, reads them through the holder.
func TestBucketOutageAndEviction(t *testing.T) {
	eachBucket(t, func(t *testing.T, h http.Handler, path string) {
		c := newCluster(t, "a", "b")
		c.useBucket(h, path)
		c.stores["b"].cfg.Bucket = nil
		s, later := c.stores["a"], time.Now().Add(time.Hour)
		frames := c.speak(1, "a")
		s.Recorder(testRoom)
		s.cfg.Max = s.disk.used.Load()
		c.bucketDown.Store(true)
		if err := s.uploader.upload(t.Context(), later); err == nil || s.Stats().Backlog == 0 {
			t.Errorf("upload during the outage: %v, stats %+v; want an error and a backlog", err, s.Stats())
		}
		s.freeSpace(later)
		c.expectHeld(frames)
		c.bucketDown.Store(false)
		must(t, s.uploader.upload(t.Context(), later))
		if s.freeSpace(later); len(s.disk.inventory()) > 0 || s.Stats().Backlog > 0 {
			t.Errorf("after the upload the disk has %v, stats %+v; want an empty disk and no backlog", s.disk.inventory(), s.Stats())
		}
		c.expect("a", true, frames)
		c.expect("b", true, frames)
	})
}

func TestBucketResidency(t *testing.T) {
	eachBucket(t, func(t *testing.T, h http.Handler, path string) {
		for _, tc := range []struct {
			fence    rotunda.Fence
			bucketIn rotunda.Region
			uploaded bool
		}{{rotunda.Fence{"us"}, "eu", false}, {rotunda.Fence{"eu"}, "", false}, {rotunda.Fence{"eu", "us"}, "eu", true}, {nil, "", true}} {
			c := newCluster(t, "a")
			c.useBucket(h, path)
			c.stores["a"].cfg.BucketRegion, c.log.residency = tc.bucketIn, tc.fence
			c.speak(1, "a")
			c.maintain()
			if objects, err := c.bucket.List(t.Context(), ""); err != nil || len(objects) > 0 != tc.uploaded {
				t.Errorf("%+v: the bucket has %v (%v)", tc, objects, err)
			}
		}
	})
}

// FuzzPeerInput gives arbitrary bytes to everything that parses input from peers or the bucket.
func FuzzPeerInput(f *testing.F) {
	f.Add([]byte(`{"recording":1,"room":"k3v9q7m2x4ab","pieces":[{"ssrc":1,"epoch":1,"begun":5,"size":-3}]}`))
	f.Add([]byte(`{"recording":1,"inventory":true}`))
	f.Add([]byte("k3v9q7m2x4ab/a/1/0/1-5.voice"))
	f.Add(append(make([]byte, 35), 1, 7))
	s, err := New(Config{Dir: f.TempDir()})
	must(f, err)
	f.Fuzz(func(t *testing.T, b []byte) {
		s.Calls()[peercall.Recordings](t.Context(), b)
		if o, ok := parseObject(string(b)); ok && (o.key() != string(b) || filepath.Base(o.name()) != o.name()) {
			t.Errorf("%q parses as %+v, which does not round-trip or has an unsafe name", b, o)
		}
		from := &fetcher{call: func([]segmentInfo) ([]byte, error) { return b, nil }, batchBytes: 1 << 20, pending: []segmentInfo{{Begun: 1}, {Begun: 2}}, fetched: map[segmentInfo]sealedSegment{}}
		if _, sealed, err := from.read(segmentInfo{Begun: 1}); err == nil && (len(sealed) == 0 || len(sealed) > len(b)) {
			t.Errorf("a segment of %d bytes from a response of %d", len(sealed), len(b))
		}
	})
}
