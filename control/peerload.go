package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/internal/peercall"
)

// Neighbours gives access to peers. A Control uses it to load rooms while the log is unavailable, and to forward crowd
// commands to a room's home. All fields are required.
type Neighbours struct {
	// Members returns the core nodes of the mesh. It must not block.
	Members func() []rotunda.Member
	// Call reaches the Control.Calls of another node.
	Call peercall.Transport
	// Announce passes a message to Control.ReceiveAnnouncement on the other core nodes. It must not block.
	Announce func(Announcement) error
}

const (
	// stateResponseMax limits a stateResponse, in bytes: the largest snapshot plus pending offline decisions.
	stateResponseMax = 3 << 20
	// peerLoadAttempts is the maximum number of peers that are asked for a room's state, and peerLoadTimeout is the
	// timeout for all attempts together. The next peer is asked when the previous one fails or has not answered within
	// nextPeerDelay.
	peerLoadAttempts = 8
	peerLoadTimeout  = 1500 * time.Millisecond
	nextPeerDelay    = 300 * time.Millisecond
)

var (
	errNoPeerState = errors.New("no peer returned the room")
	errNotLoaded   = errors.New("this node has not loaded the room from the log")
)

var stateCall = peercall.Method[stateRequest, stateResponse]{Protocol: peercall.RoomState, ResponseMax: stateResponseMax}

// Calls returns the handlers of the calls that other nodes make through Neighbours.Call.
func (c *Control) Calls() peercall.Table {
	return peercall.Join(stateCall.Serve(c.serveState), entriesCall.Serve(c.serveEntries), forwardCall.Serve(c.writer.commitForwarded))
}

// stateRequest asks a peer for a room's state.
type stateRequest struct {
	Room rotunda.RoomID `json:"room"`
}

// stateResponse holds a room's snapshot and its pending offline decisions, each sealed by the node that made it.
type stateResponse struct {
	Version int      `json:"v"`
	Seq     uint64   `json:"seq"`
	Hash    []byte   `json:"hash"`
	Data    []byte   `json:"data"`
	Facts   [][]byte `json:"facts,omitempty"`
}

// serveState returns a room's state if this node has loaded it from the log and understands all its events.
func (c *Control) serveState(_ context.Context, w stateRequest) (stateResponse, error) {
	fs := c.followers
	f := fs.loaded(w.Room)
	if f == nil {
		return stateResponse{}, errNotLoaded
	}
	f.mu.Lock()
	o := f.opened
	f.mu.Unlock()
	if o.state == nil || o.peer != "" || o.odd {
		return stateResponse{}, errNotLoaded
	}
	data, err := fs.c.pack(o.state)
	if err != nil {
		fs.cfg.Logger.Warn("failed to encode room state for a peer", "room", w.Room, "error", err)
		return stateResponse{}, err
	}
	l := stateResponse{Version: peercall.RoomState.Version, Seq: o.tail.At.Seq, Hash: o.tail.At.Hash[:], Data: data}
	bytes := len(data)
	for _, sealed := range fs.c.offline.sealed(w.Room) {
		bytes += len(sealed)
		if bytes > stateResponseMax/2 { // leave space for base64; the decisions that do not fit are rebroadcast anyway
			break
		}
		l.Facts = append(l.Facts, sealed)
	}
	return l, nil
}

// confirmPeerState checks that the log contains the position of a room state that was loaded from a peer, and then
// records that position as the room's checkpoint. It does nothing if the state came from the log. It returns ErrBroken
// if the log does not contain the position, or the error from reading the log.
func (fs *followers) confirmPeerState(ctx context.Context, f *follower) error {
	f.mu.Lock()
	lent, at := f.peer != "", f.tail.At
	f.mu.Unlock()
	if !lent {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, fs.c.Timeout(commandMax))
	defer cancel()
	_, end, err := fs.cfg.Log.Read(ctx, f.id, at, 1)
	switch {
	case errors.Is(err, eventlog.ErrPruned): // the position is valid but compacted
	case err != nil:
		return err
	case end.Seq < at.Seq:
		return fmt.Errorf("room %s: the log ends at %v, but a peer reported %v: %w", f.id, end, at, eventlog.ErrBroken)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.peer = ""
	fs.c.checkpoints.note(f.id, f.tail.At)
	return nil
}

// loadFromPeer loads a room's state from another node while the log is unavailable. The state may be stale, because the
// peer may not have been able to read the log since the outage began.
func (fs *followers) loadFromPeer(ctx context.Context, id rotunda.RoomID) (opened, error) {
	if fs.cfg.Neighbours == nil {
		return opened{}, errNoPeerState
	}
	ctx, cancel := context.WithTimeout(ctx, peerLoadTimeout)
	defer cancel()
	type reply struct {
		o   opened
		err error
	}
	lenders := fs.candidatePeers(id)
	replies := make(chan reply, len(lenders)) // buffered, so that no request blocks when it sends its reply
	next := time.NewTimer(0)
	defer next.Stop()
	failed := errNoPeerState
	for asked, answered := 0, 0; answered < len(lenders); {
		select {
		case <-ctx.Done():
			return opened{}, failed
		case <-next.C:
			if asked == len(lenders) {
				continue
			}
			lender := lenders[asked]
			asked++
			next.Reset(nextPeerDelay)
			go func() { // the goroutine exits at the latest when ctx ends
				answer, err := stateCall.Call(ctx, fs.cfg.Neighbours.Call, lender, stateRequest{id})
				var o opened
				if err == nil {
					o, err = fs.acceptPeerState(id, answer)
				}
				o.peer = lender
				replies <- reply{o, err}
			}()
		case r := <-replies:
			answered++
			if r.err == nil {
				return r.o, nil
			}
			if !errors.Is(r.err, peercall.ErrNoResult) {
				failed = fmt.Errorf("%w: %s: %w", errNoPeerState, r.o.peer, r.err)
			}
			next.Reset(0)
		}
	}
	return opened{}, failed
}

// candidatePeers returns the peers to try, in order: the room's home, its standby, this region's nodes, then the
// others.
func (fs *followers) candidatePeers(id rotunda.RoomID) []rotunda.NodeID {
	s, _ := fs.c.Directory.Room(id)
	rank := func(m rotunda.Member) int {
		switch {
		case m.ID == s.Home:
			return 0
		case m.ID == s.Standby:
			return 1
		case m.Region == fs.cfg.Region:
			return 2
		}
		return 3
	}
	var members []rotunda.Member
	for _, m := range fs.cfg.Neighbours.Members() {
		if m.ID != fs.cfg.Node && (m.State == rotunda.Alive || m.State == rotunda.Draining) {
			members = append(members, m)
		}
	}
	slices.SortStableFunc(members, func(a, b rotunda.Member) int { return cmp.Compare(rank(a), rank(b)) })
	var lenders []rotunda.NodeID
	for _, m := range members[:min(len(members), peerLoadAttempts)] {
		lenders = append(lenders, m.ID)
	}
	return lenders
}

// acceptPeerState validates a stateResponse: it must be for the requested room and no older than this node's
// checkpoint. Its offline decisions are passed to Control.ReceiveDecision.
func (fs *followers) acceptPeerState(id rotunda.RoomID, l stateResponse) (opened, error) {
	at := eventlog.Position{Seq: l.Seq}
	if l.Version != peercall.RoomState.Version || len(l.Hash) != len(at.Hash) || l.Seq == 0 || len(l.Data) > eventlog.SnapshotMax {
		return opened{}, errors.New("peer response has an invalid version, position or size")
	}
	copy(at.Hash[:], l.Hash)
	seen, _ := fs.c.checkpoints.position(id)
	if seen.Seq > at.Seq || seen.Seq == at.Seq && seen.Hash != at.Hash {
		return opened{}, fmt.Errorf("the peer's copy ends at %v, but this node has seen %v", at, seen)
	}
	state, err := fs.c.unpack(id, eventlog.NewSnapshot(id, at, l.Data))
	if err != nil {
		return opened{}, err
	}
	if state.ID != id || state.Seq != at.Seq {
		return opened{}, fmt.Errorf("the state belongs to room %s at %d", state.ID, state.Seq)
	}
	for _, sealed := range l.Facts {
		if err := fs.c.ReceiveDecision(sealed); err != nil {
			return opened{}, err
		}
	}
	return begin(state, at), nil
}
