package gossip

import (
	"bytes"
	"crypto"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"rotunda"
	"rotunda/cascade/clock"
)

// Reasons of rotunda_gossip_dropped_total.
const (
	dropMalformed  = "malformed"
	dropForged     = "forged"
	dropOversized  = "oversized"
	dropWrongLabel = "wrong_label"
)

var errTooOld = errors.New("the node is older than release " + rotunda.ReleaseMin)

func (g *Gossip) dropped(reason string) { g.metrics.GossipDropped.With(reason).Inc() }

// entry is what is known of another node.
type entry struct {
	member   rotunda.Member // newest record that was believed
	believed bool           // a record was believed
	raw      []byte         // the same, encoded; before the first is believed, the one that waits for a key
	signed   int64
	chain    [][]byte         // its certificate and those between it and the roots, as they came
	key      crypto.PublicKey // of its certificate; nil: not seen yet, or not believed any more
	region   rotunda.Region   // of its certificate
	edge     bool             // its certificate is an edge's
	recheck  bool             // a record had another signature: the certificate may be a new one
	asked    time.Time        // when its certificate was asked for last
	owed     bool             // it asked for this node's
	suspect  bool
	address  netip.AddrPort // of its gossip, as its newest record says
	joined   bool           // memberlist knows it
	gone     bool           // memberlist has given it up
	goneAt   time.Time
	pinged   int64         // time in the newest answer to a ping, ms since 1970
	clock    clock.Sample  // from the latest answer to a ping; zero before the first
	rtt      time.Duration // smoothed round-trip time of pings; zero before the first answer
	moved    bool          // its newest record has a new address, and memberlist still has the old one
	movedAt  time.Time     // when memberlist last changed its state while moved was set
	dialled  time.Time     // when rejoin was last called for it
}

// view is the member as others shall see it.
func (e *entry) view() rotunda.Member {
	m := e.member
	m.RoundTrip, m.Edge, m.Control = e.rtt, e.edge, m.Control && !e.edge
	switch {
	case m.State == rotunda.Left: // it said so itself
	case e.moved: // what memberlist reports is about the old address
	case e.gone:
		m.State = rotunda.Dead
	case e.suspect:
		m.State = rotunda.Suspect
	}
	return m
}

// believe takes raw as the node's newest word if its signature is good.
func (e *entry) believe(r record, raw []byte) error {
	if r.member.Region != e.region || !proven(raw, recordContext, r.member.ID, e.key) {
		return errForged
	}
	if r.signed < e.signed {
		return errOld
	}
	coordinate := e.member.Coordinate
	e.member, e.believed, e.raw, e.signed = r.member, true, raw, r.signed
	if e.pinged > r.signed { // the answer to a ping was fresher
		e.member.Coordinate = coordinate
	}
	return nil
}

// delegate is what memberlist calls, from its own goroutines, partly under its own locks: nothing in it blocks or calls
// back.
type delegate struct{ g *Gossip }

// NotifyAlive decides whether a node's metadata is taken.
func (d delegate) NotifyAlive(n *memberlist.Node) error {
	if n.Name == string(d.g.self.ID) {
		return nil // memberlist answers claims about this node itself
	}
	err := d.g.alive(n)
	switch {
	case errors.Is(err, errMalformed):
		d.g.dropped(dropMalformed)
	case errors.Is(err, errOversized):
		d.g.dropped(dropOversized)
	case errors.Is(err, errForged):
		d.g.dropped(dropForged)
	}
	return err
}

func (g *Gossip) alive(n *memberlist.Node) error {
	r, err := parseRecord(n.Meta, rotunda.NodeID(n.Name))
	if err != nil {
		return err
	}
	ip, _ := netip.AddrFromSlice(n.Addr)
	address := netip.AddrPortFrom(ip.Unmap(), n.Port)
	if address.String() != r.member.Addresses.Gossip {
		return errForged
	}
	if r.member.Capability < g.capabilityMin {
		g.oldPeers.Do(func() {
			g.log.Error("refusing a node that is older than release "+rotunda.ReleaseMin+": upgrade every node to that release first, or stop them all",
				"id", r.member.ID, "version", r.member.Version, "address", address)
		})
		return errTooOld
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	e := g.entries[r.member.ID]
	if e == nil {
		if len(g.entries) >= membersMax {
			return fmt.Errorf("more than %d members", membersMax)
		}
		e = &entry{}
		g.entries[r.member.ID] = e
	}
	if !e.believed {
		g.setAddress(e, address, r.member)
	}
	if bytes.Equal(e.raw, n.Meta) {
		if e.suspect { // it objects
			e.suspect = false
			token(g.changed)
		}
		return nil
	}
	if e.key == nil {
		e.raw, e.signed = bytes.Clone(n.Meta), 0
		token(g.wake)
		return nil // memberlist may know it; Members does not until it is proven
	}
	if err := e.believe(r, bytes.Clone(n.Meta)); err != nil {
		e.recheck = e.recheck || errors.Is(err, errForged)
		return err
	}
	e.moved = e.moved || e.joined && e.address != address
	g.setAddress(e, address, r.member)
	token(g.changed)
	return nil
}

// setAddress records where a member is reached. The caller holds g.mu.
func (g *Gossip) setAddress(e *entry, address netip.AddrPort, m rotunda.Member) {
	if e.address != address {
		g.routes.forget(e.address)
	}
	e.address = address
	g.routes.learn(address, m.Addresses.Cascade)
	g.diagnosis.set(&g.diagnosis.rejected, "")
}

func (d delegate) NotifyJoin(n *memberlist.Node)   { d.g.state(n, false) }
func (d delegate) NotifyUpdate(n *memberlist.Node) { d.g.state(n, false) }

// NotifyLeave: memberlist does not say whether a node left or died (Node.State is not kept up to date in 0.7.0), and anybody
// could claim it; a node that leaves says so in its last record.
func (d delegate) NotifyLeave(n *memberlist.Node) { d.g.state(n, true) }

func (g *Gossip) state(n *memberlist.Node, gone bool) {
	g.mu.Lock()
	if e := g.entries[rotunda.NodeID(n.Name)]; e != nil {
		e.joined, e.gone, e.goneAt, e.suspect = true, gone, time.Now(), false
		ip, _ := netip.AddrFromSlice(n.Addr)
		if e.moved {
			e.movedAt = time.Now()
		}
		e.moved = e.moved && netip.AddrPortFrom(ip.Unmap(), n.Port) != e.address
		g.publishClocks()
	}
	g.mu.Unlock()
	token(g.changed)
	token(g.wake)
}

// suspected notes that a node does not answer this node's probes.
func (g *Gossip) suspected(id rotunda.NodeID) {
	g.mu.Lock()
	if e := g.entries[id]; e != nil && !e.gone && time.Since(e.movedAt) > probeMax { // an earlier probe went to the old address
		e.suspect = true
	}
	g.mu.Unlock()
	token(g.changed)
}

// NotifyConflict reports one name with two addresses: a node has returned at a new address, or two nodes share a certificate.
func (d delegate) NotifyConflict(existing, other *memberlist.Node) {
	d.g.log.Warn("duplicate node ID, or a node changed its address", "id", existing.Name, "known", existing.Address(), "other", other.Address())
}

// NodeMeta is this node's record.
func (d delegate) NodeMeta(int) []byte {
	d.g.mu.Lock()
	defer d.g.mu.Unlock()
	return d.g.sealed
}

// LocalState is given to a node that joins or compares its view: this node's certificate.
func (d delegate) LocalState(bool) []byte {
	d.g.mu.Lock()
	defer d.g.mu.Unlock()
	return d.g.hello
}

func (d delegate) MergeRemoteState(b []byte, _ bool) { d.NotifyMsg(b) }

// NotifyMsg takes a hello.
func (d delegate) NotifyMsg(b []byte) {
	h, err := parseHello(b)
	if err != nil {
		d.g.dropped(dropMalformed)
		return
	}
	select {
	case d.g.hellos <- h:
	default: // it is asked for again
	}
}

func (d delegate) GetBroadcasts(int, int) [][]byte { return nil }

// AckPayload goes back with the answer to a ping.
func (d delegate) AckPayload() []byte {
	d.g.mu.Lock()
	key := d.g.key
	d.g.mu.Unlock()
	b, err := sealPing(d.g.self.ID, time.Now(), ours(d.g.vivaldi.GetCoordinate()), key)
	if err != nil {
		return nil // the key has signed records before: it will again
	}
	return b
}

// NotifyPingComplete moves this node's coordinate and samples the peer's clock.
func (d delegate) NotifyPingComplete(n *memberlist.Node, rtt time.Duration, payload []byte) {
	g := d.g
	id, elapsed := rotunda.NodeID(n.Name), time.Since(g.started)
	g.mu.Lock()
	e := g.entries[id]
	if e == nil || e.key == nil || !e.believed {
		g.mu.Unlock()
		return
	}
	at, c, err := parsePing(payload, id, e.key)
	if err == nil && at >= e.pinged {
		e.pinged, e.member.Coordinate, e.suspect, e.rtt = at, c, false, smoothRTT(e.rtt, rtt)
		token(g.changed)
	}
	if err == nil { // even if it is older than the last one: the peer's clock may have been stepped back
		e.clock = clock.Measure(time.UnixMilli(at), elapsed, rtt)
		g.publishClocks()
	}
	g.mu.Unlock()
	g.logSkew()
	switch {
	case errors.Is(err, errForged):
		g.dropped(dropForged)
	case err != nil:
		g.dropped(dropMalformed)
	default:
		if _, err := g.vivaldi.Update(string(id), theirs(c), rtt); err != nil {
			g.log.Debug("ignoring network coordinates", "id", id, "err", err)
		}
	}
}

// smoothRTT falls to a lower sample at once and rises slowly, because queueing only ever adds delay.
func smoothRTT(previous, sample time.Duration) time.Duration {
	if previous == 0 {
		return sample
	}
	return min(sample, previous+(sample-previous)/8)
}

// hello carries a node's certificates. Octets: 1 format (1), 1 flags (bit 0: please answer with yours), node id (text),
// 1 count (1 to chainMax), and for each certificate, leaf first, 2 of length and the DER.
type hello struct {
	from   rotunda.NodeID
	answer bool
	chain  [][]byte
}

const (
	helloFormat = 1
	chainMax    = 4
	derMax      = 4096
)

func encodeHello(id rotunda.NodeID, chain [][]byte) ([]byte, error) {
	if len(chain) == 0 || len(chain) > chainMax {
		return nil, fmt.Errorf("node certificate has a chain of %d, want 1 to %d", len(chain), chainMax)
	}
	b := append([]byte{helloFormat, 0, byte(len(id))}, id...)
	b = append(b, byte(len(chain)))
	for _, der := range chain {
		if len(der) > derMax {
			return nil, fmt.Errorf("node certificate has %d bytes, more than %d", len(der), derMax)
		}
		b = binary.BigEndian.AppendUint16(b, uint16(len(der)))
		b = append(b, der...)
	}
	return b, nil
}

// parseHello copies what it keeps: memberlist uses the buffer again.
func parseHello(b []byte) (h hello, err error) {
	if len(b) < 3 || b[0] != helloFormat || b[1] > 1 || len(b) < 3+int(b[2])+1 {
		return h, errMalformed
	}
	h.answer = b[1] == 1
	h.from = rotunda.NodeID(b[3 : 3+b[2]])
	n := int(b[3+b[2]])
	b = b[4+int(b[2]):]
	if h.from.Valid() != nil || n < 1 || n > chainMax {
		return h, errMalformed
	}
	for range n {
		if len(b) < 2 {
			return h, errMalformed
		}
		size := int(binary.BigEndian.Uint16(b))
		if size > derMax || len(b) < 2+size {
			return h, errMalformed
		}
		h.chain = append(h.chain, bytes.Clone(b[2:2+size]))
		b = b[2+size:]
	}
	if len(b) != 0 {
		return h, errMalformed
	}
	return h, nil
}
