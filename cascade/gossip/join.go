package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"rotunda/internal/network"
	"rotunda/internal/wait"
)

const (
	joinFirst = 250 * time.Millisecond // pause after the first failed try to find the mesh, doubling
	joinMax   = 10 * time.Second
	joinAgain = 30 * time.Second // interval between attempts to reach seeds that are not members, which repairs a split mesh
	// A new node repeats the state exchange with its seeds, because nodes that start together can miss each other's
	// announcements, and the regular exchange is half a minute away.
	compareEvery = 2 * time.Second
	compareTimes = 3
)

// join finds the mesh through the seeds, and goes on looking for seeds that are not members.
func (g *Gossip) join(ctx context.Context, ml *memberlist.Memberlist) error {
	retry, compared := wait.Backoff{Min: joinFirst, Max: joinMax}, 0
	for {
		pause := joinAgain
		seeds := g.others()
		if compared >= compareTimes {
			seeds = g.missing()
		}
		if len(seeds) > 0 {
			n, err := g.joinSeeds(ctx, ml, seeds)
			rejection := ""
			if ml.NumMembers() == 1 && ctx.Err() == nil {
				rejection = g.explainRejection(err)
			}
			g.report(&g.diagnosis.rejected, rejection)
			switch {
			case n > 0 && compared < compareTimes:
				if compared++; compared == 1 {
					g.mu.Lock()
					g.received = 0 // the first list of members is no burst of changes
					g.mu.Unlock()
				}
				pause = compareEvery
			case n == 0 && (compared == 0 || ml.NumMembers() == 1):
				g.log.Debug("cannot reach any seed", "seeds", seeds, "err", err)
				pause = retry.Next()
			}
		}
		if !g.awaitNextJoin(ctx, pause) {
			return nil
		}
	}
}

// awaitNextJoin waits for pause, and returns false if ctx ends first. An edge without a core node waits only for rejoinEvery,
// because restarted core nodes do not look for their edges.
func (g *Gossip) awaitNextJoin(ctx context.Context, pause time.Duration) bool {
	if !g.self.Edge {
		return wait.Sleep(ctx, pause)
	}
	for ; pause > 0 && wait.Sleep(ctx, min(pause, rejoinEvery)); pause -= rejoinEvery {
		g.mu.Lock()
		core := slices.ContainsFunc(g.sorted, func(e *entry) bool { return e.believed && !e.edge && e.state().Up() })
		g.mu.Unlock()
		if !core {
			break
		}
	}
	return ctx.Err() == nil
}

// joinSeeds exchanges state with each address of each seed, and returns how many answered. It tries the addresses of one seed
// concurrently, because those of one family may all time out. The state of a large mesh is long, so after one answer from
// such a mesh it skips the seeds that are members.
func (g *Gossip) joinSeeds(ctx context.Context, ml *memberlist.Memberlist, seeds []string) (joined int, failures error) {
	for _, seed := range seeds {
		if joined > 0 && ml.NumMembers() > smallMesh && !slices.Contains(g.missing(), seed) {
			continue
		}
		addrs, err := network.Resolve(ctx, g.cfg.Network, seed)
		failures = errors.Join(failures, err)
		results := make(chan error)
		for _, a := range addrs {
			go func() {
				_, err := ml.Join([]string{a.String()})
				results <- err
			}()
		}
		for range addrs {
			if err := <-results; err != nil {
				failures = errors.Join(failures, err)
			} else {
				joined++
			}
		}
	}
	return joined, failures
}

// others lists the seeds that are not this node.
func (g *Gossip) others() []string {
	seeds := slices.Clone(g.cfg.Seeds)
	if g.cfg.MoreSeeds != nil { // first, because the original ones may be gone
		seeds = append(slices.DeleteFunc(slices.Clone(g.cfg.MoreSeeds()), func(s string) bool { return slices.Contains(seeds, s) }), seeds...)
	}
	return slices.DeleteFunc(seeds, func(s string) bool {
		return s == g.cfg.Listen || s == g.cfg.Advertise || s == g.advertised().String()
	})
}

// missing lists the seeds that are not the address or name of this node or of a member.
func (g *Gossip) missing() []string {
	known := map[string]bool{}
	g.mu.Lock()
	for _, e := range g.entries {
		if e.joined && !e.gone {
			host, _, _ := net.SplitHostPort(e.member.Addresses.Cascade)
			known[e.address.String()], known[net.JoinHostPort(host, fmt.Sprint(e.address.Port()))] = true, true
		}
	}
	g.mu.Unlock()
	return slices.DeleteFunc(g.others(), func(s string) bool { return known[s] })
}
