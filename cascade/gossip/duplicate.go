package gossip

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"rotunda"
	"rotunda/internal/network"
)

// DuplicateError reports that another running node has this node's ID.
type DuplicateError struct {
	ID      rotunda.NodeID
	Address string // the other node's gossip address
}

func (e *DuplicateError) Error() string {
	return fmt.Sprintf("node ID %s is already in use by the running node at %s", e.ID, e.Address)
}

// FindDuplicate returns a *DuplicateError if another process answers under this node's ID, either at the address that
// the seeds list for the ID or at this node's own advertised address. An address that does not answer is no duplicate,
// so a node can restart anywhere. FindDuplicate does not announce this node, and may be called before Run.
//
// Behind NAT, the node's own address may never answer. FindDuplicate therefore calls likelyUnique, from another
// goroutine, if only that answer is outstanding and has taken twice as long as the others.
func (g *Gossip) FindDuplicate(ctx context.Context, likelyUnique func()) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	began, seeds := time.Now(), g.seeds()
	fetch := func(address string, to chan<- remoteView) { running.Go(func() { to <- g.fetchView(ctx, address) }) }
	own, fromSeeds, other := make(chan remoteView, 1), make(chan remoteView, len(seeds)), make(chan remoteView, 1)
	if g.listensAt(g.advertised().Addr()) {
		own <- remoteView{}
	} else { // the address is translated, or the configuration was copied from another machine
		fetch(g.advertised().String(), own)
	}
	for _, a := range seeds {
		fetch(a, fromSeeds)
	}
	var v remoteView
	for i := 0; i < len(seeds) && v.from == ""; i++ { // the first seed that answers decides
		select {
		case v = <-fromSeeds:
		case mine := <-own:
			if err := g.duplicateIn(mine); err != nil {
				return err
			}
			own, i = nil, i-1
		}
	}
	if listed := v.record.member.Addresses.Gossip; v.from != g.self.ID && listed != "" && listed != g.advertised().String() {
		fetch(listed, other)
		v = <-other
	}
	if err := g.duplicateIn(v); err != nil || own == nil {
		return err
	}
	timer := time.AfterFunc(time.Since(began)+ownAddressMin, likelyUnique)
	defer timer.Stop()
	return g.duplicateIn(<-own)
}

// ownAddressMin is the least time that the node's own address gets to answer before likelyUnique is called.
const ownAddressMin = 20 * time.Millisecond

// duplicateIn returns an error if v comes from a duplicate of this node.
func (g *Gossip) duplicateIn(v remoteView) error {
	if !g.isDuplicate(v) {
		return nil
	}
	return &DuplicateError{ID: g.self.ID, Address: v.record.member.Addresses.Gossip}
}

// isDuplicate reports whether v comes from another running process with this node's ID.
func (g *Gossip) isDuplicate(v remoteView) bool {
	if v.from != g.self.ID || v.record.member.ID != g.self.ID || v.record.member.State == rotunda.Left {
		return false
	}
	if v.foreign {
		return true
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	// This process has only one address, and has signed no record before it started or after its latest one.
	return v.record.member.Addresses.Gossip != g.advertised().String() || v.record.signed < g.started.UnixMilli() || v.record.signed > g.schedule.announced.signed
}

// listensAt reports whether ip is an address of this machine on which gossip listens.
func (g *Gossip) listensAt(ip netip.Addr) bool {
	if bound, err := netip.ParseAddrPort(g.packets.LocalAddr().String()); ip.IsLoopback() || err == nil && bound.Addr().Unmap() == ip {
		return true
	}
	own, _ := g.cfg.Network.InterfaceAddrs() // without them, the address is probed
	return slices.Contains(own, ip)
}

// remoteView holds another node's answer about this node's ID.
type remoteView struct {
	address string
	from    rotunda.NodeID // the node that answered; empty if none did
	record  record         // its record for this node's ID; zero if it has none
	foreign bool           // this process sent its state to nobody meanwhile, so another one has answered
}

func (g *Gossip) countStatesSent() uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.statesSent
}

// fetchView runs memberlist's state exchange with an empty member list, which leaves the other node unchanged.
func (g *Gossip) fetchView(ctx context.Context, address string) remoteView {
	o := &observer{ctx: ctx, g: g, view: remoteView{address: address}}
	c := memberlist.DefaultLANConfig()
	c.Name, c.Label, c.Keyring, c.TCPTimeout, c.EnableCompression = "observer", g.cfg.Label, g.ring, streamTimeout, false
	c.ProbeInterval, c.PushPullInterval, c.GossipInterval = 0, 0, 0
	c.Transport, c.Delegate, c.Alive, c.Logger = o, o, o, log.New(io.Discard, "", 0)
	c.DelegateProtocolMin, c.DelegateProtocolMax, c.DelegateProtocolVersion = 1, 1, 1
	ml, err := memberlist.Create(c)
	if err != nil {
		return o.view
	}
	sent := g.countStatesSent()
	_, _ = ml.Join([]string{observerPlaceholder}) // after an error, the view is empty
	o.view.foreign = g.countStatesSent() == sent
	_ = ml.Shutdown()
	return o.view
}

// observerPlaceholder is the address that memberlist passes to the observer, which ignores it and dials its own. With a
// host name, memberlist would run a DNS lookup that cannot be canceled.
const observerPlaceholder = "127.0.0.1:1"

// observer is the transport and the delegate of a memberlist that makes one state exchange and never has a member.
// memberlist calls its delegate methods from the goroutine that calls Create and Join.
type observer struct {
	ctx  context.Context
	g    *Gossip
	view remoteView
}

var errObserver = errors.New("observing only")

func (o *observer) NotifyAlive(n *memberlist.Node) error {
	if n.Name == string(o.g.self.ID) {
		if r, err := parseRecord(n.Meta, o.g.self.ID); err == nil {
			o.view.record = r
		}
	}
	return errObserver
}

func (o *observer) MergeRemoteState(b []byte, _ bool) {
	if h, err := parseHello(b); err == nil {
		o.view.from = h.from
	}
}

func (o *observer) DialTimeout(string, time.Duration) (net.Conn, error) {
	c, err := o.g.cfg.Network.Dial(o.ctx, o.view.address, network.DialOptions{})
	if err == nil {
		context.AfterFunc(o.ctx, func() { c.Close() })
	}
	return c, err
}

func (*observer) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return net.IPv4(127, 0, 0, 1), 1, nil
}

func (*observer) NodeMeta(int) []byte                       { return nil }
func (*observer) NotifyMsg([]byte)                          {}
func (*observer) GetBroadcasts(int, int) [][]byte           { return nil }
func (*observer) LocalState(bool) []byte                    { return nil }
func (*observer) WriteTo([]byte, string) (time.Time, error) { return time.Time{}, errObserver }
func (*observer) PacketCh() <-chan *memberlist.Packet       { return nil }
func (*observer) StreamCh() <-chan net.Conn                 { return nil }
func (*observer) Shutdown() error                           { return nil }
