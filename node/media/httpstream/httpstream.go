// Package httpstream gives a room's program to anything that plays a URL: endless Ogg Opus (RFC 7845) over plain HTTP.
//
// Its invariant: a room's pages are made once, however many play them, and a second of them takes a second. A player that reads too slowly
// misses some, and one that does not read at all is cut; neither makes anybody wait. All may be called from any goroutine, Serve once.
package httpstream

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rotunda/metrics"
	"rotunda/node/audio/opus"
	"rotunda/node/media/egress"
)

const (
	// pieceEvery is how often the players of a room are sent something: each time costs a system call a player.
	pieceEvery = 250 * time.Millisecond
	// groupMost is how many players are sent something at once. Ten thousand that woke up together would keep the listeners' packets waiting
	// for a tenth of a second.
	groupMost = 64
	// A browser begins once it has 64 KiB, and enough sound among them to go on while the next 32 KiB come; from less it waits for 5 s more where
	// the page starts it by the attribute autoplay. So it is sent the newest pieces, and headers with bytes to spare: all of it sound would make
	// it late by twice as much. Other players begin with the newest piece alone.
	browserPieces, headersSpare = 11, 28_000
	// behindMax is how many pieces a player may be behind before it goes on with the newest.
	behindMax = 8
	// writeMax is how long one piece may take to be handed to the system, at least.
	writeMax = 5 * time.Second
)

// Broadcast is a room's program for those who play it by URL. Make it with New.
type Broadcast struct {
	metrics *metrics.Set
	headers []byte // made for the first player, under mu, and never changed

	mu      sync.Mutex // guards what follows
	line    timeline
	players int
	newest  *piece
	recent  *piece // where browsers begin
	groups  []*group
	turn    int         // of which group it is
	timer   *time.Timer // nil: nobody has ever been there
}

// piece is what all players are sent. It does not change once another follows it.
type piece struct {
	pages   []byte
	packets int
	number  int
	after   *piece
}

// group is players that are sent pieces at the same time. The groups take turns, so that each has one every pieceEvery.
type group struct {
	players int // guarded by the broadcast's mu
	turn    atomic.Pointer[turn]
}

// turn is what a group may be sent.
type turn struct {
	newest *piece
	over   chan struct{} // closed when the next turn has begun
}

func newGroup(newest *piece) *group {
	g := &group{}
	g.turn.Store(&turn{newest, make(chan struct{})})
	return g
}

// New makes a broadcast. It costs nothing while nobody plays it.
func New(m *metrics.Set) *Broadcast {
	none := &piece{}
	return &Broadcast{metrics: m, newest: none, recent: none}
}

// Program takes the next packet of the room's program. It copies p and never blocks.
func (b *Broadcast) Program(now time.Time, p *egress.Packet) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.players > 0 {
		b.line.add(now, p.Timestamp, p.Payload)
	}
}

// enter gives a player a place in a group. A browser begins with recent.
func (b *Broadcast) enter() (g *group, recent *piece) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.headers == nil {
		b.line.pages = opus.NewPages(rand.Uint32(), headersSpare)
		b.headers = b.line.pages.Headers()
	}
	if b.players++; b.players == 1 {
		b.begin(time.Now())
		b.groups, b.turn = []*group{newGroup(b.newest)}, 0
		if b.timer == nil {
			b.timer = time.AfterFunc(pieceEvery, b.next)
		} else {
			b.timer.Reset(pieceEvery)
		}
	}
	best := b.groups[0]
	for _, g := range b.groups {
		if g.players < best.players {
			best = g
		}
	}
	if best.players >= groupMost {
		best = newGroup(b.newest)
		b.groups = append(b.groups, best)
	}
	best.players++
	return best, b.recent
}

// begin makes the time before the first player a silent one: what was last is of another time. The caller holds b.mu.
func (b *Broadcast) begin(now time.Time) {
	b.line.begin(now.Add(-browserPieces * pieceEvery))
	for before := browserPieces - 1; before >= 0; before-- {
		b.publish(b.line.cut(now.Add(-time.Duration(before) * pieceEvery)))
	}
	b.publish(nil, 0)
}

func (b *Broadcast) leave(g *group) {
	b.mu.Lock()
	defer b.mu.Unlock()
	g.players--
	if b.players--; b.players == 0 {
		b.timer.Stop()
		b.recent = b.newest
	}
}

// next gives the next group its turn. With that of the first one what has come becomes a piece.
func (b *Broadcast) next() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.players == 0 {
		return
	}
	if b.turn == 0 {
		if pages, packets := b.line.cut(time.Now()); packets > 0 {
			b.publish(pages, packets)
		}
	}
	g := b.groups[b.turn]
	b.turn = (b.turn + 1) % len(b.groups)
	b.timer.Reset(pieceEvery / time.Duration(len(b.groups)))
	close(g.turn.Swap(&turn{b.newest, make(chan struct{})}).over)
}

// publish appends a chunk of Ogg pages to the broadcast. The caller holds b.mu.
func (b *Broadcast) publish(pages []byte, packets int) {
	p := &piece{pages: pages, packets: packets, number: b.newest.number + 1}
	b.newest.after = p
	b.newest = p
	if p.number-b.recent.number > browserPieces {
		b.recent = b.recent.after
	}
}

// last is the newest piece, and the page that ends the stream behind it.
func (b *Broadcast) last() (*piece, []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.newest, b.line.pages.Last()
}

// Stream is one player of a broadcast.
type Stream struct {
	of   *Broadcast
	done chan struct{} // closed by Close
	once sync.Once
}

// Player makes a player, which is sent nothing before Serve.
func (b *Broadcast) Player() *Stream { return &Stream{of: b, done: make(chan struct{})} }

// Tracks is 1: there is the program and nothing else.
func (s *Stream) Tracks() int { return 1 }

// Hear changes nothing: the program is all that it plays.
func (s *Stream) Hear(bool) {}

// Send does nothing: all players of a broadcast are sent the same.
func (s *Stream) Send(int, *egress.Packet) {}

// Close ends the stream; Serve returns. It is safe to call twice.
func (s *Stream) Close() { s.once.Do(func() { close(s.done) }) }

// Done is closed when the stream has been closed.
func (s *Stream) Done() <-chan struct{} { return s.done }

// Head says what a player is about to get. Old players and relays know audio/ogg, and not that it may say more.
func Head(h http.Header) {
	h.Set("Content-Type", "audio/ogg")
	h.Set("Cache-Control", "no-store")
	h.Set("Content-Encoding", "identity") // a compressing proxy would buffer the stream
	h.Set("X-Accel-Buffering", "no")      // so would nginx
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("X-Content-Type-Options", "nosniff")
}

// Kind says what a player needs before it starts.
type Kind int

// The kinds of players.
const (
	// Plain players start with the newest piece.
	Plain Kind = iota
	// Browser needs some seconds of sound.
	Browser
	// Chromium needs 128 KiB as well. With the attribute autoplay it starts only when it pauses its download, 64 KiB ahead of what it has
	// read. Padding fills that buffer at once. Sound would take 4 s, and the player would stay that much later.
	Chromium
)

// KindOf returns the kind of the player that sent a request.
func KindOf(q *http.Request) Kind {
	switch agent := q.UserAgent(); {
	case !strings.HasPrefix(agent, "Mozilla/"):
		return Plain
	case strings.Contains(agent, "Chrome/"):
		return Chromium
	}
	return Browser
}

// opening returns what a player gets at once: the headers, and the pieces up to newest. Browsers begin with recent.
func (b *Broadcast) opening(kind Kind, recent, newest *piece) []byte {
	first := slices.Clone(b.headers)
	var last []byte // the last piece that has pages
	for ; kind != Plain && recent.number < newest.number; recent = recent.after {
		first, last = append(first, last...), recent.pages
	}
	if len(newest.pages) > 0 {
		first, last = append(first, last...), newest.pages
	}
	if kind == Chromium {
		return opus.AppendFilled(first, last)
	}
	return append(first, last...)
}

// Serve writes the program until the player leaves, the stream is closed or ctx ends.
func (s *Stream) Serve(ctx context.Context, w http.ResponseWriter, kind Kind) {
	defer s.Close()
	Head(w.Header())
	g, recent := s.of.enter()
	defer s.of.leave(g)
	out := &writer{to: w, control: http.NewResponseController(w)}
	now := g.turn.Load()
	at := now.newest
	if out.write(s.of.opening(kind, recent, at)) != nil {
		return
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.done:
			if newest, last := s.of.last(); newest == at {
				_ = out.write(last) // or the player has gone already
			}
			return
		case <-now.over:
		}
		now = g.turn.Load()
		for late := now.newest.number-at.number > behindMax; at != now.newest; {
			at = at.after
			if late && at != now.newest {
				s.of.metrics.EgressDropped.With("queue_full").Add(float64(at.packets))
				continue
			}
			if out.write(at.pages) != nil {
				return
			}
			s.of.metrics.EgressPackets.Add(float64(at.packets))
		}
	}
}

// writer hands pieces to a player's connection.
type writer struct {
	to      http.ResponseWriter
	control *http.ResponseController
	renewed time.Time // when the deadline was
}

func (w *writer) write(b []byte) error {
	if len(b) == 0 {
		return nil
	}
	if now := time.Now(); now.Sub(w.renewed) > writeMax {
		w.renewed = now
		if err := w.control.SetWriteDeadline(now.Add(2 * writeMax)); err != nil && !errors.Is(err, http.ErrNotSupported) {
			return err
		}
	}
	if _, err := w.to.Write(b); err != nil {
		return err
	}
	if err := w.control.Flush(); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return err
	}
	return nil
}
