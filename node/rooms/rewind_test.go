package rooms

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/live"
	"rotunda/node/media/egress"
)

// A node buffers the last minute of a limited number of rooms, and releases a buffer a minute after its last packet.
func TestRewindBuffersAreBounded(t *testing.T) {
	var available atomic.Int32
	available.Store(2)
	now := time.Unix(1_700_000_000, 0)
	p := egress.Packet{Payload: []byte{0x78, 1}, Sources: rotunda.SourcesOf(7)}
	buffers := make([]rewindBuffer, 3)
	for i := range buffers {
		buffers[i].budget = &available
		buffers[i].Program(now, &p)
		if got := len(buffers[i].replay(now, live.RewindQuery{Last: time.Second})); got != map[bool]int{true: 1, false: 0}[i < 2] {
			t.Errorf("buffer %d has %d packets, want 1 in the first two buffers and 0 in the third", i, got)
		}
	}
	buffers[0].expire(now.Add(30*time.Second), false)
	if available.Load() != 0 {
		t.Error("a ring is released too early")
	}
	buffers[0].expire(now.Add(2*time.Minute), false)
	buffers[1].expire(now, true)
	if available.Load() != 2 {
		t.Errorf("%d rings are available, want 2", available.Load())
	}
	buffers[2].Program(now, &p)
	if len(buffers[2].replay(now, live.RewindQuery{Last: time.Second})) != 1 {
		t.Error("a released ring is not reused")
	}
}

// The number of concurrent rewinds is limited.
func TestRewindsAreBounded(t *testing.T) {
	t.Parallel()
	rs := startNode(t)
	r := rs.open("Again")
	rs.rewinds.open.Store(rewindsMax)
	if _, _, err := rs.Rewind(t.Context(), r.id, live.RewindQuery{Last: time.Second}); !errors.Is(err, live.ErrOverloaded) {
		t.Errorf("a rewind above the limit returns %v, want ErrOverloaded", err)
	}
	if rs.rewinds.open.Load() != rewindsMax {
		t.Errorf("%d rewinds are open after a refusal, want %d", rs.rewinds.open.Load(), rewindsMax)
	}
}

// BenchmarkRewind measures the encoding of a full minute.
func BenchmarkRewind(b *testing.B) {
	var available atomic.Int32
	available.Store(1)
	buffer := rewindBuffer{budget: &available}
	now := time.Unix(1_700_000_000, 0)
	for i := range 3000 {
		now = now.Add(rotunda.FrameDuration)
		buffer.Program(now, &egress.Packet{Timestamp: uint32(i) * rotunda.FrameTicks, Sources: rotunda.SourcesOf(1), Payload: append([]byte{0x78},
			fmt.Sprintf("%79d", i)...)})
	}
	b.ReportAllocs()
	for b.Loop() {
		r, err := encodeRewind(buffer.replay(now, live.RewindQuery{Last: egress.RewindMax}))
		if err != nil || len(r.Ogg) < 3000*80 {
			b.Fatal(err, len(r.Ogg))
		}
	}
}
