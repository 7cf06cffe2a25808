package audiosocket

import (
	"sync"
	"time"

	"rotunda/internal/wait"
	"rotunda/node/media/audiosocket/pacer"
)

const (
	outboxChunksMax = 2000
	// outboxEventsMax limits the queued events of a session that has never been able to speak.
	outboxEventsMax = 500
	// speakerEventsMax leaves room for the marks of a full queue, which clear or a mute returns all at once.
	speakerEventsMax = pacer.MarksMax + 2000
)

// message is a chunk of audio or an event that waits to be sent.
type message struct {
	chunk *Chunk
	at    time.Time // when the chunk was queued

	event string
	body  any
}

// An outbox is the bounded queue of messages to one client. It drops messages before open and after close.
type outbox struct {
	ready chan struct{} // signaled when a message is added; never closed

	mu        sync.Mutex // guards what follows
	accepting bool
	closed    bool
	speaker   bool // speakerEventsMax applies
	messages  []message
	chunks    int // number of messages that are chunks
}

// open queues the first message.
func (o *outbox) open(first message) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.messages, o.accepting = append(o.messages, first), !o.closed
}

// close stops accepting messages. Unless keep is set, it also drops the queued ones.
func (o *outbox) close(keep bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.accepting, o.closed = false, true
	if !keep {
		o.messages, o.chunks = nil, 0
	}
}

// allowMarks raises the limit on events to speakerEventsMax. The limit is never lowered, because marks are still returned
// after the session has lost the right to speak.
func (o *outbox) allowMarks() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.speaker = true
}

// push queues m. It returns false if the outbox is full.
func (o *outbox) push(m message) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	eventsMax := outboxEventsMax
	if o.speaker {
		eventsMax = speakerEventsMax
	}
	switch {
	case !o.accepting:
		return true
	case o.chunks >= outboxChunksMax || len(o.messages)-o.chunks >= eventsMax:
		return false
	case m.chunk != nil:
		o.chunks++
	}
	o.messages = append(o.messages, m)
	wait.Notify(o.ready)
	return true
}

func (o *outbox) pop() (m message, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.messages) == 0 {
		return message{}, false
	}
	m, o.messages[0] = o.messages[0], message{}
	if len(o.messages) == 1 {
		o.messages = o.messages[:0] // a client that keeps up reuses this slot
	} else {
		o.messages = o.messages[1:]
	}
	if m.chunk != nil {
		o.chunks--
	}
	return m, true
}
