package etcd

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// A growing log changes its role while it is open. A sole member listens for peers, and a client becomes a member when Reconfigure
// lists it in Peers and Config.MayJoin agrees.

const (
	// rejoinAfter is the delay before a removed member may join again. It gives spare nodes priority.
	rejoinAfter = 10 * time.Second
	// unwantedChecks is the number of the monitor's checks after which a learner that is no longer needed withdraws.
	unwantedChecks = 10
	// catchUpTimeout replaces readyTimeout for a joining node, which keeps using its client while it copies the log.
	catchUpTimeout = 20 * time.Second
	// learnerTimeout is how long a learner has to open its peer port.
	learnerTimeout = 30 * time.Second
)

// errNoPlace means that Config.MayJoin has refused.
var errNoPlace = errors.New("the control log has no place for this node")

func (c Config) grows() bool { return c.MayJoin != nil }

// listensForPeers reports whether the embedded etcd opens its peer port.
func (c Config) listensForPeers() bool { return len(c.Peers) > 1 || c.grows() }

// Reconfigure replaces Peers, Clients and Endpoints by those of cfg. It requires Config.MayJoin. The change takes effect in the background.
func (l *Log) Reconfigure(cfg Config) {
	next := *l.config.Load()
	next.Peers, next.Clients, next.Endpoints = cfg.Peers, cfg.Clients, cfg.Endpoints
	l.config.Store(&next)
}

// removeDeadLearner makes the leader remove a node that failed while it was joining. etcd allows only one learner, so no other node could join.
func (m *monitor) removeDeadLearner(s *session) {
	members := s.server.Server.Cluster().Members()
	i := slices.IndexFunc(members, isLearner)
	if i < 0 || !m.cfg.grows() || !m.log.Leads() || m.learnerSeen.IsZero() {
		m.learnerSeen = time.Now()
		return
	}
	if time.Since(m.learnerSeen) < learnerTimeout {
		return
	}
	m.learnerSeen = time.Now()
	if _, err := m.cfg.membersAt(patientProbeTimeout, members[i].PeerURLs...); err == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), m.log.Timeout(joinTimeout))
	defer cancel()
	if _, err := s.server.Server.RemoveMember(ctx, uint64(members[i].ID)); err == nil { // otherwise a later check tries again
		m.log.logger.Warn("control log: removed a joining node that does not respond", "peer", cmp.Or(members[i].PeerURLs...))
	}
}

// startGrowing starts a session in the role that c describes, or as a client if the cluster has no place for this node.
func (c Config) startGrowing(ctx context.Context) (*session, error) {
	if len(c.Endpoints) == 0 {
		c = c.withStoredPeers()
		if s, err := c.start(ctx); !errors.Is(err, errNoPlace) {
			return s, err
		}
	}
	return c.startClient()
}

// withStoredPeers adds the members in the data directory to c.Peers, in case the node stopped before it noticed that they had joined.
func (c Config) withStoredPeers() Config {
	if len(c.Peers) > 1 || !c.grows() {
		return c
	}
	own, _ := c.ownMembers(filepath.Join(c.DataDir, "etcd")) // start reports a damaged store
	c.Peers = maps.Clone(c.Peers)
	for _, m := range own {
		if m.Name != c.Name && !m.IsLearner && len(own) > 1 {
			c.Peers[cmp.Or(m.Name, m.ID.String())] = cmp.Or(m.PeerURLs...)
			c.Clients = slices.Concat(c.Clients, m.ClientURLs)
		}
	}
	return c
}

// Voter is a voting member, with its addresses as host:port.
type Voter struct{ Name, Peer, Client string }

// VoterAddresses returns the voting members that have started, sorted by name. A member returns its own view, without a request.
func (l *Log) VoterAddresses(ctx context.Context) (voters []Voter, err error) {
	var members []*etcdserverpb.Member
	if s := l.session.Load(); s.server != nil && s.wasReady() && !s.ended.Load() {
		for _, m := range s.server.Server.Cluster().Members() {
			members = append(members, &etcdserverpb.Member{Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, IsLearner: m.IsLearner})
		}
	} else {
		resp, err := l.listMembers(ctx)
		if err != nil { // the quorum may need this node, which stopped before it had stored that it is a voter
			resp, err = l.listMembers(ctx, clientv3.WithSerializable())
		}
		if err != nil {
			return nil, err
		}
		members = resp.Members
	}
	for _, m := range members {
		peer, err1 := url.Parse(cmp.Or(m.PeerURLs...))
		client, err2 := url.Parse(cmp.Or(m.ClientURLs...))
		if err1 == nil && err2 == nil && !m.IsLearner && peer.Scheme == "https" && client.Port() != "" {
			voters = append(voters, Voter{m.Name, peer.Host, net.JoinHostPort(peer.Hostname(), client.Port())})
		}
	}
	slices.SortFunc(voters, func(a, b Voter) int { return cmp.Compare(a.Name, b.Name) })
	return voters, nil
}

func (l *Log) listMembers(ctx context.Context, options ...clientv3.OpOption) (*clientv3.MemberListResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, l.Timeout(readTimeout))
	defer cancel()
	return ask(ctx, l, func(ctx context.Context) (*clientv3.MemberListResponse, error) {
		return l.client().MemberList(ctx, options...)
	})
}

// InUse reports whether a running node has opened the log in a data directory.
func InUse(dataDir string) bool {
	unlock, err := lock(filepath.Join(dataDir, "lock"))
	if err == nil {
		unlock()
	}
	return err != nil && !errors.As(err, new(*fs.PathError))
}
