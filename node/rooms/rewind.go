package rooms

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control/live"
	"rotunda/node/audio/opus"
	"rotunda/node/media/egress"
)

const (
	// rewindRoomsMax is how many rooms on this node may buffer their last minute of audio. Together, the buffers use 90
	// MiB at 32 kbit/s and 256 MiB at the highest bit rate. Listeners of any further rooms cannot rewind.
	rewindRoomsMax = 256
	// rewindsMax is how many clients may fetch the last minute at once. Each needs a file of about 500 kB in memory.
	rewindsMax = 32
)

// rewinds limits how many rewind files are encoded and sent concurrently.
type rewinds struct {
	open     atomic.Int32
	streams  atomic.Int32 // open catch-up streams
	encoding sync.Mutex   // serializes encoding, to leave CPU time for live audio
}

var _ live.Replay = (*Rooms)(nil)

// Rewind returns an Ogg Opus file of a room's last minute, or of a part of its recording. The caller must call release
// after sending it.
func (rs *Rooms) Rewind(ctx context.Context, id rotunda.RoomID, q live.RewindQuery) (r live.Rewound, release func(), err error) {
	none := func() {}
	if q.Recorded && rs.cfg.recorder == nil || !q.Recorded && rs.peek(id) == nil { // any node can fetch a recording from its holders
		return live.Rewound{}, none, nil
	}
	s, err := rs.cfg.Control.Get(ctx, id)
	if err != nil {
		return live.Rewound{}, none, err
	}
	server := rs.hold(id)
	defer rs.release(server)
	release = func() { rs.rewinds.open.Add(-1) }
	if rs.rewinds.open.Add(1) > rewindsMax {
		release()
		return live.Rewound{}, none, fmt.Errorf("limit of %d concurrent rewinds reached: %w", rewindsMax, live.ErrOverloaded)
	}
	if q.Recorded {
		r, err = rs.cfg.recorder.Rewind(ctx, id, q)
	} else if d := server.receivers.delivery(q.Language); d != nil {
		r, err = rs.rewinds.encode(ctx, &d.rewind, q, server.audioHorizon(s, q.Reader))
	}
	if err == nil && r.Ogg != nil {
		err = server.addDownloader(s, q.Reader, !q.Recorded, min(r.Until.Sub(r.From), egress.RewindMax))
	}
	if err != nil || r.Ogg == nil {
		release()
		return live.Rewound{}, none, err
	}
	return r, release, nil
}

// encode encodes a rewind buffer from the horizon on as a file, one request at a time.
func (r *rewinds) encode(ctx context.Context, t *rewindBuffer, q live.RewindQuery, horizon time.Time) (live.Rewound, error) {
	r.encoding.Lock()
	defer r.encoding.Unlock()
	if ctx.Err() != nil {
		return live.Rewound{}, nil
	}
	return encodeRewind(slices.DeleteFunc(t.replay(time.Now(), q), func(k egress.Kept) bool { return k.At.Before(horizon) }))
}

// encodeRewind encodes buffered packets as Ogg Opus.
func encodeRewind(kept []egress.Kept) (live.Rewound, error) {
	if len(kept) == 0 {
		return live.Rewound{}, nil
	}
	r := live.Rewound{From: time.UnixMicro(kept[0].Origin), Until: time.UnixMicro(kept[len(kept)-1].Origin)}
	var b bytes.Buffer
	w, err := opus.NewWriter(&b)
	if err != nil {
		return live.Rewound{}, err
	}
	for _, k := range egress.Replay(kept) {
		if err := w.Write(k.Timestamp, k.Payload); err != nil && err != opus.ErrCorrupt { // skip corrupt packets from other nodes
			return live.Rewound{}, err
		}
	}
	if err := w.Close(); err != nil {
		return live.Rewound{}, err
	}
	r.Ogg = b.Bytes()
	return r, nil
}

// withholdFromRewind deletes a removed speaker's audio from the rewind buffers. It also deletes the buffered
// interpretation, which may repeat that speaker's words. The caller holds r.mu.
func (r *server) withholdFromRewind(now time.Time, ssrc rotunda.SSRC) {
	for _, d := range *r.receivers.deliveries.Load() {
		d.rewind.withhold(now, ssrc)
		for u, language := range r.state.Interpretation.Interpreters {
			if language == d.language {
				d.rewind.withhold(now, r.state.SSRC(u))
			}
		}
	}
}

// rewindBuffer holds the last minute of a program. It allocates its ring buffer only if the node's budget allows.
type rewindBuffer struct {
	budget *atomic.Int32 // how many more rings the node may allocate; if nil, nothing is buffered

	mu      sync.Mutex // guards what follows; held while up to a second of audio is copied
	charged bool       // ring counts against the budget, and may grow
	ring    egress.Ring
}

// Program stores a packet that is sent to the listeners.
func (t *rewindBuffer) Program(now time.Time, p *egress.Packet) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.charged {
		if t.budget == nil {
			return
		}
		if t.budget.Add(-1) < 0 {
			t.budget.Add(1)
			return
		}
		t.charged = true
	}
	t.ring.Push(now, p)
}

// withhold deletes a speaker's audio.
func (t *rewindBuffer) withhold(now time.Time, ssrc rotunda.SSRC) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.charged {
		t.ring.Withhold(now, ssrc)
	}
}

// expire releases the ring and returns it to the node's budget if all its packets are too old, or if over is set
// because the room has ended.
func (t *rewindBuffer) expire(now time.Time, over bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.charged && (over || t.ring.Over(now)) {
		t.charged, t.ring = false, egress.Ring{}
		t.budget.Add(1)
	}
}

// replay returns the packets that match the query, in order of arrival.
func (t *rewindBuffer) replay(now time.Time, q live.RewindQuery) (kept []egress.Kept) {
	since := now.Add(-egress.RewindMax)
	if q.Since.IsZero() {
		since = now.Add(-min(q.Last, egress.RewindMax))
	}
	for n, ok := uint64(0), true; ok; {
		kept, n, ok = t.readChunk(kept, n, since)
	}
	if q.Since.IsZero() {
		return kept
	}
	after := kept[:0]
	for _, k := range kept {
		if k.Origin > q.Since.UnixMicro() {
			after = append(after, k)
		}
	}
	return after
}

func (t *rewindBuffer) readChunk(kept []egress.Kept, n uint64, since time.Time) ([]egress.Kept, uint64, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ring.Read(kept, n, since)
}

// appendRecords appends the next records of a catch-up stream to dst, and reports whether there are no more.
func (t *rewindBuffer) appendRecords(dst []byte, c *egress.Cursor) (_ []byte, current bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return c.Append(dst, &t.ring)
}

// keeps reports whether the buffer has received a packet in the last minute.
func (t *rewindBuffer) keeps() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.charged
}
