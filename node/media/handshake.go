package media

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/dtls/v4"
	"github.com/pion/dtls/v4/pkg/crypto/ciphersuite"
	"github.com/pion/dtls/v4/pkg/crypto/elliptic"
	"github.com/pion/dtls/v4/pkg/protocol"
	message "github.com/pion/dtls/v4/pkg/protocol/handshake"
	"github.com/pion/transport/v5/deadline"

	"rotunda/internal/wait"
	"rotunda/node/media/srtp"
)

const (
	// handshakesPerCore is how many handshakes run at once for each shard. Each holds some hundred kilobytes and a few
	// goroutines.
	handshakesPerCore = 64
	// handshakePause is the time between the starts of two handshakes on each core. One takes about half a millisecond of
	// processor time (P-256: two signatures, two keys). So half of each core stays free for listeners' packets, which never
	// wait for more than one handshake.
	handshakePause = time.Millisecond
	// lateAllowed is how late listeners' packets may be on average before handshakes slow down: a node may add 3 ms. latePause
	// times the excess is added to handshakePause; packets 10 ms late leave 35 handshakes a second.
	lateAllowed = 3 * time.Millisecond
	latePause   = 4
	// handshakeQueue is how many datagrams may wait for a handshake. Today's browsers send a ClientHello in two.
	handshakeQueue = 8
	// flightAfter is when an unanswered flight is sent again.
	flightAfter = 300 * time.Millisecond
)

// handshakes limits a server's handshakes to a number at once and to the pace that the cores afford. Others wait in order of
// arrival.
type handshakes struct {
	max   int
	cores int
	late  func() time.Duration // how late the listeners' packets are

	mu      sync.Mutex // guards what follows
	running int
	waiting []func()  // bounded by pendingMax
	next    time.Time // when the next handshake may start
	timer   *time.Timer
	armed   bool // the timer is set
	hurry   bool // the server closes: nobody listens, so do not wait
	done    sync.WaitGroup
}

// begin runs f on its own goroutine when its turn comes. With first it goes before all others: somebody waits for this
// session.
func (h *handshakes) begin(f func(), first bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.done.Add(1)
	at := len(h.waiting)
	if first {
		at = 0
	}
	h.waiting = slices.Insert(h.waiting, at, f)
	h.start(time.Now())
}

// start starts what may start now and sets the timer for the rest. The caller holds h.mu.
func (h *handshakes) start(now time.Time) {
	for len(h.waiting) > 0 && h.running < h.max && (h.hurry || !h.armed) {
		if wait := h.next.Sub(now); wait > 0 && !h.hurry {
			h.armed = true
			if h.timer == nil {
				h.timer = time.AfterFunc(wait, h.due)
			} else {
				h.timer.Reset(wait)
			}
			return
		}
		f := h.waiting[0]
		h.waiting[0] = nil
		h.waiting = h.waiting[1:]
		h.running++
		if h.next = h.next.Add(h.pause()); h.next.Before(now.Add(-handshakeBurst)) {
			h.next = now.Add(-handshakeBurst)
		}
		go func() {
			defer h.done.Done()
			f()
			h.mu.Lock()
			defer h.mu.Unlock()
			h.running--
			h.start(time.Now())
		}()
	}
}

// handshakeBurst is the time whose handshakes may start together, because timers are not more exact.
const handshakeBurst = 2 * time.Millisecond

// pause returns the time between two starts. It grows when listeners' packets are late.
func (h *handshakes) pause() time.Duration {
	return (handshakePause + latePause*max(0, h.late()-lateAllowed)) / time.Duration(h.cores)
}

// due runs when the timer fires.
func (h *handshakes) due() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.armed = false
	h.start(time.Now())
}

// wait returns when no handshake runs. Waiting ones start at once, and no new one may join.
func (h *handshakes) wait() {
	h.mu.Lock()
	h.hurry = true
	h.start(time.Now())
	h.mu.Unlock()
	h.done.Wait()
}

// handshake is the net.PacketConn through which the DTLS library talks during the handshake.
type handshake struct {
	session     *Session
	cert        *certificate
	fingerprint fingerprint // required of the peer's certificate
	client      bool        // we are the client: the peer waits for our ClientHello
	started     bool        // guarded by Session.mu
	in          chan []byte
	stop        chan struct{} // closed by cancel
	stopOnce    sync.Once
	silent      atomic.Bool        // send nothing more
	deadline    *deadline.Deadline // of ReadFrom

	mu       sync.Mutex // guards what follows
	flight   [][]byte   // the latest datagrams that were sent without one arriving in between
	received bool       // a datagram has arrived since

	serverRandom [randomLen]byte
}

func newHandshake(n *Session, cert *certificate, f fingerprint, client bool) *handshake {
	return &handshake{
		session: n, cert: cert, fingerprint: f, client: client,
		in: make(chan []byte, handshakeQueue), stop: make(chan struct{}), deadline: deadline.New(),
	}
}

func (h *handshake) cancel() { h.stopOnce.Do(func() { close(h.stop) }) }

// ReadFrom returns the client's next datagram.
func (h *handshake) ReadFrom(b []byte) (int, net.Addr, error) {
	select {
	case d := <-h.in:
		h.mu.Lock()
		h.received = true
		if random, ok := serverHello(d); ok && h.client {
			h.serverRandom = random
		}
		h.mu.Unlock()
		return copy(b, d), h.LocalAddr(), nil
	case <-h.stop:
		return 0, h.LocalAddr(), net.ErrClosed
	case <-h.deadline.Done():
		return 0, h.LocalAddr(), os.ErrDeadlineExceeded
	}
}

// WriteTo sends to the session's client.
func (h *handshake) WriteTo(b []byte, _ net.Addr) (int, error) {
	to := h.session.to.Load()
	if h.silent.Load() || to == nil {
		return len(b), nil
	}
	h.mu.Lock()
	if h.received {
		h.flight, h.received = nil, false
	}
	h.flight = append(h.flight, bytes.Clone(b))
	h.mu.Unlock()
	h.session.server.reply(to.origin(), b)
	return len(b), nil
}

// Close does nothing: cancel ends the handshake.
func (h *handshake) Close() error { return nil }

// LocalAddr is the same for both ends; nobody uses it.
func (h *handshake) LocalAddr() net.Addr { return h.session.server.socket.localAddr() }

// SetDeadline is SetReadDeadline: writes do not wait.
func (h *handshake) SetDeadline(t time.Time) error { return h.SetReadDeadline(t) }

// SetReadDeadline ends a ReadFrom at t.
func (h *handshake) SetReadDeadline(t time.Time) error {
	h.deadline.Set(t)
	return nil
}

// SetWriteDeadline does nothing.
func (h *handshake) SetWriteDeadline(time.Time) error { return nil }

// handshaken handles a DTLS datagram from an address that the session has proved.
func (n *Session) handshaken(now time.Time, b []byte, from origin) {
	n.mu.Lock()
	h, secrets := n.handshake, n.secrets
	var again [][]byte
	closed := false
	if secrets != nil {
		again, closed = secrets.record(now, b)
	}
	n.mu.Unlock()
	switch {
	case h != nil:
		wait.TrySend(h.in, bytes.Clone(b)) // the client repeats it
		n.begin(h)
	case closed:
		n.Close()
	default:
		for _, d := range again {
			n.server.reply(from, d)
		}
	}
}

// begin starts the handshake when its turn comes, once.
func (n *Session) begin(h *handshake) {
	n.mu.Lock()
	begun := h.started
	h.started = true
	n.mu.Unlock()
	if !begun {
		n.server.handshakes.begin(func() { n.shake(h) }, n.mic != nil)
	}
}

// proved runs when the client has proved its first address. If the client waits for our ClientHello, it is sent now.
func (n *Session) proved() {
	n.mu.Lock()
	h := n.handshake
	n.mu.Unlock()
	if h != nil && h.client {
		n.begin(h)
	}
}

// shake runs the session's handshake. If that fails, the session ends.
func (n *Session) shake(h *handshake) {
	defer func() {
		if p := recover(); p != nil {
			n.server.logger.Error("panic in a handshake", "session", n.id, "panic", fmt.Sprint(p))
			n.Close()
		}
	}()
	ctx, cancel := context.WithDeadline(context.Background(), n.asked.Add(connectWithin))
	defer cancel()
	sender, secrets, err := h.run(ctx)
	h.silent.Store(true)
	h.cancel()
	if err != nil {
		n.server.logger.Debug("DTLS handshake failed", "session", n.id, "error", err)
		n.Close()
		return
	}
	n.connectedNow(sender, secrets)
}

// run does the handshake and returns what the session needs later.
func (h *handshake) run(ctx context.Context) (*srtp.Sender, *secrets, error) {
	log := keyLog{}
	c, err := h.conn(log)
	if err != nil {
		return nil, nil, err
	}
	defer c.Close() // silently
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, nil, err
	}
	state, ok := c.ConnectionState()
	profile, ok2 := c.SelectedSRTPProtectionProfile()
	if !ok || !ok2 {
		return nil, nil, errors.New("no SRTP profile was negotiated")
	}
	return h.export(&state, srtp.Profile(profile), log)
}

// conn starts the handshake. As the client, we offer DTLS 1.3. The first STUN check then starts the handshake, and audio follows the
// peer's first flight, which saves a round trip. A server could not send audio earlier with 1.3, because the peer is authenticated last.
func (h *handshake) conn(log keyLog) (*dtls.Conn, error) {
	both := []dtls.Option{
		dtls.WithCertificates(h.cert.tls),
		dtls.WithCipherSuites(ciphersuite.TLS_AES_128_GCM_SHA256, ciphersuite.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256), // RFC 8827 §6.5
		// Every client has P-256, and in Go it takes little more than half of X25519's time.
		dtls.WithEllipticCurves(elliptic.P256),
		dtls.WithSRTPProtectionProfiles(dtls.SRTP_AEAD_AES_128_GCM, dtls.SRTP_AES128_CM_HMAC_SHA1_80),
		dtls.WithExtendedMasterSecret(dtls.RequireExtendedMasterSecret),
		dtls.WithInsecureSkipVerify(true), // the fingerprint is checked, not a name
		dtls.WithFlightInterval(flightAfter),
		dtls.WithKeyLogWriter(log),
		dtls.WithLoggerFactory(quiet{}),
		dtls.WithVerifyConnection(func(state *dtls.State) error {
			if len(state.PeerCertificates) == 0 || !h.fingerprint.of(state.PeerCertificates[0]) {
				return errFingerprint
			}
			return nil
		}),
	}
	if h.client {
		var options []dtls.ClientOption
		for _, o := range both {
			options = append(options, o)
		}
		return dtls.Client(h, h.LocalAddr(), options...)
	}
	options := []dtls.ServerOption{
		dtls.WithMaxVersion(protocol.Version1_2),
		dtls.WithInsecureSkipVerifyHello(true), // STUN has proved the address: no cookie is needed
		dtls.WithClientAuth(dtls.RequireAnyClientCert),
		dtls.WithServerHelloMessageHook(func(m message.MessageServerHello) message.Message {
			h.mu.Lock()
			defer h.mu.Unlock()
			h.serverRandom = m.Random.MarshalFixed()
			return &m
		}),
	}
	for _, o := range both {
		options = append(options, o)
	}
	return dtls.Server(h, h.LocalAddr(), options...)
}

// export derives the keys of both directions (RFC 5764 §4.2).
func (h *handshake) export(state *dtls.State, profile srtp.Profile, log keyLog) (*srtp.Sender, *secrets, error) {
	defer h.silent.Store(true)
	salt := profile.SaltLen()
	if salt == 0 {
		return nil, nil, fmt.Errorf("unsupported SRTP profile %#x", uint16(profile))
	}
	material, err := state.ExportKeyingMaterial("EXTRACTOR-dtls_srtp", nil, 2*(srtp.KeyLen+salt))
	if err != nil {
		return nil, nil, err
	}
	keys, salts := material[:2*srtp.KeyLen], material[2*srtp.KeyLen:]
	theirs, ours := keys[:srtp.KeyLen], keys[srtp.KeyLen:] // the client's come first
	theirSalt, ourSalt := salts[:salt], salts[salt:]
	if h.client {
		theirs, ours, theirSalt, ourSalt = ours, theirs, ourSalt, theirSalt
	}
	sender, err := srtp.NewSender(profile, ours, ourSalt)
	if err != nil {
		return nil, nil, err
	}
	receiver, err := srtp.NewReceiver(profile, theirs, theirSalt)
	if err != nil {
		return nil, nil, err
	}
	h.mu.Lock()
	random, flight := h.serverRandom, h.flight
	h.mu.Unlock()
	s, err := newSecrets(log, random, h.client)
	if err != nil {
		return nil, nil, err
	}
	if h.session.mic != nil {
		if s.audio, err = srtp.NewStream(profile, theirs, theirSalt); err != nil {
			return nil, nil, err
		}
	}
	s.flight, s.receiver = flight, receiver
	return sender, s, nil
}
