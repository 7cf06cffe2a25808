package gossip_test

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/cascade/gossip"
	"rotunda/cascade/nodecert/certtest"
	"rotunda/internal/network"
)

// killable is a network whose sockets can be closed while the node is running, to simulate kill -9.
type killable struct {
	network.Network
	packets net.PacketConn
	streams net.Listener
	killed  atomic.Bool
}

func (k *killable) Dial(ctx context.Context, address string, opts network.DialOptions) (net.Conn, error) {
	if k.killed.Load() {
		return nil, net.ErrClosed
	}
	return k.Network.Dial(ctx, address, opts)
}

func (k *killable) ListenPacket(address string) (c net.PacketConn, err error) {
	k.packets, err = k.Network.ListenPacket(address)
	return k.packets, err
}

func (k *killable) Listen(address string) (l net.Listener, err error) {
	k.streams, err = k.Network.Listen(address)
	return k.streams, err
}

// startKillable runs a node until kill is called. The killed node sends no leave message.
func startKillable(t *testing.T, n gossip.Node, seed string) (address string, kill func()) {
	t.Helper()
	sockets := &killable{Network: network.System()}
	n.Logger = slog.New(slog.DiscardHandler)
	g, err := gossip.New(gossip.Config{Listen: "127.0.0.1:0", Keys: [][]byte{key}, Label: "mesh", Seeds: []string{seed}, Network: sockets}, n)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = g.Run(ctx) }) // Run fails when kill closes the sockets
	kill = sync.OnceFunc(func() {
		sockets.killed.Store(true)
		_, _ = sockets.packets.Close(), sockets.streams.Close()
		cancel()
		running.Wait()
	})
	t.Cleanup(kill)
	return g.Address(), kill
}

// A node that restarts at another address is alive as soon as its first record arrives, and stays alive when its old
// address is declared dead. A later failure at the new address is detected too.
func TestANodeReturnsAtAnotherAddress(t *testing.T) {
	t.Parallel() // the test mostly waits
	ca := certtest.NewCA()
	a := start(t, member(ca, "eu", "a"))
	b := member(ca, "us", "b")
	_, kill := startKillable(t, b, a.Address())
	until(t, "b is alive", a.sees("b", rotunda.Alive))
	kill()
	address, kill := startKillable(t, b, a.Address())
	until(t, "b's new record has arrived", func() bool { return a.Members()[1].Addresses.Gossip == address })
	until(t, "memberlist has the new address", func() bool {
		state, settled := a.Members()[1].State, a.Settled("b")
		// A probe of the old address may still fail after the change, which makes b a suspect until the next probe.
		if state != rotunda.Alive && !(settled && state == rotunda.Suspect) {
			t.Fatalf("b is %s after its record has arrived", state)
		}
		return settled
	})
	until(t, "b is alive at the new address", a.sees("b", rotunda.Alive))
	began := time.Now()
	kill()
	until(t, "b is dead", a.sees("b", rotunda.Dead))
	t.Logf("dead after %v", time.Since(began))
}
