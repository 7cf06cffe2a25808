package rooms

import (
	"maps"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/node/media/egress"
)

const (
	// lastWordsLife is how long a speaker's last minute is buffered after its end. A listener needs that time to write a report.
	lastWordsLife = 5 * time.Minute
	// lastWordsMax is how many speakers a node buffers. Each takes about 350 kB, and at most egress.RingBytesMax.
	lastWordsMax = 512
	// lastWordsPerRoom is a room's share of them. A further speaker replaces the one who has been silent for longest.
	lastWordsPerRoom = room.StageMax
)

// lastWords buffers the last minute of each speaker in the live rooms whose home or standby this node is. The buffers belong to
// the node, so they outlast a speaker's removal and the room's end. Its locks are innermost.
type lastWords struct {
	mu       sync.RWMutex // guards speakers
	speakers map[roomSpeaker]*speakerBuffer
}

type roomSpeaker struct {
	room rotunda.RoomID
	user rotunda.UserID
}

type speakerBuffer struct {
	audio rewindBuffer

	mu        sync.Mutex // guards what follows
	last      time.Time  // when the newest frame arrived
	epoch     rotunda.Epoch
	timestamp uint32 // of the newest frame, with the offset
	offset    uint32 // joins the timestamps of successive sessions
}

// BufferLastWords makes this node buffer each speaker's last minute for LastWords. Call it before Run.
func (rs *Rooms) BufferLastWords() {
	rs.cfg.lastWords = &lastWords{speakers: map[roomSpeaker]*speakerBuffer{}}
}

// push buffers a frame that the audience may hear.
func (w *lastWords) push(now time.Time, p *pulled, f *rotunda.Frame) {
	user, _ := p.Stream.Track.Speaker()
	b := w.buffer(now, roomSpeaker{p.Stream.Room, user})
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if p.Stream.Epoch < b.epoch {
		return // the session was replaced
	}
	if p.Stream.Epoch > b.epoch {
		b.epoch, b.offset = p.Stream.Epoch, b.timestamp+rotunda.ClockRate/2-f.Timestamp
	}
	b.last, b.timestamp = now, f.Timestamp+b.offset
	packet := egress.Packet{Timestamp: b.timestamp, Origin: now.UnixMicro(), Payload: f.Payload, Sources: rotunda.SourcesOf(p.SSRC)}
	b.audio.Program(now, &packet)
}

// buffer returns a speaker's buffer, or nil if the node has too many.
func (w *lastWords) buffer(now time.Time, s roomSpeaker) *speakerBuffer {
	w.mu.RLock()
	b := w.speakers[s]
	w.mu.RUnlock()
	if b != nil {
		return b
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.speakers[s] == nil && w.makeSpace(s.room) {
		w.speakers[s] = &speakerBuffer{last: now, audio: rewindBuffer{charged: true}}
	}
	return w.speakers[s]
}

// makeSpace reports whether a room can have another buffer, and frees one if the room has used its share. The caller holds w.mu.
func (w *lastWords) makeSpace(id rotunda.RoomID) bool {
	var own []roomSpeaker
	for s := range w.speakers {
		if s.room == id {
			own = append(own, s)
		}
	}
	if len(own) >= lastWordsPerRoom {
		delete(w.speakers, slices.MinFunc(own, func(a, b roomSpeaker) int { return w.speakers[a].newest().Compare(w.speakers[b].newest()) }))
	}
	return len(w.speakers) < lastWordsMax
}

func (b *speakerBuffer) newest() time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.last
}

// LastWords returns the last minute that a speaker sent to a room's audience, as it was before the loudness ceiling.
// The result has no file if this node has no such audio.
func (rs *Rooms) LastWords(id rotunda.RoomID, user rotunda.UserID) (live.Rewound, error) {
	w := rs.cfg.lastWords
	if w == nil {
		return live.Rewound{}, nil
	}
	w.mu.RLock()
	b := w.speakers[roomSpeaker{id, user}]
	w.mu.RUnlock()
	if b == nil || time.Since(b.newest()) > lastWordsLife {
		return live.Rewound{}, nil
	}
	return encodeRewind(b.audio.replay(b.newest(), live.RewindQuery{Last: egress.RewindMax}))
}

// ExpireLastWords frees the buffers that LastWords no longer returns. Call it periodically.
func (rs *Rooms) ExpireLastWords() {
	if w := rs.cfg.lastWords; w != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		maps.DeleteFunc(w.speakers, func(_ roomSpeaker, b *speakerBuffer) bool { return time.Since(b.newest()) > lastWordsLife })
	}
}
