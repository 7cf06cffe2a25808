package rooms

import (
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/rooms/desired"
)

// fakeRecorder counts the frames that it receives.
type fakeRecorder struct {
	Recorder
	early, storable atomic.Int32
	recording       atomic.Bool
}

func (f *fakeRecorder) Record(_ func(time.Time) time.Time, s *room.State) FrameSink {
	f.recording.Store(true)
	start := s.Recording.Since.Add(RecordAfter)
	return func(_ time.Time, _ *desired.Pull, frame *rotunda.Frame, storable bool) {
		if storable && frame.Origin < start.Add(-rotunda.FrameDuration).UnixMicro() {
			f.early.Add(1)
		} else if storable {
			f.storable.Add(1)
		}
	}
}

func (f *fakeRecorder) Full(rotunda.NodeID) bool { return false }

func (f *fakeRecorder) Observe(*room.State) {}
func (f *fakeRecorder) Stop(rotunda.RoomID) { f.recording.Store(false) }

// A home passes frames to the recorder even without listeners, but none may be stored before the announced start.
func TestHomeFeedsTheRecorder(t *testing.T) {
	t.Parallel()
	a, recorder := startNode(t), new(fakeRecorder)
	a.SetRecorder(recorder)
	r := a.open("Recorded")
	a.speak(r, "ada", 440)
	a.do(r, "ada", room.Record{})
	a.eventually("a second of audio may be stored", func() bool { return recorder.storable.Load() >= 50 })
	if n := recorder.early.Load(); n > 0 {
		t.Errorf("%d frames from before the start may be stored, want none", n)
	}
	a.do(r, "ada", room.StopRecording{})
	if recorder.recording.Load() {
		t.Error("the recorder was not stopped")
	}
}

func TestSpokenIgnoresAWrongClock(t *testing.T) {
	now := time.Unix(2e9, 0)
	for delay, want := range map[time.Duration]time.Duration{10 * time.Second: 10 * time.Second, 2 * time.Hour: 0, -2 * time.Hour: 0} {
		if got := now.Sub(time.UnixMicro(Spoken(now, &rotunda.Frame{Origin: now.Add(-delay).UnixMicro()}))); got != want {
			t.Errorf("a frame stamped %v ago counts as spoken %v ago, want %v", delay, got, want)
		}
	}
}
