package store

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rotunda"
	"rotunda/control/atomicfile"
	"rotunda/node/audio/mix"
	"rotunda/node/feature/recording/segment"
)

// premix runs the premixer on a node, as the home of a room that has lasted the given number of seconds.
func (m *mesh) premix(id rotunda.NodeID, seconds int) {
	m.stores[id].premixer.premixRoom(m.Context(), began.Add(time.Duration(seconds)*time.Second), testRoom, m.logged, segment.TicksOf(began.UnixMicro()).Cell())
}

// frames returns the program that a node makes of the given nodes' segments, with or without their premixes.
func (m *mesh) frames(id rotunda.NodeID, premixes bool, others ...rotunda.NodeID) (frames []*segment.Packet) {
	m.Helper()
	s := m.stores[id]
	sources, _, err := s.surveyor.sources(m.Context(), testRoom, others, slowLimits)
	must(m.T, err)
	sources = slices.DeleteFunc(sources, func(s segment.Source) bool { return !premixes && s.SSRC == premixSSRC })
	_, err = newProgram(sources, "", m.logged.Speakers, s.cfg.Codecs).play(0, func(at segment.Ticks, f *rotunda.Frame) error {
		frames = append(frames, segment.PackFrame(at, f))
		return nil
	})
	must(m.T, err)
	return frames
}

func (m *mesh) fileBytes(id rotunda.NodeID) []byte {
	m.Helper()
	f, err := m.stores[id].File(m.Context(), testRoom, "")
	must(m.T, err)
	b, err := io.ReadAll(f)
	must(m.T, errors.Join(err, f.Close()))
	return b
}

// During a partition, two homes premix the same spans from different packets. The file has the packets of both, and its
// frames depend neither on the node nor on the premixes.
func TestPartitionedHomes(t *testing.T) {
	m := newMesh(t, "a", "b")
	m.recordLoop("a", 1, 450, 0, 5)
	m.recordLoop("a", 2, 700, 0, 2)
	m.recordLoop("b", 1, 450, 0, 2)
	m.recordLoop("b", 2, 700, 0, 5)
	m.premix("a", 60)
	m.premix("b", 60)
	if a, b := m.premixFiles("a"), m.premixFiles("b"); len(a) != 1 || len(b) != 1 {
		t.Fatalf("premixes %v and %v, want one on each node", a, b)
	}
	m.expectTone("a", 450, 0, 5)
	m.expectTone("a", 700, 0, 5)

	if !bytes.Equal(m.fileBytes("a"), m.fileBytes("b")) {
		t.Error("the nodes serve different bytes")
	}

	want := m.frames("a", false, "b")
	m.recordLoop("a", 2, 700, 2, 5) // a has all packets now
	m.premix("a", 60)
	mixed := m.countMixes("b")
	if diff := cmp.Diff(want, m.frames("b", true, "a")); diff != "" || *mixed > 0 {
		t.Errorf("with a complete premix, %d frames are mixed again, and the frames differ by:\n%.1000s", *mixed, diff)
	}
}

// A span is not stored if a speaker withdraws and consents again while it is mixed.
func TestWithdrawalDuringPremix(t *testing.T) {
	m := newMesh(t, "a")
	m.recordLoop("a", 1, 450, 0, 1)
	m.recordLoop("a", 2, 700, 0, 1)
	codecs := &m.stores["a"].cfg.Codecs
	newEncoder, withdrew := codecs.NewEncoder, false
	codecs.NewEncoder = func(channels, bitrate int) (mix.Encoder, error) {
		withdrew = true
		m.logged.Withdrawn = map[rotunda.SSRC]time.Time{2: began.Add(2 * time.Second)}
		m.logged.ConsentedAt = map[rotunda.SSRC]time.Time{2: began.Add(3 * time.Second)}
		return newEncoder(channels, bitrate)
	}
	m.premix("a", 60)
	if left := m.premixFiles("a"); len(left) > 0 || !withdrew {
		t.Errorf("premixes = %v, withdrew during mixing = %v; want none and true", left, withdrew)
	}
}

// recordSilence records what an open microphone sends while nobody speaks.
func (m *mesh) recordSilence(id rotunda.NodeID, ssrc rotunda.SSRC, from, until int) {
	s := m.stores[id]
	for n := from * perSecond; n < until*perSecond; n += 20 {
		at := began.Add(time.Duration(n) * rotunda.FrameDuration)
		s.Recorder(testRoom).Add(at, segment.Track{SSRC: ssrc, Epoch: 1}, &segment.Packet{
			Seq: rotunda.Seq(n + 1), Timestamp: uint32(n * rotunda.FrameTicks), Origin: at.UnixMicro(), Level: 127, Payload: []byte{0xf8},
		})
		s.recorders.write(at, false)
	}
}

// The wait for the first speaker and a recording break are removed. A pause in the conversation stays, and every turn
// keeps its wall-clock time.
func TestSilenceIsRemoved(t *testing.T) {
	m := newMesh(t, "a")
	m.recordSilence("a", 1, 0, 180)
	m.recordLoop("a", 1, 450, 180, 183)
	m.recordSilence("a", 1, 183, 191) // a pause
	m.recordLoop("a", 1, 450, 191, 194)
	m.recordSilence("a", 1, 194, 200)
	m.recordSilence("a", 1, 500, 510) // after a break
	m.recordLoop("a", 2, 700, 510, 513)
	m.recordSilence("a", 2, 900, 930) // after another break, nobody speaks
	for _, c := range []struct {
		begins int
		turns  []int // start, in seconds of the room
		pauses int
		length time.Duration // of speech and pauses
	}{{0, []int{180, 191, 510}, 1, 17 * time.Second}, {186, []int{191, 510}, 1, 11 * time.Second}, {192, []int{192, 510}, 0, 5 * time.Second}, {300, []int{510}, 0, 3 * time.Second}} {
		m.logged.TrimStart = began.Add(time.Duration(c.begins) * time.Second)
		index, _, err := m.stores["a"].Index(t.Context(), testRoom, "")
		must(t, err)
		var turns []int
		for _, turn := range index.Turns {
			at := index.Began.Add(turn.From)
			for _, skip := range index.Skips {
				if skip.At <= turn.From {
					at = at.Add(skip.Length)
				}
			}
			if off := at.Sub(at.Round(time.Second)); off.Abs() > 60*time.Millisecond {
				t.Errorf("from %d s: a turn starts %v off", c.begins, off)
			}
			turns = append(turns, int(at.Round(time.Second).Sub(began).Seconds()))
		}
		if extra := index.Length - c.length; !slices.Equal(turns, c.turns) || len(index.Pauses) != c.pauses || extra < 0 || extra > 4*time.Second {
			t.Errorf("from %d s: turns at %v, want %v; index %+v", c.begins, turns, c.turns, index)
		}
		if heard := m.audibleSeconds("a", 700); len(heard) < 2 || time.Duration(heard[0])*time.Second > index.Turns[len(turns)-1].From+time.Second {
			t.Errorf("from %d s: the last speaker is audible in seconds %v; index %+v", c.begins, heard, index)
		}
	}
}

// A transient write error loses no packet. A lasting one is reported, and the recording resumes unless it was stopped.
func TestWriteErrors(t *testing.T) {
	for _, c := range []struct {
		name           string
		seconds        int // for which writes fail
		reported, stop bool
		packets        int
	}{
		{"passing", 10, false, false, 30 * perSecond},
		{"lasting", 20, true, false, 25 * perSecond},
		{"lasting and stopped", 20, true, true, 15*perSecond + 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMesh(t, "a")
			s, payload := m.stores["a"], tone(t, 450)
			s.disk.files.Around = func(atomicfile.Step, func() error) error { return &fs.PathError{Op: "open", Err: syscall.EMFILE} }
			for n := range 30 * perSecond {
				now := began.Add(time.Duration(n) * rotunda.FrameDuration)
				if n == c.seconds*perSecond {
					s.disk.files.Around = nil
				}
				if c.stop && len(m.failed) > 0 {
					s.Stop(testRoom)
				} else {
					s.addPacket(n, payload)
				}
				if n%25 == 0 {
					s.recorders.write(now, false)
					s.recorders.reportFailures(now)
				}
			}
			s.recorders.write(began.Add(time.Minute), true)
			if reported := len(m.failed) > 0; reported != c.reported || reported && !errors.Is(m.failed[0], syscall.EMFILE) {
				t.Errorf("reported failures: %v, want EMFILE only if the error lasts", m.failed)
			}
			if got := 30*perSecond - len(m.missing(30*perSecond)); got != c.packets {
				t.Errorf("%d packets are recorded, want %d", got, c.packets)
			}
		})
	}
}

// A failed write to an open segment is continued, and the segment stays readable.
func TestFailedAppendIsContinued(t *testing.T) {
	m := newMesh(t, "a")
	s, payload := m.stores["a"], tone(t, 450)
	var writable *os.File
	for n := range 150 {
		s.addPacket(n, payload)
		v := s.Recorder(testRoom).segments[labeledTrack{SSRC: 1, Epoch: 1}]
		switch n {
		case 50:
			readOnly, err := os.Open(v.file.Name())
			must(t, err)
			writable, v.file = v.file, readOnly
		case 100:
			must(t, v.file.Close())
			v.file = writable
		}
		s.recorders.write(began.Add(time.Duration(n)*rotunda.FrameDuration), n == 149)
	}
	if lost := m.missing(150); len(lost) > 0 {
		t.Errorf("lost packets: %v", lost)
	}
}

// Speech after a large forward step of the clock is in the file.
func TestClockSteppedForward(t *testing.T) {
	m := newMesh(t, "a")
	s, payload := m.stores["a"], tone(t, 450)
	for n := range 4 * perSecond {
		now := began.Add(time.Duration(n) * rotunda.FrameDuration)
		origin := now.Add(time.Duration(n/(2*perSecond)) * 24 * time.Hour)
		s.Recorder(testRoom).Add(now, segment.Track{SSRC: 1, Epoch: 1}, &segment.Packet{
			Seq: rotunda.Seq(n + 1), Timestamp: uint32(n * rotunda.FrameTicks), Origin: origin.UnixMicro(), Level: 20, Payload: payload,
		})
	}
	m.logged.TrimStart = began.Add(time.Hour)
	m.expectTone("a", 450, 0, 2)
}
