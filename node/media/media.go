// Package media serves everybody who listens or speaks by WebRTC, on the node's one media socket. It does what they need and
// nothing else, so that one core serves ten thousand listeners: ICE-lite, DTLS-SRTP, and one track of Opus, or a few for a
// speaker. A packet of a room's program is built once. For each listener the server writes a header, encrypts the payload into
// a batch, and gives the batch to the kernel with one call.
//
// # Who owns what
//
// A Server has a shard for each core. Each session belongs to one shard, and only that shard's goroutine numbers, encrypts and
// sends its media. One goroutine reads the socket. A session has goroutines only during its DTLS handshake; after that it is
// some kilobytes in tables. Sending a packet allocates nothing.
//
// # Invariants
//
//   - Nothing is sent to an address before it passes an authenticated STUN check. Until the handshake begins, a client is sent
//     less than it has sent.
//   - No two different packets of a session have the same index (package srtp).
//   - A peer can make the server keep a bounded amount only. A full queue drops its oldest packets and counts them.
//   - A datagram that belongs to no session is dropped.
//
// All exported methods may be called concurrently.
package media

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda/metrics"
	"rotunda/node/media/egress"
)

// Errors that callers tell apart.
var (
	// ErrOffer is wrapped by every error that is the offer's fault.
	ErrOffer = errors.New("the offer cannot be answered")
	// ErrBusy says that the node has no room for another session, at least for now.
	ErrBusy = errors.New("too many media sessions on this node")
	// ErrClosed says that the server is closed.
	ErrClosed = errors.New("the media server is closed")
)

// The bounds of a server.
const (
	// listenersMaxDefault and speakersMaxDefault are the most sessions that receive and send audio if the configuration does
	// not say otherwise. Each takes 16 KiB.
	listenersMaxDefault, speakersMaxDefault = 20_000, 4000
	// pendingMax is how many sessions may be without a finished handshake.
	pendingMax = 2048
	// addressesMax bounds the candidates of an answer.
	addressesMax = 16
	// datagramMax is the longest datagram that a session uses: an Ethernet frame.
	datagramMax = 1500
)

// How long things take.
const (
	connectWithin = 10 * time.Second
	// pausedAfter: a client checks its path every five seconds or more often (RFC 7675 §5.1, with 20 % of jitter). After a
	// longer silence nothing is sent until the client is heard again.
	pausedAfter = 8 * time.Second
	// deafFor is for how long after the system has dropped what clients sent nobody is paused: their checks may have been among it, several in a row.
	deafFor = 20 * time.Second
	// goneAfter is when a silent client's session ends in any case (RFC 7675 §5.1: consent expires after 30 seconds).
	goneAfter = 30 * time.Second
	// sweepEvery is how often we look for those.
	sweepEvery = time.Second
	// lateMax is how long packets may wait for a shard on average while new sessions are admitted. A node may add 3 ms at the
	// 99th percentile; an average of 10 ms means that the machine does not keep up.
	lateMax = 10 * time.Millisecond
	// busyMax is the share of its time that a shard may be busy while new sessions are admitted. The rest is for sessions that
	// arrive within the second of the measurement, for the other work of the node, and for catching up after a stall.
	busyMax = 0.85
)

// Config configures a Server.
type Config struct {
	// Conn is the node's media socket for UDP. The server owns and closes it.
	Conn net.PacketConn
	// TCP listens on the same port for clients whose networks block UDP. The server owns it too. It may be nil; see ServeTCP.
	TCP net.Listener
	// Addresses are the host candidates to offer, best first: where clients reach Conn. Loopback addresses are allowed. 1 to
	// 16.
	Addresses    []netip.AddrPort
	ListenersMax int                  // sessions that receive audio; 0: 20,000
	SpeakersMax  int                  // sessions that send audio; 0: 4,000
	Shards       int                  // 0: one for each core
	CPU          func() time.Duration // the processor time that the process has used; nil: unknown
	Metrics      *metrics.Set         // nil: not counted
	Logger       *slog.Logger         // nil: silent
}

// Server answers the offers of listeners and speakers.
type Server struct {
	addresses                 atomic.Pointer[[]netip.AddrPort] // to offer; replaced, never changed
	tcpAddresses              atomic.Pointer[[]netip.AddrPort] // see OfferTCP; replaced, never changed
	listenersMax, speakersMax atomic.Int64
	metrics                   *metrics.Set
	logger                    *slog.Logger
	socket                    socket
	stage                     *Room // the room of all who send audio: no program is sent there
	streams                   streams
	shards                    []*shard
	backlog                   backlog
	process                   processLoad // used by judge's caller alone
	losses                    losses
	handshakes                handshakes
	cert                      certificates
	merged                    sync.Pool // of *edge.Merged

	frames  atomic.Int32 // the fewest frames that share a packet in any room
	reading atomic.Bool  // datagrams are being handled, and then small rooms' jobs are done
	lostAt  atomic.Int64 // when the socket or a shard last dropped packets, ns since 1970
	deaf    atomic.Bool  // the system has dropped datagrams within deafFor
	dropped struct {     // used by the caller of hearken and judge alone
		count uint32
		at    time.Time
	}
	running sync.WaitGroup // callbacks of ended sessions
	pending atomic.Int32   // sessions that are not connected

	mu         sync.RWMutex // guards what follows
	byFragment map[string]*Session
	byAddress  map[netip.AddrPort]*Session
	sessions   map[*Session]struct{}
	speakers   int // of sessions
	closed     bool
}

// New makes a server, which serves while Run runs. It takes over cfg.Conn unless it fails.
func New(cfg Config) (*Server, error) {
	if cfg.Conn == nil {
		return nil, errors.New("media: no socket")
	}
	if err := offerable(cfg.Conn.LocalAddr(), cfg.Addresses); err != nil {
		return nil, err
	}
	sock, err := newSocket(cfg.Conn)
	if err != nil {
		return nil, fmt.Errorf("media: %v", err)
	}
	s := &Server{
		metrics: cfg.Metrics, logger: cfg.Logger, socket: sock,
		byFragment: map[string]*Session{}, byAddress: map[netip.AddrPort]*Session{}, sessions: map[*Session]struct{}{},
	}
	s.addresses.Store(&cfg.Addresses)
	s.OfferTCP(nil)
	s.SetMax(cmp.Or(cfg.ListenersMax, listenersMaxDefault), cmp.Or(cfg.SpeakersMax, speakersMaxDefault))
	if s.metrics == nil {
		s.metrics = metrics.Discard()
	}
	if s.logger == nil {
		s.logger = slog.New(slog.DiscardHandler)
	}
	s.setFrames(1)
	s.merged.New = func() any { return new(egress.Merged) }
	s.streams.listener = cfg.TCP
	s.losses.gauge = s.metrics.EgressLost
	n := cfg.Shards
	if n == 0 {
		n = runtime.GOMAXPROCS(0)
	}
	s.process = processLoad{cpu: cfg.CPU, cores: runtime.GOMAXPROCS(0)}
	s.handshakes.max, s.handshakes.cores, s.handshakes.late = handshakesPerCore*n, n, s.late
	for i := range n {
		s.shards = append(s.shards, newShard(s, i))
	}
	s.stage = s.Room()
	return s, nil
}

// Offer replaces the addresses that new sessions are offered. It may be called concurrently.
func (s *Server) Offer(addresses []netip.AddrPort) error {
	if err := offerable(s.socket.localAddr(), addresses); err != nil {
		return err
	}
	s.addresses.Store(&addresses)
	return nil
}

// Addresses returns the UDP candidates that new sessions are offered. The caller must not change them.
func (s *Server) Addresses() []netip.AddrPort { return *s.addresses.Load() }

// OfferTCP replaces the additional ICE-TCP candidates, whose connections the caller passes to ServeTCP.
func (s *Server) OfferTCP(addresses []netip.AddrPort) { s.tcpAddresses.Store(&addresses) }

// offerable returns why an address cannot be a candidate of a socket bound to bound, or nil.
func offerable(bound net.Addr, addresses []netip.AddrPort) error {
	if len(addresses) == 0 || len(addresses) > addressesMax {
		return fmt.Errorf("media: %d addresses to offer, want 1 to %d", len(addresses), addressesMax)
	}
	for _, a := range addresses {
		if !a.IsValid() || a.Addr().IsUnspecified() || a.Port() == 0 {
			return fmt.Errorf("media: %s cannot be offered as a candidate", a)
		}
		if !reachable(bound, a.Addr().Unmap()) {
			return fmt.Errorf("media: %s cannot be offered for a socket bound to %s: another address family", a, bound)
		}
	}
	return nil
}

// reachable reports whether a socket bound to bound receives packets for an address of this family.
func reachable(bound net.Addr, a netip.Addr) bool {
	udp, ok := bound.(*net.UDPAddr)
	if !ok {
		return false
	}
	v4 := udp.IP.To4() != nil
	return !v4 && udp.IP.IsUnspecified() || v4 == a.Is4()
}

// Close closes the socket of a server that does not run.
func (s *Server) Close() error {
	s.streams.close()
	return s.socket.close()
}

// Run serves until ctx ends. It returns after all sessions have ended and the socket is closed.
func (s *Server) Run(ctx context.Context) error {
	sctx, stopShards := context.WithCancel(context.WithoutCancel(ctx)) // shards say goodbye after ctx has ended
	defer stopShards()
	g, gctx := errgroup.WithContext(context.WithoutCancel(ctx))
	for _, sh := range s.shards {
		g.Go(func() error { return sh.run(sctx) })
	}
	g.Go(func() error { return s.read() })
	if s.streams.listener != nil {
		g.Go(s.accept)
	}
	sweeper := time.NewTicker(sweepEvery)
	defer sweeper.Stop()
	for {
		select {
		case <-ctx.Done():
			s.shut()
			stopShards()
			s.running.Wait()
			s.handshakes.wait()
			closing := s.Close()
			return errors.Join(g.Wait(), closing)
		case <-gctx.Done():
			s.shut()
			stopShards()
			closing := s.Close()
			return errors.Join(g.Wait(), closing)
		case now := <-sweeper.C:
			s.hearken(now)
			s.judge(now)
			s.sweep(now)
		}
	}
}

// hearken notes whether the system drops what clients send, because this process does not read it in time. It has one caller.
func (s *Server) hearken(now time.Time) {
	if n := s.socket.dropped(); n != s.dropped.count {
		s.dropped.count, s.dropped.at = n, now
		s.lostAt.Store(now.UnixNano())
	}
	s.deaf.Store(!s.dropped.at.IsZero() && now.Sub(s.dropped.at) < deafFor)
}

// patience is how long a client may be silent until nothing is sent to it.
func (s *Server) patience() time.Duration {
	if s.deaf.Load() {
		return goneAfter
	}
	return pausedAfter
}

// shut ends all sessions and waits until they have ended.
func (s *Server) shut() {
	s.mu.Lock()
	s.closed = true
	var all []*Session
	for n := range s.sessions {
		all = append(all, n)
	}
	s.mu.Unlock()
	for _, n := range all {
		n.Close()
	}
	for _, n := range all {
		<-n.done
	}
}

// sweep ends sessions that never connected and those of clients that are gone, and counts the others by transport.
func (s *Server) sweep(now time.Time) {
	var over []*Session
	var connected [len(transportLabels)]int
	s.mu.RLock()
	for n := range s.sessions {
		patience := goneAfter
		if n.mic != nil {
			patience = missedAfter
		}
		if !n.up.Load() && now.Sub(n.asked) > connectWithin || n.up.Load() && now.UnixNano()-n.heard.Load() > int64(patience) {
			over = append(over, n)
		} else if to := n.to.Load(); to != nil && n.up.Load() {
			connected[to.transport()]++
		}
	}
	s.mu.RUnlock()
	for transport, label := range transportLabels {
		s.metrics.Transports.With(label).Set(float64(connected[transport]))
	}
	for _, n := range over {
		n.Close()
	}
}

// SetMax sets the most sessions that receive and that send audio. Open sessions stay.
func (s *Server) SetMax(listeners, speakers int) {
	s.listenersMax.Store(int64(listeners))
	s.speakersMax.Store(int64(speakers))
}

// admit adds a session if there is room. Listeners are refused while the node is too slow for those it has. Speakers are not:
// others listen to them.
func (s *Server) admit(n *Session) error {
	if n.mic == nil && (s.backlog.behind.Load() || slices.ContainsFunc(s.shards, (*shard).full)) {
		return fmt.Errorf("%w: it has its hands full", ErrBusy)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return ErrClosed
	case n.mic != nil && s.speakers >= int(s.speakersMax.Load()):
		return ErrBusy
	case n.mic == nil && (len(s.sessions)-s.speakers >= int(s.listenersMax.Load()) || s.pending.Load() >= pendingMax):
		return ErrBusy
	}
	if n.mic != nil {
		s.speakers++
	}
	s.sessions[n] = struct{}{}
	s.byFragment[n.fragment] = n
	s.pending.Add(1)
	return nil
}

// byteTakes is roughly how long the reader needs for a byte of the socket's buffer. The kernel counts a kilobyte for a speaker's packet, and passing
// one on takes 10 µs.
const byteTakes = 10 * time.Nanosecond

// late returns how far behind the reader or the slowest shard is.
func (s *Server) late() time.Duration {
	most := time.Duration(s.socket.waiting()) * byteTakes
	for _, sh := range s.shards {
		most = max(most, sh.late())
	}
	return most
}

// forget removes a session from all tables.
func (s *Server) forget(n *Session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.sessions[n]; !ok {
		return
	}
	delete(s.sessions, n)
	if n.mic != nil {
		s.speakers--
	}
	delete(s.byFragment, n.fragment)
	delete(s.byFragment, n.former.fragment)
	for _, a := range n.addresses {
		if s.byAddress[a] == n {
			delete(s.byAddress, a)
		}
	}
	n.addresses = nil
	if !n.wasUp {
		s.pending.Add(-1)
	}
}
