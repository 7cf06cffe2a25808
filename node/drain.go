package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/node/feature/recording"
)

const (
	// drainDefault and drainMax are how long a node that is emptied waits for its last sessions.
	drainDefault = time.Minute
	drainMax     = 24 * time.Hour
	// drainLook is how often it looks whether it is empty.
	drainLook = 100 * time.Millisecond
	// moveAgain is how often it asks those to move who have not: the node they were sent to may have refused them.
	moveAgain = 5 * time.Second
	// moveEach spreads the moves: a hundred a second, so that a thousand are over in ten and no neighbour is stormed.
	moveEach = 10 * time.Millisecond
	// handOverEvery is the pause between attempts to hand recordings over.
	handOverEvery = 300 * time.Millisecond
	// orderLife is how old an order may be that comes over the mesh: clocks differ, and an old one is not obeyed again.
	orderLife = 2 * time.Minute
	// orderMax bounds an order, in bytes.
	orderMax = 4 << 10
)

// errDrained ends Run: the node has been emptied, or has waited for long enough.
var errDrained = errors.New("drained")

// order is an operator's: empty the node and stop it, or stay.
type order struct {
	Node  rotunda.NodeID `json:"node"`
	Until time.Time      `json:"until"` // zero: stay
	Given time.Time      `json:"given"`
	Force bool           `json:"force,omitempty"` // stop even if recordings would have no other copy
}

// drain is whether and until when this node is being emptied.
type drain struct {
	orders chan order // capacity 1; the newest. Never closed

	mu    sync.Mutex // guards what follows
	until time.Time  // zero: it is not
	force bool
	// Recordings that exist only on this node: those in transit, and those that no other node can take.
	pending, stuck int
}

func (d *drain) take(o order) {
	select { // a newer order takes the place of one that nobody has looked at
	case <-d.orders:
	default:
	}
	select {
	case d.orders <- o:
	default: // somebody else was as new
	}
}

func (d *drain) set(o order) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.until, d.force = o.Until, o.Force
}

func (d *drain) setRecordings(pending, stuck int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pending, d.stuck = pending, stuck
}

// recordings returns how many recordings exist only on this node, how many of them the drain waits for, and whether it was forced.
func (d *drain) recordings() (sole, awaited int, force bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.force {
		return d.pending + d.stuck, d.pending, true
	}
	return d.pending + d.stuck, d.pending + d.stuck, false
}

// deadline is until when the node is being emptied; ok is false when it is not.
func (d *drain) deadline() (until time.Time, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.until, !d.until.IsZero()
}

// remaining is what keeps a node that is being emptied.
type remaining struct {
	Listeners int `json:"listeners"` // media sessions that take audio
	Speakers  int `json:"speakers"`  // media sessions that give audio
	Players   int `json:"players"`   // plain HTTP players
	Sockets   int `json:"sockets"`   // audio sockets
	Homes     int `json:"homes"`     // rooms that are mixed here
	Streams   int `json:"streams"`   // streams that other nodes pull from here

	Recordings int `json:"recordings"` // recordings that are not handed over yet
}

func (r remaining) sessions() int { return r.Listeners + r.Speakers + r.Players + r.Sockets }

func (r remaining) none() bool { return r == remaining{} }

func (n *Node) remaining() remaining {
	open := n.rooms.Load().Sessions()
	_, awaited, _ := n.drain.recordings()
	return remaining{
		Listeners: open.Listeners, Speakers: open.Speakers, Players: open.Players, Sockets: open.Sockets, Homes: n.rooms.Load().Homes(), Streams: n.mesh.Serving(), Recordings: awaited,
	}
}

// handOverRecordings copies this node's recordings to the bucket or to other nodes until ctx ends.
func (n *Node) handOverRecordings(ctx context.Context, h *recording.HandOver) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(handOverEvery):
			n.drain.setRecordings(h.Step(ctx, time.Now()))
		}
	}
}

// mayStop reports whether the node may stop although recordings may exist only on it.
func (n *Node) mayStop() bool {
	sole, _, force := n.drain.recordings()
	switch {
	case sole == 0:
	case force:
		n.logger.Warn("stopping with recordings that have no other copy; keep this node's data", "recordings", sole)
	default:
		n.logger.Error("refusing to stop: recordings have no other copy; drain again with a later deadline, or with --force", "recordings", sole)
	}
	return sole == 0 || force
}

// checkRecordings returns an error if a node holds recordings and there is neither a bucket nor another node to take them.
func (n *Node) checkRecordings(ctx context.Context, node rotunda.NodeID, members []rotunda.Member) error {
	store := n.recordings.Load()
	if store == nil || n.cfg.Recording.Store != "" || slices.ContainsFunc(members, func(m rotunda.Member) bool { return m.ID != node && m.State == rotunda.Alive }) {
		return nil
	}
	if held, _ := store.Inventory(ctx, node); len(held) > 0 { // after an error, the node itself refuses at its deadline
		return fmt.Errorf("node %s holds %d recordings and no other node can take them: add a node, set recording.store, or keep its data and use --force", node, len(held))
	}
	return nil
}

// obey empties the node when it is told to: no new sessions, those that are here are asked to move, and when nothing is
// left, or at the deadline, it returns errDrained.
func (n *Node) obey(ctx context.Context, door *api.API) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case o := <-n.drain.orders:
			if o.Until.IsZero() {
				continue
			}
			n.drain.set(o)
		}
		n.mesh.SetDraining(true)
		n.logger.Info("draining", "until", n.drain.until)
		if n.empty(ctx, door) {
			return errDrained
		}
		n.drain.set(order{})
		n.drain.setRecordings(0, 0)
		n.mesh.SetDraining(false)
		door.Stay()
		n.metrics.DrainRemaining.Set(0)
		if ctx.Err() == nil {
			n.logger.Info("drain canceled")
		}
	}
}

// empty waits until nothing is left or the time is over, and reports whether the node is to stop.
func (n *Node) empty(ctx context.Context, door *api.API) bool {
	mctx, stop := context.WithCancel(ctx)
	var moving sync.WaitGroup
	defer moving.Wait()
	defer stop()
	moving.Go(func() {
		for mctx.Err() == nil {
			until, _ := n.drain.deadline()
			var sockets sync.WaitGroup
			sockets.Go(func() { n.moveSockets(mctx, door, time.Until(until)/2) })
			door.Move(mctx, min(time.Duration(n.remaining().sessions())*moveEach, time.Until(until)/2))
			sockets.Wait()
			select {
			case <-mctx.Done():
			case <-time.After(moveAgain):
			}
		}
	})
	moving.Go(func() { n.rooms.Load().HandOver(mctx) })
	recorded := n.recordings.Load().HandOver(time.Now())
	first, cancel := context.WithTimeout(ctx, peerTimeout)
	n.drain.setRecordings(recorded.Step(first, time.Now())) // before the node can count as empty
	cancel()
	moving.Go(func() { n.handOverRecordings(mctx, recorded) })
	tick := time.NewTicker(drainLook)
	defer tick.Stop()
	for {
		left := n.remaining()
		until, _ := n.drain.deadline()
		n.metrics.DrainRemaining.Set(float64(left.sessions()))
		switch {
		case left.none():
			n.logger.Info("empty")
			return n.mayStop()
		case time.Now().After(until):
			if !n.mayStop() {
				return false
			}
			n.logger.Warn("drain deadline reached: closing the remaining sessions", "listeners", left.Listeners, "speakers", left.Speakers,
				"players", left.Players, "sockets", left.Sockets, "homes", left.Homes, "streams", left.Streams)
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case o := <-n.drain.orders:
			if o.Until.IsZero() {
				return false
			}
			n.drain.set(o)
		case <-tick.C:
		}
	}
}

// hearOrders obeys orders to drain that other nodes hand on from their operators. A node of the mesh is believed, as it is
// with decisions (ADR 7).
func (n *Node) hearOrders() {
	n.onFlood(floodDrain, func(sealed []byte) error {
		by, o, err := decodeFlood[order](n, floodDrain, sealed)
		age := time.Since(o.Given)
		switch {
		case err != nil:
			return err
		case o.Node != n.cfg.ID: // for another node
		case o.Given.Before(n.began): // to the process before this one, which has obeyed: the mesh repeats itself to newcomers
		case age > orderLife || age < -orderLife:
			n.logger.Warn("ignoring a drain order: it is too old, or the nodes' clocks differ", "by", by, "age", age)
		default:
			n.logger.Info("drain order received", "by", by, "until", o.Until)
			n.drain.take(o)
		}
		return nil
	})
}

// adminDrain adds the operator's verbs for draining to mux. POST {"node": "…", "deadline": "60s"} empties a node, this one or
// any other; with "force": true it stops even if recordings have no other copy. DELETE with the same body without a deadline takes it back; GET tells of this node.
func (n *Node) adminDrain(mux *http.ServeMux) {
	mux.HandleFunc("GET /v1/drain", func(w http.ResponseWriter, _ *http.Request) {
		until, draining := n.drain.deadline()
		select {
		case <-n.ready:
		default:
			answer(w, http.StatusServiceUnavailable, map[string]string{"error": "the node is starting"})
			return
		}
		answer(w, http.StatusOK, map[string]any{"draining": draining, "until": until, "remaining": n.remaining()})
	})
	mux.HandleFunc("POST /v1/drain", func(w http.ResponseWriter, q *http.Request) { n.giveOrder(w, q, true) })
	mux.HandleFunc("DELETE /v1/drain", func(w http.ResponseWriter, q *http.Request) { n.giveOrder(w, q, false) })
}

func (n *Node) giveOrder(w http.ResponseWriter, q *http.Request, leave bool) {
	var in struct {
		Node     rotunda.NodeID `json:"node"`
		Deadline string         `json:"deadline"`
		Force    bool           `json:"force"`
	}
	if err := json.NewDecoder(io.LimitReader(q.Body, orderMax)).Decode(&in); err != nil {
		fail(w, http.StatusBadRequest, err)
		return
	}
	d := api.Drain{Node: in.Node, Cancel: !leave, Deadline: drainDefault, Force: in.Force}
	if leave && in.Deadline != "" {
		var err error
		if d.Deadline, err = time.ParseDuration(in.Deadline); err != nil || d.Deadline < 0 || d.Deadline > drainMax {
			fail(w, http.StatusBadRequest, fmt.Errorf("deadline %q: must be a duration from 0s to %v", in.Deadline, drainMax))
			return
		}
	}
	switch o, err := n.orderDrain(q.Context(), d, func() { n.auditAdmin(q, d.Entry()) }); {
	case errors.Is(err, api.ErrUnknownNode):
		fail(w, http.StatusNotFound, err)
	case errors.Is(err, api.ErrNodeState):
		fail(w, http.StatusConflict, err)
	case err != nil:
		fail(w, http.StatusInternalServerError, err)
	default:
		answer(w, http.StatusAccepted, o)
	}
}

// orderDrain checks an order, calls accepted, and sends the order to its node, which may be this one.
func (n *Node) orderDrain(ctx context.Context, d api.Drain, accepted func()) (order, error) {
	members := n.Members()
	i := slices.IndexFunc(members, func(m rotunda.Member) bool { return m.ID == d.Node })
	switch {
	case i < 0:
		return order{}, nodeError{fmt.Errorf("no node %q in the mesh", d.Node), api.ErrUnknownNode}
	case d.Node != n.cfg.ID && !members[i].State.Up():
		return order{}, nodeError{fmt.Errorf("node %s is %s", d.Node, members[i].State), api.ErrNodeState}
	case !d.Cancel && !d.Force:
		if err := n.checkRecordings(ctx, d.Node, members); err != nil {
			return order{}, nodeError{err, api.ErrNodeState}
		}
	}
	accepted()
	o := order{Node: d.Node, Given: time.Now(), Force: d.Force}
	if !d.Cancel {
		o.Until = o.Given.Add(d.Deadline)
	}
	if d.Node == n.cfg.ID {
		n.drain.take(o)
		return o, nil
	}
	return o, n.flood(floodDrain, o)
}
