package meshtest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"rotunda/internal/network/memnet"
	"rotunda/internal/wait"
	"rotunda/node/internal/timer"
)

// Kill makes a node's machine fail without notice. Nothing that the node does afterwards reaches the network or the log.
func (m *Mesh) Kill(n *Node) {
	m.logger().Info("fault: kill", "node", n.ID)
	n.host.Kill()
	if !HasEnded(n.killed) {
		close(n.killed)
	}
	n.cancel()
}

// Stop stops a node cleanly but without a drain, as SIGINT does.
func (m *Mesh) Stop(n *Node) {
	m.t.Helper()
	m.logger().Info("fault: stop", "node", n.ID)
	n.cancel()
	n.await("stopped", n.done)
}

// Crash ends a node's process as SIGKILL does. Unlike after Kill, its machine closes and refuses TCP connections.
func (m *Mesh) Crash(n *Node) {
	m.Kill(n)
	n.host.Crash()
}

// Drain drains a node as SIGTERM does, and returns when it has stopped. It fails the test if the node does not become
// empty within a minute.
func (m *Mesh) Drain(n *Node) {
	m.t.Helper()
	m.logger().Info("fault: drain", "node", n.ID)
	if !n.node.Leave(2 * WaitMax) {
		m.t.Fatalf("cannot drain %s, which is not ready", n.ID)
	}
	n.await("drained", n.done)
}

// Restart starts a node again with the same ID, address and data, and kills it first if it is running. The result
// replaces n. Restart waits until the node is ready, unless a fault keeps it from the log.
func (m *Mesh) Restart(n *Node) *Node {
	m.t.Helper()
	i := slices.Index(m.nodes, n)
	if i < 0 {
		m.t.Fatalf("%s was already replaced by Restart", n.ID)
	}
	if n.Running() {
		m.Kill(n)
	}
	n.await("stopped", n.done)
	m.logger().Info("fault: restart", "node", n.ID)
	n.host.Reboot()
	n = m.startNode(n.ID, n.Region, n.machine)
	m.nodes[i] = n
	if n.logAccess.opened() == nil {
		n.await("ready", n.node.Ready())
	}
	return n
}

// Running reports whether n has been neither killed nor drained.
func (n *Node) Running() bool { return !HasEnded(n.killed) && !HasEnded(n.done) }

// Freeze approximates SIGSTOP until thaw is called. The node sends nothing, and its incoming traffic, log calls and frame
// timers are held. Unlike in a stopped process, its other timers continue, so it may time out its peers meanwhile.
func (m *Mesh) Freeze(n *Node) (thaw func()) {
	return m.fault("freeze", []*Node{n}, n.host.Freeze(), n.logAccess.close(), n.timers.close())
}

// Partition cuts all links between the nodes of side and the other nodes until heal is called. A side without a node in
// the log's region also loses the log. Clients still reach every node.
func (m *Mesh) Partition(side ...*Node) (heal func()) {
	rest := slices.DeleteFunc(m.Nodes(), func(n *Node) bool {
		return slices.ContainsFunc(side, func(s *Node) bool { return s.ID == n.ID })
	})
	var undo []func()
	for _, a := range side {
		for _, b := range rest {
			undo = append(undo, a.host.Cut(b.host))
		}
	}
	for _, nodes := range [][]*Node{side, rest} {
		if !slices.ContainsFunc(nodes, func(n *Node) bool { return n.Region == m.logRegion }) {
			undo = append(undo, closeLog(nodes)...)
		}
	}
	return m.fault("partition", side, undo...)
}

// StopLog makes the control log unavailable to all nodes until resume is called. Calls wait until their context ends.
func (m *Mesh) StopLog() (resume func()) { return m.fault("stop log", nil, closeLog(m.nodes)...) }

// StopFirstNodeAndLog stops the first node and the control log, as if that node stored the log. restart starts both again.
func (m *Mesh) StopFirstNodeAndLog() (restart func() *Node) {
	m.t.Helper()
	m.Stop(m.nodes[0])
	resume := m.StopLog()
	return func() *Node {
		m.t.Helper()
		resume()
		return m.Restart(m.nodes[0])
	}
}

func closeLog(nodes []*Node) (undo []func()) {
	for _, n := range nodes {
		undo = append(undo, n.logAccess.close())
	}
	return undo
}

// DelayLogChanges makes each notification from the control log take longer to reach n, and makes n ignore the entries that
// its peers announce. Requests are not delayed.
func (n *Node) DelayLogChanges(by time.Duration) { n.connection.Lag.Store(int64(by)) }

// Stalls describes short random pauses. A machine's traffic and frame timers wait for the end of its pause, and nothing is lost.
type Stalls struct {
	Seed uint64
	Max  time.Duration // the longest pause; 0: no pauses
}

// remaining returns for how much longer a machine pauses. A pause begins in each period of 3*s.Max.
func (s Stalls) remaining(host netip.Addr, now time.Time) time.Duration {
	if s.Max == 0 {
		return 0
	}
	period := 3 * s.Max
	began := now.Truncate(period)
	random := rand.New(rand.NewPCG(s.Seed<<8|uint64(host.As4()[3]), uint64(began.UnixNano())))
	from, share := began.Add(time.Duration(random.Int64N(int64(period-s.Max)))), random.Float64()
	if now.Before(from) {
		return 0
	}
	return max(0, from.Add(time.Duration(share*share*float64(s.Max))).Sub(now))
}

// loss is random packet loss from one host to another.
type loss struct {
	from, to netip.Addr
	share    float64
	random   *rand.Rand // its own, so that traffic between other hosts does not change which packets are lost
}

// Lose drops a share (0 to 1) of the UDP packets between two nodes, in both directions, until restore is called.
func (m *Mesh) Lose(a, b *Node, share float64) (restore func()) {
	return m.fault("packet loss", []*Node{a, b}, m.lose(a, b, share), m.lose(b, a, share))
}

// LoseFrom is like Lose for the packets that one node sends to others.
func (m *Mesh) LoseFrom(from *Node, to []*Node, share float64) (restore func()) {
	var undo []func()
	for _, n := range to {
		undo = append(undo, m.lose(from, n, share))
	}
	return m.fault(fmt.Sprintf("%.0f %% loss from %s", 100*share, from.ID), to, undo...)
}

func (m *Mesh) lose(from, to *Node, share float64) (undo func()) {
	l := &loss{from.host.IP(), to.host.IP(), share, m.Rand(fmt.Sprintf("loss from %s to %s", from.ID, to.ID))}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.losses = append(m.losses, l)
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.losses = slices.DeleteFunc(m.losses, func(other *loss) bool { return other == l })
	}
}

// Disturb delays, reorders or duplicates the UDP packets between two nodes, in both directions, until restore is called.
func (m *Mesh) Disturb(a, b *Node, d memnet.Disorder) (restore func()) {
	set := func(d memnet.Disorder) {
		a.LinkTo(b).SetDisorder(d)
		b.LinkTo(a).SetDisorder(d)
	}
	set(d)
	return m.fault("disorder", []*Node{a, b}, func() { set(memnet.Disorder{}) })
}

// BlockUDP drops all UDP packets between n and the other nodes until restore is called. TCP and the log still work.
func (m *Mesh) BlockUDP(n *Node) (restore func()) {
	var undo []func()
	for _, other := range m.nodes {
		if other != n {
			undo = append(undo, m.Lose(n, other, 1))
		}
	}
	return m.fault("block UDP", []*Node{n}, undo...)
}

// LinkTo returns the link from n to another node, which a test can limit or stall. It outlasts a restart.
func (n *Node) LinkTo(to *Node) *memnet.Link { return n.host.LinkTo(to.host) }

// LinkTo returns the link from u's machine to one node.
func (u *User) LinkTo(to *Node) *memnet.Link { return u.Network.(*memnet.Host).LinkTo(to.host) }

// Uplink returns the link that carries everything that u's machine sends.
func (u *User) Uplink() *memnet.Link { return u.Network.(*memnet.Host).Uplink() }

// Downlink returns the link that carries everything that u's machine receives.
func (u *User) Downlink() *memnet.Link { return u.Network.(*memnet.Host).Downlink() }

// Unplug disconnects u's machine from the network without notice.
func (u *User) Unplug() { u.Network.(*memnet.Host).Kill() }

// Block cuts the link between u's machine and n until the test ends.
func (u *User) Block(n *Node) {
	u.mesh.fault("block "+u.name, []*Node{n}, u.Network.(*memnet.Host).Cut(n.host))
}

// drop reports whether a UDP packet is lost.
func (m *Mesh) drop(from, to netip.AddrPort, packet []byte) bool {
	m.countPacket(to.Addr(), len(packet))
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.ContainsFunc(m.losses, func(l *loss) bool {
		return l.from == from.Addr() && l.to == to.Addr() && l.random.Float64() < l.share
	})
}

// fault logs the start of a fault, and returns a function that ends it by calling undo. That function may be called more
// than once, and is called when the test ends. Faults may overlap.
func (m *Mesh) fault(name string, nodes []*Node, undo ...func()) (end func()) {
	var ids []string
	for _, n := range nodes {
		ids = append(ids, string(n.ID))
	}
	m.logger().Info("fault: "+name, "nodes", ids)
	end = sync.OnceFunc(func() {
		m.logger().Info("fault ended: "+name, "nodes", ids)
		for _, f := range undo {
			f()
		}
	})
	m.t.Cleanup(end)
	return end
}

// newTimer returns a frame timer that does not fire while n is frozen. It works until n has stopped.
func (n *Node) newTimer(ctx context.Context) *timer.Alarm {
	alarm, held := timer.NewRuntime(), make(chan struct{}, 1)
	fired := alarm.C
	alarm.C = held
	go func() {
		for {
			select {
			case <-n.done:
				return
			case <-fired:
			}
			time.Sleep(n.mesh.opts.Stalls.remaining(n.host.IP(), time.Now()))
			_ = n.timers.wait(ctx) // a node that is stopping is no longer frozen
			wait.Notify(held)
		}
	}()
	return alarm
}

// gate blocks goroutines while it is closed. The zero value is open.
type gate struct {
	mu      sync.Mutex
	closers int
	open    chan struct{} // closed when closers reaches 0; nil while the gate is open
}

// close closes the gate. It opens again when all callers have called reopen.
func (g *gate) close() (reopen func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closers++; g.closers == 1 {
		g.open = make(chan struct{})
	}
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.closers--; g.closers == 0 {
			close(g.open)
			g.open = nil
		}
	}
}

// opened returns a channel that is closed when the gate opens, or nil if it is open.
func (g *gate) opened() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.open
}

// wait waits until the gate is open or ctx ends.
func (g *gate) wait(ctx context.Context) error {
	for open := g.opened(); open != nil; open = g.opened() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-open:
		}
	}
	return nil
}

// HasEnded reports whether c is closed.
func HasEnded(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
