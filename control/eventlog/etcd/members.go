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

// Member is a control node, as the cluster knows it.
type Member struct {
	Name    string // empty: it has been added and has not started yet
	Peer    string // https://host:port
	Learner bool   // it takes the log over and does not count yet
}

// ErrUnknownMember: the cluster has no control node of that name.
var ErrUnknownMember = errors.New("no such control node")

// promoteMax bounds one answer to a node that asks to count as a member: the cluster says no until it has caught up.
const promoteMax = 2 * time.Second

// Members lists the control nodes by address, as a member knows them that has lost the majority of the others.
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

// ErrAlone: the node that keeps the log listens for no other control nodes.
var ErrAlone = errors.New("one node keeps the log, and is open to no other control node: list both in log.control, with peer and client, " +
	"restart that node with it, then start the new one with an empty data folder, which joins by itself")

// AddMember prepares the cluster for one more control node at peer, https://host:port, before it starts; one that starts with an empty folder
// asks for itself. It counts towards no majority until it has taken the log over. Add one at a time.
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

// patiently changes the cluster as soon as etcd allows it: its members have to have been connected for five seconds, so two changes in a row are
// refused at first.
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

// RemoveMember takes a control node out of the cluster, be it alive or dead, by its name or, where it has none yet, by its
// peer address, and the alarms about it with it: a copy that was found to differ has every member refuse appends until then. Its
// folder is of no use after that. It refuses to remove the last one.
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
	// leaderMax is how long the others may take to have a leader again: it may have been the leader that was removed.
	leaderMax = 20 * time.Second
	// leaderTry bounds one try to reach it, leaderPause is the time between two.
	leaderTry, leaderPause = 2 * time.Second, 100 * time.Millisecond
)

// soon tries f until it works, for leaderMax at most, and returns what it said last.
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

// gone reports whether a member is none any more: whoever asked for its removal may have got no answer, and asking again would be
// told that there is no such member.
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

// disarm takes back the alarms about a member that is gone.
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

// settle does one step of what is left to do until this node is a full member: it has the others know where it is reached, where that has
// changed, and counts as a member once it has caught up. done: nothing is left.
func (l *Log) settle(s *session, peer string) (done bool) {
	etcd := s.server.Server
	ctx, cancel := context.WithTimeout(context.Background(), promoteMax)
	defer cancel()
	served := s.served() // before the look at the members, which must be the newer one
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
