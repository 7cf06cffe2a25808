package meshtest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/drain"
	"rotunda/node/ops/settings"
)

// command is a command of the operator. It may fail during a fault, and must succeed if it is repeated afterwards.
type command struct {
	name   string
	cause  cause
	target *storyServer // nil if it concerns the whole mesh
	run    func(ctx context.Context, from *storyServer) error
	random *rand.Rand
	done   bool
}

// drainLength limits a drain, because the story's clients move only from a node that is being removed.
const drainLength = 5 * time.Second

// startOperator makes the operator run a random command during the faults, in three of four stories.
func (s *story) startOperator(g *group) *command {
	target, key := s.anyServer(s.random), pick(s.random, []settings.Kind{settings.Token, settings.Gossip, settings.CA})
	commands := []*command{
		{name: fmt.Sprint("rotate ", key), run: func(ctx context.Context, from *storyServer) error {
			return from.Operate().Rotate(ctx, []settings.Kind{key}, false)
		}},
		{name: "restart", cause: unreachable, target: target, run: func(ctx context.Context, from *storyServer) error {
			return from.Operate().Restart(ctx, target.ID)
		}},
		{name: "drain", cause: unreachable, target: target, run: func(ctx context.Context, from *storyServer) error { return s.drain(ctx, from, target) }},
	}
	if target.edge || len(withRole(s.servers, false)) > 1 {
		commands = append(commands, &command{name: "remove", cause: unreachable, target: target, run: func(ctx context.Context, from *storyServer) error {
			return s.remove(ctx, from, target)
		}})
	}
	c := pick(s.random, commands)
	c.done = s.random.IntN(4) == 0
	g.start(func(ctx context.Context, r *rand.Rand) {
		if c.random = r; !c.done && wait.Sleep(ctx, between(r, 0, faultsBeginWithin)) {
			if from, err := time.Now(), s.operate(ctx, c); err != nil && !s.isDisturbedApartFromCommands(from) {
				s.t.Errorf("%s: `rotunda %s` has failed, although the nodes and the log are reachable: %v", clock(time.Now()), c.name, err)
			}
		}
	})
	return c
}

// isDisturbedApartFromCommands reports whether a fault since from may explain the failure of a command.
func (s *story) isDisturbedApartFromCommands(from time.Time) bool {
	s.history.mu.Lock()
	defer s.history.mu.Unlock()
	return slices.ContainsFunc(s.faults, func(f *fault) bool {
		return f.cause&maintenance == 0 && f.cause&(unreachable|logDown|diskFails|clockWrong) != 0 && f.effect().overlaps(period{from, time.Now()})
	})
}

// operate runs a command on a random core node.
func (s *story) operate(ctx context.Context, c *command) error {
	f, cores := &fault{name: "rotunda " + c.name, cause: c.cause | maintenance}, withRole(s.members(), false)
	if c.target != nil {
		f.servers = []*storyServer{c.target}
	}
	cores = slices.DeleteFunc(cores, func(at *storyServer) bool { return at.isLeaving() })
	defer s.record(f)()
	from := pick(c.random, cores)
	err := c.run(ctx, from)
	s.logger().Info("story: a command has ended", "command", c.name, "on", from.ID, "error", err)
	s.history.mu.Lock()
	c.done, s.unfinished = err == nil, err != nil
	s.history.mu.Unlock()
	return err
}

// repeatFailed repeats a command that a fault has interrupted, as the manual says.
func (s *story) repeatFailed(c *command) {
	for !c.done && !s.t.Failed() && s.isDisturbed(time.Now(), anyCause) {
		time.Sleep(time.Second)
	}
	if c.done || s.t.Failed() {
		return
	}
	if err := s.operate(s.t.Context(), c); err != nil {
		s.t.Errorf("%s: `rotunda %s` has failed after the last fault: %v", clock(time.Now()), c.name, err)
	}
}

// drain drains a node, and starts it again after it has stopped.
func (s *story) drain(ctx context.Context, from, target *storyServer) error {
	defer time.Sleep(startMax)
	defer target.off.close()()
	exited := WhenDone(target.awaitExit)
	_, err := admin.Drain.Call(ctx, from.Node().Admin(), admin.DrainRequest{Node: target.ID, Deadline: drainLength.String(), Force: true})
	select {
	case <-exited: // an order may arrive although its response is lost
	case <-time.After(2 * drainLength):
		target.terminate(ctx)
		<-exited
	}
	return err
}

// remove removes a node, and then switches its machine off.
func (s *story) remove(ctx context.Context, from, target *storyServer) error {
	target.leave()
	err := from.Operate().Remove(ctx, drain.DefaultDeadline, target.ID)
	if err == nil {
		target.removed.Store(true)
		if target.Node().Running() { // it was unreachable, so it has not been drained, and this is a crash
			defer time.Sleep(startMax)
		}
		target.kill(false)
	}
	return err
}

// failedDuringRemoval reports whether a node was removed while it was unreachable, so that it could not hand over its recordings.
func (s *story) failedDuringRemoval(at *storyServer) bool {
	return at.removed.Load() && slices.ContainsFunc(s.faults, func(removal *fault) bool {
		return removal.name == "rotunda remove" && slices.ContainsFunc(s.faults, func(f *fault) bool {
			return f.cause&(unreachable|maintenance) == unreachable && slices.Contains(f.servers, at) && f.overlaps(removal.period)
		})
	})
}

// erasedPeriods returns the periods in which the only node that recorded the room was one that later failed during its removal.
func (s *story) erasedPeriods() (periods []period) {
	state, alone := room.New(s.room), false
	for _, e := range s.events(s.room) {
		if state.Apply(e); alone {
			periods[len(periods)-1].to = e.At
		}
		holders := slices.DeleteFunc(withRole(s.servers, false), func(at *storyServer) bool { return at.ID != state.Home && at.ID != state.Standby.Node })
		if alone = len(holders) == 1 && s.failedDuringRemoval(holders[0]); alone {
			periods = append(periods, period{e.At, e.At})
		}
	}
	return periods
}
