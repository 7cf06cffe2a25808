// Package media serves the node's WebRTC listeners and speakers, on one UDP socket or over TCP. It implements only what
// they need: ICE-lite, DTLS-SRTP, and one Opus track per listener or a few per speaker. Each packet of a room's program is
// built once. For each listener the server writes a header and encrypts the payload into a batch, which goes to Linux in one
// system call. The kernel's cost per packet limits a core to several thousand listeners; docs/internals/performance.md has the measurement.
//
// # Ownership
//
// A Server has one shard per core. Each session belongs to one shard, and only that shard numbers, encrypts and sends
// its media. One goroutine reads the socket. With several cores, it passes the packets of speakers beyond the first
// inlineSpeakers to a worker for each core. A session over UDP has goroutines only during its DTLS handshake. A connection
// over TCP or the embedded TURN server has two. Sending a packet does not allocate.
//
// # Invariants
//
//   - Nothing is sent to an address before it passes an authenticated STUN check. Until the handshake begins, a client is sent
//     fewer bytes than it has sent.
//   - No two different packets of a session have the same index (package srtp).
//   - The state kept for a peer is bounded. A full queue drops its oldest packets and counts them.
//   - A datagram that belongs to no session is dropped.
//
// All exported methods may be called concurrently.
package media

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda/internal/watchdog"
	"rotunda/metrics"
	"rotunda/node/internal/outcome"
	"rotunda/node/media/egress"
	"rotunda/node/media/uplink"
)

// Errors that callers can test for.
var (
	// ErrOffer is wrapped by every error caused by an invalid offer.
	ErrOffer = errors.New("the offer cannot be answered")
	// ErrBusy means that the node currently has no capacity for another session.
	ErrBusy = errors.New("too many media sessions on this node")
	// ErrClosed means that the server is closed.
	ErrClosed = errors.New("the media server is closed")
)

// Server limits.
const (
	// listenersMaxDefault and speakersMaxDefault are the default limits on receiving and sending sessions. Each session
	// takes 25 KiB.
	listenersMaxDefault, speakersMaxDefault = 20_000, 4000
	// ShowReserve is the number of receiving sessions beyond a limit on listeners. They are for users who run a show.
	ShowReserve = 256
	// pendingMax limits the sessions that have not finished their handshake.
	pendingMax = 2048
	// addressesMax is the maximum number of ICE candidates in an answer.
	addressesMax = 16
	// datagramMax is the longest datagram that a session uses: an Ethernet frame.
	datagramMax = 1500
)

// Timeouts and load thresholds.
const (
	connectWithin = 10 * time.Second
	// pausedAfter is how long a client may send nothing before the server stops sending to it. Sending resumes with the
	// client's next packet. Clients send a consent check at least every five seconds (RFC 7675 §5.1, with 20 % jitter).
	pausedAfter = 8 * time.Second
	// dropGrace is how long the server refrains from pausing silent sessions after the kernel has dropped incoming
	// datagrams. The dropped datagrams may have included several consecutive consent checks of one client.
	dropGrace = 20 * time.Second
	// goneAfter is how long a client may send nothing before its session ends (RFC 7675 §5.1: consent expires after 30
	// seconds).
	goneAfter = 30 * time.Second
	// sweepEvery is the interval between scans for expired sessions.
	sweepEvery = time.Second
	// lateMax is the mean queueing delay of a shard above which the server refuses new listeners. The latency budget
	// for a node is 3 ms at the 99th percentile, so a mean of 10 ms indicates overload.
	lateMax = 10 * time.Millisecond
	// busyMax is the utilization of a shard above which new listeners are refused. The headroom covers sessions that
	// arrive before the next measurement, the node's other work, and catching up after a stall.
	busyMax = 0.85
)

// Config configures a Server.
type Config struct {
	// Conn is the node's media socket for UDP. The server owns and closes it.
	Conn net.PacketConn
	// TCP listens on the same port for clients whose networks block UDP. The server owns it too. It may be nil; see ServeTCP.
	TCP net.Listener
	// Addresses are the 1 to 16 host candidates at which clients reach Conn, best first. Loopback addresses are
	// allowed.
	Addresses    []netip.AddrPort
	ListenersMax int                  // sessions that receive audio; 0: 20,000
	SpeakersMax  int                  // sessions that send audio; 0: 4,000
	Shards       int                  // 0: one per core
	CPU          func() time.Duration // returns the CPU time used by the process; nil: unknown
	Cores        float64              // the process's CPU quota; 0: GOMAXPROCS
	// NewTranscoder makes the transcoder of a room's low-bitrate rendition. If it is nil, frames are only merged.
	NewTranscoder func() (Transcoder, error)
	Outcomes      *outcome.Recorder // may be nil
	// Joined is called when a session that counts as a join has connected, or has ended without. It may be nil, and must not block.
	Joined   func(client string, connected bool)
	Metrics  *metrics.Set       // nil: not counted
	Watchdog *watchdog.Watchdog // nil: stalls are not detected
	Logger   *slog.Logger       // nil: silent
}

// Server answers the offers of listeners and speakers.
type Server struct {
	clock                     monotonic
	addresses                 atomic.Pointer[[]netip.AddrPort] // candidates to offer; copy on write
	tcpAddresses              atomic.Pointer[[]netip.AddrPort] // see OfferTCP; copy on write
	listenersMax, speakersMax atomic.Int64
	metrics                   *metrics.Set
	outcomes                  *outcome.Recorder
	joined                    func(client string, connected bool)
	logger                    *slog.Logger
	watchdog                  *watchdog.Watchdog
	socket                    socket
	publishers                *Room // pseudo-room for the sessions that send audio; it has no program
	streams                   streams
	shards                    []*shard
	workers                   []*worker
	cores                     float64 // that the shards can use
	backlog                   backlog
	process                   processLoad // used only by controlOverload
	capacity                  capacity
	losses                    losses
	bandwidth                 bandwidth
	handshakes                handshakes
	cert                      certificates
	portCheckPassword         string
	merged                    sync.Pool // of *egress.Merged
	newTranscoder             func() (Transcoder, error)
	transcoders               atomic.Int32             // rooms that have a transcoder
	listeners                 [renditions]atomic.Int32 // sessions by rendition

	frames     atomic.Int32  // minimum frames per packet, for all rooms
	loop       atomic.Uint32 // utilization of the busiest reader, worker or shard, in thousandths
	memoryFull atomic.Bool
	reading    atomic.Int32 // readers that are handling datagrams, and will run small rooms' jobs next
	lostAt     atomic.Int64 // when the socket or a shard last dropped packets, by clock
	dropping   atomic.Bool  // the kernel has dropped datagrams within dropGrace
	dropped    struct {     // used only by checkDrops and controlOverload
		count     uint32
		sessionAt time.Time
	}
	running sync.WaitGroup // counts the running callbacks of ended sessions
	pending atomic.Int32   // sessions that are not connected

	mu         sync.RWMutex // guards what follows
	byFragment map[string]*Session
	byAddress  map[netip.AddrPort]*Session
	sessions   map[*Session]struct{}
	overlaps   map[*Session]*overlap // by both of their sessions
	speakers   int                   // number of sessions that send audio
	closed     bool
}

// New returns a server. Call Run to start it. On success, the server takes ownership of cfg.Conn.
func New(cfg Config) (*Server, error) {
	if cfg.Conn == nil {
		return nil, errors.New("media: no socket")
	}
	if err := checkCandidates(cfg.Conn.LocalAddr(), cfg.Addresses); err != nil {
		return nil, err
	}
	sock, err := newSocket(cfg.Conn)
	if err != nil {
		return nil, fmt.Errorf("media: %v", err)
	}
	s := &Server{
		clock: newMonotonic(), metrics: cfg.Metrics, outcomes: cfg.Outcomes, joined: cfg.Joined,
		logger: cfg.Logger, watchdog: cfg.Watchdog, socket: sock, newTranscoder: cfg.NewTranscoder, portCheckPassword: rand.Text(),
		byFragment: map[string]*Session{}, byAddress: map[netip.AddrPort]*Session{}, sessions: map[*Session]struct{}{}, overlaps: map[*Session]*overlap{},
	}
	s.addresses.Store(&cfg.Addresses)
	s.OfferTCP(nil)
	if s.metrics == nil {
		s.metrics = metrics.Discard()
	}
	if s.joined == nil {
		s.joined = func(string, bool) {}
	}
	if s.logger == nil {
		s.logger = slog.New(slog.DiscardHandler)
	}
	s.setFrames(1)
	s.bandwidth.clock = s.clock
	s.bandwidth.state.Store(new(uplink.State))
	s.merged.New = func() any { return new(egress.Merged) }
	s.streams.listener = cfg.TCP
	s.losses.gauge = s.metrics.EgressLost
	n := cfg.Shards
	if n == 0 {
		n = runtime.GOMAXPROCS(0)
	}
	s.process = processLoad{cpu: cfg.CPU, cores: cmp.Or(cfg.Cores, float64(runtime.GOMAXPROCS(0)))}
	s.cores, s.workers = min(float64(n), cmp.Or(cfg.Cores, float64(n))), newWorkers(n)
	s.handshakes.max, s.handshakes.cores, s.handshakes.late = handshakesPerCore*n, n, s.late
	for i := range n {
		s.shards = append(s.shards, newShard(s, i))
	}
	s.publishers = s.Room()
	s.SetMax(cmp.Or(cfg.ListenersMax, listenersMaxDefault), cmp.Or(cfg.SpeakersMax, speakersMaxDefault))
	return s, nil
}

// Offer replaces the addresses that are offered to new sessions as ICE candidates. It may be called concurrently.
func (s *Server) Offer(addresses []netip.AddrPort) error {
	if err := checkCandidates(s.socket.localAddr(), addresses); err != nil {
		return err
	}
	s.addresses.Store(&addresses)
	return nil
}

// Addresses returns the UDP candidates that new sessions are offered. The caller must not change them.
func (s *Server) Addresses() []netip.AddrPort { return *s.addresses.Load() }

// OfferTCP replaces the additional ICE-TCP candidates, whose connections the caller passes to ServeTCP.
func (s *Server) OfferTCP(addresses []netip.AddrPort) { s.tcpAddresses.Store(&addresses) }

// checkCandidates returns an error unless all addresses are valid ICE candidates for the media socket. The argument
// bound is that socket's local address.
func checkCandidates(bound net.Addr, addresses []netip.AddrPort) error {
	if len(addresses) == 0 || len(addresses) > addressesMax {
		return fmt.Errorf("media: got %d candidate addresses, want 1 to %d", len(addresses), addressesMax)
	}
	for _, a := range addresses {
		if !a.IsValid() || a.Addr().IsUnspecified() || a.Port() == 0 {
			return fmt.Errorf("media: %s cannot be offered as a candidate", a)
		}
		if !reachable(bound, a.Addr().Unmap()) {
			return fmt.Errorf("media: %s cannot be offered for a socket bound to %s: the address families differ", a, bound)
		}
	}
	return nil
}

// reachable reports whether a socket can receive packets in the address family of a. The argument bound is the socket's
// local address.
func reachable(bound net.Addr, a netip.Addr) bool {
	udp, ok := bound.(*net.UDPAddr)
	if !ok {
		return false
	}
	v4 := udp.IP.To4() != nil
	return !v4 && udp.IP.IsUnspecified() || v4 == a.Is4()
}

// Close closes the socket of a server that is not running.
func (s *Server) Close() error {
	s.streams.close()
	return s.socket.close()
}

// Run serves until ctx ends. It returns after all sessions have ended and the socket is closed.
func (s *Server) Run(ctx context.Context) error {
	sctx, stopShards := context.WithCancel(context.WithoutCancel(ctx)) // shards still notify clients after ctx has ended
	defer stopShards()
	g, gctx := errgroup.WithContext(context.WithoutCancel(ctx))
	for _, sh := range s.shards {
		g.Go(func() error { return sh.run(sctx) })
	}
	g.Go(s.readSocket)
	if s.streams.listener != nil {
		g.Go(s.accept)
	}
	s.bandwidth.measured = time.Now()
	sweeper := time.NewTicker(sweepEvery)
	defer sweeper.Stop()
	for {
		select {
		case <-ctx.Done():
			s.closeSessions()
			stopShards()
			s.running.Wait()
			s.handshakes.wait()
			closing := s.Close()
			return errors.Join(g.Wait(), closing)
		case <-gctx.Done():
			s.closeSessions()
			stopShards()
			closing := s.Close()
			return errors.Join(g.Wait(), closing)
		case now := <-sweeper.C:
			s.checkDrops(now)
			s.controlBandwidth(now)
			s.controlOverload(now)
			s.sweep(now)
		}
	}
}

// checkDrops records whether the kernel has dropped datagrams because the process did not read them in time. It must
// not be called concurrently.
func (s *Server) checkDrops(now time.Time) {
	if n := s.socket.dropped(); n != s.dropped.count {
		s.dropped.count, s.dropped.sessionAt = n, now
		s.lostAt.Store(s.clock.nanos(now))
	}
	s.dropping.Store(!s.dropped.sessionAt.IsZero() && now.Sub(s.dropped.sessionAt) < dropGrace)
}

// silenceLimit returns how long a client may be silent before the server stops sending to it.
func (s *Server) silenceLimit() time.Duration {
	if s.dropping.Load() {
		return goneAfter
	}
	return pausedAfter
}

// closeSessions closes all sessions and waits until they have ended.
func (s *Server) closeSessions() {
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

// sweep closes sessions that never connected or whose clients have timed out, and updates the gauges of the others.
func (s *Server) sweep(now time.Time) {
	var expired []*Session
	var connected [len(transportLabels)]int
	poor := 0
	s.mu.RLock()
	for n := range s.sessions {
		timeout := goneAfter
		if n.mic != nil {
			timeout = missedAfter
		}
		if !n.up.Load() && now.Sub(n.asked) > connectWithin || n.up.Load() && n.paused(now, timeout) {
			expired = append(expired, n)
		} else if to := n.to.Load(); to != nil && n.up.Load() {
			connected[to.transport()]++
			if n.PoorUplink() {
				poor++
			}
		}
	}
	s.mu.RUnlock()
	for transport, label := range transportLabels {
		s.metrics.Transports.With(label).Set(float64(connected[transport]))
	}
	for what := singleFrames; what < renditions; what++ {
		s.metrics.EgressListeners.With(renditionLabels[what]).Set(float64(s.listeners[what].Load()))
	}
	s.metrics.EgressTranscoders.Set(float64(s.transcoders.Load()))
	s.metrics.IngestPoor.Set(float64(poor))
	for _, n := range expired {
		n.timedOut.Store(n.up.Load())
		n.Close()
	}
}

// readTimePerByte estimates how long the reader needs per byte of the socket buffer. The kernel accounts about a
// kilobyte for a speaker's packet, and forwarding one takes 10 µs.
const readTimePerByte = 10 * time.Nanosecond

// late returns how far behind the reader or the slowest shard is.
func (s *Server) late() time.Duration {
	most := time.Duration(s.socket.waiting()) * readTimePerByte
	for _, sh := range s.shards {
		most = max(most, sh.late())
	}
	return most
}

// remove deletes a session from all tables.
func (s *Server) remove(n *Session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.sessions[n]; !ok {
		return
	}
	delete(s.sessions, n)
	s.endOverlap(n)
	if n.mic != nil {
		s.speakers--
	}
	if n.worker != nil {
		n.worker.speakers--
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
	if !n.wasUp && n.counts && time.Since(n.asked) > abandonedWithin {
		s.metrics.Joins.With("failed").Inc()
		s.outcomes.NeverConnected(n.client)
		s.joined(n.client, false)
	}
}
