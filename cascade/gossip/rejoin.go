package gossip

import (
	"context"
	"time"

	"github.com/hashicorp/memberlist"

	"rotunda"
	"rotunda/internal/wait"
)

// rejoinEvery is the minimum time between two state exchanges with the same dead member.
const rejoinEvery = 2 * time.Second

// Rejoin exchanges state with a member that is listed as dead but responds again. Otherwise the two sides of a healed
// partition would not merge until the next periodic join. Rejoin does not block.
func (g *Gossip) Rejoin(id rotunda.NodeID) {
	select {
	case g.rejoins <- id:
	default: // the queue is full, so drop the request; the caller retries later
	}
}

// resolveSuspicion exchanges state with one suspected member. If this node has missed that member's last announcement, the member
// ignores the suspicion as outdated, and memberlist would declare it dead. In a large mesh, others forward the announcement.
func (g *Gossip) resolveSuspicion(ml *memberlist.Memberlist) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.large() {
		return
	}
	for _, e := range g.entries { // in random order
		if e.unresolved = e.unresolved && !e.gone; e.unresolved {
			address := e.address.String()
			g.later(func() {
				if _, err := ml.Join([]string{address}); err == nil {
					g.mu.Lock()
					defer g.mu.Unlock()
					e.unresolved = false
				}
			})
			return
		}
	}
}

// CheckTCP opens a TCP connection to a member's gossip address and closes it. The error shows whether the host refused
// the connection, which means that the process is not running, or is unreachable.
func (g *Gossip) CheckTCP(ctx context.Context, address string) error {
	c, err := g.routes.dial(ctx, address)
	if err != nil {
		return err
	}
	return c.Close()
}

// followMoved passes the new addresses of moved members to memberlist. memberlist accepts a new address only after it
// has declared the member dead at the old address.
func (g *Gossip) followMoved(ml *memberlist.Memberlist, now time.Time) {
	var ids []rotunda.NodeID
	g.mu.Lock()
	for id, e := range g.entries {
		if e.moved && e.gone {
			ids = append(ids, id)
		}
	}
	g.mu.Unlock()
	for _, id := range ids {
		g.rejoin(ml, id, now)
	}
}

// rejoin exchanges state with a member at the address in its newest record. If a moved member does not respond at its
// new address, it is considered dead.
func (g *Gossip) rejoin(ml *memberlist.Memberlist, id rotunda.NodeID, now time.Time) {
	g.mu.Lock()
	e := g.entries[id]
	if e == nil || !e.gone || now.Sub(e.dialled) < rejoinEvery {
		g.mu.Unlock()
		return
	}
	e.dialled = now
	address := e.address
	g.mu.Unlock()
	g.later(func() {
		if _, err := ml.Join([]string{address.String()}); err == nil {
			return
		}
		g.mu.Lock()
		e.moved = e.moved && e.address != address
		g.mu.Unlock()
		wait.Notify(g.changed)
	})
}
