package rooms

import (
	"context"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/node/media/ingest"
	"rotunda/node/rooms/desired"
)

// RecordAfter is the delay between announcing the recording and recording the first packet.
const RecordAfter = room.RecordAfter

// A Recorder stores the speakers' audio in the rooms whose home or standby this node is. All methods but Rewind are called
// with the room's lock held, so they must not block.
type Recorder interface {
	// Record starts or updates the recording of a room. It returns the function that receives the frames from now on.
	// timeline converts local times to the room's timeline.
	Record(timeline func(time.Time) time.Time, s *room.State) FrameSink
	// Observe follows each call of Record, once new frames no longer go to the previous FrameSink.
	Observe(s *room.State)
	// Stop ends the recording of a room, if there is one.
	Stop(id rotunda.RoomID)
	// Suspended follows Stop if the recording is suspended. The recorder resumes it when it can be stored again.
	Suspended(id rotunda.RoomID)
	// Full reports whether a node has no space for recordings.
	Full(node rotunda.NodeID) bool
	// Rewind returns a part of a room's recording, for a listener who plays the room from its start.
	Rewind(ctx context.Context, id rotunda.RoomID, q live.RewindQuery) (live.Rewound, error)
}

// A FrameSink receives every frame of every speaker. It may store a frame only if storable is set, which means that the
// recording has started and the speaker may be audible at the home. The sink checks consent itself. It must not block or retain f.
type FrameSink func(now time.Time, from *desired.Pull, f *rotunda.Frame, storable bool)

// SetRecorder makes this node record rooms. Call it before Run.
func (rs *Rooms) SetRecorder(r Recorder) { rs.cfg.recorder = r }

// recordOverlap is how long a replaced home or standby continues to record, because the new home may not receive the speakers yet.
const recordOverlap = 2 * time.Second

// record starts or stops this node's recorder. The home and the standby record while recording is on. The caller holds r.mu.
func (r *server) record() {
	recorder, s := r.cfg.recorder, r.state
	if recorder == nil || r.closed {
		return
	}
	now := time.Now()
	meshNow, roomNow := r.cfg.Mesh.Correct(now), r.timeline.at(now)
	from := r.recordingStart.update(s.Recording.Since.Add(RecordAfter), meshNow, roomNow) // also before this node records
	homes := slices.Collect(maps.Keys(r.leaving))
	if r.home != nil {
		homes = append(homes, r.home)
	}
	if len(homes) == 0 || !s.Recording.On || s.Phase != room.Live {
		for _, h := range homes {
			h.record(nil)
		}
		if recorder.Stop(r.id); s.Recording.Suspended {
			recorder.Suspended(r.id)
		}
		return
	}
	sink := recorder.Record(r.timeline.at, s)
	for _, h := range homes {
		h.record(&recordingTarget{sink, from})
	}
	recorder.Observe(s)
}

// stopRecorder stops the recorder of a room whose server has shut down. If the room has a new server, the recorder belongs to that one.
func (rs *Rooms) stopRecorder(id rotunda.RoomID) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.cfg.recorder != nil && rs.served[id] == nil {
		rs.cfg.recorder.Stop(id)
	}
}

// recordingTarget describes what is recorded in a room.
type recordingTarget struct {
	sink FrameSink
	from time.Time // audio before this time is not recorded
}

// record starts or updates the recording. A nil t stops it. The caller holds server.mu.
func (h *home) record(t *recordingTarget) {
	if h.recordTarget.Swap(t) == nil && t == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.updateMixing()
	h.updateSubscriptions()
}

// recordFrame passes a speaker's frame to the recorder and to the reports' buffer.
func (h *home) recordFrame(now time.Time, p *pulled, f *rotunda.Frame) {
	if f.TooLate && h.writes() {
		h.metrics.MixLate.Inc()
	}
	if h.lastWords != nil && !f.TooLate && p.voice.audible() {
		h.lastWords.push(now, p, f)
	}
	if t := h.recordTarget.Load(); t != nil {
		h.store(t, now, &p.Pull, f, p.voice.audible())
	}
}

// store passes a frame to the recorder, unchanged. It checks the start time against two clocks. The check
// against the frame's origin timestamp makes the home and the standby record the same frames. The check against this node's
// timeline prevents a wrong timestamp from starting the recording before it was announced.
func (h *home) store(t *recordingTarget, now time.Time, p *desired.Pull, f *rotunda.Frame, audible bool) {
	roomNow := h.timeline.at(now)
	started := Spoken(roomNow, f) >= t.from.UnixMicro() && roomNow.After(t.from.Add(-RecordAfter/2))
	t.sink(now, p, f, started && audible)
}

// Spoken returns when a frame that arrives at roomNow was spoken, like Frame.Origin. If no delay can explain that timestamp, the clock
// of this node or of the speaker's is wrong, and the result is an estimate on this node's timeline.
func Spoken(roomNow time.Time, f *rotunda.Frame) int64 {
	switch {
	case roomNow.Sub(time.UnixMicro(f.Origin)).Abs() <= ingest.LateMax+ingest.LiveMax:
		return f.Origin
	case f.TooLate:
		return roomNow.Add(-ingest.LateMax).UnixMicro()
	}
	return roomNow.UnixMicro()
}

// cannotRecord reports whether the room is being recorded and a node has no space for it. The caller holds r.mu.
func (r *server) cannotRecord(node rotunda.NodeID) bool {
	return r.state.Recording.On && r.cfg.recorder != nil && r.cfg.recorder.Full(node)
}

// yieldsForSpace reports whether this node is the home, has no space for the recording, and should hand the room to its standby,
// which can then choose a second node with space. The caller holds r.mu.
func (r *server) yieldsForSpace(members []rotunda.Member) bool {
	s := r.state
	if s.Home != r.cfg.Node || s.Standby.Node == "" || !r.cannotRecord(s.Home) || r.cannotRecord(s.Standby.Node) {
		return false
	}
	able := slices.DeleteFunc(rotunda.Cores(s.Fence.Within(members)), func(m rotunda.Member) bool { return m.State != rotunda.Alive || r.cannotRecord(m.ID) })
	return len(able) >= 2 && slices.ContainsFunc(able, func(m rotunda.Member) bool { return m.ID == s.Standby.Node })
}
