// Package operate runs the commands that change a whole mesh: settings, restarts, rotations and removals. It uses the admin port of one core node.
//
// A command keeps no state of its own. Each step is stored in the mesh's settings or is idempotent, so an interrupted command can be repeated on
// any core node. Commands that take nodes out of service run one at a time (lock.go).
package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/internal/wait"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/settings"
)

const (
	pollEvery = 250 * time.Millisecond
	// retryFor is how long a request is repeated while the node cannot serve it, as during an election.
	retryFor = 20 * time.Second
	// applyTimeout limits the wait for a node to apply a version. stepTimeout limits slower steps, such as a restart.
	applyTimeout, stepTimeout = 30 * time.Second, 3 * time.Minute
	// surveyTimeout lets an edge fetch a version for which no command has waited.
	surveyTimeout = 2 * time.Second
	concurrency   = 16
)

// Mesh is a mesh as one of its core nodes sees it.
type Mesh struct {
	Admin    admin.Client
	Progress io.Writer
	// AcceptLoss lets Remove retire a node that has the only copy of a recording, and lets a setting expire recordings or rooms.
	AcceptLoss bool
}

func (m Mesh) printf(format string, a ...any) { fmt.Fprintf(m.Progress, format+"\n", a...) }

// send sends one request.
func send[In, Out any](ctx context.Context, m Mesh, route admin.Route[In, Out], in In) (Out, error) {
	m.Admin.Timeout = stepTimeout
	return route.Call(ctx, m.Admin, in)
}

// call is like send, but retries while the node is unavailable.
func call[In, Out any](ctx context.Context, m Mesh, route admin.Route[In, Out], in In) (Out, error) {
	for end := time.Now().Add(retryFor); ; {
		out, err := send(ctx, m, route, in)
		if !admin.HasStatus(err, http.StatusServiceUnavailable) || time.Now().After(end) || !wait.Sleep(ctx, pollEvery) {
			return out, err
		}
	}
}

// poll calls pending until it returns "". Otherwise the result says what is still missing.
func poll(ctx context.Context, timeout time.Duration, pending func() string) error {
	for end := time.Now().Add(timeout); ; {
		switch what := pending(); {
		case what == "":
			return nil
		case time.Now().After(end):
			return errors.New(what)
		case !wait.Sleep(ctx, pollEvery):
			return ctx.Err()
		}
	}
}

// Stored returns the node's copy of the settings. It does not need the control log.
func (m Mesh) Stored(ctx context.Context) (settings.Overview, error) {
	return call(ctx, m, admin.Settings, admin.None{})
}

// Newest returns the settings in the control log.
func (m Mesh) Newest(ctx context.Context) (settings.Overview, error) {
	return m.do(ctx, settings.Command{})
}

func (m Mesh) do(ctx context.Context, c settings.Command) (settings.Overview, error) {
	return call(ctx, m, admin.ChangeSettings, c)
}

func (m Mesh) order(ctx context.Context, id rotunda.NodeID, o settings.Order) (settings.Status, error) {
	return send(ctx, m, admin.OrderNode.At(string(id)), o)
}

// Node is a node of the mesh, running or not.
type Node struct {
	rotunda.Member
	Fingerprint string          `json:"fingerprint,omitempty"` // of the key that the settings list for it
	Settings    settings.Status `json:"settings"`              // zero unless the node has been asked
}

// nodes returns the members and the listed nodes, the permanent core nodes first.
func (m Mesh) nodes(ctx context.Context, o settings.Overview) (all []Node, err error) {
	members, err := call(ctx, m, admin.Members, admin.None{})
	for _, member := range members {
		all = append(all, Node{Member: member})
	}
	for _, n := range o.Nodes {
		if find(all, n.ID) == nil {
			all = append(all, Node{ID: n.ID, Region: n.Region, Edge: n.Edge, State: rotunda.Left})
		}
		find(all, n.ID).Fingerprint = n.Fingerprint()
	}
	for _, removed := range o.Removed {
		if n := find(all, removed.ID); n != nil && n.Fingerprint == "" {
			n.State = rotunda.Left // the member list may not know that yet
		}
	}
	cores := slices.DeleteFunc(slices.Clone(all), func(n Node) bool { return !n.permanentCore() })
	return append(cores, slices.DeleteFunc(all, Node.permanentCore)...), err
}

func (n Node) permanentCore() bool { return !n.Edge && !n.Ephemeral }

func find(nodes []Node, id rotunda.NodeID) *Node {
	if i := slices.IndexFunc(nodes, func(n Node) bool { return n.ID == id }); i >= 0 {
		return &nodes[i]
	}
	return nil
}

// member returns a node's current entry in the member list. An unlisted node has left.
func (m Mesh) member(ctx context.Context, id rotunda.NodeID) (rotunda.Member, error) {
	all, err := m.nodes(ctx, settings.Overview{})
	return cmp.Or(find(all, id), &Node{ID: id, State: rotunda.Left}).Member, err
}

// forRunning calls f for the running nodes, concurrently.
func forRunning(nodes []Node, f func(*Node) error) error {
	var g errgroup.Group
	g.SetLimit(concurrency)
	errs := make([]error, len(nodes))
	for i := range nodes {
		if nodes[i].State.Up() {
			g.Go(func() error { errs[i] = f(&nodes[i]); return nil })
		}
	}
	return errors.Join(g.Wait(), errors.Join(errs...))
}

// Survey returns all nodes with their status.
func (m Mesh) Survey(ctx context.Context, o settings.Overview) ([]Node, error) {
	all, err := m.nodes(ctx, o)
	all = slices.DeleteFunc(all, func(n Node) bool { return n.State == rotunda.Left && n.Fingerprint == "" })
	return all, errors.Join(err, forRunning(all, func(n *Node) error {
		_ = poll(ctx, surveyTimeout, func() (pending string) { // the status shows a node that stays behind
			var err error
			if n.Settings, err = m.order(ctx, n.ID, settings.Order{Fetch: o.Time}); err != nil {
				n.Settings.Error = "no answer: " + err.Error()
			} else if n.Settings.Mode == settings.Versioned && n.Settings.Time.Before(o.Time) {
				return "behind"
			}
			return ""
		})
		return nil
	}))
}

// converge waits until the running nodes have applied a version. The others fetch it when they return. While the CA is compromised, only the
// listed nodes count.
func (m Mesh) converge(ctx context.Context, o settings.Overview) ([]Node, error) {
	all, err := m.nodes(ctx, o)
	if err != nil { // without the member list, every node would appear to be stopped
		return nil, fmt.Errorf("version %d is stored, but the command cannot check which nodes have applied it: %w", o.Version, err)
	}
	all = slices.DeleteFunc(all, func(n Node) bool { return n.Fingerprint == "" && (o.Rotation.Closed() || !n.State.Up()) })
	return all, forRunning(all, func(n *Node) error {
		return poll(ctx, applyTimeout, func() string {
			status, err := m.order(ctx, n.ID, settings.Order{Fetch: o.Time})
			follows := status.Mode != settings.Files && (status.Mode != settings.Older || n.Fingerprint != "" || o.Rotation != nil)
			if n.Settings = status; err == nil && (!follows || !status.Time.Before(o.Time)) {
				return ""
			}
			if member, err := m.member(ctx, n.ID); err == nil && !member.State.Up() {
				n.State = member.State
				return ""
			}
			if err != nil {
				status.Error = err.Error()
			}
			return fmt.Sprintf("%s has not applied version %d: %s", n.ID, o.Version, cmp.Or(status.Error, "see its log"))
		})
	})
}
