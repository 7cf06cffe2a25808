package gossip

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"rotunda/internal/network"
	"rotunda/internal/wait"
)

const (
	// addressCheckEvery is how often a node checks that its advertised address is still its own.
	addressCheckEvery = 10 * time.Second
	// unreachedAfter is how long other nodes must answer a node without contacting it before it blames its address.
	unreachedAfter = 15 * time.Second
)

// diagnosis holds the reasons why the other nodes reject this node or cannot reach it.
type diagnosis struct {
	mu              sync.Mutex // guards what follows
	rejected, moved string
	firstAnswer     time.Time // since the last incoming packet or stream
	unreached       bool
	misled          bool // see Gossip.Misled
}

func (d *diagnosis) set(field *string, text string) (changed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	changed, *field = *field != text, text
	return changed
}

// contacted records an incoming packet or stream.
func (d *diagnosis) contacted() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.firstAnswer, d.unreached = time.Time{}, false
}

// answered records an answer on an outgoing stream.
func (d *diagnosis) answered(now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.firstAnswer = cmp.Or(d.firstAnswer, now)
	d.unreached = now.Sub(d.firstAnswer) >= unreachedAfter
}

// Problem describes why the other nodes reject this node or cannot reach it, and what to do. It returns "" if no reason is known.
func (g *Gossip) Problem() string {
	d := &g.diagnosis
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.unreached && d.moved == "" && d.rejected == "" {
		return fmt.Sprintf("the other nodes cannot connect to %s: open that port, or if the address has changed, %s", g.address, changeHost)
	}
	return cmp.Or(d.moved, d.rejected)
}

const changeHost = "set host to the new address and restart the node (docs/operate/networks.md#change-a-nodes-address)"

// explainRejection returns the likely cause of a failed join, or "" if no seed has rejected this node.
func (g *Gossip) explainRejection(err error) string {
	text := fmt.Sprint(err) // memberlist does not wrap errors
	switch {
	case strings.Contains(text, "keys could decrypt"):
		return "the seeds use another gossip key: copy gossip.key_file from one of them"
	case slices.ContainsFunc([]error{io.EOF, syscall.ECONNRESET, syscall.EPIPE}, func(e error) bool { return strings.Contains(text, e.Error()) }):
		return fmt.Sprintf("the seeds close this node's gossip connections: check that their gossip.label is %q too", g.cfg.Label)
	}
	return ""
}

// watchAddresses looks up the names of new members, and checks this node's own address, until ctx ends.
func (g *Gossip) watchAddresses(ctx context.Context) error {
	own, _ := g.cfg.Network.InterfaceAddrs() // without them, only the name is checked
	local := slices.Contains(own, g.address.Addr())
	for checked := time.Now(); wait.Sleep(ctx, time.Second); {
		for _, member := range g.routes.unresolved() {
			g.routes.refresh(ctx, member)
		}
		if time.Since(checked) >= addressCheckEvery {
			checked = time.Now()
			g.report(&g.diagnosis.moved, g.checkAddress(ctx, local))
		}
	}
	return nil
}

// checkAddress describes a change of this node's address. local is whether an interface had the address at the start.
func (g *Gossip) checkAddress(ctx context.Context, local bool) string {
	own, err := g.cfg.Network.InterfaceAddrs()
	if local && (err != nil || slices.Contains(own, g.address.Addr())) {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	switch now, err := network.Resolve(ctx, g.cfg.Network, g.cfg.Advertise); {
	case err == nil && !slices.Contains(now, g.address):
		g.diagnosis.mu.Lock()
		g.diagnosis.misled = !local && slices.ContainsFunc(now, func(a netip.AddrPort) bool {
			return !a.Addr().IsLoopback() && slices.Contains(own, a.Addr())
		})
		g.diagnosis.mu.Unlock()
		return fmt.Sprintf("this node's address has changed from %s to %s: restart the node to announce it", g.address.Addr(), now[0].Addr())
	case err == nil && network.IsHostnameAlias(g.address.Addr()) && g.cfg.Advertise != g.address.String():
		return fmt.Sprintf("other machines cannot reach this node, because its name resolves only to %s: create a DNS record for it", g.address.Addr())
	case local:
		return fmt.Sprintf("this machine no longer has the address %s: %s", g.address.Addr(), changeHost)
	}
	return ""
}

// Misled reports whether this node started with an address that its machine did not have, and its name now resolves to one that it has.
// That happens if DNS was wrong or down when the node started at a new address. Only a restart announces the right one.
func (g *Gossip) Misled() bool {
	g.diagnosis.mu.Lock()
	defer g.diagnosis.mu.Unlock()
	return g.diagnosis.misled
}

// report sets a field of g.diagnosis, and logs a new problem.
func (g *Gossip) report(field *string, problem string) {
	if g.diagnosis.set(field, problem) && problem != "" {
		g.log.Warn(problem)
	}
}
