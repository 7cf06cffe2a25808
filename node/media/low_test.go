package media

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node/media/rtp"
	"rotunda/node/media/srtp"
)

// lowTOC is the TOC byte that markingTranscoder gives its packets.
const lowTOC = 9 << 3

// markingTranscoder replaces the TOC byte and keeps the frame's number.
type markingTranscoder struct{ calls *int }

func (m markingTranscoder) Transcode(b []byte) ([]byte, error) {
	*m.calls++
	return append([]byte{lowTOC}, b[1:]...), nil
}

func (m markingTranscoder) Recover([]byte) ([]byte, error) { return m.Transcode(speech(0).Payload) }

// lowRoom is a room on a server with a markingTranscoder.
type lowRoom struct {
	*Server
	wire       *wire
	room       *Room
	next       int // number of the next frame
	transcoded int
}

func newLowRoom(t *testing.T) *lowRoom {
	r := &lowRoom{next: 1000}
	r.Server, r.wire = still(t, nil, 2)
	r.newTranscoder = func() (Transcoder, error) { return markingTranscoder{&r.transcoded}, nil }
	r.room = r.Room()
	return r
}

func (r *lowRoom) join(t *testing.T) *testReceiver {
	return join(t, r.Server, r.wire, r.room, offered(), srtp.GCM)
}

// play sends frames in real time. The Opus mode changes every seven frames, as when the mixer starts and stops.
func (r *lowRoom) play(frames int) {
	for range frames {
		r.work()
		p := speech(r.next)
		if r.next/7%2 == 0 {
			p.Payload[0] = 31 << 3
		}
		r.room.Program(time.Now(), p)
		r.next++
		r.work()
		time.Sleep(rotunda.FrameDuration)
		synctest.Wait()
	}
}

// wantContinuous checks that packets have consecutive sequence numbers and contain each frame once, in order.
func wantContinuous(t *testing.T, packets []gotPacket) {
	t.Helper()
	next := framesOf(t, packets[0])[0]
	for i, p := range packets {
		frames := framesOf(t, p)
		if p.seq != packets[0].seq+uint16(i) || frames[0] != next || p.ts != uint32(next)*rotunda.FrameTicks {
			t.Fatalf("packet %d has sequence number %d, timestamp %d and frames %v; want frame %d next", i, p.seq, p.ts, frames, next)
		}
		next += len(frames)
	}
}

// A listener enters and leaves the low-bitrate rendition at any point without missing or repeating a frame, whatever the
// room's own number of frames per packet.
func TestLowRenditionSwitches(t *testing.T) {
	for _, size := range []int{0, twoFrom, threeFrom} {
		synctest.Test(t, func(t *testing.T) {
			r := newLowRoom(t)
			r.room.Mixes(size/speakerCost + 1)
			e, saver := r.join(t), r.join(t)
			saver.n.SaveData()
			for i := range 12 {
				e.n.congested.Store(i%2 == 0)
				r.room.changes.Add(1)
				r.play(13 + i/2)
				if low := e.n.takes == lowBitrate; low != (i%2 == 0) {
					t.Fatalf("room of %d, step %d: the listener has rendition %d", size, i, e.n.takes)
				}
			}
			wantContinuous(t, e.got())
			low := saver.got()
			wantContinuous(t, low)
			for _, p := range low[6:] { // the groups of both renditions start together within six frames
				if p.payload[0]&^3 != lowTOC || len(framesOf(t, p)) != lowFrames {
					t.Fatalf("room of %d: got payload %q, want three re-encoded frames", size, p.payload)
				}
			}
			if played := r.next - 1000; r.transcoded > played {
				t.Errorf("%d frames were transcoded for a program of %d", r.transcoded, played)
			}
		})
	}
}

func TestTranscoderRunsOnlyWhileNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newLowRoom(t)
		r.join(t)
		r.play(10)
		if r.transcoded != 0 {
			t.Error("frames were transcoded for an ordinary listener")
		}
		for _, programContinues := range []bool{true, false} {
			e := r.join(t)
			e.n.SaveData()
			if r.play(11); r.transcoders.Load() != 1 {
				t.Errorf("%d transcoders, want 1", r.transcoders.Load())
			}
			e.n.Close()
			before := r.transcoded
			if programContinues {
				r.play(10)
			}
			time.Sleep(lowIdle + time.Second)
			if n := r.transcoders.Load(); n != 0 || r.transcoded != before {
				t.Errorf("after the listener left: %d transcoders and %d more frames, want none", n, r.transcoded-before)
			}
		}
	})
}

// Without a transcoder to spare, the original frames are merged as far as their modes allow.
func TestLowRenditionWithoutTranscoder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newLowRoom(t)
		r.transcoders.Store(transcodersMax)
		e := r.join(t)
		e.n.SaveData()
		r.play(210)
		got := e.got()
		wantContinuous(t, got)
		if r.transcoded != 0 || len(got) > 92 {
			t.Errorf("%d frames were transcoded and %d packets sent, want 0 and at most 92", r.transcoded, len(got))
		}
	})
}

func TestLowRenditionRecoversLostFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newLowRoom(t)
		e := r.join(t)
		e.n.SaveData()
		r.play(11)
		r.next++
		r.play(10)
		var frames []int
		for _, p := range e.got() {
			frames = append(frames, framesOf(t, p)...)
		}
		if len(frames) != 22 || !slices.Equal(frames[10:13], []int{1010, 0, 1012}) {
			t.Errorf("got frames %v, want a replacement for frame 1011", frames)
		}
	})
}

// A listener's reports include the frames that never reached this node. Only its own loss changes its rendition.
func TestUpstreamGapsAreNotListenerLoss(t *testing.T) {
	for ownLoss, want := range map[uint32]rendition{0: singleFrames, 10: redundant, 45: lowBitrate} {
		synctest.Test(t, func(t *testing.T) {
			r := newLowRoom(t)
			e := r.join(t)
			var reports reporter
			for range 3 {
				for range 20 {
					r.play(4)
					r.next++
				}
				reports.report(e.n, 100, 20+ownLoss)
			}
			if r.play(5); e.n.takes != want {
				t.Errorf("with %d of 80 packets lost: rendition %d, want %d", ownLoss, e.n.takes, want)
			}
		})
	}
}

func TestRedundancyRepairsBursts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newLowRoom(t)
		e := r.join(t)
		e.n.lossy.Store(true)
		r.play(20)
		have := map[uint32]bool{}
		for _, p := range slices.Delete(e.got(), 10, 14) {
			blocks, _, _ := rtp.ParseRedundant(make([]rtp.Block, rtp.BlocksMax), opusUsual, p.payload)
			have[p.ts] = true
			for _, b := range blocks {
				have[p.ts-b.Age] = bytes.Equal(b.Payload[1:], speech(int((p.ts - b.Age) / rotunda.FrameTicks)).Payload[1:])
			}
		}
		for i := 1000; i < r.next; i++ {
			if !have[uint32(i)*rotunda.FrameTicks] {
				t.Errorf("frame %d is missing after a burst of four lost packets", i)
			}
		}
	})
}

// Redundant packets carry a third earlier frame only while a listener reports heavy loss.
func TestHeavyLossAddsARedundantFrame(t *testing.T) {
	for lost, want := range map[uint32]int{10: 2, 20: 3} {
		synctest.Test(t, func(t *testing.T) {
			r := newLowRoom(t)
			e := r.join(t)
			earlierFrames := func() int {
				e.n.markHeard(time.Now()) // as after a consent check
				r.play(10)
				got := e.got()
				blocks, _, _ := rtp.ParseRedundant(make([]rtp.Block, historyLen), opusUsual, got[len(got)-1].payload)
				return len(blocks)
			}
			var reports reporter
			for range 3 {
				r.play(100)
				reports.report(e.n, 100, lost)
			}
			if got := earlierFrames(); got != want {
				t.Errorf("at %d %% loss: %d earlier frames, want %d", lost, got, want)
			}
			for range heavyLossFor / (2 * time.Second) {
				r.play(100)
				reports.report(e.n, 100, 5)
			}
			if got := earlierFrames(); got != 2 {
				t.Errorf("at 5 %% loss after %d %%: %d earlier frames, want 2", lost, got)
			}
		})
	}
}

// A silent room gives its transcoder back, so that silent rooms cannot use up the node's limit.
func TestSilentRoomReleasesItsTranscoder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newLowRoom(t)
		r.join(t).n.SaveData()
		r.play(11)
		for range 8 {
			p := speech(r.next)
			p.Level = 127
			r.room.Program(time.Now(), p)
			r.next++
			r.work()
			time.Sleep(400 * time.Millisecond)
		}
		if n := r.transcoders.Load(); n != 0 {
			t.Errorf("%d transcoders after three seconds of silence, want 0", n)
		}
		if r.play(1); r.transcoders.Load() != 1 {
			t.Error("no transcoder after the room has become active again")
		}
	})
}
