package rooms

import (
	"context"
	"errors"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/node/feature/recording"
	"rotunda/node/feature/recording/segment"
)

// recordingTarget describes what is recorded in a room.
type recordingTarget struct {
	recorder  *recording.Recorder
	from      time.Time             // audio before this time is not recorded
	consented map[rotunda.SSRC]bool // the tracks of the users who consent
}

// record starts or updates the recording, and takes ownership of t. A nil t stops it. The caller holds server.mu.
func (h *home) record(t *recordingTarget) {
	if t != nil {
		now := time.Now()
		t.from = h.start.update(t.from, h.mesh.Correct(now), h.roomTime(now))
	}
	if h.recordTarget.Swap(t) == nil && t == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.updateSubscriptions()
}

// recordFrame passes a speaker's frame to the recorder, unchanged, if the speaker consents and recording has started.
// It checks the start time against two clocks. The check against the frame's origin timestamp makes the home and the
// standby record the same frames. The check against this node's timeline prevents a wrong timestamp from starting the
// recording before it was announced.
func (h *home) recordFrame(now time.Time, p *pulled, f *rotunda.Frame) {
	t := h.recordTarget.Load()
	if t == nil {
		return
	}
	track := segment.Track{SSRC: p.SSRC, Epoch: p.Stream.Epoch}
	packet := segment.Packet{Seq: f.Seq, Timestamp: f.Timestamp, Origin: f.Origin, Level: f.Level, Payload: f.Payload}
	if p.Language == "" {
		t.recorder.ObserveFloor(now, track, &packet) // interpreters also hear speech that is not recorded
	}
	started := f.Origin >= t.from.UnixMicro() && h.roomTime(now).After(t.from.Add(-recordAfter/2))
	switch {
	case !started || !t.consented[p.SSRC] || !p.voice.audible():
	case p.Language == "":
		t.recorder.Add(now, track, &packet)
	default:
		t.recorder.AddInterpretation(now, track, p.Language, &packet)
	}
}

// rewindRecording returns a part of a room's recording, for a listener who plays the room from its start.
func (rs *Rooms) rewindRecording(ctx context.Context, id rotunda.RoomID, q api.RewindQuery) (api.Rewound, error) {
	e, err := rs.cfg.Recordings.Since(ctx, id, q.Language, q.Since)
	if errors.Is(err, recording.ErrNone) {
		return api.Rewound{}, nil
	}
	return api.Rewound(e), err
}
