package store

import (
	"context"
	"encoding/json"
	"math"
	"os"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/internal/peercall"
	"rotunda/node/feature/recording/segment"
)

// A month of two speakers has more segments than one response can list.
func TestListingOfAMonth(t *testing.T) {
	t.Parallel()
	want := listing{Open: true}
	for i := range int64(2 * 30 * 24 * 60) {
		want.Segments = append(want.Segments, segmentInfo{SSRC: math.MaxUint32, Epoch: math.MaxUint32, Begun: math.MinInt64 + i, Size: 1 << 40})
	}
	sv := &surveyor{cfg: &Config{Call: func(_ context.Context, _ rotunda.NodeID, message []byte) ([]byte, error) {
		var q request
		must(t, json.Unmarshal(message, &q))
		page, _ := want.page(*q.After)
		response, err := json.Marshal(page)
		if len(response) > peercall.ResponseMax {
			t.Errorf("a page has %d bytes, want at most %d", len(response), peercall.ResponseMax)
		}
		return response, err
	}}}
	if got, err := sv.listPeer(t.Context(), "b", testRoom, false); err != nil || !got.Open || !slices.Equal(got.Segments, want.Segments) {
		t.Errorf("listed %d segments (%v), want all %d in order", len(got.Segments), err, len(want.Segments))
	}
	if _, ok := want.page(segmentInfo{Begun: 1}); ok {
		t.Error("a listing continues after a deleted segment")
	}
}

func TestLongRecordingIsScannedLessOften(t *testing.T) {
	c := newCluster(t, "a")
	c.useBucket(fakeBucket(t, false))
	c.speak(1, "a")
	s, now := c.stores["a"], time.Now().Add(time.Hour)
	const evicted = 2500
	for i := range int64(evicted) {
		must(t, os.WriteFile(s.disk.path(testRoom, segmentInfo{SSRC: 1, Begun: i})+receiptInfix+"1-"+s.cfg.bucketID(), nil, 0o600))
	}
	uploads := func(after time.Duration, live bool) bool {
		if c.speak(1, "a"); live {
			s.Recorder(testRoom)
		}
		now = now.Add(after)
		must(t, s.uploader.upload(t.Context(), now))
		segments, err := s.disk.scan(testRoom)
		must(t, err)
		return backlog(segments) == 0
	}
	got := []bool{uploads(0, true), uploads(uploadEvery, true), uploads(uploadEvery, true), uploads(0, false)}
	if want := []bool{true, false, true, true}; !slices.Equal(got, want) {
		t.Errorf("rounds that uploaded: %v, want %v", got, want)
	}
}

// Premixes are not uploaded, so those of a room that never ends would fill the disk.
func TestOldPremixesOfALiveRoomAreEvicted(t *testing.T) {
	c := newCluster(t, "a")
	c.useBucket(fakeBucket(t, false))
	s, premix := c.stores["a"], segmentInfo{Begun: 1}
	s.Recorder(testRoom)
	key, err := s.disk.makeKey(s.disk.speakerDir(testRoom, premixSSRC))
	must(t, err)
	must(t, s.disk.seal(testRoom, premix, key, []*segment.Packet{segment.PackEnd(1)}))
	s.cfg.Max = s.disk.used.Load()
	for _, age := range []time.Duration{premixKeep - time.Minute, premixKeep + time.Minute} {
		s.freeSpace(time.Now().Add(age))
		if _, err := os.Stat(s.disk.path(testRoom, premix)); (err == nil) != (age < premixKeep) {
			t.Errorf("premix after %v: %v, want it evicted after %v", age, err, premixKeep)
		}
	}
}
