package control

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"rotunda"
	"rotunda/control/directory"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// An edge reads rooms like any node, but cannot append. It sends each command to a core node, which decides it again with the
// user's token. If no core node is reachable, the edge enforces a restricting command itself, and sends it later.

// UpstreamCommand is a command that an edge sends to a core node.
type UpstreamCommand struct {
	Room    rotunda.RoomID  `json:"room"`
	Name    string          `json:"name"`
	Command json.RawMessage `json:"command"`
	Token   string          `json:"token,omitempty"` // of the user; empty if the edge itself is the actor
}

// upstreamCommands has a decoder for each command that an edge may send.
var upstreamCommands = room.RestrictionDecoders()

func allowUpstream[C room.Command]() {
	var zero C
	upstreamCommands[zero.Name()] = room.DecodeCommand[C]
}

func init() {
	for _, allow := range []func(){
		allowUpstream[room.Publish], allowUpstream[room.Unpublish], allowUpstream[room.Unmute], allowUpstream[room.Claim],
		allowUpstream[room.Present], allowUpstream[room.Absent], allowUpstream[room.SetBot], allowUpstream[room.Restart],
		allowUpstream[room.StandBy], allowUpstream[room.HandOver], allowUpstream[room.Speaking], allowUpstream[room.Lost],
		allowUpstream[room.Withdraw], allowUpstream[room.Decline], allowUpstream[room.Tick], allowUpstream[room.ReportRun],
		allowUpstream[room.TakeHome],
	} {
		allow()
	}
}

// Decode returns the command. The error wraps room.ErrForbidden if edges may not send it, or room.ErrInvalid.
func (u UpstreamCommand) Decode() (room.Command, error) {
	decode := upstreamCommands[u.Name]
	if decode == nil {
		return nil, fmt.Errorf("an edge cannot send the command %.40q: %w", u.Name, room.ErrForbidden)
	}
	cmd, err := decode(u.Command)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %v", u.Name, room.ErrInvalid, err)
	}
	return cmd, nil
}

func upstreamCommand(id rotunda.RoomID, a room.Actor, cmd room.Command) (UpstreamCommand, error) {
	b, err := json.Marshal(cmd)
	return UpstreamCommand{Room: id, Name: cmd.Name(), Command: b, Token: a.Token}, err
}

func (c *Control) onEdge() bool { return c.cfg.Upstream != nil }

// submitUpstream executes a command at a core node, and returns a state that includes its events.
func (wr *writer) submitUpstream(ctx context.Context, f *follower, a room.Actor, cmd room.Command) (*room.State, error) {
	u, err := upstreamCommand(f.id, a, cmd)
	if err != nil {
		return nil, err
	}
	seq, err := wr.cfg.Upstream(ctx, u)
	if err != nil {
		return nil, err
	}
	s := f.waitForSeq(ctx, seq)
	if s.Seq < seq {
		return nil, fmt.Errorf("room %s: %w", f.id, ErrUnknownOutcome)
	}
	return wr.c.offline.over(f.id, s), nil
}

// sendPending sends this edge's offline decisions about a room to a core node. It drops each decision that has been decided
// there, even if it was refused, and those of other nodes that are in the log.
func (o *overlays) sendPending(ctx context.Context, f *follower) error {
	var done []OfflineDecision
	for _, d := range o.of(f.id) {
		if d.Proof == nil {
			continue
		}
		_, err := o.c.cfg.Upstream(ctx, *d.Proof)
		if errors.Is(err, ErrUnavailable) || errors.Is(err, ErrUnknownOutcome) {
			return err
		}
		if done = append(done, d); err != nil {
			o.c.cfg.Logger.Warn("a core node refused a decision that this edge had enforced", "room", f.id, "command", d.Proof.Name, "error", err)
		}
	}
	if err := o.c.followers.refresh(ctx, f); err != nil {
		return err
	}
	s, _ := f.current()
	o.drop(f.id, append(done, slices.DeleteFunc(slices.Clone(o.of(f.id)), func(d OfflineDecision) bool { return !d.adopted(s) })...), s.Seq)
	return nil
}

// offlineProof returns what a core node needs to repeat an offline decision of this edge, or nil on a core node. Other nodes do
// not accept an edge's decisions, so it returns ErrUnavailable unless the affected audio passes through this edge.
func (c *Control) offlineProof(s *room.State, a room.Actor, cmd room.Command) (proof *UpstreamCommand, err error) {
	if !c.onEdge() {
		return proof, err
	}
	mute, ok := cmd.(room.Mute)
	p, _ := s.Participant(cmp.Or(mute.User, a.User))
	if speaksHere := ok && p.Live && p.Node == c.cfg.Node; !speaksHere && s.Home != c.cfg.Node {
		return nil, fmt.Errorf("room %s: %w: this edge cannot reach a core node", s.ID, ErrUnavailable)
	}
	u, err := upstreamCommand(s.ID, a, cmd)
	return &u, err
}

// EdgeView identifies the version of a room's summary that an edge has received.
type EdgeView struct {
	seq  uint64
	bans *directory.HostBans
}

// HeadForEdge returns a room's entry in the directory if it may have changed since seen, and updates seen. The summary lists the
// host's bans from all of their rooms, because an edge does not have the rooms that hold them.
func (c *Control) HeadForEdge(id rotunda.RoomID, seen *EdgeView) (head eventlog.Head, changed bool) {
	s, listed := c.Directory.Room(id)
	now := EdgeView{s.Seq, c.Directory.Bans()}
	if !listed || now == *seen {
		return head, false
	}
	s.Barred = nil
	owner := cmp.Or(s.Show, s.Owner, s.Host)
	for _, u := range slices.Sorted(maps.Keys((*now.bans)[owner])) {
		s.Barred = append(s.Barred, room.Bar{Host: owner, User: u})
	}
	summary, err := c.sealSummary(s)
	if err != nil {
		return head, false
	}
	*seen = now
	return eventlog.Head{Room: id, Position: eventlog.Position{Seq: s.Seq}, Summary: summary}, true
}

// DecisionsForEdge returns the signed offline decisions about a room whose IDs are not in seen, and updates seen.
func (c *Control) DecisionsForEdge(id rotunda.RoomID, seen *[]string) [][]byte {
	var pending []string
	for _, d := range c.offline.of(id) {
		pending = append(pending, d.ID)
	}
	known := *seen
	if *seen = pending; !slices.ContainsFunc(pending, func(id string) bool { return !slices.Contains(known, id) }) {
		return nil
	}
	return c.offline.sealed(id)
}

// RoomKey returns the key of a loaded room that is restricted to regions, or nil.
func (c *Control) RoomKey(id rotunda.RoomID) []byte {
	c.locks.mu.Lock()
	defer c.locks.mu.Unlock()
	if l := c.locks.inside[id]; l != nil {
		return l.Key()
	}
	return nil
}
