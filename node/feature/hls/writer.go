package hls

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/internal/hlswire"
	"rotunda/internal/peercall"
	"rotunda/internal/wait"
	"rotunda/node/feature"
	"rotunda/node/feature/hls/stream"
	"rotunda/node/media/egress"
	"rotunda/node/rooms"
)

const (
	// viewStep is the resolution with which a segment times the changes to its room.
	viewStep = 500 * time.Millisecond
	// overdueMax is how late a segment may be before its writer stops, because its process was suspended.
	overdueMax = stream.Kept * hlswire.Length
)

var segmentCall = peercall.Method[call, reply]{Protocol: peercall.HLSSegment}

// call asks a node for one of its segments. It starts that node's writer, or keeps it running.
type call struct {
	Room   rotunda.RoomID `json:"room"`
	Number int64          `json:"number"`
	// Reporters is the number of listeners who report to the caller, including those whom it does not count.
	Reporters int `json:"reporters,omitempty"`
}

// reply describes a writer's segments.
type reply struct {
	First   int64         `json:"first"`
	Begins  int64         `json:"begins"` // the first segment that has some of the program; it may not exist yet
	Newest  int64         `json:"newest"`
	Next    time.Duration `json:"next"`  // until the next segment is due
	Final   bool          `json:"final"` // the room has ended, and Newest is its last segment
	Weight  int           `json:"weight"`
	Segment *segment      `json:"segment"` // the requested one if the writer has it, and otherwise the newest
}

// segment is a finished HLS segment. It is immutable.
type segment struct {
	Writer string  `json:"writer"`
	Number int64   `json:"number"`
	Body   []byte  `json:"body"`
	Voices []voice `json:"voices"`

	Missing time.Duration `json:"missing,omitempty"` // see stream.Audio.Missing
	Early   bool          `json:"early,omitempty"`
}

// writer makes a room's segments at this node. Its name is never used again, so a segment's name has one body.
type writer struct {
	*service
	id    rotunda.RoomID
	name  string
	ready chan struct{} // closed when the segments that are due exist, or the writer has failed to start
	sealer

	mu       sync.Mutex // guards what follows; taken for each packet
	cutter   *stream.Cutter
	changes  []change // the room's states since the start of the next segment; the first may be older
	voices   map[rotunda.SSRC]voice
	captions caption.History
	segments []*segment // the newest last
	status   reply
	due      time.Time // of the segment after status.Newest; cutter.Due is later while that one is being sealed
	used     time.Time
	stopped  bool

	reporters   int // the most in a recent call
	reportersAt time.Time
}

// change is the last state of a room in one viewStep.
type change struct {
	at    time.Time
	state *room.State
}

// nodeOf returns the node in a writer's name.
func nodeOf(writer string) rotunda.NodeID {
	node, _, _ := strings.Cut(writer, ".")
	return rotunda.NodeID(node)
}

func (sv *service) serveCall(ctx context.Context, c call) (reply, error) {
	s, err := sv.stateOf(ctx, c.Room)
	if err != nil {
		return reply{}, err
	}
	w := sv.writerOf(s)
	if w == nil {
		return reply{}, errNoWriter
	}
	if !wait.Receive(ctx, w.ready) {
		return reply{}, ctx.Err()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stopped {
		return reply{}, errNoWriter
	}
	r := w.status
	w.used, r.Next = time.Now(), time.Until(w.due)
	if c.Reporters >= w.reporters || time.Since(w.reportersAt) > 2*failedFor {
		w.reporters, w.reportersAt = c.Reporters, w.used
	}
	if r.First <= c.Number && c.Number <= r.Newest {
		r.Segment = w.segments[c.Number-r.First]
	}
	return r, nil
}

// writerOf returns a room's writer, and starts it if necessary. It returns nil if it cannot.
func (sv *service) writerOf(s *room.State) *writer {
	sv.mu.Lock()
	w := sv.writers[s.ID]
	starts := (w == nil || w.hasStopped()) && s.Phase == room.Live && !sv.host.Drain.Draining()
	if starts {
		name := string(sv.host.Config.ID) + "." + strings.ToLower(rand.Text()[:10])
		w = &writer{service: sv, id: s.ID, name: name, ready: make(chan struct{}), voices: map[rotunda.SSRC]voice{}, used: time.Now()}
		sv.writers[s.ID] = w
	}
	sv.mu.Unlock()
	if starts && !sv.host.Tasks.Start(w.run) {
		return nil
	}
	return w
}

// update records a state of the room. If the room is no longer public, the writer stops permanently and its segments are lost.
func (w *writer) update(s *room.State) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopped = w.stopped || !access.Cacheable(s)
	for _, p := range s.Stage() {
		w.voices[p.SSRC] = voiceOf(s, p.User)
	}
	if last, now := len(w.changes)-1, time.Now(); last > 0 && now.Sub(w.changes[last].at) < viewStep {
		w.changes[last].state = s
	} else if last < 0 || w.changes[last].state != s {
		w.changes = append(w.changes, change{now, s})
	}
}

// touch keeps the writer running, and returns its status.
func (w *writer) touch() (_ reply, running bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.used = time.Now()
	return w.status, !w.stopped
}

// Begin implements rooms.ProgramReceiver.
func (w *writer) Begin(now, since time.Time, earlier []egress.Kept) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.changes[0].state // from before earlier was read, so a removal in between withdraws the speaker
	for _, k := range earlier {
		for i := range k.Sources.Len() {
			if _, known := w.voices[k.Sources.At(i)]; !known { // the speaker has left the stage
				w.voices[k.Sources.At(i)] = voiceOf(s, s.UserOf(k.Sources.At(i)))
			}
		}
	}
	w.cutter = stream.NewCutter(now, w.host.Mesh.Now().Sub(s.StartedAt), since, earlier)
}

// Receive implements rooms.ProgramReceiver.
func (w *writer) Receive(now time.Time, p *egress.Packet) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cutter.Push(now, p)
}

// run writes segments until the room has been idle, is no longer public, or does not reach this node.
func (w *writer) run(ctx context.Context) {
	started := sync.OnceFunc(func() { close(w.ready) })
	defer started()
	defer w.remove()
	var served *rooms.Room
	var state *room.State
	release, err := w.host.Rooms.Hold(ctx, w.id, func(r *rooms.Room, s *room.State) { served, state = r, s; w.update(s) })
	if err != nil {
		return
	}
	defer release()
	sink, err := w.host.Rooms.ReceiveProgram(ctx, state, stream.History, w)
	if err != nil {
		return
	}
	defer sink.Close()
	defer served.Go(w.followCaptions)()
	w.sealer = sealer{service: w.service, room: served, writer: w.name, since: served.Time(time.Now()), heard: map[rotunda.SSRC]int64{}}
	for {
		pause, ok := w.step(ctx, sink.Done())
		if !ok {
			return
		}
		if pause > 0 {
			started()
		}
		if !wait.Sleep(ctx, pause) {
			return
		}
	}
}

// step finishes the next segment if it is due. It returns when to call it again, or false if the writer must stop.
func (w *writer) step(ctx context.Context, disconnected <-chan struct{}) (pause time.Duration, ok bool) {
	w.mu.Lock()
	now, final := time.Now(), w.status.Final
	if w.stopped || now.Sub(w.used) > writerIdle || now.Sub(w.cutter.Due()) > overdueMax {
		w.mu.Unlock()
		return 0, false
	}
	var audio stream.Audio
	if !final {
		audio, ok = w.cutter.Cut(now)
	}
	if !ok {
		w.mu.Unlock()
		return max(time.Until(w.cutter.Due()), rotunda.FrameDuration), true
	}
	in := w.take(audio)
	w.mu.Unlock()

	ended := in.current.Phase == room.Ended
	if wait.Closed(disconnected) && !ended {
		return 0, false
	}
	sealed, err := w.seal(ctx, in)
	if err != nil {
		w.host.Logger.Error("cannot write an HLS segment", "room", w.id, "error", err)
		return 0, false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.segments = append(w.segments[max(0, len(w.segments)+1-stream.Kept):], sealed)
	final = in.changes[len(in.changes)-1].state.Phase == room.Ended
	w.status = reply{First: w.segments[0].Number, Begins: max(w.cutter.Begins, w.segments[0].Number), Newest: sealed.Number, Final: final, Weight: w.weight, Segment: sealed}
	w.due = w.cutter.Due()
	return time.Until(w.due), true
}

// take returns what is known about a segment's period. The caller holds w.mu.
func (w *writer) take(audio stream.Audio) contents {
	end := audio.Begins.Add(hlswire.Length)
	n := 1 + len(slices.DeleteFunc(slices.Clone(w.changes[1:]), func(c change) bool { return !c.at.Before(end) }))
	in := contents{audio: audio, changes: slices.Clone(w.changes[:n]), current: w.changes[len(w.changes)-1].state, captions: w.captions}
	w.changes, in.reporters = w.changes[n-1:], w.reporters
	in.voices = make(map[rotunda.SSRC]voice, len(w.voices))
	for ssrc, v := range w.voices {
		in.voices[ssrc] = v
		onStage := in.changes[0].state.Role(v.User).OnStage() || in.current.Role(v.User).OnStage()
		if !onStage && max(w.heard[ssrc], w.cutter.Begins) < audio.Number-stream.Kept {
			delete(w.voices, ssrc)
		}
	}
	return in
}

func (w *writer) followCaptions(ctx context.Context) {
	if captions, ok := feature.Find[feature.LiveCaptions](w.host.Features); ok {
		_ = captions.FollowCaptions(ctx, w.id, func(_ *room.State, h caption.History) error { // it fails only if the room is no longer served
			w.mu.Lock()
			defer w.mu.Unlock()
			w.captions = h
			return nil
		})
	}
}

func (w *writer) remove() {
	w.mu.Lock()
	w.stopped = true
	w.mu.Unlock()
	w.service.mu.Lock()
	defer w.service.mu.Unlock()
	if w.writers[w.id] == w {
		delete(w.writers, w.id)
	}
}

func (w *writer) hasStopped() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.stopped
}
