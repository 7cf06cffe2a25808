package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"rotunda/control/eventlog"
)

var (
	// ErrLastVoter means that the member cannot be removed until another one has joined.
	ErrLastVoter = errors.New("it is the only control node")
	// ErrNoQuorum means that too few members respond to remove one.
	ErrNoQuorum = errors.New("the control log would have no quorum")
)

const (
	// releaseTimeout limits ReleaseVote, and removalTimeout one of its attempts. etcd delays a removal until the members have been
	// connected for five seconds.
	releaseTimeout, removalTimeout = time.Minute, 10 * time.Second
	// quorumChecks is how often ReleaseVote must find too few members before it refuses, because a member may be restarting.
	quorumChecks = 3
)

// Leads reports whether the embedded etcd is the cluster's leader.
func (l *Log) Leads() bool {
	own := l.server()
	return own != nil && own.Server.Leader() == own.Server.MemberID()
}

// ReleaseVote removes a member, running or not, which may be this node. A leader first hands over its leadership, and a running
// member continues as a client. ReleaseVote returns nil if there is no such member. It refuses with ErrLastVoter or ErrNoQuorum.
func (l *Log) ReleaseVote(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	for refusals := 0; ; {
		err := l.tryRelease(ctx, name)
		if errors.Is(err, ErrNoQuorum) {
			refusals++
		}
		if err == nil || errors.Is(err, ErrLastVoter) || refusals == quorumChecks || l.pause(ctx, monitorEvery) != nil {
			return err
		}
	}
}

func (l *Log) tryRelease(ctx context.Context, name string) error {
	err := l.confirmAbsent(ctx, name)
	if err == nil {
		return nil
	}
	members := l.Status(ctx, *l.config.Load())
	i := slices.IndexFunc(members, func(m MemberStatus) bool { return m.Name == name })
	switch {
	case ctx.Err() != nil, !slices.ContainsFunc(members, func(m MemberStatus) bool { return m.Answers }):
		return err
	case i < 0 && errors.Is(err, eventlog.ErrUnavailable):
		return nil // without a quorum, the members' own lists decide
	case i < 0:
		return err
	}
	successor, err := successorOf(members[i], members)
	if err != nil {
		return err
	}
	if members[i].Leader && members[i].Answers {
		err := l.callMember(ctx, members[i], leaderAttemptTimeout, func(ctx context.Context, at *Log) error {
			_, err := at.client().MoveLeader(ctx, successor.id)
			return err
		})
		if err != nil { // the others hold an election instead
			l.logger.Warn("control log: failed to transfer leadership", "to", successor.Name, "error", err)
		}
	}
	err = l.callMember(ctx, successor, removalTimeout, func(ctx context.Context, at *Log) error { return at.RemoveMember(ctx, name) })
	if err != nil {
		return err
	}
	return l.confirmAbsent(ctx, name)
}

// confirmAbsent returns nil if the cluster has no member with the name.
func (l *Log) confirmAbsent(ctx context.Context, name string) error {
	resp, err := l.listMembers(ctx)
	if err == nil && slices.ContainsFunc(resp.Members, func(m *etcdserverpb.Member) bool { return m.Name == name }) {
		return fmt.Errorf("%s is still a control node", name)
	}
	return err
}

// successorOf returns the voter that should lead after the removal of one of the members, or why that member must stay.
func successorOf(removed MemberStatus, members []MemberStatus) (MemberStatus, error) {
	var live []MemberStatus
	var down []string
	for _, m := range members {
		switch {
		case m.Learner, m.Name == removed.Name:
		case m.Answers:
			live = append(live, m)
		default:
			down = append(down, m.Name)
		}
	}
	if len(live)+len(down) == 0 {
		return MemberStatus{}, ErrLastVoter
	}
	advice := "start or remove those nodes first"
	if !removed.Answers && !removed.Learner { // the removal itself needs a majority of the current voters
		down = append(down, removed.Name)
	}
	if !removed.Answers || len(live) < len(down) {
		advice = "start those nodes, or restore a backup (docs/runbooks/RotundaLogUnavailable.md)"
	}
	if len(live) <= len(down) {
		return MemberStatus{}, fmt.Errorf("%w (not responding: %s): %s", ErrNoQuorum, strings.Join(down, ", "), advice)
	}
	return live[max(0, slices.IndexFunc(live, func(m MemberStatus) bool { return m.Leader }))], nil
}

// callMember calls f with a Log whose requests all go to one member.
func (l *Log) callMember(ctx context.Context, m MemberStatus, timeout time.Duration, f func(context.Context, *Log) error) error {
	ctx, cancel := context.WithTimeout(ctx, l.Timeout(timeout))
	defer cancel()
	if own := l.server(); own != nil && uint64(own.Server.MemberID()) == m.id {
		return f(ctx, l)
	}
	at, err := openRemote(Config{Endpoints: []string{m.endpoint}, TLS: l.config.Load().TLS, Logger: l.logger})
	if err != nil {
		return err
	}
	defer at.Close()
	return f(ctx, at)
}
