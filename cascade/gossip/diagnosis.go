package gossip

import (
	"cmp"
	"context"
	"errors"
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
		return fmt.Sprintf("the other nodes cannot connect to %s: open that port, or if the address has changed, %s", g.advertised(), changeHost)
	}
	return cmp.Or(d.moved, d.rejected)
}

// OtherKey is the Problem of a node whose gossip key the other nodes do not accept.
const OtherKey = "the seeds use another gossip key: an invited node fetches it; otherwise copy gossip.key_file from one of them"

const changeHost = "set host to the new address and restart the node (docs/operate/networks.md#change-a-nodes-address)"

// explainRejection returns the likely cause of a failed join, or "" if no seed has rejected this node.
func (g *Gossip) explainRejection(err error, took time.Duration) string {
	text := fmt.Sprint(err) // memberlist does not wrap errors
	switch {
	case strings.Contains(text, "keys could decrypt"):
		return OtherKey
	case took > dialTimeout: // a busy seed closes a stream too, but only after a timeout
	case slices.ContainsFunc([]error{io.EOF, syscall.ECONNRESET, syscall.EPIPE}, func(e error) bool { return strings.Contains(text, e.Error()) }):
		return fmt.Sprintf("the seeds close this node's gossip connections: check that their gossip.label is %q too", g.cfg.Label)
	}
	return ""
}

var errMoved = errors.New("this node has a new address")

// watchAddresses looks up the names of new members, and checks this node's own address, until ctx ends or it has corrected that address.
func (g *Gossip) watchAddresses(ctx context.Context) error {
	own, _ := g.cfg.Network.InterfaceAddrs() // without them, only the name is checked
	local := slices.Contains(own, g.advertised().Addr())
	for checked := time.Now(); wait.Tick(ctx, time.Second); {
		for _, member := range g.routes.unresolved() {
			g.routes.refresh(ctx, member)
		}
		if time.Since(checked) >= addressCheckEvery {
			checked = time.Now()
			problem, corrected := g.checkAddress(ctx, local)
			if g.report(&g.diagnosis.moved, problem); corrected.IsValid() {
				g.address.Store(&corrected)
				return errMoved
			}
		}
	}
	return nil
}

// checkAddress describes a change of this node's address. local is whether an interface had the address at the start. If not, and the
// name now resolves to an interface's address, DNS was wrong or down at the start, and checkAddress returns the right address instead.
func (g *Gossip) checkAddress(ctx context.Context, local bool) (problem string, corrected netip.AddrPort) {
	address := g.advertised()
	own, err := g.cfg.Network.InterfaceAddrs()
	if local && (err != nil || slices.Contains(own, address.Addr())) {
		return "", corrected
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	switch now, err := network.Resolve(ctx, g.cfg.Network, g.cfg.Advertise); {
	case err == nil && !slices.Contains(now, address):
		if i := slices.IndexFunc(now, func(a netip.AddrPort) bool { return !a.Addr().IsLoopback() && slices.Contains(own, a.Addr()) }); i >= 0 && !local {
			return "", now[i]
		}
		problem = fmt.Sprintf("this node's address has changed from %s to %s: restart the node to announce it", address.Addr(), now[0].Addr())
	case err == nil && network.IsHostnameAlias(address.Addr()) && g.cfg.Advertise != address.String():
		problem = fmt.Sprintf("other machines cannot reach this node, because its name resolves only to %s: create a DNS record for it", address.Addr())
	case local:
		problem = fmt.Sprintf("this machine no longer has the address %s: %s", address.Addr(), changeHost)
	}
	return problem, corrected
}

// report sets a field of g.diagnosis, and logs a new problem.
func (g *Gossip) report(field *string, problem string) {
	if g.diagnosis.set(field, problem) && problem != "" {
		g.log.Warn(problem)
	}
}
