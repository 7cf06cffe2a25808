package rooms

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/node/media/egress"
)

// A node buffers the last minute of a limited number of rooms, and releases a buffer a minute after its last packet.
func TestRewindBuffersAreBounded(t *testing.T) {
	var spare atomic.Int32
	spare.Store(2)
	now := time.Unix(1_700_000_000, 0)
	p := egress.Packet{Payload: []byte{0x78, 1}, Sources: rotunda.SourcesOf(7)}
	tapes := make([]rewindBuffer, 3)
	for i := range tapes {
		tapes[i].budget = &spare
		tapes[i].push(now, &p)
		if got := len(tapes[i].replay(now, api.RewindQuery{Last: time.Second})); got != map[bool]int{true: 1, false: 0}[i < 2] {
			t.Errorf("tape %d has %d packets", i, got)
		}
	}
	tapes[0].expire(now.Add(30*time.Second), false)
	if spare.Load() != 0 {
		t.Error("a ring is released too early")
	}
	tapes[0].expire(now.Add(2*time.Minute), false)
	tapes[1].expire(now, true)
	if spare.Load() != 2 {
		t.Errorf("%d rings to spare, want 2", spare.Load())
	}
	tapes[2].push(now, &p)
	if len(tapes[2].replay(now, api.RewindQuery{Last: time.Second})) != 1 {
		t.Error("a released ring is not reused")
	}
}

// The number of concurrent rewinds is limited.
func TestRewindsAreBounded(t *testing.T) {
	rs := &Rooms{served: map[rotunda.RoomID]*server{"r": {audience: newAudience(nil, nil, 1, 1)}}}
	rs.rewinds.open.Store(rewindsMax)
	if _, _, err := rs.Rewind(t.Context(), "r", api.RewindQuery{Last: time.Second}); err == nil {
		t.Error("a rewind above the limit was accepted")
	}
	if rs.rewinds.open.Load() != rewindsMax {
		t.Errorf("%d are open after a refusal, want %d", rs.rewinds.open.Load(), rewindsMax)
	}
}

// BenchmarkRewind measures the encoding of a full minute.
func BenchmarkRewind(b *testing.B) {
	var spare atomic.Int32
	spare.Store(1)
	tp := rewindBuffer{budget: &spare}
	now := time.Unix(1_700_000_000, 0)
	for i := range 3000 {
		now = now.Add(rotunda.FrameDuration)
		tp.push(now, &egress.Packet{Timestamp: uint32(i) * rotunda.FrameTicks, Sources: rotunda.SourcesOf(1), Payload: append([]byte{0x78}, fmt.Sprintf("%79d", i)...)})
	}
	b.ReportAllocs()
	for b.Loop() {
		r, err := encodeRewind(tp.replay(now, api.RewindQuery{Last: egress.RewindMax}))
		if err != nil || len(r.Ogg) < 3000*80 {
			b.Fatal(err, len(r.Ogg))
		}
	}
}
