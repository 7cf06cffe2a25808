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

	"go.etcd.io/etcd/api/v3/etcdserverpb"
)

// A log with Config.GrowTo changes its role while it is open. A sole member listens for peers, and a client becomes a member
// when Reconfigure lists it in Peers.

// errEnoughMembers means that the cluster reached Config.GrowTo members without this node.
var errEnoughMembers = errors.New("the control log already has enough members")

// listensForPeers reports whether the embedded etcd opens its peer port.
func (c Config) listensForPeers() bool { return len(c.Peers) > 1 || c.GrowTo > 0 }

// Reconfigure replaces Peers, Clients and Endpoints by those of cfg, which must otherwise be the Config of Open. It requires
// Config.GrowTo. The change takes effect in the background.
func (l *Log) Reconfigure(cfg Config) {
	next := *l.config.Load()
	next.Peers, next.Clients, next.Endpoints = cfg.Peers, cfg.Clients, cfg.Endpoints
	l.config.Store(&next)
}

// followRole runs the monitor while this node is a member, and otherwise follows Reconfigure, until the log is closed.
func (l *Log) followRole() {
	wasMember, endpoints := false, l.config.Load().Endpoints
	for {
		switch cfg := *l.config.Load(); {
		case l.server() != nil && !wasMember:
			wasMember = true // it was removed or its disk failed, so it must not join again
			l.monitor()
		case l.server() != nil:
		case len(cfg.Endpoints) > 0 && !slices.Equal(cfg.Endpoints, endpoints):
			cfg.Clients, endpoints = cfg.Endpoints, cfg.Endpoints
			l.becomeClient(cfg)
		case len(cfg.Endpoints) == 0 && !wasMember:
			cfg.Join = true
			if l.restartEmbedded(cfg) {
				continue
			}
		}
		if l.pause(context.Background(), monitorEvery) != nil {
			return
		}
	}
}

// startGrowing starts a session in the role that c describes, or as a client if the cluster has no place for this node.
func (c Config) startGrowing(ctx context.Context) (*session, error) {
	endpoints := c.Endpoints
	if len(endpoints) == 0 {
		s, err := c.withStoredPeers().start(ctx)
		if !errors.Is(err, errEnoughMembers) {
			return s, err
		}
		endpoints = c.Clients
	}
	client, d, err := c.connect(endpoints)
	return &session{client: client, dialer: d}, err
}

// withStoredPeers adds the members in the data directory to c.Peers, in case the node stopped before it noticed that they had joined.
func (c Config) withStoredPeers() Config {
	own, _ := c.ownMembers(filepath.Join(c.DataDir, "etcd")) // start reports a damaged store
	if len(c.Peers) > 1 {
		return c
	}
	c.Peers = maps.Clone(c.Peers)
	for _, m := range own {
		if m.Name != c.Name && !m.IsLearner && len(own) > 1 {
			c.Peers[cmp.Or(m.Name, m.ID.String())] = cmp.Or(m.PeerURLs...)
		}
	}
	return c
}

// Voter is a voting member, with its addresses as host:port.
type Voter struct{ Name, Peer, Client string }

// VoterAddresses returns the voting members that have started, sorted by name. A member returns its own view, without a request.
func (l *Log) VoterAddresses(ctx context.Context) (voters []Voter, err error) {
	var members []*etcdserverpb.Member
	if s := l.session.Load(); s.server != nil && s.wasReady() {
		for _, m := range s.server.Server.Cluster().Members() {
			members = append(members, &etcdserverpb.Member{Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, IsLearner: m.IsLearner})
		}
	} else {
		resp, err := s.client.MemberList(ctx)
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

// InUse reports whether a running node has opened the log in a data directory.
func InUse(dataDir string) bool {
	unlock, err := lock(filepath.Join(dataDir, "lock"))
	if err == nil {
		unlock()
	}
	return err != nil && !errors.As(err, new(*fs.PathError))
}
