package rooms

import (
	"testing"
	"time"

	"rotunda"
	"rotunda/node/media/ingest"
	"rotunda/node/rooms/desired"
)

// A stall delays backstage audio until the room is live, and even until the backstage stream has closed. None of it enters the live stream.
func TestDelayedBackstageAudioStaysBackstage(t *testing.T) {
	a := startNode(t)
	for i, stall := range []time.Duration{0, 3 * time.Second, 2 * backstageLinger} {
		m, backstage := newMic("ada", a.cfg.Metrics), rotunda.StreamID{Room: "rehearsal", Track: rotunda.Mic("ada"), Epoch: rotunda.Epoch(2*i + 1)}
		live := backstage
		live.Epoch++
		for _, stream := range []rotunda.StreamID{backstage, live} {
			must(t, m.apply(desired.Gate{Stream: stream, Open: true}, nil, a.cfg.Mesh.Publish))
		}
		var heard []byte
		sub, err := a.cfg.Mesh.Subscribe(live, self, func(f *rotunda.Frame) { heard = append(heard, f.Payload[1]) })
		must(t, err)
		start := m.liveAt.Add(-goLiveDelay)
		for n := range 100 {
			arrival := time.Duration(n) * rotunda.FrameDuration
			if n > 0 {
				arrival = max(arrival, stall+arrival/10)
			}
			m.WritePacket(ingest.Packet{
				Sequence: uint16(n), Timestamp: uint32(n) * rotunda.FrameTicks, HasLevel: true, Payload: []byte{9 << 3, byte(n)}, Arrival: start.Add(arrival),
			})
		}
		sub.Close()
		if m.end(); len(heard) != 50 || heard[0] != 50 {
			t.Errorf("after a stall of %v, the live stream has the packets %v, want 50 to 99", stall, heard)
		}
	}
}
