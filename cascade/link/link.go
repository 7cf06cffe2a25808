package link

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/cascade/peerauth"
	"rotunda/cascade/wire"
	"rotunda/internal/wait"
	"rotunda/internal/watchdog"
)

const (
	// controlMax bounds the control messages that wait for a peer, in octets: some thousands. Floods, questions and
	// answers get no more than floodMax of it, so that they end no link.
	controlMax = 1 << 20
	floodMax   = controlMax / 2
	// notesMax is for how many streams notes wait for a peer at most, in either direction; of each only the newest does.
	notesMax = 4096
	// notesAtOnce is how many of them are written at a time: those after them may still be replaced by newer ones.
	notesAtOnce = 32
)

// Why a link ended. Run's error wraps one of these or is something that happened to the network.
var (
	ErrClosed    = errors.New("closed by this node")
	ErrLeaving   = errors.New("peer is leaving")
	ErrDuplicate = errors.New("another link to the peer exists")
	ErrIdle      = errors.New("link is idle")
	ErrProtocol  = errors.New("protocol violation")
	ErrSilent    = errors.New("peer is silent")
	ErrOverflow  = errors.New("control messages are not reaching the peer")
)

// codes are the application's close codes (RFC 9000 §20.2), part of the protocol.
var codes = map[quic.ApplicationErrorCode]error{
	0: ErrLeaving, 1: ErrDuplicate, 2: ErrIdle, 3: ErrProtocol, 4: ErrSilent, 5: ErrOverflow, 6: ErrNotMember,
}

func code(why error) quic.ApplicationErrorCode {
	for c, err := range codes {
		if errors.Is(why, err) {
			return c
		}
	}
	return 0
}

// Handler takes what a link brings. Frame, Control and Suspect are called on the link's own goroutines, each by one
// at a time, and must not block; the frame is valid during the call only. The first message is the peer's hello. An error from Control
// closes the link.
type Handler interface {
	Frame(wire.Alias, *rotunda.Frame)
	Control(wire.Message) error
	// Suspect says that nothing has come through the link lately, or nothing arrives at the peer (is); and that it does
	// again.
	Suspect(is bool)
}

// Link is one connection to a peer.
type Link struct {
	Peer    peerauth.Identity
	Edge    bool // the peer is an edge
	Dialled bool // by this node

	e        *Endpoint
	conn     *quic.Conn
	ring     *ring
	signals  signals
	beats    chan beat   // capacity 1; from watch to the writer. Never closed
	greeted  atomic.Bool // the peer's hello has arrived
	closing  chan error  // capacity 1; why this node wants the end. Never closed
	control  outbox
	receipts receipts

	protection *protection
	arrivals   arrivals
	status     status

	name     string          // of the lanes
	joined   chan *quic.Conn // lanes of the peer's. Never closed
	wanted   chan struct{}   // capacity dialsMax; the writer wants a lane. Never closed
	grown    chan *quic.Conn // the lane it wanted; nil: could not be had. Never closed
	frame    sync.Mutex      // guards gaps and progress; held while the handler takes frames: each lane is read by a goroutine
	gaps     gaps
	progress watchdog.Loop

	questions questions

	impaired     atomic.Bool     // set by the writer while the path loses packets or is congested
	floodsToCopy chan wire.Flood // to the writer; a flood that does not fit gets no copies. Never closed
	floods       receivedFloods
}

func (e *Endpoint) newLink(conn *quic.Conn, dialled bool) (*Link, error) {
	chain := conn.ConnectionState().TLS.PeerCertificates
	var id peerauth.Identity
	err := fmt.Errorf("%w: none shown", ErrNotMember)
	if len(chain) > 0 {
		id, err = peerauth.Named(chain[0]) // verified in the handshake
	}
	if err != nil {
		conn.CloseWithError(code(ErrProtocol), "")
		return nil, err
	}
	name, err := laneName(conn)
	protection, err2 := newProtection(conn)
	if err := errors.Join(err, err2); err != nil {
		conn.CloseWithError(code(ErrProtocol), "")
		return nil, err
	}
	l := &Link{
		Peer: id, Edge: peerauth.IsEdge(chain[0]), Dialled: dialled, e: e, conn: conn, ring: newRing(e.cfg.Metrics.CascadeDropped), closing: make(chan error, 1),
		protection: protection, name: name, joined: make(chan *quic.Conn, lanesMax), wanted: make(chan struct{}, dialsMax), grown: make(chan *quic.Conn),
	}
	l.signals.wake, l.beats = make(chan struct{}, 1), make(chan beat, 1)
	l.floodsToCopy = make(chan wire.Flood, floodCopyBurst)
	l.arrivals.began = time.Now()
	l.questions.wake = make(chan struct{}, 1)
	l.control.wake, l.control.notes = make(chan struct{}, 1), map[noteKey]wire.Message{}
	l.control.put(wire.Hello{Revision: wire.Revision}, controlMax) // before anybody else's first message
	return l, nil
}

// usage is what the peer has shown its certificate for.
func (l *Link) usage() peerauth.Usage {
	if l.Dialled {
		return x509.ExtKeyUsageServerAuth
	}
	return x509.ExtKeyUsageClientAuth
}

// Send queues a frame for the peer. It never blocks, and allocates only when the link's load grows. A full link drops the frames of the
// lowest ranks. The alias must be Valid and the frame Encodable.
func (l *Link) Send(a wire.Alias, rank wire.Rank, f *rotunda.Frame) {
	l.ring.push(time.Now(), a, rank, f)
}

// Control queues a message for the peer; it never blocks. Control messages are never dropped: a peer
// that does not take them loses the link.
func (l *Link) Control(m wire.Message) {
	l.receipts.sent()
	if !l.control.put(m, controlMax) {
		l.Close(ErrOverflow)
	}
}

// Flood queues a flood for the peer and reports whether it did: not when the peer has said no hello yet,
// or takes its messages too slowly. It never blocks.
func (l *Link) Flood(m wire.Flood) bool {
	l.queueFloodCopies(m)
	return l.offer(m)
}

// Ask and Answer queue a question or an answer to one for the peer, as Flood does.
func (l *Link) Ask(m wire.Ask) bool { return l.offer(m) }

// Answer is Ask's way back.
func (l *Link) Answer(m wire.Answer) bool { return l.offer(m) }

// Greeted reports whether the peer has sent its hello.
func (l *Link) Greeted() bool { return l.greeted.Load() }

func (l *Link) offer(m wire.Message) bool {
	if !l.Greeted() {
		return false
	}
	l.receipts.sent()
	if !l.control.put(m, floodMax) {
		l.e.dropped(dropQueueFull)
		return false
	}
	return true
}

// Part queues m without blocking, and reports whether it did. It replaces a Part for the same alias that has not been sent yet.
func (l *Link) Part(m wire.Part) bool { return l.note(noteKey{m.Alias, true}, m) }

// Total is like Part, for the opposite direction.
func (l *Link) Total(m wire.Total) bool { return l.note(noteKey{m.Alias, false}, m) }

func (l *Link) note(k noteKey, m wire.Message) bool {
	if !l.Greeted() {
		return false
	}
	l.receipts.sent()
	if !l.control.note(k, m) {
		l.e.dropped(dropQueueFull)
		return false
	}
	return true
}

// RTT is the smoothed round trip.
func (l *Link) RTT() time.Duration { return l.conn.ConnectionStats().SmoothedRTT }

// Close has Run end the link and tell the peer why: one of this package's errors. It does not wait for it.
func (l *Link) Close(why error) {
	wait.TrySend(l.closing, why) // the first reason counts
}

// Run carries the link until it or ctx ends, and says why it ended. It must be called once.
func (l *Link) Run(ctx context.Context, h Handler) error {
	g, gctx := errgroup.WithContext(ctx)
	stream, err := l.open(gctx)
	if err != nil {
		l.conn.CloseWithError(code(ErrProtocol), "")
		return l.why(ctx, err)
	}
	defer l.e.cfg.Watchdog.Watch("link reader", &l.progress)()
	defer l.e.socket.accept(l.protection)()
	l.e.links.add(l)
	g.Go(func() error { return l.readFrames(gctx, l.conn, h) })
	g.Go(func() error { return l.hearLanes(gctx, g, h) })
	g.Go(func() error { return l.grow(gctx, g) })
	g.Go(func() error { return l.writeFrames(gctx) })
	g.Go(func() error { return l.readControl(stream, h) })
	g.Go(func() error { return l.writeControl(gctx, stream) })
	g.Go(func() error { return l.watch(gctx, h) })
	// Closing frees those who block in the connection without a context. The group's context ends before Wait returns.
	context.AfterFunc(gctx, func() { l.conn.CloseWithError(code(context.Cause(gctx)), "") })
	err = g.Wait()
	l.e.links.remove(l)
	<-l.conn.Context().Done()
	return l.why(ctx, err)
}

// why finds the reason that counts: what the peer said, else what the first goroutine ended with.
func (l *Link) why(ctx context.Context, err error) error {
	var app *quic.ApplicationError
	switch {
	case ctx.Err() != nil:
		err = ErrClosed
	case errors.As(context.Cause(l.conn.Context()), &app) && app.Remote && codes[app.ErrorCode] != nil:
		err = fmt.Errorf("closed by peer: %w", codes[app.ErrorCode])
	}
	return fmt.Errorf("link to %s: %w", l.Peer.ID, err)
}

// open makes the control stream: the side that dialled opens it, and its hello makes it known to the other.
func (l *Link) open(ctx context.Context) (*quic.Stream, error) {
	if l.Dialled {
		return l.conn.OpenStream()
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeMax)
	defer cancel()
	return l.conn.AcceptStream(ctx)
}

func (l *Link) readFrames(ctx context.Context, conn *quic.Conn, h Handler) error {
	datagrams, frames := l.e.cfg.Metrics.CascadeDatagrams.With("in"), l.e.cfg.Metrics.CascadeFrames.With("in")
	var f rotunda.Frame
	for {
		b, err := conn.ReceiveDatagram(ctx)
		if err != nil {
			return err
		}
		datagrams.Inc()
		typ, rest, err := wire.ParseDatagram(b)
		if err != nil {
			l.e.dropped(dropMalformed)
			continue
		}
		l.received(typ, rest)
		l.arrivals.add(len(b), typ == wire.Frames)
		switch typ {
		case wire.Missing:
			err = l.hearMissing(rest)
		case wire.Status:
			err = l.receiveReport(rest)
		case wire.FloodCopy:
			err = l.receiveFloodCopy(rest, h)
		case wire.Frames:
			var n int
			n, err = l.hearFrames(rest, &f, h)
			frames.Add(float64(n))
		}
		if err != nil {
			l.e.dropped(dropMalformed)
		}
	}
}

func (l *Link) readControl(s *quic.Stream, h Handler) error {
	var buf [wire.MessageMax]byte
	for first := true; ; first = false {
		n, err := l.readLength(s, buf[:wire.LengthSize])
		if err != nil {
			return err
		}
		if _, err := io.ReadFull(s, buf[:n]); err != nil {
			return err
		}
		l.signals.datagram.Store(true)
		m, err := wire.ParseMessage(buf[:n])
		if err != nil {
			return l.violation(err)
		}
		hello, is := m.(wire.Hello)
		_, newer := m.(wire.Unknown)
		_, receipt := m.(wire.Receipt)
		l.receipts.received(!is && !receipt)
		switch {
		case is && hello.Revision < wire.RevisionMin: // a newer peer speaks ours as well, or has another ALPN
			return l.violation(fmt.Errorf("the peer has link revision %d; upgrade it to release %s", hello.Revision, rotunda.ReleaseMin))
		case first != is:
			return l.violation(errors.New("missing or repeated hello"))
		case newer, receipt:
			continue
		case is:
			l.receipts.active.Store(true)
			l.greeted.Store(true)
		}
		if err := l.floods.deliver(h, m, false); err != nil {
			return l.violation(err)
		}
		if _, is := m.(wire.Unsubscribe); is {
			l.signals.unsubscribed.Store(true)
		}
	}
}

func (l *Link) readLength(s *quic.Stream, b []byte) (int, error) {
	if _, err := io.ReadFull(s, b); err != nil {
		return 0, err
	}
	n, err := wire.MessageLength(b)
	if err != nil {
		return 0, l.violation(err)
	}
	return n, nil
}

func (l *Link) violation(err error) error {
	l.e.dropped(dropMalformed)
	return fmt.Errorf("%w: %w", ErrProtocol, err)
}

func (l *Link) writeControl(ctx context.Context, s *quic.Stream) error {
	var buf []byte
	for {
		if !wait.Receive(ctx, l.control.wake) {
			return ctx.Err()
		}
		for {
			if buf = l.control.take(buf[:0]); len(buf) == 0 {
				break
			}
			if _, err := s.Write(buf); err != nil {
				return err
			}
		}
	}
}
