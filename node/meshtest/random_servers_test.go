package meshtest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/internal/replay"
	"rotunda/internal/wait"
	"rotunda/node/config"
	"rotunda/node/ops/drain"
)

// shapes lists meshes with more edges than core nodes, with fewer, without edges, and with a single core node.
var shapes = []struct{ cores, edges []rotunda.Region }{
	{[]rotunda.Region{"us-east", "eu-west"}, []rotunda.Region{"us-west", "eu-west", "ap-south"}},
	{[]rotunda.Region{"us-east", "us-west", "eu-west"}, []rotunda.Region{"ap-south"}},
	{[]rotunda.Region{"us-east", "us-west", "eu-west", "ap-south"}, nil},
	{[]rotunda.Region{"us-east"}, nil},
	{[]rotunda.Region{"us-east"}, []rotunda.Region{"eu-west"}},
}

const (
	// meshAge exceeds the error of any clock, as it does in a mesh that was not set up today.
	meshAge = 5 * time.Hour
	// restartDelay is RestartSec in the systemd unit.
	restartDelay = 2 * time.Second
	// addressRepairMax is how long a running node may take to replace a damaged addresses.json.
	addressRepairMax = 6 * time.Second
)

// storyServer is a Server with a service manager, on a machine whose clock, processor and disk can fail.
type storyServer struct {
	*Server
	files   *storyDisk
	off     gate            // closed while a fault keeps the node from starting
	leaving context.Context // ends when the operator begins to remove it; clients then move
	leave   context.CancelFunc
	removed atomic.Bool
	namedAt time.Time // when its health last named a problem; guarded by history.mu

	mu      sync.Mutex         // guards what follows
	stop    context.CancelFunc // ends the current process
	exited  chan struct{}      // closed when that has returned
	powerOn func()             // restores the machine after it was killed; otherwise nil
}

// startStory sets up a mesh with the README's commands, and signs in the users.
func startStory(t *testing.T, seed uint64) *story {
	shape := shapes[seed%uint64(len(shapes))]
	s := &story{Mesh: newMesh(t, Options{DualStack: true, Seed: &seed}, shape.cores[0]), random: rand.New(rand.NewPCG(seed, 0)), users: map[string]*User{}}
	s.heardHost, s.seenDown = map[rotunda.NodeID]time.Time{}, map[rotunda.NodeID]time.Time{}
	names := []string{"host", "speaker1", "speaker2", "banned", "absent", "heir", "owner", "guest", "other"}
	for i := range storyBots {
		names = append(names, fmt.Sprint("bot", i))
	}
	for i, region := range slices.Concat(shape.cores, shape.edges) {
		edge := i >= len(shape.cores)
		at := &storyServer{Server: s.AddServer(rotunda.NodeID(fmt.Sprint(map[bool]string{false: "core-", true: "edge-"}[edge], i)), region)}
		at.leaving, at.leave = context.WithCancel(context.Background())
		if at.edge, at.byName = edge, true; i == 0 {
			s.check(at.Found().Operate().Set(t.Context(), config.Values{"tokens.create_rooms": "everyone", "recording.allowed": "true"}))
		} else {
			at.Accept(s.servers[0].Node(), edge)
			s.check(at.Boot())
		}
		s.servers, s.nodes = append(s.servers, at), append(s.nodes, at.Node()) // faults use only the machines of s.nodes
		names = append(names, "listener-"+string(at.ID))
	}
	s.AwaitMembership()
	for _, name := range names {
		s.users[name] = pick(s.random, s.servers[:len(shape.cores)]).SignIn(rotunda.UserID(name))
	}
	for _, at := range slices.Backward(s.servers) {
		s.Stop(at.Node())
	}
	time.Sleep(meshAge)
	ctx, cancel := context.WithCancel(context.Background())
	var managers sync.WaitGroup
	s.stops = append(s.stops, cancel, managers.Wait)
	for _, at := range s.servers {
		at.files = newStoryDisk(s.Mesh, at.Instance)
		replay.On(&at.hardware, func() { managers.Go(func() { s.manage(ctx, at) }) })
	}
	for _, at := range s.servers {
		s.Await(string(at.ID)+" is ready and knows all nodes", func() bool { return at.Node().Ready() && at.Node().CountAlive() == len(s.servers) })
	}
	return s
}

// manage runs a node, and starts it again after a fault or a failure, until ctx ends or the node has left the mesh.
func (s *story) manage(ctx context.Context, at *storyServer) {
	var ranUntil time.Time
	for at.off.wait(ctx) == nil && ctx.Err() == nil && !at.removed.Load() {
		process, stop := context.WithCancel(ctx)
		exited, began := make(chan struct{}), time.Now()
		at.mu.Lock()
		powerOn := at.powerOn
		at.stop, at.exited, at.powerOn = stop, exited, nil
		at.mu.Unlock()
		if powerOn != nil {
			powerOn()
		}
		stopped := make(chan time.Time, 1)
		context.AfterFunc(process, func() { stopped <- time.Now() })
		err := at.run(process)
		ordered := process.Err() != nil || at.off.opened() != nil || errors.Is(err, drain.ErrRestart)
		stop()
		close(exited)
		if _, lookup := errors.AsType[*net.DNSError](err); !lookup {
			if end := <-stopped; end.Sub(began) > startMax+addressRepairMax {
				ranUntil = end
			}
		}
		switch {
		case ordered:
		case at.isLeaving() && err == nil:
			return
		case at.isLeaving() || err != nil && s.isDisturbed(began, diskFails):
			s.logger().Info("story: a node has failed", "node", at.ID, "error", err)
			wait.Sleep(ctx, restartDelay)
		case s.lacksAddress(at, ranUntil, err):
			ended := s.record(&fault{name: "a node cannot find its address", cause: unreachable, servers: []*storyServer{at}})
			wait.Sleep(ctx, restartDelay)
			ended()
		default:
			s.t.Errorf("%s: %s has exited: %v", clock(time.Now()), at.ID, err)
			return
		}
	}
}

// lacksAddress reports whether a node could not start because its DNS fails and its stored addresses are damaged. The node must have
// had no chance to replace the file before ranUntil, the last time at which it was running.
func (s *story) lacksAddress(at *storyServer, ranUntil time.Time, err error) bool {
	s.history.mu.Lock()
	defer s.history.mu.Unlock()
	has := func(p period, match func(*fault) bool) bool {
		return slices.ContainsFunc(s.faults, func(f *fault) bool { return slices.Contains(f.servers, at) && match(f) && f.effect().overlaps(p) })
	}
	_, lookup := errors.AsType[*net.DNSError](err)
	if !lookup || !has(period{time.Now(), time.Now()}, func(f *fault) bool { return f.cause == dnsFails }) {
		return false
	}
	hinders := func(f *fault) bool { return f.cause == diskFails || f.name == "pause" || f.name == "short of CPU" }
	return has(period{s.began, time.Now()}, func(f *fault) bool {
		return strings.HasSuffix(f.name, "/addresses.json") && (ranUntil.Sub(f.from) <= addressRepairMax || has(period{f.from, ranUntil}, hinders))
	})
}

// kill ends the node's process without notice. With cutPower, the machine also loses what it has not synced.
func (at *storyServer) kill(cutPower bool) {
	at.mu.Lock()
	defer at.mu.Unlock()
	at.host.Kill()
	at.files.disconnect(cutPower)
	if n := at.Node(); !HasEnded(n.killed) {
		close(n.killed)
	}
	at.stop()
	at.powerOn = func() {
		at.files.reconnect()
		at.host.Reboot()
	}
}

// terminate has the effect of SIGTERM.
func (at *storyServer) terminate(ctx context.Context) {
	at.mu.Lock()
	defer at.mu.Unlock()
	stop, n := at.stop, at.Node()
	replay.On(&at.hardware, func() {
		go func() {
			if n.Running() {
				n.node.Terminate(ctx, 5*time.Second) // these clients ignore the request to move
			}
			stop()
		}()
	})
}

// awaitExit waits until the current process has ended.
func (at *storyServer) awaitExit() {
	at.mu.Lock()
	exited := at.exited
	at.mu.Unlock()
	<-exited
}

// members returns the servers that have not been removed.
func (s *story) members() []*storyServer {
	return slices.DeleteFunc(slices.Clone(s.servers), func(at *storyServer) bool { return at.removed.Load() })
}

func (s *story) anyServer(r *rand.Rand) *storyServer { return pick(r, s.members()) }

func withRole(servers []*storyServer, edge bool) []*storyServer {
	return slices.DeleteFunc(slices.Clone(servers), func(at *storyServer) bool { return at.edge != edge })
}

func (at *storyServer) isLeaving() bool { return at.leaving.Err() != nil }

// whileStaying returns a context that also ends when the node is being removed.
func (at *storyServer) whileStaying(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(at.leaving, cancel)
	return ctx, func() { stop(); cancel() }
}
