package node

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// duplicateRecheck is the delay before the second search, which finds a node that started at the same time.
	duplicateRecheck = 3 * time.Second
	// machineFile, in the data directory, holds the fingerprint of the machine on which a search last found no duplicate.
	machineFile = "machine"
)

// runMesh runs the mesh, and fails if another running node has this node's ID. It closes n.unique when the first search
// has found nothing. It closes n.cleared as soon as a duplicate is unlikely, which is immediately for a restart on the
// same machine. Until then gossip only answers, so nodes that start together do not wait for each other.
func (n *Node) runMesh(ctx context.Context) error {
	release := sync.OnceFunc(func() { close(n.cleared) })
	file, machine := filepath.Join(n.cfg.Data, machineFile), machineFingerprint(n.cfg.Gossip.Advertise)
	last, _ := os.ReadFile(file) // without the file, the machine counts as new
	restarted := string(last) == machine
	if restarted {
		release()
	}
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { return n.mesh.Run(gctx) })
	g.Go(func() error {
		if err := n.findDuplicate(gctx, release); err != nil || gctx.Err() != nil {
			return err
		}
		release()
		close(n.unique)
		if !restarted {
			_ = os.MkdirAll(n.cfg.Data, 0o700) // WriteFile reports a failure
			if err := os.WriteFile(file, []byte(machine), 0o600); err != nil {
				n.logger.Debug("cannot store the machine's fingerprint", "error", err)
			}
		}
		select {
		case <-gctx.Done():
			return nil
		case <-time.After(duplicateRecheck):
			return n.findDuplicate(gctx, func() {})
		}
	})
	return g.Wait()
}

// machineFingerprint returns a line with a hash of the advertised address and the machine's IP addresses. Unlike a host
// name or a machine ID, those differ between two machines that run the same image.
func machineFingerprint(advertised string) string {
	own, _ := net.InterfaceAddrs() // without them, only the advertised address counts
	addresses := []string{advertised}
	for _, a := range own {
		addresses = append(addresses, a.String())
	}
	slices.Sort(addresses[1:])
	return fmt.Sprintf("%x\n", sha256.Sum256(fmt.Append(nil, addresses)))
}

func (n *Node) findDuplicate(ctx context.Context, likelyUnique func()) error {
	err := n.mesh.FindDuplicate(ctx, likelyUnique)
	switch {
	case err == nil:
		return nil
	case n.identity.Load().Autoscaled():
		return fmt.Errorf("%w; if this machine was copied from that one, empty %s and remove it from the machine image", err, n.cfg.Data)
	}
	return fmt.Errorf("%w; stop that node first, or give this machine its own id and certificate (see `rotunda certs join-token`)", err)
}

// awaitUnique waits until a control node may join the log's other members. A node without data waits for the whole
// search, because it replaces the member of the same name. A node with data may be a copy of a running member, so it
// waits until a duplicate is unlikely.
func (n *Node) awaitUnique(ctx context.Context, empty bool) error {
	done := n.cleared
	if empty {
		done = n.unique
	}
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
