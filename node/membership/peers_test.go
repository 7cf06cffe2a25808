package membership

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/cascade/gossip"
	"rotunda/cascade/peerauth/certtest"
	"rotunda/internal/network/memnet"
	"rotunda/node/config"
)

// A record outlives its node, and any holder of the gossip key can replay it. It alone must not let a node create a log.
func TestStaleRecordBlocksBootstrap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, network := certtest.NewCA(), memnet.New(memnet.Config{})
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer func() {
			stop()
			running.Wait()
			network.Close()
			time.Sleep(time.Minute) // memberlist's last timers
		}()
		start := func(id rotunda.NodeID, n int) (*cascade.Mesh, *memnet.Host) {
			ip := fmt.Sprint("10.0.0.", n)
			host := network.AddHost(ip, netip.MustParseAddr(ip))
			conn, err := host.ListenPacket(ip + ":7443")
			if err != nil {
				t.Fatal(err)
			}
			mesh, err := cascade.New(cascade.Config{
				Self:        rotunda.Member{ID: id, Region: "eu", Capability: rotunda.CapabilityCurrent},
				Certificate: ca.Node("eu", id), Roots: ca.Roots(), Conn: conn, Logger: slog.New(slog.DiscardHandler),
				Gossip: gossip.Config{Listen: ip + ":7946", Seeds: []string{"10.0.0.1:7946"}, Network: host},
			})
			if err != nil {
				t.Fatal(err)
			}
			mesh.SetInfo(rotunda.NodeInfo{StoresLog: true, EmptyLog: true})
			running.Go(func() { _ = mesh.Run(ctx) }) // the killed node fails
			return mesh, host
		}
		a, _ := start("a", 1)
		_, b := start("b", 2)
		cfg := PeersConfig{Self: rotunda.Member{ID: "a"}, Mesh: a}
		cfg.Config.Log.Control = []config.ControlNode{{ID: "a"}, {ID: "b"}}
		peers := NewPeers(cfg)
		time.Sleep(5 * time.Second)
		if why := peers.BootstrapBlocker(); why != "" {
			t.Errorf("while b is running: got %q, want no blocker", why)
		}
		b.Kill()
		if why := peers.BootstrapBlocker(); !strings.HasPrefix(why, "b does not answer") {
			t.Errorf("with only b's record: got %q, want b to block", why)
		}
	})
}
