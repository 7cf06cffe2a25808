package media

import (
	"cmp"
	"context"
	crandom "crypto/rand"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"rotunda"
	"rotunda/node/internal/prefetch"
	"rotunda/node/media/egress"
	"rotunda/node/media/ingest"
	"rotunda/node/media/rtp"
	"rotunda/node/media/srtp"
)

// Session is one listener, or one speaker.
type Session struct {
	mic *microphone // nil: receives audio. It shares a cache line with heard, which a speaker's packet also needs
	outlet

	id     string
	server *Server
	shard  *shard
	worker *worker // nil: the socket's reader handles its packets
	seats  *seats  // of its room, in its shard
	frames int     // that may share a packet, by the offer
	mid    string  // of its first track
	asked  time.Time

	up        atomic.Bool // the handshake is done
	untimed   atomic.Bool // see Untimed
	timedOut  atomic.Bool
	lossy     atomic.Bool   // it loses packets
	congested atomic.Bool   // its downlink is too narrow for the program
	savesData atomic.Bool   // it asked for the low-bitrate rendition
	loss      atomic.Uint32 // fraction lost of the latest report, of 256; plus one, so that 0 is "none yet"
	rtt       atomic.Int64  // ns; 0: not known

	connected chan struct{} // closed when the handshake is done
	done      chan struct{} // closed when it has ended

	credentials                  // guarded by Server.mu
	former      credentials      // from before a restart of ICE, until the new ones are used; guarded by Server.mu
	addresses   []netip.AddrPort // proved ones, the newest last; guarded by Server.mu
	client      string           // the address in the request, until the session connects; guarded by Server.mu
	counts      bool             // see CountJoin; guarded by Server.mu
	displaced   bool             // it has lost its place to a replacement, and is being closed; guarded by Server.mu
	wasUp       bool             // no longer pending; guarded by Server.mu

	mu        sync.Mutex // guards what follows
	after     []func()   // called when the session has ended
	over      bool       // they have been called
	why       string     // it ends, "" unless somebody said
	checks    checks
	handshake *handshake // during the handshake
	secrets   *secrets   // after the handshake
	quality   quality

	// What follows belongs to the shard's goroutine.
	hears     bool // takes the program
	place     int  // in its list; meaningful while seated
	seated    bool
	takes     rendition
	greeted   bool
	sentAt    time.Time // when it last got something other than its room's program
	keptAlive bool      // is in the shard's keepalive list
}

// outlet holds everything that a packet to a session needs, side by side: by the next packet nothing of it is in a cache.
type outlet struct {
	to    atomic.Pointer[peer] // nil until an address is proved
	heard atomic.Int64         // when the client was last heard, by Server.clock
	ended atomic.Bool          // sends nothing more

	// What follows belongs to the shard's goroutine.
	changed bool         // nothing has been sent since its rendition changed
	first   bool         // something has been sent
	sender  *srtp.Sender // points to keys while the session is connected
	tracks  []track
	only    [1]track // what tracks is of who takes no more than one
	keys    srtp.Sender
}

// fetchOutlet prefetches a session's outlet. It is not a method of outlet, because a method would first read the session.
func fetchOutlet(n *Session) { prefetch.First(n, unsafe.Offsetof(n.outlet)+unsafe.Sizeof(n.outlet)) }

// fetchFurther prefetches what the outlet refers to.
func (o *outlet) fetchFurther() {
	prefetch.Fetch(o.to.Load())
	o.keys.Fetch()
}

// credentials are those of ICE.
type credentials struct{ fragment, password string }

// track is one RTP stream of a session. It belongs to the shard's goroutine.
type track struct {
	ssrc    uint32
	payload payloadTypes
	series  uint16 // packets from here on were sent in the present rendition and may be resent
	sent    srtp.Sent
	splice  egress.Splice
	clock   senderClock

	skipped, resent atomic.Int32 // see egress.Totals; any goroutine may read them
}

// makers of a track's packets.
var (
	singly     = egress.Maker{Clock: 0, Series: 0}
	merged     = egress.Maker{Clock: 0, Series: 1}
	transcoded = egress.Maker{Clock: 0, Series: 2}
	separately = egress.Maker{Clock: 1}
)

// Play answers the offer of somebody who receives audio, with a track for each of its audio sections, at most edge.SlotsMax.
// The first track carries the room's program until Hear says otherwise.
//
// ctx bounds the negotiation, not the session. An error wraps ErrOffer if the offer is at fault; after ErrBusy or ErrClosed no
// other offer would help.
func (s *Server) Play(_ context.Context, room *Room, offer string) (*Session, string, error) {
	return s.open(room, offer, nil, s.admitListener)
}

// PlayReserved is like Play for a user who runs the show. A full node still admits ShowReserve such sessions.
func (s *Server) PlayReserved(_ context.Context, room *Room, offer string) (*Session, string, error) {
	return s.open(room, offer, nil, s.admitReserved)
}

// open answers an offer. With a microphone, the client sends audio. admit gives the session a place.
func (s *Server) open(room *Room, offer string, mic *microphone, admit func(*Session) error) (*Session, string, error) {
	facts, err := readOffer(offer, mic != nil)
	if err != nil {
		return nil, "", err
	}
	now := time.Now()
	cert, err := s.cert.newest(now)
	if err != nil {
		return nil, "", err
	}
	var id [16]byte
	crandom.Read(id[:])
	n := &Session{
		id: hex.EncodeToString(id[:]), server: s, frames: facts.frames, mid: facts.mid(), asked: now, credentials: newCredentials(), hears: mic == nil, mic: mic,
		connected: make(chan struct{}), done: make(chan struct{}),
	}
	if n.tracks = n.only[:]; len(facts.tracks) != len(n.only) {
		n.tracks = make([]track, len(facts.tracks))
	}
	base := rand.Uint32() &^ 7 // random (RFC 3550 §8.1), and different for each track
	for i := range n.tracks {
		n.tracks[i] = track{ssrc: base | uint32(i), payload: facts.tracks[i]}
	}
	if mic != nil {
		mic.types = facts.tracks[0]
	}
	n.shard = room.shard()
	n.seats = &room.seats[n.shard.index]
	answer, err := facts.answer(n, cert.fingerprint)
	if err != nil {
		return nil, "", fmt.Errorf("%w: %v", ErrOffer, err)
	}
	n.handshake = newHandshake(n, cert, facts.fingerprint, facts.passive)
	if err := admit(n); err != nil {
		return nil, "", err
	}
	n.shard.sessions.Add(1)
	room.count(n, 1)
	return n, answer, nil
}

// newCredentials makes those of one ICE session: RFC 8445 §5.3 asks for 24 and 128 bits of randomness.
func newCredentials() credentials {
	var b [8 + 16]byte
	crandom.Read(b[:])
	text := hex.EncodeToString(b[:])
	return credentials{fragment: text[:16], password: text[16:]}
}

// ID is the session's name: 128 random bits in hex.
func (n *Session) ID() string { return n.id }

// Tracks is the number of tracks that Send takes packets for.
func (n *Session) Tracks() int { return len(n.tracks) }

// Connected is closed when the client's DTLS handshake is complete. It stays open if the session ends before that.
func (n *Session) Connected() <-chan struct{} { return n.connected }

// Done is closed when the session has ended and sends nothing more.
func (n *Session) Done() <-chan struct{} { return n.done }

// AfterDone calls f once on its own goroutine when the session has ended, or at once if it has. It costs nothing until then.
func (n *Session) AfterDone(f func()) {
	n.mu.Lock()
	over := n.over
	if !over {
		n.after = append(n.after, f)
	}
	n.mu.Unlock()
	if over {
		go f()
	}
}

// Because records why the session will be ended. The first reason counts.
func (n *Session) Because(why string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.why = cmp.Or(n.why, why)
}

// Why returns that reason, or "" if the session lives or ended by itself.
func (n *Session) Why() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.why
}

// TimedOut reports whether the session ended because its client fell silent.
func (n *Session) TimedOut() bool { return n.timedOut.Load() }

// Reason says why a session has ended: the result of Why, "timeout", "unconnected" if it never connected, or else "closed".
func (n *Session) Reason() string {
	switch why := n.Why(); {
	case why != "":
		return why
	case n.TimedOut():
		return "timeout"
	case !n.up.Load():
		return "unconnected"
	}
	return "closed"
}

// Opened returns when the client's offer arrived.
func (n *Session) Opened() time.Time { return n.asked }

// LastHeard returns when the client's last packet arrived.
func (n *Session) LastHeard() time.Time {
	return n.server.clock.origin.Add(time.Duration(n.heard.Load()))
}

// markHeard records the arrival of a packet from the client. It reports false for a speaker's session that has outlived its timeout
// because this process was stopped. The packets that have waited in the socket are too old to keep their time of speech.
func (n *Session) markHeard(now time.Time) (current bool) {
	if n.mic != nil && n.paused(now, ingest.LateMax) && n.up.Load() {
		return false
	}
	n.heard.Store(n.server.clock.nanos(now))
	return true
}

// Close starts to end the session: it sends only a goodbye. It does not wait, and may be called twice.
func (n *Session) Close() {
	if n.ended.Swap(true) {
		return
	}
	n.server.remove(n)
	n.shard.order(order{kind: orderEnd, session: n})
}

// finish runs on the shard after the goodbye.
func (n *Session) finish() {
	n.mu.Lock()
	if n.over {
		n.mu.Unlock()
		return
	}
	n.over = true
	after := n.after
	n.after = nil
	h := n.handshake
	n.handshake = nil
	n.mu.Unlock()
	if h != nil {
		h.cancel()
	}
	n.server.losses.forget(n)
	n.shard.sessions.Add(-1)
	n.seats.room.count(n, -1)
	if len(after) > 0 {
		n.server.running.Go(func() {
			for _, f := range after {
				f()
			}
		})
	}
	close(n.done)
}

// Hear sets whether the session receives its room's program. Otherwise it receives what Send is given.
func (n *Session) Hear(program bool) {
	kind := orderLeave
	if program {
		kind = orderHear
	}
	n.shard.order(order{kind: kind, session: n})
}

// abandonedWithin is the time in which a client may close a session that has not connected, without that counting as a failure.
const abandonedWithin = 2 * time.Second

// CountJoin makes the session count in rotunda_joins_total: as ok when it connects, and as failed if it never does. Call it
// before the client has the answer.
func (n *Session) CountJoin(client string) {
	n.server.mu.Lock()
	defer n.server.mu.Unlock()
	n.counts, n.client = true, client
}

// Untimed excludes the session from rotunda_join_seconds, because its client has asked to wait for audio. Call it before the
// client has the answer.
func (n *Session) Untimed() { n.untimed.Store(true) }

// SaveData makes the session receive the program's low-bitrate rendition, whatever its network.
func (n *Session) SaveData() {
	n.savesData.Store(true)
	n.seats.room.changes.Add(1)
}

// Send sends a copy of p on a track, 0 ≤ track < Tracks, and never blocks or allocates. Before the client is connected it does
// nothing.
func (n *Session) Send(track int, p *egress.Packet) {
	if len(p.Payload) > rotunda.PayloadMax {
		panic(fmt.Sprintf("media: a payload of %d bytes; frames have at most %d", len(p.Payload), rotunda.PayloadMax))
	}
	if track < 0 || track >= len(n.tracks) {
		panic(fmt.Sprintf("media: track %d of %d", track, len(n.tracks)))
	}
	if n.ended.Load() {
		n.server.metrics.EgressDropped.With("closed").Inc()
		return
	}
	if n.up.Load() {
		n.shard.push(recipients{session: n, track: track}, time.Now(), p)
	}
}

// paused reports whether the client was silent for so long that nothing may be sent to it (RFC 7675 §5.1).
func (n *Session) paused(now time.Time, after time.Duration) bool {
	return n.server.clock.nanos(now)-n.heard.Load() > int64(after)
}

// connectedNow takes the keys from the finished handshake.
func (n *Session) connectedNow(sender *srtp.Sender, secrets *secrets) {
	n.mu.Lock()
	n.secrets, n.handshake = secrets, nil
	if n.mic != nil {
		n.audible(secrets.audio)
		secrets.audio = nil
	}
	n.mu.Unlock()
	n.server.mu.Lock()
	if _, ok := n.server.sessions[n]; ok && !n.wasUp {
		n.wasUp = true
		n.server.pending.Add(-1)
		if n.counts {
			n.server.metrics.Joins.With("ok").Inc()
			n.server.outcomes.Connected()
			n.server.joined(n.client, true)
			n.client = ""
		}
	}
	n.server.mu.Unlock()
	n.markHeard(time.Now())
	n.shard.order(order{kind: orderUp, session: n, sender: sender})
	if !n.ended.Load() {
		n.up.Store(true)
		close(n.connected)
	}
}

// Reception is a listener's last report.
type Reception struct {
	Lost      float64       // share of packets lost between its last two reports, 0 to 1
	RoundTrip time.Duration // 0: not known
}

// Reception returns a listener's latest report. ok is false before the first.
func (n *Session) Reception() (r Reception, ok bool) {
	loss := n.loss.Load()
	if loss == 0 {
		return Reception{}, false
	}
	return Reception{Lost: float64(loss-1) / 256, RoundTrip: time.Duration(n.rtt.Load())}, true
}

// goodbye tells the client by RTCP and by a DTLS alert that the session is over. It writes to the two buffers.
func (n *Session) goodbye(plain, dst []byte) (packets [2][]byte) {
	return [2][]byte{n.sender.RTCP(dst, rtp.AppendBye(plain, n.tracks[0].ssrc, cname)), n.secrets.closeNotify()}
}
