package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"rotunda"
	"rotunda/internal/peercall"
	"rotunda/node/audio/mp4"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/recording/segment"
)

const testRoom rotunda.RoomID = "k3v9q7m2x4ab"

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// mesh is a set of stores that call each other directly.
type mesh struct {
	*testing.T
	stores map[rotunda.NodeID]*Store
	down   map[rotunda.NodeID]bool
	logged Room // the log's record of the room; Others is filled in per node
	failed []error

	replacement rotunda.NodeID // the result of Config.Replacement
	copied      []rotunda.NodeID
	restored    []rotunda.SSRC // speakers whose withdrawal was written back to the log
}

func newMesh(t *testing.T, nodes ...rotunda.NodeID) *mesh {
	m := &mesh{T: t, stores: map[rotunda.NodeID]*Store{}, down: map[rotunda.NodeID]bool{}, logged: Room{Speakers: map[rotunda.SSRC]bool{1: true, 2: true}}}
	for _, id := range nodes {
		m.open(id, t.TempDir())
	}
	return m
}

// open starts a node with the contents of dir.
func (m *mesh) open(id rotunda.NodeID, dir string) {
	m.Helper()
	s, err := New(Config{
		Node: id, Peers: func(_ rotunda.RoomID, r Room) []rotunda.NodeID { return r.Others },
		Dir: dir, Max: 8 << 20, Codecs: opus.Codecs(), Logger: slog.New(slog.DiscardHandler), Used: func(int64) {},
		Version: func(rotunda.RoomID) string { return time.Now().String() },
		Room: func(context.Context, rotunda.RoomID) (Room, error) {
			r := m.logged
			for other := range m.stores {
				if other != id {
					r.Others = append(r.Others, other)
				}
			}
			return r, nil
		},
		Call: func(ctx context.Context, node rotunda.NodeID, request []byte) ([]byte, error) {
			if m.down[node] {
				return nil, errors.New("unreachable")
			}
			return m.stores[node].Calls().Serve(ctx, peercall.Caller{Inside: func(rotunda.RoomID) bool { return true }}, request)
		},
		Failed: func(_ rotunda.RoomID, err error) { m.failed = append(m.failed, err) },
		RestoreWithdrawal: func(_ context.Context, _ rotunda.RoomID, voice rotunda.SSRC, _ time.Time) {
			m.restored = append(m.restored, voice)
		},
		Replacement: func(rotunda.RoomID, Room) rotunda.NodeID { return m.replacement },
		Copied:      func(context.Context, rotunda.RoomID) error { m.copied = append(m.copied, id); return nil },
	})
	must(m.T, err)
	s.disk.diskSpace = func(string) (free, total int64) { return 1 << 40, 1 << 40 }
	m.stores[id] = s
}

var began = time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)

// recordTone records a speaker's tone on a node. from and until are seconds since the start of the room.
func (m *mesh) recordTone(id rotunda.NodeID, ssrc rotunda.SSRC, hertz float64, from, until int) {
	m.Helper()
	enc, err := opus.NewEncoder(opus.EncoderConfig{})
	must(m.T, err)
	tone, samples, buf := pcm.Tone{Hertz: hertz, Amplitude: .3}, make([]float32, rotunda.FrameTicks), make([]byte, opus.PacketMax)
	recorder := m.stores[id].Recorder(testRoom)
	for i := range 50 * until {
		tone.Fill(samples)
		n, err := enc.Encode(samples, buf)
		must(m.T, err)
		at := began.Add(time.Duration(i) * rotunda.FrameDuration)
		if i >= 50*from {
			recorder.Add(at, segment.Track{SSRC: ssrc, Epoch: 1}, &segment.Packet{
				Seq: rotunda.Seq(i + 1), Timestamp: uint32(i * rotunda.FrameTicks), Origin: at.UnixMicro(), Level: pcm.Level(samples), Payload: buf[:n],
			})
		}
		if i%25 == 24 {
			m.stores[id].recorders.write(at, false)
		}
	}
}

// mp4 opens a file that is derived from a node's recording.
func (m *mesh) mp4(id rotunda.NodeID) (*os.File, error) {
	remux := func(_ context.Context, dst io.Writer, src *os.File) error { return mp4.Write(dst, src) }
	f, err := m.stores[id].Derived(m.Context(), testRoom, "", Derivation{Name: "m4a", Write: remux})
	return f.File, err
}

// audibleSeconds returns the seconds of a node's file in which a tone is audible.
func (m *mesh) audibleSeconds(id rotunda.NodeID, hertz float64) (seconds []int) {
	m.Helper()
	f, err := m.stores[id].File(m.Context(), testRoom, "")
	must(m.T, err)
	defer f.Close()
	audio, err := opus.DecodeFile(f, 200*pcm.Rate)
	must(m.T, err)
	for i := 0; len(audio) >= pcm.Rate; i++ {
		if pcm.ToneAmplitude(audio[:pcm.Rate], hertz) > .2 {
			seconds = append(seconds, i)
		}
		audio = audio[pcm.Rate:]
	}
	return seconds
}

func (m *mesh) expectTone(id rotunda.NodeID, hertz float64, from, until int) {
	m.Helper()
	got := m.audibleSeconds(id, hertz)
	if len(got) != until-from || len(got) > 0 && (got[0] != from || got[len(got)-1] != until-1) {
		m.Errorf("node %s: %v Hz is audible in seconds %v, want %d to %d", id, hertz, got, from, until)
	}
}

// Consecutive and overlapping segments from several nodes form one recording on any node, even if a holder was
// unreachable during the first build.
func TestSegmentsOfAllHoldersAreMerged(t *testing.T) {
	m := newMesh(t, "a", "b", "c")
	m.recordTone("a", 1, 440, 0, 5) // home, until it moved
	m.recordTone("b", 1, 440, 3, 8) // its standby, which took over
	m.recordTone("b", 2, 700, 5, 8)
	m.expectTone("c", 440, 0, 8)
	m.expectTone("c", 700, 5, 8)
	index, _, err := m.stores["c"].Index(t.Context(), testRoom, "")
	must(t, err)
	turns := index.Turns
	for range 2 { // the second call is served from the cache
		f, err := m.mp4("c")
		must(t, err)
		head := make([]byte, 8)
		_, err = io.ReadFull(f, head)
		must(t, errors.Join(err, f.Close()))
		if string(head[4:]) != "ftyp" {
			t.Errorf("MP4 file starts with %q, want an ftyp box", head)
		}
	}
	for i, want := range []Turn{{1, 0, 8 * time.Second}, {2, 5 * time.Second, 8 * time.Second}} {
		near := func(a, b time.Duration) bool { return (a - b).Abs() <= 500*time.Millisecond } // the mixer lets voices fade
		if len(turns) != 2 || turns[i].SSRC != want.SSRC || !near(turns[i].From, want.From) || !near(turns[i].Until, want.Until) {
			t.Errorf("turns %v, want %v", turns, want)
		}
	}

	m.open("d", t.TempDir())
	m.down["b"] = true
	m.expectTone("d", 440, 0, 5)
	m.down["b"] = false
	m.expectTone("d", 440, 0, 8)
}

// A withdrawn speaker is removed from the file at once, and from every disk by the next Compare. The same holds for an
// erased room.
func TestWithdrawn(t *testing.T) {
	m := newMesh(t, "a", "b")
	m.recordTone("a", 1, 440, 0, 3)
	m.recordTone("a", 2, 700, 0, 3)
	m.expectTone("b", 700, 0, 3)
	m.logged.Speakers, m.logged.Withdrawn = map[rotunda.SSRC]bool{1: true}, map[rotunda.SSRC]time.Time{2: began.Add(time.Minute)}
	m.expectTone("b", 700, 0, 0)
	m.expectTone("b", 440, 0, 3)
	for id, s := range m.stores {
		s.Compare(t.Context())
		if _, err := os.Stat(s.disk.speakerDir(testRoom, 2)); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s still has the withdrawn speaker's directory: %v", id, err)
		}
		if files, _ := filepath.Glob(filepath.Join(s.disk.dir(testRoom), filePrefix+"*")); id == "b" && len(files) != 2 {
			t.Errorf("%s has the files %v, want only the new file and its index", id, files)
		}
	}
	for _, c := range []struct { // a restored log still has the old consent; only a later consent counts
		consented time.Time
		heard     bool
	}{{began, false}, {time.Now().Add(time.Minute), true}} {
		m.logged = Room{Speakers: map[rotunda.SSRC]bool{1: true, 2: true}, ConsentedAt: map[rotunda.SSRC]time.Time{2: c.consented}}
		m.open("a", m.stores["a"].cfg.Dir) // restart
		m.restored = nil
		m.stores["a"].Compare(t.Context())
		if room, err := m.stores["a"].catalog.room(t.Context(), testRoom); err != nil || room.Speakers[2] != c.heard || !room.Speakers[1] || (len(m.restored) == 0) != c.heard {
			t.Errorf("consent at %v: playable speakers %v, restored withdrawals %v (%v)", c.consented, room.Speakers, m.restored, err)
		}
	}
	m.logged = Room{Delete: Erased}
	for id, s := range m.stores {
		s.Compare(t.Context())
		if left, err := os.ReadDir(s.cfg.Dir); err != nil || len(left) > 0 || s.disk.used.Load() != 0 {
			t.Errorf("%s still has %v of an erased room and counts %d bytes (%v)", id, left, s.disk.used.Load(), err)
		}
	}
	if _, err := m.stores["b"].File(t.Context(), testRoom, ""); !errors.Is(err, ErrNone) {
		t.Errorf("File of an erased room: %v, want ErrNone", err)
	}
}

// At the storage limit, recording stops and the failure is reported. The recorded audio stays playable, even after a
// restart that truncated the last write.
func TestFull(t *testing.T) {
	m := newMesh(t, "a")
	s := m.stores["a"]
	s.cfg.Max = 12_000
	m.recordTone("a", 1, 440, 0, 10)
	for _, at := range []time.Duration{0, time.Second, compareEvery} {
		s.recorders.reportFailures(began.Add(at))
	}
	if len(m.failed) != 2 || !errors.Is(m.failed[0], ErrFull) {
		t.Errorf("reported failures: %v, want ErrFull twice", m.failed)
	}
	s.Stop(testRoom)
	s.recorders.write(began.Add(time.Minute), false)
	if err := s.Recorder(testRoom).failed; err != nil {
		t.Errorf("the restarted recorder still fails: %v", err)
	}
	if used, _, err := measure(s.cfg.Dir); err != nil || used > s.cfg.Max+segment.KeySize || used < s.cfg.Max/2 {
		t.Errorf("%d bytes are used, want 50 to 100 %% of the limit of %d (%v)", used, s.cfg.Max, err)
	}
	segments, err := filepath.Glob(filepath.Join(s.disk.dir(testRoom), "*", "*"+segmentSuffix))
	must(t, err)
	b, err := os.ReadFile(segments[0])
	must(t, err)
	must(t, os.WriteFile(segments[0], b[:len(b)-100], 0o600))
	must(t, os.WriteFile(filepath.Join(s.disk.dir(testRoom), tempPrefix+"1"), []byte("half"), 0o600))
	m.open("a", s.cfg.Dir)
	if heard := m.audibleSeconds("a", 440); len(heard) < 1 {
		t.Errorf("audible seconds: %v, want at least one", heard)
	}
	if _, err := os.Stat(filepath.Join(s.disk.dir(testRoom), tempPrefix+"1")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the temporary file was not removed: %v", err)
	}
}

// BenchmarkRecorders measures the CPU time per second and the memory needed to record a room with one speaker.
func BenchmarkRecorders(b *testing.B) {
	const rooms, seconds = 200, 60
	s, err := New(Config{Dir: b.TempDir(), Max: 1 << 40, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		b.Fatal(err)
	}
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapInuse
	}
	payload, before, after := make([]byte, 80), heap(), uint64(0) // 32 kbit/s
	for b.Loop() {
		for at := range seconds * 50 {
			now := began.Add(time.Duration(at) * rotunda.FrameDuration)
			for i := range rooms {
				id := rotunda.RoomID(fmt.Sprintf("k3v9q7m2x%03d", i))
				s.Recorder(id).Add(now, segment.Track{SSRC: 1, Epoch: 1}, &segment.Packet{Seq: rotunda.Seq(at), Timestamp: uint32(at * rotunda.FrameTicks), Origin: now.UnixMicro(), Payload: payload})
			}
			if at%25 == 24 {
				s.recorders.write(now, false)
			}
		}
		after = heap()
		s.recorders.write(began, true)
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*rooms*seconds), "µs/room-second")
	b.ReportMetric(float64(after-before)/rooms/1024, "KiB/room")
}

// Trimming is packet-accurate, applies on every node and can be undone. Trim points are wall-clock times, so they stay
// valid after a withdrawal.
func TestTrimmed(t *testing.T) {
	m := newMesh(t, "a", "b")
	m.recordTone("a", 1, 440, 0, 8)
	m.recordTone("a", 2, 700, 3, 6)
	m.logged.TrimStart, m.logged.TrimEnd = began.Add(2*time.Second), began.Add(7100*time.Millisecond)
	m.expectTone("a", 440, 0, 5)
	m.expectTone("b", 700, 1, 4)
	index, complete, err := m.stores["b"].Index(t.Context(), testRoom, "")
	must(t, err)
	off := index.Began.Sub(m.logged.TrimStart).Abs()
	if off > rotunda.FrameDuration || index.Length.Round(100*time.Millisecond) != 5100*time.Millisecond || !complete {
		t.Errorf("got length %v, start %v and complete %t, want 5.1s from the trim point", index.Length, index.Began, complete)
	}
	m.logged.Speakers = map[rotunda.SSRC]bool{2: true}
	m.expectTone("b", 700, 0, 3)
	m.logged.TrimEnd = time.Time{}
	for _, late := range []time.Time{began.Add(time.Hour), time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC)} {
		m.logged.TrimStart = late
		_, err1 := m.stores["a"].File(t.Context(), testRoom, "")
		_, err2 := m.stores["a"].Since(t.Context(), testRoom, "", late)
		if !errors.Is(err1, ErrNone) || !errors.Is(err2, ErrNone) {
			t.Errorf("trimmed to start at %v: File and Since returned %v, %v, want ErrNone", late, err1, err2)
		}
	}
	m.logged.TrimStart = time.Time{}
	m.expectTone("a", 700, 0, 3)
}

// Another node copies the remaining holders' audio, except that of withdrawn speakers, and serves it after those
// holders are lost.
func TestLostCopyIsReplaced(t *testing.T) {
	m := newMesh(t, "a", "b", "c")
	m.recordTone("a", 1, 440, 0, 4)
	m.recordTone("a", 2, 700, 0, 4)
	m.recordTone("b", 1, 440, 2, 6)
	m.stores["a"].recorders.write(time.Now(), true)
	m.stores["b"].recorders.write(time.Now(), true)
	for _, id := range []rotunda.NodeID{"a", "b"} {
		m.stores[id].Stop(testRoom)
		m.stores[id].recorders.write(time.Now(), true)
	}
	m.logged.Speakers = map[rotunda.SSRC]bool{1: true}
	m.logged.Withdrawn = map[rotunda.SSRC]time.Time{2: began.Add(time.Minute)}
	m.replacement = "c"
	m.stores["a"].replicator.replicate(t.Context(), time.Now())
	m.stores["c"].replicator.copy(t.Context(), <-m.stores["c"].replicator.copying)
	if len(m.copied) != 1 || m.copied[0] != "c" {
		t.Errorf("nodes that reported a copy: %v, want [c]", m.copied)
	}
	m.down["a"], m.down["b"] = true, true
	m.expectTone("c", 440, 0, 6)
	m.expectTone("c", 700, 0, 0)
	if _, err := os.Stat(m.stores["c"].disk.speakerDir(testRoom, 2)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the withdrawn speaker's directory was copied: %v", err)
	}
	m.stores["c"].replicator.copy(t.Context(), testRoom) // no holder responds: local audio is kept and no copy is reported
	m.expectTone("c", 440, 0, 6)
	if len(m.copied) != 1 {
		t.Errorf("a failed copy was reported: %v", m.copied)
	}
}

// If a speaker withdraws consent during a build, File returns the recording without that speaker instead of ErrNone.
func TestWithdrawalDuringBuild(t *testing.T) {
	m := newMesh(t, "a", "c")
	m.recordLoop("a", 1, 450, 0, 5)
	m.recordLoop("a", 2, 700, 0, 5)
	c := m.stores["c"]
	room0, asked := c.cfg.Room, 0
	c.cfg.Room = func(ctx context.Context, id rotunda.RoomID) (Room, error) {
		r, err := room0(ctx, id)
		if asked++; asked > 1 {
			r.Speakers = map[rotunda.SSRC]bool{1: true}
		}
		return r, err
	}
	m.expectTone("c", 450, 0, 5)
	m.expectTone("c", 700, 0, 0)
}
