package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/settings"
)

const twoVoters = "Two core nodes remain, and the control log needs both. Invite a third, or remove one more."

// lossCheckTimeout limits how long the search for lost data delays the exclusion of a compromised node.
const lossCheckTimeout = 5 * time.Second

// Remove retires nodes, running or not. It checks all of them before it changes anything. deadline limits each drain.
func (m Mesh) Remove(ctx context.Context, deadline time.Duration, ids ...rotunda.NodeID) error {
	return m.Exclusive(ctx, "remove "+strings.Trim(fmt.Sprint(ids), "[]"), false, func(ctx context.Context) error {
		o, nodes, err := m.current(ctx)
		if err != nil {
			return err
		}
		targets, err := removable(nodes, o, ids)
		if err != nil {
			return err
		}
		losses, err := m.announceLosses(ctx, o, nodes, targets, true)
		switch {
		case m.AcceptLoss && err != nil:
			m.printf("warning: %v", err)
		case err != nil:
			return fmt.Errorf("%w; nothing has changed, and --yes skips the check", err)
		case !m.AcceptLoss && slices.ContainsFunc(targets, func(n Node) bool { return losses[n.ID].recordings }):
			return errors.New("nothing has changed: run the node together with another core node that may store its recordings, or add --yes to lose them")
		}
		for _, n := range targets {
			if err := m.remove(ctx, n.ID, deadline, losses[n.ID]); err != nil {
				return err
			}
		}
		return nil
	})
}

// current returns the newest settings and the nodes.
func (m Mesh) current(ctx context.Context) (settings.Overview, []Node, error) {
	o, err := m.Newest(ctx)
	if admin.HasStatus(err, http.StatusConflict) { // the mesh has no versioned settings
		o, err = m.Stored(ctx)
	}
	if err != nil {
		return o, nil, err
	}
	nodes, err := m.nodes(ctx, o)
	return o, nodes, err
}

// removable returns the nodes with the IDs in the order of their removal, or why they must stay.
func removable(nodes []Node, o settings.Overview, ids []rotunda.NodeID) (targets []Node, err error) {
	if slices.Contains(ids, o.Self.ID) { // this node is last, because its removal closes the admin port
		ids = append(slices.DeleteFunc(slices.Clone(ids), func(id rotunda.NodeID) bool { return id == o.Self.ID }), o.Self.ID)
	}
	stays := slices.ContainsFunc(nodes, func(n Node) bool { return !slices.Contains(ids, n.ID) && n.permanentCore() && n.State == rotunda.Alive })
	var cores []rotunda.NodeID
	for _, id := range slices.Backward(ids) {
		n, err := target(nodes, o, id)
		if err != nil {
			return nil, err
		}
		if targets = slices.Insert(targets, 0, n); n.permanentCore() && !slices.Contains(cores, id) {
			cores = append(cores, id)
		}
	}
	switch {
	case stays || len(cores) == 0:
		return targets, nil
	case len(cores) == 1:
		return nil, fmt.Errorf("%s is the last running core node: invite another one first", cores[0])
	}
	return nil, errors.New("this would remove every running core node: keep one, or invite another one first")
}

// removed reports whether an earlier command has removed the node.
func (n Node) removed(o settings.Overview) bool {
	return n.Fingerprint == "" && slices.ContainsFunc(o.Removed, func(r settings.Node) bool { return r.ID == n.ID })
}

func (m Mesh) remove(ctx context.Context, id rotunda.NodeID, deadline time.Duration, lost loss) error {
	o, nodes, err := m.current(ctx)
	if err != nil {
		return err
	}
	targets, err := removable(nodes, o, []rotunda.NodeID{id}) // a node may have failed since the first check
	if err != nil {
		return err
	}
	n, drained := targets[0], false
	if err = m.release(ctx, n, false); err == nil && n.State == rotunda.Dead { // a partition may just have healed
		var member rotunda.Member
		member, err = m.member(ctx, id)
		n.State = member.State
	}
	if err == nil && n.State.Up() {
		drained = n.State == rotunda.Alive // otherwise the drain is not this command's
		err = m.drain(ctx, n, id == o.Self.ID, deadline)
	} else if err == nil && !n.Edge && !lost.recordings {
		m.printf("%s is not running. The other nodes replace its copies of recordings; `rotunda recordings list` shows them.", id)
	}
	if err == nil && id != o.Self.ID {
		err = m.forget(ctx, n)
	}
	if err != nil {
		m.cancelRemoval(ctx, n, drained)
		return err
	}
	m.printf("Removed %s. Disable its service, and erase its disk, which still has keys of the mesh.", id)
	if lost.backups {
		m.printf("Copy the backups before you erase the disk.")
	}
	if lost.audio {
		m.printf("The mesh has lost any recorded audio that only %s had.", id)
	}
	if left := slices.DeleteFunc(nodes, func(o Node) bool { return o.ID == id || !o.permanentCore() || !o.State.Up() }); n.Control && len(left) == 2 {
		m.printf(twoVoters)
	}
	if o.Version == 0 && n.permanentCore() {
		m.printf("Delete it from log.control and gossip.seeds wherever you have listed it.")
	}
	return nil
}

// cancelRemoval ends a node's drain if this command has ordered it, and lets the node vote again.
// If that fails, the core nodes do the latter themselves.
func (m Mesh) cancelRemoval(ctx context.Context, n Node, drained bool) {
	if errors.Is(context.Cause(ctx), errLockLost) { // the other command may be removing the same node
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	if drained {
		_, _ = send(ctx, m, admin.CancelDrain, admin.DrainRequest{Node: n.ID}) // it may have stopped
	}
	if n.permanentCore() && n.Fingerprint != "" {
		if _, err := m.do(ctx, settings.Command{Stay: n.ID}); err != nil {
			m.printf("warning: cannot cancel the removal of %s yet: %v", n.ID, err)
		}
	} else if n.Control {
		m.printf("warning: %s may have lost its vote; see `rotunda log members`.", n.ID)
	}
}

// target finds a node, which may already have been removed.
func target(nodes []Node, o settings.Overview, id rotunda.NodeID) (Node, error) {
	n := find(nodes, id)
	for _, listed := range slices.Backward(slices.Concat(o.Removed, o.Nodes)) {
		if listed.ID == id {
			n = cmp.Or(n, &Node{ID: id, Region: listed.Region, State: rotunda.Left})
			n.Edge = listed.Edge // the thief of a core node can show an edge's certificate
			break
		}
	}
	if n == nil {
		return Node{}, fmt.Errorf("the mesh has no node %q; `rotunda members` lists the nodes", id)
	}
	return *n, nil
}

// release removes a core node from the log's voters. Unless it is urgent, it first waits until all nodes know the remaining core nodes.
func (m Mesh) release(ctx context.Context, n Node, urgent bool) error {
	if !n.permanentCore() {
		return nil
	}
	if n.Fingerprint != "" {
		o, err := m.do(ctx, settings.Command{Leave: n.ID})
		if err != nil {
			return err
		}
		if !urgent {
			if _, err := m.converge(ctx, o); err != nil { // a broken node must not prevent its own removal
				m.printf("warning: %v", err)
			}
		}
	}
	m.printf("Taking %s out of the control log.", n.ID)
	_, err := call(ctx, m, admin.ReleaseVote.At(string(n.ID)), admin.None{})
	return err
}

// drain moves a node's clients and recordings away, and waits until it has stopped.
func (m Mesh) drain(ctx context.Context, n Node, self bool, deadline time.Duration) error {
	id := n.ID
	unconfirmed := self && n.Fingerprint != "" // this node completes its own removal, just before it stops
	m.printf("Moving the clients and recordings of %s to other nodes.", id)
	request := admin.DrainRequest{Node: id, Deadline: deadline.String(), Force: m.AcceptLoss, Remove: true}
	if _, err := call(ctx, m, admin.Drain, request); err != nil {
		if member, failure := m.member(ctx, id); failure != nil || member.State.Up() {
			return err
		}
	}
	var member rotunda.Member
	var began, canceled bool
	err := poll(ctx, deadline+applyTimeout, func() string {
		if unconfirmed {
			o, err := m.Stored(ctx)
			unconfirmed = err != nil || slices.ContainsFunc(o.Nodes, func(listed settings.Node) bool { return listed.ID == id })
		}
		var err error
		if member, err = m.member(ctx, id); err != nil && (!self || ctx.Err() != nil) {
			return err.Error()
		}
		began = began || member.State == rotunda.Draining
		if canceled = began && member.State == rotunda.Alive; member.State.Up() && !canceled {
			return fmt.Sprintf("%s has not stopped; see its log", id)
		}
		return ""
	})
	if canceled {
		return fmt.Errorf("%s stays in the mesh, because its drain was undone or it has recordings without another copy: "+
			"see `rotunda recordings list`, and try a longer --deadline", id)
	}
	if err == nil && unconfirmed {
		return fmt.Errorf("%s has stopped before it confirmed its removal: keep its disk, and repeat this command on another core node", id)
	}
	if err == nil && member.State == rotunda.Dead {
		m.printf("warning: %s failed before its drain ended. Keep its disk until `rotunda recordings list` shows all recordings.", id)
	}
	return err
}

func (m Mesh) forget(ctx context.Context, n Node) error {
	if n.Fingerprint != "" {
		if _, err := m.do(ctx, settings.Command{Remove: n.ID}); err != nil {
			return err
		}
	}
	_, err := call(ctx, m, admin.ForgetNode.At(string(n.ID)), admin.None{})
	if admin.HasStatus(err, http.StatusNotFound) || admin.HasStatus(err, http.StatusConflict) { // the node is not listed as missing
		return nil
	}
	return err
}

// Exclude shuts compromised nodes out, and replaces the keys that they held. confirm receives the nodes that will get the new keys.
func (m Mesh) Exclude(ctx context.Context, ids []rotunda.NodeID, confirm func([]settings.Node) error) error {
	o, err := m.Newest(ctx)
	if err != nil {
		return err
	}
	if slices.Contains(ids, o.Self.ID) {
		return fmt.Errorf("run this command on another core node than %s", o.Self.ID)
	}
	nodes, err := m.nodes(ctx, o)
	c := settings.Command{Trust: slices.DeleteFunc(slices.Clone(o.Nodes), func(n settings.Node) bool { return slices.Contains(ids, n.ID) })}
	var targets []Node
	for _, id := range ids {
		n, unknown := target(nodes, o, id)
		targets, c.Exclude, err = append(targets, n), append(c.Exclude, settings.Node{ID: id, Region: n.Region, Edge: n.Edge}), errors.Join(err, unknown)
	}
	if err != nil {
		return err
	}
	check, cancel := context.WithTimeout(ctx, lossCheckTimeout)
	defer cancel()
	if _, err := m.announceLosses(check, o, nodes, targets, false); err != nil {
		m.printf("warning: %v", err)
	}
	if err := confirm(c.Trust); err != nil {
		return err
	}
	return m.Exclusive(ctx, "remove --compromised", true, func(ctx context.Context) error { return m.exclude(ctx, ids, targets, c) })
}

func (m Mesh) exclude(ctx context.Context, ids []rotunda.NodeID, targets []Node, c settings.Command) (err error) {
	var o settings.Overview
	for _, n := range targets {
		if err == nil { // first, because the log may need its vote for this change
			err = m.release(ctx, n, true)
		}
	}
	if err == nil {
		o, err = m.do(ctx, c)
	}
	if err != nil {
		return err
	}
	m.printf("Shut out %s. Replacing the keys.", strings.Trim(fmt.Sprint(ids), "[]"))
	if err := m.finishRotation(ctx, o); err != nil {
		return err
	}
	if slices.ContainsFunc(targets, func(n Node) bool { return n.Control }) && len(slices.DeleteFunc(c.Trust, func(n settings.Node) bool { return n.Edge })) == 2 {
		m.printf(twoVoters)
	}
	m.printAdvice(o, slices.ContainsFunc(targets, func(n Node) bool { return !n.Edge }))
	return nil
}

// printAdvice lists what a compromised node had that the mesh cannot replace.
func (m Mesh) printAdvice(o settings.Overview, core bool) {
	values := o.Values
	m.printf("\nThe rest is up to you (docs/operate/key-rotation.md):")
	m.printf("- Delete the node's DNS records, revoke its HTTPS certificate, and change any secret in its own configuration.")
	if !core {
		values = values.ForEdge(true)
	}
	for _, f := range values.Files() {
		if f.Secret {
			m.printf("- Change the secret in %s at its provider, and set it with `rotunda config`.", f.Key)
		}
	}
	for _, key := range values.Keys() {
		if passwordInURL.MatchString(values[key]) {
			m.printf("- Change the password in the URL of %s.", key)
		}
	}
	if hosts := values["acme.hosts"]; hosts != "" {
		m.printf("- Revoke the current certificate of %s once the nodes have replaced it, in a few minutes.", hosts)
	}
	for _, c := range o.History {
		for _, f := range c.Before.Files() {
			if core && f.Secret {
				m.printf("- Revoke the former secret in %s, which the node kept for undoing version %d.", f.Key, c.Version)
			}
		}
	}
	if core {
		m.printf("- Look for changes that are not yours in `rotunda config get`, `rotunda log members` and `rotunda audit`.")
		m.printf("This cannot undo what the thief has read or changed: the control log, recordings, existing restricted rooms and the key for push notifications.")
	}
}

var passwordInURL = regexp.MustCompile(`://[^/\s"]*@`)
