package gossip

import (
	"math"
	"net/netip"
	"time"

	"rotunda/internal/fields"
)

// A node's records are ordered by their timestamps, so that an old one cannot be replayed. The timestamps of one process never
// decrease. If the clock has been set back, however, the next process starts below them, and the members refuse its records.
// A member that refuses a record therefore returns the newest one to the node, which continues above it.
const (
	// returnEvery and returnBurst limit the returned records, because gossip also delivers outdated records in normal operation.
	returnEvery, returnBurst = 500 * time.Millisecond, 8
	// overtakeBy also covers later records of the previous process that the member has missed.
	overtakeBy = time.Second
)

// signedRecord is an encoded record, and the certificates that verify it.
type signedRecord struct {
	raw   []byte
	chain [][]byte
}

// returnNewest sends a member its newest record, at the address of a refused one. The caller holds g.mu.
func (g *Gossip) returnNewest(e *entry, address netip.AddrPort) {
	ml := g.memberlist.Load()
	if ml == nil || !g.returns.Allow() {
		return
	}
	b := fields.AppendBytes([]byte{bundleFormat}, fieldReturned, e.newest.raw)
	if !sameChain(e.newest.chain, e.chain) { // the node may have another key by now
		h, _ := encodeHello(e.id, e.newest.chain) // the chain came in a hello
		b = fields.AppendBytes(b, fieldHello, h)
	}
	g.sendTo(ml, e.id, address, b)
}

// overtake makes this node announce a record that is newer than raw, if it has signed raw. The signature may be that of an earlier
// certificate, which must then be among hellos.
func (g *Gossip) overtake(raw []byte, hellos []hello) {
	r, err := parseRecord(raw, g.self.ID)
	g.mu.Lock()
	key, latest := g.key.Public(), g.schedule.announced.signed
	g.mu.Unlock()
	if err != nil || r.signed <= latest || r.signed > math.MaxInt64/2 {
		return
	}
	own := proven(raw, recordContext, g.self.ID, key)
	if !own && len(hellos) == 1 {
		id, earlier, err := g.verifyChain(hellos[0].chain)
		own = err == nil && id.ID == g.self.ID && proven(raw, recordContext, g.self.ID, earlier)
	}
	if !own {
		return
	}
	g.log.Info("another node has a gossip record of this node with a later time, so this node announces itself again", "signed", time.UnixMilli(r.signed).UTC())
	g.mu.Lock()
	defer g.mu.Unlock()
	s := &g.schedule
	s.announced.signed, s.at = max(s.announced.signed, r.signed+overtakeBy.Milliseconds()), time.Time{} // the next tick announces it
}
