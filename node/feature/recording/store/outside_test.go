package store

import (
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/feature/recording/segment"
)

// Whatever the bucket refuses, withdrawn audio is either gone or its deletion is reported as overdue.
func TestRefusedDeletionIsOverdue(t *testing.T) {
	for name, refused := range map[string]func(*http.Request) bool{
		"everything":           func(*http.Request) bool { return true },
		"deletions":            func(q *http.Request) bool { return q.Method == http.MethodDelete },
		"deletion of versions": func(q *http.Request) bool { return q.URL.Query().Has("versionId") },
		"listing of versions":  func(q *http.Request) bool { return q.URL.Query().Has("versions") },
	} {
		t.Run(name, func(t *testing.T) {
			h, path := fakeBucket(t, true)
			c := newCluster(t, "a")
			var refusing atomic.Bool
			c.useBucket(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
				if refusing.Load() && refused(q) {
					w.WriteHeader(http.StatusForbidden)
					return
				}
				h.ServeHTTP(w, q)
			}), path)
			c.speak(1, "a")
			kept, s := c.speak(2, "a"), c.stores["a"]
			c.maintain()
			for _, order := range []func(){func() { c.withdraw(1) }, func() { c.log.delete, kept = Erased, nil }} {
				order()
				refusing.Store(true)
				s.Compare(t.Context())
				for range 2 { // the second sweep finds no current object
					if err := s.uploader.sweep(t.Context()); err == nil || s.eraser.pending.overdue(time.Now().Add(time.Hour)) < time.Hour {
						t.Fatalf("sweep: %v, stats %+v; want an error and an overdue deletion", err, s.Stats())
					}
				}
				refusing.Store(false)
				if c.maintain(); s.Stats().DeletionOverdue != 0 {
					t.Errorf("stats %+v after the bucket has recovered", s.Stats())
				}
				c.expectHeld(kept)
			}
		})
	}
}

func TestUnreadSegmentIsNotDownloaded(t *testing.T) {
	h, path := fakeBucket(t, false)
	c := newCluster(t, "a", "b", "c")
	var failures atomic.Int32
	c.useBucket(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.Method == http.MethodGet && strings.Contains(q.URL.Path, "/a/2/") && failures.Add(-1) >= 0 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		h.ServeHTTP(w, q)
	}), path)
	first, second := c.speak(1, "a"), c.speak(2, "a")
	c.log.ended = true
	c.maintain("a")
	delete(c.stores, "a")
	failures.Store(1)
	c.expect("b", true, first, second)

	failures.Store(1000)
	b := c.stores["c"].builder
	download := func() (complete bool, err error) {
		opened, err := b.file(t.Context(), testRoom, "")
		f, err := b.download(testRoom, opened, err)
		if err == nil {
			f.File.Close()
		}
		return f.Complete, err
	}
	age := func(by time.Duration) {
		file := b.incomplete.get(testRoom)[""]
		file.retry, file.unread = file.retry.Add(-by), file.unread.Add(-by)
		b.incomplete.get(testRoom)[""] = file
	}
	if _, err := download(); !errors.Is(err, ErrUnavailable) {
		t.Fatalf("while a segment is unreadable: %v, want ErrUnavailable", err)
	}
	age(withholdFor)
	if complete, err := download(); err != nil || complete {
		t.Errorf("an hour later: complete %v, %v; want an incomplete file", complete, err)
	}
	failures.Store(0)
	age(rebuildPause)
	if complete, err := download(); err != nil || !complete {
		t.Errorf("after the recovery: complete %v, %v", complete, err)
	}
}

// The disk of the only holder fills up in the middle of a segment.
func TestBucketTakesAudioWhenTheDiskIsFull(t *testing.T) {
	eachBucket(t, func(t *testing.T, h http.Handler, path string) {
		c := newCluster(t, "a", "b")
		c.useBucket(h, path)
		c.list("a")
		s := c.stores["a"]
		recorder := s.Recorder(testRoom)
		s.Observe(testRoom, nil)
		s.eraser.applyObserved()
		var frames []int
		speak := func(ssrc rotunda.SSRC) {
			for range turnFrames {
				n := len(frames)
				at := began.Add(time.Duration(n) * rotunda.FrameDuration)
				recorder.Add(time.Now(), segment.Track{SSRC: ssrc, Epoch: 1}, &segment.Packet{
					Seq: rotunda.Seq(n + 1), Timestamp: uint32(n * rotunda.FrameTicks), Origin: at.UnixMicro(), Level: 14, Payload: payloads()[n],
				})
				frames = append(frames, n)
			}
			s.recorders.write(time.Now(), false)
		}
		speak(1)
		c.maintain("a")
		used := s.disk.used.Load()
		s.disk.diskSpace = func(string) (free, total int64) { return 0, 1 << 40 }
		s.freeSpace(time.Now())
		speak(1)
		speak(2)
		s.recorders.write(time.Now().Add(overflowDuration), false)
		c.withdraw(2) // while the audio waits in memory
		s.Observe(testRoom, c.log.withdrawn)
		s.eraser.applyObserved()
		if recorder.troubled() || s.disk.used.Load() != used {
			t.Errorf("failure %v, %d bytes added to the full disk", recorder.failed, s.disk.used.Load()-used)
		}
		s.Stop(testRoom)
		must(t, s.uploader.upload(t.Context(), time.Now()))
		c.expectHeld(frames[:2*turnFrames])
		s.recorders.write(time.Now(), false)
		c.log.ended = true
		c.bucketDown.Store(true)
		c.expect("b", false, frames[:turnFrames])
		c.bucketDown.Store(false)
		c.expect("b", true, frames[:2*turnFrames])
	})
}

func TestRecordingFailsWithoutDiskAndBucket(t *testing.T) {
	h, path := fakeBucket(t, false)
	c := newCluster(t, "a")
	c.useBucket(h, path)
	s, now := c.stores["a"], time.Now()
	recorder := s.Recorder(testRoom)
	c.maintain()
	s.disk.diskSpace = func(string) (free, total int64) { return 0, 1 << 40 }
	s.freeSpace(now)
	frames := c.speak(1, "a")
	if s.recorders.write(now.Add(2*overflowWaitMax), false); !errors.Is(recorder.failed, errNoStorage) {
		t.Errorf("failure %v, want errNoStorage", recorder.failed)
	}
	c.maintain()
	c.expectHeld(frames)
}
