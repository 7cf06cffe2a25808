package etcd

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
)

// statusTimeout is how long Status waits for a server. It allows for a TLS handshake and two calls across continents.
const statusTimeout = 2 * time.Second

// MemberStatus is a member of the cluster and its state as this node sees it.
type MemberStatus struct {
	Member
	Answers bool  // it responded to this node
	Leader  bool  // the responding members follow it
	Bytes   int64 // size of its database; 0 if unknown

	id       uint64
	endpoint string // the client URL at which it responded
}

// serverStatus is one server's response.
type serverStatus struct {
	id, leader, term uint64 // id is 0 if the server did not respond
	bytes            int64
	members          []*etcdserverpb.Member
	endpoint         string // empty for the embedded server
}

// Status asks every member for its state, and returns the members sorted by peer address. It needs no quorum. If no
// server responds, it returns the members in cfg.Peers or cfg.Endpoints. cfg is the Config that the log was opened with.
func (l *Log) Status(ctx context.Context, cfg Config) []MemberStatus {
	if cfg.grows() {
		cfg = *l.config.Load()
	}
	cfg.Logger = slog.New(slog.DiscardHandler) // failures are part of the result
	asked := cfg.remotes()
	servers := append(cfg.statusOfAll(ctx, asked), l.ownStatus())
	newest := newestStatus(servers)
	var others []string // of members that the configuration does not list
	for _, m := range newest.members {
		url := cmp.Or(m.ClientURLs...)
		if url != "" && !slices.Contains(asked, url) && !slices.ContainsFunc(servers, func(s serverStatus) bool { return s.id == m.ID }) {
			others = append(others, url)
		}
	}
	servers = append(servers, cfg.statusOfAll(ctx, others)...)
	newest = newestStatus(servers)
	out := []MemberStatus{}
	for _, m := range newest.members {
		status := MemberStatus{Name: m.Name, Peer: cmp.Or(m.PeerURLs...), Learner: m.IsLearner, Leader: m.ID == newest.leader}
		if i := slices.IndexFunc(servers, func(s serverStatus) bool { return s.id == m.ID }); i >= 0 {
			status.Answers, status.Bytes, status.id, status.endpoint = true, servers[i].bytes, m.ID, servers[i].endpoint
		}
		out = append(out, status)
	}
	if len(out) == 0 {
		out = cfg.configuredMembers()
	}
	slices.SortFunc(out, func(a, b MemberStatus) int { return cmp.Or(cmp.Compare(a.Peer, b.Peer), cmp.Compare(a.Name, b.Name)) })
	return out
}

// newestStatus returns the response with the highest term among those that list the members, preferring one that names
// a leader.
func newestStatus(servers []serverStatus) serverStatus {
	return slices.MaxFunc(servers, func(a, b serverStatus) int {
		return cmp.Or(cmp.Compare(min(len(a.members), 1), min(len(b.members), 1)), cmp.Compare(a.term, b.term), cmp.Compare(a.leader, b.leader))
	})
}

func (c Config) configuredMembers() []MemberStatus {
	out := []MemberStatus{}
	for name, peer := range c.Peers {
		out = append(out, MemberStatus{Name: name, Peer: strings.TrimSuffix(peer, "https://")}) // a standalone log has no peer address
	}
	if len(out) > 0 {
		return out
	}
	for _, endpoint := range c.Endpoints {
		out = append(out, MemberStatus{Name: endpoint})
	}
	return out
}

// ownStatus returns the state of the embedded server, if there is one.
func (l *Log) ownStatus() serverStatus {
	own := l.server()
	if own == nil {
		return serverStatus{}
	}
	s := serverStatus{id: uint64(own.Server.MemberID()), leader: uint64(own.Server.Leader()), term: own.Server.Term()}
	s.bytes = l.Space().Size
	for _, m := range own.Server.Cluster().Members() {
		s.members = append(s.members, &etcdserverpb.Member{ID: uint64(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, IsLearner: m.IsLearner})
	}
	return s
}

func (c Config) statusOfAll(ctx context.Context, endpoints []string) []serverStatus {
	ctx, cancel := context.WithTimeout(ctx, c.RoundTrip.Timeout(statusTimeout))
	defer cancel()
	all := make([]serverStatus, len(endpoints))
	var wg sync.WaitGroup
	for i, endpoint := range endpoints {
		wg.Go(func() { all[i] = c.statusOf(ctx, endpoint) })
	}
	wg.Wait()
	return all
}

// statusOf asks one server. Either call may fail alone: a learner does not list the members, and some versions of etcd
// give their status only to root.
func (c Config) statusOf(ctx context.Context, endpoint string) (s serverStatus) {
	client, _, err := c.connect([]string{endpoint})
	if err != nil {
		return s
	}
	defer client.Close()
	conn := client.ActiveConnection() // calls on it fail at once if the connection is refused, unlike those of the client
	if status, err := etcdserverpb.NewMaintenanceClient(conn).Status(ctx, &etcdserverpb.StatusRequest{}); err == nil {
		s = serverStatus{id: status.GetHeader().GetMemberId(), leader: status.Leader, term: status.RaftTerm, bytes: status.DbSize}
	}
	if list, err := etcdserverpb.NewClusterClient(conn).MemberList(ctx, &etcdserverpb.MemberListRequest{}); err == nil {
		s.id, s.members = list.GetHeader().GetMemberId(), list.Members
	}
	s.endpoint = endpoint
	return s
}

// Voters returns the names of the voting members according to the embedded server, or nil if there is none.
func (l *Log) Voters() []string {
	if own := l.server(); own != nil {
		return voterNames(own.Server.Cluster().Members())
	}
	return nil
}
