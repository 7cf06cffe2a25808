package audience

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
)

const (
	// announceTimeout limits the wait for the log to list a bot that asks for separate voices.
	announceTimeout = 3 * time.Second
	// reannounceTimeout replaces announceTimeout if the log already lists the bot, which is then admitted in any case.
	reannounceTimeout = 500 * time.Millisecond
	// lateWriteMax is the longest time until a write with an unknown outcome appears in the room's state.
	lateWriteMax = 30 * time.Second
)

// botSession is one connection of a bot to this node.
type botSession struct {
	user   rotunda.UserID
	name   string
	access room.BotAccess
}

// localBots tracks the bots that are connected to a room on this node. The room's log lists the bots of all nodes, and
// each node keeps its own entries up to date. The presence aggregate is unsuitable, because it drops what does not fit.
type localBots struct {
	writing atomic.Bool // syncBots is writing to the log

	mu       sync.Mutex // guards what follows
	sessions map[*botSession]struct{}
	compared *room.State // the state that last matched sessions; nil after a change to sessions
	release  func()      // drops the reference that keeps the server running until the log is up to date; may be nil
	written  uint64      // the room's sequence number after the last successful write
	failedAt time.Time   // when a write last had an unknown outcome
}

// ConnectSocket lists a user who opens an audio socket as a bot, until disconnect is called. Call it after the user has
// been admitted and before the socket receives audio. The caller holds the room, which is loaded.
//
// With separateVoices, it returns only once the log lists the bot, so that no bot receives separate voices unannounced.
// It then fails while the log is unavailable, unless the bot is listed already. The error wraps room.ErrFull if the room
// has too many bots.
func (a *Room) ConnectSocket(ctx context.Context, user rotunda.UserID, name string, separateVoices bool) (disconnect func(), err error) {
	state := a.state.Load()
	cmd := room.SetBot{User: user, Called: name, Node: a.cfg.Node, Access: room.BotConnected}
	if separateVoices {
		cmd.Access = room.BotVoices
	}
	if _, err := state.Decide(a.cfg.Mesh.Now(), room.Actor{System: true}, cmd); err != nil {
		return nil, err
	}
	disconnect = a.addBot(user, name, cmd.Access)
	if !separateVoices {
		return disconnect, nil
	}
	bot, _ := state.Bot(user)
	timeout := announceTimeout
	if bot.SeparateVoices() {
		timeout = reannounceTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := a.writeBot(ctx, cmd); err != nil && (!bot.SeparateVoices() || errors.Is(err, room.ErrConflict)) {
		disconnect()
		return nil, fmt.Errorf("cannot notify the room that a bot receives separate voices: %w", err)
	}
	return disconnect, nil
}

// AddIfBot calls addBot for a listener or follower if their token has the claim "bot".
func (a *Room) AddIfBot(bot bool, user rotunda.UserID, name string) (remove func()) {
	if !bot {
		return func() {}
	}
	return a.addBot(user, name, room.BotConnected)
}

// addBot registers a bot's connection until remove is called. The next syncBots writes it to the log. The caller holds
// the room.
func (a *Room) addBot(user rotunda.UserID, name string, access room.BotAccess) (remove func()) {
	b, s := &a.bots, &botSession{user, name, access}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.sessions == nil {
		b.sessions = map[*botSession]struct{}{}
	}
	if b.release == nil {
		b.release = a.server.Retain()
	}
	b.sessions[s], b.compared = struct{}{}, nil
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.sessions, s)
		b.compared = nil
	}
}

// writeBot writes one command to the log.
func (a *Room) writeBot(ctx context.Context, cmd room.SetBot) error {
	state, err := a.cfg.Control.Do(ctx, a.id, room.Actor{System: true}, cmd)
	b := &a.bots
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case err == nil:
		b.written = max(b.written, state.Seq)
	case errors.Is(err, control.ErrUnknownOutcome) || ctx.Err() != nil:
		b.failedAt = time.Now()
	}
	return err
}

// syncBots brings this node's entries in the log's list of bots up to date, in the background. This also restores entries
// that another node removed because it took this node for dead.
func (a *Room) syncBots(now time.Time) {
	b := &a.bots
	if b.writing.Load() || !a.cfg.Control.Available() {
		return
	}
	cmds := b.commands(now, a.state.Load(), a.cfg.Node)
	if len(cmds) == 0 {
		return
	}
	a.start(&b.writing, func(ctx context.Context) {
		for _, cmd := range cmds {
			if err := a.writeBot(ctx, cmd); err != nil { // the next call tries again
				a.cfg.Logger.Debug("cannot write a bot's connection to the log", "room", a.id, "user", cmd.User, "error", err)
				return
			}
		}
	})
}

// commands returns the commands that make state list exactly the bots of this node. It releases the room once neither
// has any.
func (b *localBots) commands(now time.Time, state *room.State, node rotunda.NodeID) (cmds []room.SetBot) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if state.Seq < b.written {
		return nil
	}
	if state != b.compared {
		if cmds = b.diff(now, state, node); len(cmds) > 0 {
			return cmds
		}
		b.compared = state
	}
	if len(b.sessions) == 0 && b.release != nil && now.Sub(b.failedAt) > lateWriteMax {
		b.release()
		b.release = nil
	}
	return nil
}

// diff compares the sessions with state. It leaves out commands that the log would refuse. The caller holds b.mu.
func (b *localBots) diff(now time.Time, state *room.State, node rotunda.NodeID) (cmds []room.SetBot) {
	want := map[rotunda.UserID]room.SetBot{}
	for _, u := range state.BotsAt(node) {
		want[u] = room.SetBot{User: u, Node: node, Access: room.BotDisconnected}
	}
	for s := range b.sessions {
		if want[s.user].Access != room.BotVoices {
			want[s.user] = room.SetBot{User: s.user, Called: s.name, Node: node, Access: s.access}
		}
	}
	for _, cmd := range want {
		if events, _ := state.Decide(now, room.Actor{System: true}, cmd); len(events) > 0 {
			cmds = append(cmds, cmd)
		}
	}
	return cmds
}
