package gossip

import (
	"context"
	"time"

	"github.com/hashicorp/memberlist"

	"rotunda"
)

// rejoinEvery is the least time between two state exchanges with one member that is listed as dead.
const rejoinEvery = 2 * time.Second

// Rejoin exchanges state with a member that is listed as dead but answers again. Without it, the two sides of a healed
// partition would meet at the next periodic join. It does not block.
func (g *Gossip) Rejoin(id rotunda.NodeID) {
	select {
	case g.rejoins <- id:
	default: // the caller repeats it
	}
}

// Knock opens a TCP connection to a member's gossip address and closes it. The error tells a host without the process, which
// refuses the connection, from one that cannot be reached.
func (g *Gossip) Knock(ctx context.Context, address string) error {
	c, err := g.cfg.Network.Dial(ctx, address)
	if err != nil {
		return err
	}
	return c.Close()
}

// followMoved gives memberlist the new addresses of members that have moved. It accepts one only after it has declared the
// old address dead.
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

// rejoin exchanges state with a member at the address in its newest record. A member that has moved and does not answer
// there is dead.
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
		token(g.changed)
	})
}
