package store

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"rotunda"
	"rotunda/internal/seed"
	"rotunda/internal/timing"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/opus/ogg"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/recording/segment"
)

// addPacket records packet number n of speaker 1, stamped n frames after the start of the room.
func (s *Store) addPacket(n int, payload []byte) {
	at := began.Add(time.Duration(n) * rotunda.FrameDuration)
	s.Recorder(testRoom).Add(at, segment.Track{SSRC: 1, Epoch: 1}, &segment.Packet{
		Seq: rotunda.Seq(n + 1), Timestamp: uint32(n * rotunda.FrameTicks), Origin: at.UnixMicro(), Level: 20, Payload: payload,
	})
}

// kill simulates a crash and restart of a node. Only its directory survives.
func (m *mesh) kill(id rotunda.NodeID) {
	s := m.stores[id]
	s.recorders.mu.Lock()
	recorders := s.recorders.recorders
	s.recorders.recorders = map[rotunda.RoomID]*Recorder{}
	s.recorders.mu.Unlock()
	for _, t := range recorders {
		for _, v := range t.segments {
			if v.file != nil {
				must(m.T, v.file.Close())
			}
		}
	}
	m.open(id, s.cfg.Dir)
}

// missing returns the numbers below packets that no node has stored.
func (m *mesh) missing(packets int) (lost []int) {
	m.Helper()
	var others []rotunda.NodeID
	for id := range m.stores {
		if id != "a" {
			others = append(others, id)
		}
	}
	sources, whole, err := m.stores["a"].surveyor.sources(m.Context(), testRoom, others, slowLimits)
	must(m.T, err)
	stored := make([]bool, packets)
	for _, s := range sources {
		all, err := s.Read()
		must(m.T, err)
		for _, p := range all {
			stored[p.Seq-1] = true
		}
	}
	if !whole {
		m.Error("a holder is unreachable")
	}
	for n, is := range stored {
		if !is {
			lost = append(lost, n)
		}
	}
	return lost
}

const perSecond = int(time.Second / rotunda.FrameDuration)

// No packet is lost when the home or the standby is repeatedly killed and replaced. If both are killed at once, at most
// the last second is lost.
func TestKilledAtAnyMoment(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		m := newMesh(t, "a", "b", "c")
		on := []rotunda.NodeID{"a", "b"} // home and standby
		spare := rotunda.NodeID("c")
		phase := map[rotunda.NodeID]int{}
		for id := range m.stores {
			phase[id] = rapid.IntRange(0, perSecond/2-1).Draw(r, "phase") // offset of the node's periodic writes
		}
		n := 0
		talk := func(packets int) {
			for range packets {
				for _, id := range on {
					if id == "" {
						continue
					}
					m.stores[id].addPacket(n, []byte{0xf8, byte(n), byte(n >> 8)})
					if every := int(writeEvery / rotunda.FrameDuration); n%every == phase[id] {
						m.stores[id].recorders.write(began.Add(time.Duration(n)*rotunda.FrameDuration), false)
					}
				}
				n++
			}
		}
		for range rapid.IntRange(1, 4).Draw(r, "kills") {
			talk(rapid.IntRange(perSecond, 10*perSecond).Draw(r, "until it is killed"))
			dies := rapid.IntRange(0, 1).Draw(r, "who")
			m.kill(on[dies])
			gone := on[dies]
			on[dies] = ""
			talk(rapid.IntRange(0, 5*perSecond).Draw(r, "until another one records"))
			on[dies], spare = spare, gone
		}
		talk(perSecond)
		m.kill(on[0])
		m.kill(on[1])
		if lost := m.missing(n); len(lost) > perSecond || len(lost) > 0 && lost[0] != n-len(lost) {
			r.Errorf("%d of %d packets are missing, from %d on", len(lost), n, lost[0])
		}
	})
}

// A player can seek to any position of a three-hour recording within 300 ms, using range requests.
func TestSeekLatency(t *testing.T) {
	const long, soon = 3 * time.Hour, 300 * time.Millisecond
	enc, err := opus.NewEncoder(opus.EncoderConfig{})
	must(t, err)
	tone, samples, buf := pcm.Tone{Hertz: 440, Amplitude: .3}, make([]float32, rotunda.FrameTicks), make([]byte, opus.PacketMax)
	var second [][]byte
	for range perSecond {
		tone.Fill(samples)
		n, err := enc.Encode(samples, buf)
		must(t, err)
		second = append(second, slices.Clone(buf[:n]))
	}
	f, err := os.Create(filepath.Join(t.TempDir(), "recording.opus"))
	must(t, err)
	defer f.Close()
	out := bufio.NewWriter(f)
	w, err := opus.NewWriter(out) // as File does
	must(t, err)
	for n := range int(long / rotunda.FrameDuration) {
		must(t, w.Write(uint32(n*rotunda.FrameTicks), second[n%perSecond]))
	}
	must(t, errors.Join(w.Close(), out.Flush()))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) { http.ServeFile(w, q, f.Name()) }))
	defer server.Close()
	whole, err := http.Head(server.URL)
	must(t, err)
	must(t, whole.Body.Close())
	var took []time.Duration
	random := rand.New(rand.NewPCG(seed.Random(t), 0))
	for range 15 {
		position := time.Duration(random.Int64N(int64(long - time.Second)))
		start := time.Now()
		found := seek(t, server.URL, whole.ContentLength, position)
		took = append(took, time.Since(start))
		if off := position - found; off < 0 || off > time.Second {
			t.Errorf("seek reached %v, want %v", found, position)
		}
	}
	slices.Sort(took)
	if median := took[len(took)/2]; median > soon {
		timing.Errorf(t, "median seek time is %v, want at most %v (all: %v)", median, soon, took)
	}
}

// seek bisects the file as players do (RFC 3533) until it finds a page at most one second before position, and returns
// that page's position.
func seek(t *testing.T, url string, size int64, position time.Duration) time.Duration {
	t.Helper()
	low, high := int64(0), size
	for range 40 {
		middle := (low + high) / 2
		q, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		must(t, err)
		q.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", middle, middle+8<<10))
		a, err := http.DefaultClient.Do(q)
		must(t, err)
		page, err := ogg.NewReader(a.Body).Next()
		must(t, err)
		_, err = io.Copy(io.Discard, a.Body)
		must(t, err)
		must(t, a.Body.Close())
		at := time.Duration(page.Granule) * time.Second / rotunda.ClockRate
		switch {
		case at > position:
			high = middle
		case position-at > time.Second:
			low = middle
		default:
			return at
		}
	}
	t.Fatalf("position %v not found", position)
	return 0
}
