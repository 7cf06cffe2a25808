package gossip

import (
	"crypto"
	"crypto/tls"
	"errors"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"rotunda"
)

// ReceiveAck delivers to g a ping reply from a peer whose clock is off by offset.
func (g *Gossip) ReceiveAck(peer *Gossip, offset time.Duration) error {
	payload, err := sealPing(peer.self.ID, time.Now().Add(offset), ours(peer.vivaldi.GetCoordinate()), peer.key)
	delegate{g}.NotifyPingComplete(&memberlist.Node{Name: string(peer.self.ID)}, time.Millisecond, payload)
	return err
}

// Settled reports whether memberlist lists a member as alive at the address in its newest record.
func (g *Gossip) Settled(id rotunda.NodeID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	e := g.entries[id]
	return e != nil && e.joined && !e.gone && !e.moved
}

// Stall makes the node's loop appear to have missed its ticks, and then fails a probe of a member.
func (g *Gossip) Stall(probed rotunda.NodeID) {
	g.mu.Lock()
	g.stalls.Tick(time.Now().Add(-time.Minute), stallTick)
	g.mu.Unlock()
	g.suspected(probed)
}

// AnnounceAhead signs a record as if the clock were ahead by d, and returns it.
func (g *Gossip) AnnounceAhead(d time.Duration) ([]byte, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.schedule.next(time.Now().Add(d), g.self, 0.5)
	g.schedule.at = time.Time{}
	return g.schedule.announced.seal(g.key)
}

// Timestamp returns the timestamp of the newest record that g has of a node, which may be g itself.
func (g *Gossip) Timestamp(id rotunda.NodeID) time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	if id == g.self.ID {
		return time.UnixMilli(g.schedule.announced.signed)
	}
	return time.UnixMilli(g.entries[id].signed)
}

// ReceiveRecord delivers a record of a node to g, and reports whether g refused it as outdated.
func (g *Gossip) ReceiveRecord(id rotunda.NodeID, raw []byte) (outdated bool) {
	r, _ := parseRecord(raw, id)
	address := netip.MustParseAddrPort(r.member.Addresses.Gossip)
	return errors.Is(g.alive(&memberlist.Node{Name: string(id), Addr: address.Addr().AsSlice(), Port: address.Port(), Meta: raw}), errOld)
}

// ReceiveReturned delivers to g a record that signer has signed, with signer's certificate.
func (g *Gossip) ReceiveReturned(raw []byte, signer *Gossip) {
	h, _ := parseHello(signer.hello)
	g.overtake(raw, []hello{h})
}

// Announced reports whether no announcement is forced.
func (g *Gossip) Announced() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return !g.schedule.at.IsZero()
}

// RenewSilently replaces the node's certificate as if the hellos that introduce it were lost.
func (g *Gossip) RenewSilently(c tls.Certificate) (err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.key, g.schedule.at = c.PrivateKey.(crypto.Signer), time.Time{}
	g.hello, err = encodeHello(g.self.ID, c.Certificate)
	return err
}

// Tick does the work of the loop's next tick now.
func (g *Gossip) Tick() { g.tick() }
