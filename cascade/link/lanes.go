package link

import (
	"context"
	"encoding/hex"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
	"golang.org/x/sync/errgroup"

	"rotunda/cascade/peerauth"
	"rotunda/internal/wait"
	"rotunda/metrics"
)

// ALPNLane is the protocol of a lane: a connection that carries datagrams of a link in one direction, beside the link's own.
// Under loss one connection's congestion window is small, whatever the path could carry; each end adds lanes for what it
// sends, until its frames need not wait. A lane is no promise: it may end at any time, and both ends go on without it. Its
// server name is the link's: see laneName.
const ALPNLane = "rotunda-lane/1"

const (
	// lanesMax is how many connections a link has in one direction, its own included.
	lanesMax = 48
	// dialsMax is how many lanes are dialled at once: where packets are lost a handshake may take a second.
	dialsMax = 4
	// growEvery is the least time between two dials, growAgain the time after one that failed.
	growEvery, growAgain = 100 * time.Millisecond, 2 * time.Second
	// handshakeSize is the approximate number of bytes that a dial sends. The link's limit does not cover them, and they would look like a
	// smaller capacity, so dials get at most handshakeShare of a full path.
	handshakeSize, handshakeShare = 5000, .04
	// repeatReserve is the share of all windows that copies leave to frames.
	repeatReserve = .1
	// strainedAbove is the share of all windows that may be in use before there should be more of them: each packet that is
	// lost makes one smaller.
	strainedAbove = .6
	// enoughFor is for how long no frame and no copy may have been held back before a lane is closed again.
	enoughFor = 30 * time.Second
	// laneIdle is how long a lane may carry nothing before its sender closes it; below idleMax.
	laneIdle = 3 * time.Second
	// controlReserve is the share of its window that the link's own connection keeps for control messages, while other lanes have room.
	controlReserve = .25
	// ownEvery is the longest time for which the link's own connection carries no datagram while others do.
	ownEvery = time.Second
	// shrunkWindow is the window below which a lane is replaced when no more can be added: half of a new connection's. After its first loss,
	// a window grows by one packet per round trip, so an ocean link would need minutes to recover from a congestion.
	shrunkWindow = 16 * packetMax
	// initialRTT is the round trip that quic-go reports before it has measured one.
	initialRTT = 100 * time.Millisecond
	// retireFor delays the closing of a lane, so that its last packets can still arrive or be rebuilt.
	retireFor = 200 * time.Millisecond
)

// laneName names a link in the handshakes of its lanes: a value that only its ends know before the first of these. It is no
// secret after that; who may use it is the link's peer, by its certificate.
func laneName(conn *quic.Conn) (string, error) {
	tls := conn.ConnectionState().TLS
	b, err := tls.ExportKeyingMaterial("EXPERIMENTAL rotunda lane", nil, 16)
	if err != nil {
		return "", fmt.Errorf("name of the link's lanes: %w", err)
	}
	return hex.EncodeToString(b) + ".lane", nil
}

// lane is a connection as its sender sees it, owned by the writer.
type lane struct {
	sent     sentMeter
	conn     *quic.Conn
	budget   budget
	lost     uint64        // packets
	received uint64        // packets
	rtt      time.Duration // the latest
	last     time.Time     // when a datagram left
	retired  bool          // it gets no more datagrams
}

// links finds the running link that a lane belongs to.
type links struct {
	mu     sync.Mutex
	byName map[string]*Link
}

func (s *links) add(l *Link) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byName[l.name] = l
}

// remove says that l has ended, and closes the lanes that it has not taken.
func (s *links) remove(l *Link) {
	s.mu.Lock()
	delete(s.byName, l.name)
	s.mu.Unlock()
	for { // nobody adds to them any more
		select {
		case conn := <-l.joined:
			conn.CloseWithError(0, "")
		default:
			return
		}
	}
}

// join gives an accepted lane to its link, or closes it.
func (s *links) join(conn *quic.Conn) {
	if !s.joins(conn) {
		conn.CloseWithError(code(ErrProtocol), "") // waits for the connection's own goroutine
	}
}

// joins reports whether a link takes the lane. The lock is held until it has, so that nothing joins a link that has ended.
func (s *links) joins(conn *quic.Conn) bool {
	tls := conn.ConnectionState().TLS
	id, err := peerauth.Named(tls.PeerCertificates[0]) // verified in the handshake
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.byName[tls.ServerName]
	if err != nil || l == nil || l.Peer != id {
		return false
	}
	return wait.TrySend(l.joined, conn) // fails if too many join at once
}

// hearLanes reads the lanes that the peer adds. A lane that ends does the link no harm.
func (l *Link) hearLanes(ctx context.Context, g *errgroup.Group, h Handler) error {
	room := make(chan struct{}, lanesMax)
	for {
		var conn *quic.Conn
		select {
		case <-ctx.Done():
			return ctx.Err()
		case conn = <-l.joined:
		}
		if !wait.TrySend(room, struct{}{}) {
			conn.CloseWithError(code(ErrProtocol), "")
			continue
		}
		g.Go(func() error {
			l.hearLane(ctx, conn, h)
			<-room
			return nil
		})
	}
}

// closeWith closes a lane when the link ends.
func (l *Link) closeWith(ctx context.Context, conn *quic.Conn) (stop func() bool) {
	return context.AfterFunc(ctx, func() { conn.CloseWithError(0, "") })
}

// grow dials a lane each time the writer wants one, dialsMax at once.
func (l *Link) grow(ctx context.Context, g *errgroup.Group) error {
	for wait.Receive(ctx, l.wanted) {
		g.Go(func() error {
			conn := l.dialLane(ctx)
			if !wait.Send(ctx, l.grown, conn) {
				return ctx.Err()
			}
			return nil
		})
	}
	return ctx.Err()
}

// dialLane returns a lane that the peer is known to read: who has dialled is through the handshake before the peer is, and
// what it sends until then may be lost. So the peer opens a stream, with nothing in it, to say so. nil: there is none.
func (l *Link) dialLane(ctx context.Context) *quic.Conn {
	config := quicConfig(-1)
	config.MaxIncomingUniStreams = 1
	conn, err := l.e.transport.Dial(ctx, l.conn.RemoteAddr(), l.e.laneTLS(l.Peer, l.name), config)
	if err != nil {
		return nil
	}
	l.closeWith(ctx, conn)
	ready, cancel := context.WithTimeout(ctx, handshakeMax)
	defer cancel()
	if _, err := conn.AcceptUniStream(ready); err != nil {
		conn.CloseWithError(0, "")
		return nil
	}
	return conn
}

// hearLane reads a lane of the peer's until it ends.
func (l *Link) hearLane(ctx context.Context, conn *quic.Conn, h Handler) {
	stop := l.closeWith(ctx, conn)
	defer stop()
	defer conn.CloseWithError(0, "")
	open := l.e.cfg.Metrics.CascadeLanes.With("in")
	open.Add(1)
	defer open.Add(-1)
	if s, err := conn.OpenUniStream(); err == nil && s.Close() == nil {
		l.readFrames(ctx, conn, h)
	}
}

// lanes is what a writer sends on; the first is the link's own connection. It belongs to the writer's goroutine.
type lanes struct {
	open    *metrics.Gauge // those but the first, of all links
	sent    sentMeter      // copied to each new lane
	all     []*lane
	pending int       // are being dialled
	after   time.Time // when the next one may be
	pressed time.Time // when something was held back last
}

// dialled takes the lane that was wanted; nil: it could not be had.
func (s *lanes) dialled(now time.Time, conn *quic.Conn) {
	s.pending--
	s.pressed = now
	if conn == nil {
		s.after = now.Add(growAgain)
		return
	}
	s.open.Add(1)
	s.add(now, conn)
}

func (s *lanes) add(now time.Time, conn *quic.Conn) {
	s.all = append(s.all, &lane{conn: conn, last: now, sent: s.sent})
}

// best returns the lane with the largest free share of its window, so that all are used alike.
func (s *lanes) best(now time.Time) *lane {
	own := s.all[0]
	if len(s.all) == 1 || now.Sub(own.last) >= ownEvery && !own.budget.full() {
		return own
	}
	best, most, full := own, own.budget.left()-controlReserve, own.budget.full()
	for _, l := range s.all[1:] {
		if left := l.budget.left(); !l.retired && (left > most || full) {
			if f := l.budget.full(); !f || full && left > most {
				best, most, full = l, left, f
			}
		}
	}
	return best
}

// rate returns the bytes per second that the windows carry.
func (s *lanes) rate() (rate float64) {
	for _, l := range s.all {
		if !l.retired {
			rate += l.budget.rate()
		}
	}
	return rate
}

// use returns the octets in flight on all lanes and what their windows take in all. known is false while no round trip has
// been measured.
func (s *lanes) use() (flying, window float64, known bool) {
	for _, l := range s.all {
		if l.retired {
			continue
		}
		flying += l.budget.flying
		window += float64(l.budget.last.window)
		known = known || l.budget.last.rtt > 0
	}
	return flying, window, known
}

// repeats reports whether copies may go.
func (s *lanes) repeats(now time.Time) bool {
	flying, window, known := s.use()
	return !known || !s.best(now).budget.full() && flying < (1-repeatReserve)*window
}

// strained reports whether frames will soon have to wait while packets are lost.
func (s *lanes) strained() bool {
	flying, window, known := s.use()
	return known && flying > strainedAbove*window
}

// lanesSample is the result of lanes.look.
type lanesSample struct {
	lost  int           // packets that were lost or late since the last call
	acked bool          // a connection other than the link's own has received a packet since the last call
	rtt   time.Duration // the shortest of the latest round trips of the lanes that have received a packet since then, or 0
}

// look reads the connections' statistics.
func (s *lanes) look(now time.Time) (out lanesSample) {
	for i, l := range s.all {
		c := l.conn.ConnectionStats()
		l.budget.update(now, flow{window: c.CongestionWindow, rtt: c.SmoothedRTT, bytes: c.BytesSent, pkts: c.PacketsSent})
		if i > 0 { // watch samples the link's own connection
			l.sent.sample(c.BytesSent)
		}
		received := c.PacketsReceived != l.received
		out.acked = out.acked || i > 0 && received
		// A packet with the peer's data leaves an old measurement in place, and so does one that precedes the first measurement.
		measured := c.LatestRTT != l.rtt && l.rtt != 0 || (i > 0 || len(s.all) == 1) && c.LatestRTT != initialRTT
		if received && measured && (out.rtt == 0 || c.LatestRTT < out.rtt) {
			out.rtt = c.LatestRTT
		}
		// The count falls if a packet arrives after all, too late for audio. QUIC then waits up to two round trips before it
		// declares a loss, so each such packet also stands for one that was less late.
		out.lost += int(max(c.PacketsLost, l.lost) - min(c.PacketsLost, l.lost))
		l.lost, l.received, l.rtt = c.PacketsLost, c.PacketsReceived, c.LatestRTT
	}
	return out
}

// close says that the link has ended, with which its connections do.
func (s *lanes) close() { s.open.Add(-float64(len(s.all) - 1)) }

// shrink closes the lanes that have ended or carry nothing, and retires one in a while if nothing was held back.
func (s *lanes) shrink(now time.Time) {
	if now.Sub(s.pressed) > enoughFor {
		s.pressed = now
		s.retire(math.MaxUint64)
	}
	for i := len(s.all) - 1; i > 0; i-- {
		if l := s.all[i]; l.retired && now.Sub(l.last) > retireFor || now.Sub(l.last) > laneIdle || l.conn.Context().Err() != nil {
			s.remove(i)
		}
	}
}

// retire retires the lane with the smallest window, if that is below the given size.
func (s *lanes) retire(below uint64) {
	var smallest *lane
	for _, l := range s.all[1:] {
		if window := l.budget.last.window; !l.retired && window > 0 && window < below {
			smallest, below = l, window
		}
	}
	if smallest != nil {
		smallest.retired = true
	}
}

func (s *lanes) remove(i int) {
	l := s.all[i]
	s.open.Add(-1)
	l.conn.CloseWithError(0, "")
	s.all = append(s.all[:i], s.all[i+1:]...)
}

// wants says that something is held back, and reports whether another lane is to be dialled. If there is no place for one and renew
// is set, it makes one. capacity is the path's, in bytes per second, which may be infinite.
func (s *lanes) wants(now time.Time, renew bool, capacity float64) bool {
	s.pressed = now
	if s.pending >= dialsMax || now.Before(s.after) {
		return false
	}
	if len(s.all)+s.pending >= lanesMax {
		if renew {
			s.retire(shrunkWindow)
			s.after = now.Add(growEvery)
		}
		return false
	}
	s.pending++
	s.after = now.Add(min(max(growEvery, time.Duration(handshakeSize/(handshakeShare*capacity)*float64(time.Second))), growAgain))
	return true
}

// press asks for another lane. Shrunken lanes are replaced only if parity protects their successors, or if rooms are being dropped.
func (w *writer) press(now time.Time) {
	if w.l.Greeted() && w.lanes.wants(now, w.plan.parity || w.regulation.narrow, w.regulation.controller.Capacity(now)) {
		w.l.wanted <- struct{}{} // has room: no more than dialsMax are pending
	}
}
