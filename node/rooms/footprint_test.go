package rooms

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/media/ingest"
)

// A live room with a speaker uses at most 64 KiB, excluding listeners, and has no goroutine of its own. The test is not
// parallel, because it would count the memory of other tests.
func TestARoomIsSmall(t *testing.T) {
	const rooms, most = 200, 64 << 10
	a := startNode(t)
	enc, err := opus.NewEncoder(opus.EncoderConfig{})
	must(t, err)
	tone, samples, packet := pcm.Tone{Hertz: 440, Amplitude: 0.3}, make([]float32, rotunda.FrameTicks), make([]byte, rotunda.PayloadMax)
	tone.Fill(samples)
	n, err := enc.Encode(samples, packet)
	must(t, err)
	var mics []*mic
	begin := func() {
		r := a.open(fmt.Sprint("Room ", len(mics)))
		m := newMic("ada", a.cfg.Metrics)
		m.epoch = a.do(r, "ada", room.Publish{Node: self}).MicEpoch("ada")
		r.addMic(m, m.epoch, a.do(r, "ada", room.Unmute{User: "ada"}))
		mics = append(mics, m)
	}
	speak := func(from int) {
		for i := range 100 {
			for _, m := range mics {
				m.WritePacket(ingest.Packet{
					Sequence: uint16(from + i), Timestamp: uint32(from+i) * rotunda.FrameTicks, Level: pcm.Level(samples), Voice: true, HasLevel: true, Payload: packet[:n], Arrival: time.Now(),
				})
			}
		}
	}
	used := func() int64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	begin()
	speak(0)
	memory, goroutines := used(), runtime.NumGoroutine()
	for range rooms {
		begin()
	}
	speak(100)
	if each := (used() - memory) / rooms; each > most {
		t.Errorf("a room takes %d bytes, want at most %d", each, most)
	}
	a.eventually("the goroutines that started the rooms have ended", func() bool { return runtime.NumGoroutine() < goroutines+rooms/4 })
}
