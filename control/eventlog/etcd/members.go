package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"rotunda/control/eventlog"
)

// Member describes a control node in the cluster.
type Member struct {
	Name    string // empty if the member was added but has not started yet
	Peer    string // https://host:port
	Learner bool   // still catching up; does not vote yet
}

// ErrUnknownMember means that the cluster has no control node with that name.
var ErrUnknownMember = errors.New("no such control node")

// promoteMax is the timeout for a learner's promotion request. The cluster rejects it until the learner has caught up.
const promoteMax = 2 * time.Second

// Members returns the control nodes, sorted by peer address. A member that has lost quorum returns its local view.
func (l *Log) Members(ctx context.Context) ([]Member, error) {
	var options []clientv3.OpOption
	if own := l.server(); own != nil && own.Server.Leader() == 0 {
		options = append(options, clientv3.WithSerializable())
	}
	resp, err := l.client().MemberList(ctx, options...)
	if err != nil {
		return nil, fmt.Errorf("control nodes: %w: %v", eventlog.ErrUnavailable, err)
	}
	var out []Member
	for _, m := range resp.Members {
		out = append(out, Member{Name: m.Name, Peer: cmp.Or(m.PeerURLs...), Learner: m.IsLearner})
	}
	slices.SortFunc(out, func(a, b Member) int { return cmp.Compare(a.Peer, b.Peer) })
	return out, nil
}

// ErrAlone means that the log is standalone and does not listen for other control nodes.
var ErrAlone = errors.New("one node keeps the log, and is open to no other control node: list both in log.control, with peer and client, " +
	"restart that node with it, then start the new one with an empty data folder, which joins by itself")

// AddMember adds a control node at peer, https://host:port, before it starts. A node that starts with an empty data
// directory adds itself. The new member does not count toward the quorum until it has caught up. Add one member at a
// time.
func (l *Log) AddMember(ctx context.Context, peer string) error {
	if u, err := url.Parse(peer); err != nil || u.Scheme != "https" || u.Port() == "" {
		return fmt.Errorf("control node at %q: want https://host:port", peer)
	}
	members, err := l.Members(ctx)
	if err != nil {
		return err
	}
	if len(members) == 1 && !strings.HasPrefix(members[0].Peer, "https://") {
		return ErrAlone
	}
	err = patiently(ctx, func() error { _, err := l.client().MemberAddAsLearner(ctx, []string{peer}); return err })
	if err != nil {
		return fmt.Errorf("control node at %s: %w", peer, err)
	}
	return nil
}

// patiently retries a membership change until etcd allows it. Members must have been connected for five seconds, so a
// change right after another is rejected at first.
func patiently(ctx context.Context, change func() error) error {
	ctx, cancel := context.WithTimeout(ctx, leaderMax)
	defer cancel()
	for {
		err := change()
		if err == nil || rpctypes.Error(err) != rpctypes.ErrUnhealthy {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(leaderPause):
		}
	}
}

// RemoveMember removes a control node, running or not, identified by its name or, if it has none yet, by its peer
// address. It also clears that node's alarms, because a corruption alarm makes every member reject appends. The node's
// data directory is unusable afterwards. The last member cannot be removed.
func (l *Log) RemoveMember(ctx context.Context, nameOrPeer string) error {
	resp, err := l.client().MemberList(ctx)
	if why := l.at.Load().why(); err != nil && l.server() != nil && why != "" {
		return fmt.Errorf("%w: %s, and a log without a majority changes nothing any more; it begins anew from a backup (docs/runbooks/RotundaLogUnavailable.md)",
			eventlog.ErrUnavailable, why)
	}
	if err != nil {
		return fmt.Errorf("control nodes: %w: %v", eventlog.ErrUnavailable, err)
	}
	for _, m := range resp.Members {
		if m.Name != nameOrPeer && !slices.Contains(m.PeerURLs, nameOrPeer) {
			continue
		}
		if len(resp.Members) == 1 {
			return fmt.Errorf("control node %s is the last one", nameOrPeer)
		}
		err := patiently(ctx, func() error { _, err := l.client().MemberRemove(ctx, m.ID); return err })
		if err != nil && !l.gone(ctx, m.ID) {
			return fmt.Errorf("control node %s: %w", nameOrPeer, err)
		}
		if err := soon(ctx, func(ctx context.Context) error { return l.disarm(ctx, m.ID) }); err != nil {
			return fmt.Errorf("control node %s is out of the cluster, and appends may be refused until the alarm about it is taken back: %w", nameOrPeer, err)
		}
		return nil
	}
	return fmt.Errorf("control node %s: %w", nameOrPeer, ErrUnknownMember)
}

const (
	// leaderMax is how long to wait for a new leader, in case the removed member was the leader.
	leaderMax = 20 * time.Second
	// leaderTry is the timeout for one attempt to reach the leader. leaderPause is the delay between attempts.
	leaderTry, leaderPause = 2 * time.Second, 100 * time.Millisecond
)

// soon retries f until it succeeds or leaderMax has passed, and returns its last error.
func soon(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, leaderMax)
	defer cancel()
	for {
		tctx, cancel := context.WithTimeout(ctx, leaderTry)
		err := f(tctx)
		cancel()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(leaderPause):
		}
	}
}

// gone reports whether a member has been removed. The response to a removal may be lost, and a retry would fail because
// the member no longer exists.
func (l *Log) gone(ctx context.Context, member uint64) (gone bool) {
	err := soon(ctx, func(ctx context.Context) error {
		resp, err := l.client().MemberList(ctx)
		if err == nil {
			gone = !slices.ContainsFunc(resp.Members, func(m *etcdserverpb.Member) bool { return m.ID == member })
		}
		return err
	})
	return err == nil && gone
}

// disarm clears the alarms of a removed member.
func (l *Log) disarm(ctx context.Context, member uint64) error {
	raised, err := l.client().AlarmList(ctx)
	if err != nil {
		return fmt.Errorf("alarms: %w", err)
	}
	for _, a := range raised.Alarms {
		if a.MemberID != member {
			continue
		}
		if _, err := l.client().AlarmDisarm(ctx, (*clientv3.AlarmMember)(a)); err != nil {
			return fmt.Errorf("alarms: %w", err)
		}
	}
	return nil
}

// settle performs the next step toward full membership: it updates this node's peer URL if that has changed, and
// promotes the node once it has caught up. It reports whether no steps remain.
func (l *Log) settle(s *session, peer string) (done bool) {
	etcd := s.server.Server
	ctx, cancel := context.WithTimeout(context.Background(), promoteMax)
	defer cancel()
	served := s.served() // read first, so that the member list is at least as recent
	own := etcd.Cluster().Member(etcd.MemberID())
	var err error
	switch {
	case own == nil: // not applied yet
	case !slices.Equal(own.PeerURLs, []string{peer}):
		own.PeerURLs = []string{peer}
		_, err = etcd.UpdateMember(ctx, *own)
	case own.IsLearner:
		if _, err = etcd.PromoteMember(ctx, uint64(etcd.MemberID())); err == nil {
			l.logger.Info("control log: this node has caught up and counts as a member")
		}
	default:
		// A joining etcd lists itself as a full member until it has applied the entry that added it as a learner.
		return served
	}
	if err != nil {
		l.logger.Debug("control log: not settled in yet", "error", err)
	}
	return false
}
