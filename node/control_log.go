package node

import (
	"cmp"
	"context"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control/audit"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
	"rotunda/control/residency"
	"rotunda/internal/english"
	"rotunda/internal/health"
	"rotunda/internal/jobstatus"
	"rotunda/internal/wait"
	"rotunda/metrics"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/feature"
	"rotunda/node/membership"
	"rotunda/node/ops/backup"
	"rotunda/node/ops/logadmin"
	"rotunda/node/ops/pki"
)

// logStart holds what a node learns while it opens the control log.
type logStart struct {
	empty atomic.Pointer[bool]   // whether this node's copy of the log had no data; nil if it stores none, or does not know yet
	waits atomic.Pointer[string] // what the log is waiting for; nil or empty if nothing
}

// openLog opens the control log. It first records whether the local data directory is empty, because the node announces
// that to its peers.
func (n *Node) openLog(ctx context.Context) (env.Log, error) {
	if n.isEdge {
		return distantLog{n.uplink.Log(), n.logRoundTrip}, nil
	}
	if n.env.OpenLog != nil {
		return n.env.OpenLog(ctx)
	}
	n.names.ServeDefaultResolver()
	c := n.logConfig()
	if len(c.Endpoints) > 0 {
		return etcd.Open(ctx, c)
	}
	open := func() (*etcd.Log, error) {
		empty, err := c.Empty()
		empty = empty && err == nil // etcd.Open reports any problem with the directory
		n.logStart.empty.Store(&empty)
		if len(c.Peers) > 1 {
			if err := n.unique.Await(ctx, empty); err != nil {
				return nil, err
			}
		}
		return etcd.Open(ctx, c)
	}
	if len(c.Peers) > 1 { // the other control nodes have copies
		return open()
	}
	return backup.OpenLog(ctx, backup.About{Node: n.cfg.ID, Data: n.cfg.Data}, n.logger, open)
}

// etcdLog returns the control log, or nil if it is not open or not etcd.
func (n *Node) etcdLog() (log *etcd.Log) {
	if s := n.services.Load(); s != nil && !s.logClosed.Load() {
		log, _ = s.log.(*etcd.Log)
	}
	return log
}

// logTrustStale reports whether the control log has yet to apply the current content of the CA file.
func (n *Node) logTrustStale() bool {
	log := n.etcdLog()
	return log != nil && log.TrustStale()
}

// reloadLogTrust applies a changed CA file to the control log, and waits until the log is usable again. Call it on one node at a time.
func (n *Node) reloadLogTrust(ctx context.Context) error {
	if log := n.etcdLog(); log != nil {
		return log.ReloadTrust(ctx)
	}
	return nil
}

// distantLog adds the method that eventlog.Timeout needs to an edge's log.
type distantLog struct {
	env.Log
	eventlog.RoundTrip
}

// logDistance is a cached result of logRoundTrip.
type logDistance struct {
	roundTrip time.Duration
	at        time.Time
}

// logRoundTrip returns gossip's round-trip time to the farthest running control node. Every request calls it, so it is cached for a second.
func (n *Node) logRoundTrip() time.Duration {
	d := n.logDistance.Load()
	if d == nil || time.Since(d.at) > time.Second {
		d = &logDistance{at: time.Now()}
		for _, m := range n.mesh.Members() {
			if m.Control && m.State.Up() {
				d.roundTrip = max(d.roundTrip, m.RoundTrip)
			}
		}
		n.logDistance.Store(d)
	}
	return d.roundTrip
}

// logConfig builds the etcd configuration from the node's configuration.
func (n *Node) logConfig() etcd.Config { return n.logConfigOf(n.cfg) }

func (n *Node) logConfigOf(cfg config.Config) etcd.Config {
	c := etcd.Config{
		Name: string(cfg.ID), DataDir: filepath.Join(cfg.Data, "log"), AutoStreams: []rotunda.RoomID{audit.Stream, residency.Chain},
		Join: cfg.Log.Join, ListenPeer: cfg.Log.ListenPeer, ListenClient: cfg.Log.ListenClient,
		Endpoints: cfg.Log.Endpoints, Logger: n.logger,
		TLS:    etcd.TLS{CA: cfg.TLS.CA, Cert: cfg.TLS.Cert, Key: cfg.TLS.Key, Newest: pki.FilesOf(cfg).Newest},
		OnWait: func(why string) { n.logStart.waits.Store(&why) }, MayCreate: n.peers.BootstrapBlocker, Restricted: n.joins.LogAccess(),
	}
	if len(c.Endpoints) > 0 {
		c.Endpoints, c.TLS = externalEtcd(cfg)
		c.User, c.PasswordFile, c.ExternalQuota = cfg.Log.User, cfg.Log.PasswordFile, int64(cfg.Log.QuotaMiB)<<20
		return c
	}
	c.Restricted.AdmitPermanent, c.RoundTrip = n.logPeer, n.logRoundTrip
	if cfg.Log.Grow {
		c.MayJoin = n.mayJoinLog
	}
	if len(cfg.Log.Control) > 0 {
		c.Peers = map[string]string{}
	}
	for _, m := range cfg.Log.Control {
		c.Peers[string(m.ID)] = "https://" + m.Peer
		switch {
		case !cfg.IsControl():
			c.Endpoints = append(c.Endpoints, "https://"+m.Client)
		case m.ID != cfg.ID:
			c.Clients = append(c.Clients, "https://"+m.Client)
		}
	}
	return c
}

// externalEtcd returns the endpoints of the operator's etcd cluster and the TLS files for connecting to it.
func externalEtcd(cfg config.Config) ([]string, etcd.TLS) {
	files := etcd.TLS{CA: cmp.Or(cfg.Log.CA, cfg.TLS.CA), Cert: cmp.Or(cfg.Log.Cert, cfg.TLS.Cert), Key: cmp.Or(cfg.Log.Key, cfg.TLS.Key)}
	files.Newest = pki.FilesOf(cfg).Newest
	endpoints := slices.Clone(cfg.Log.Endpoints)
	for i, e := range endpoints {
		e = strings.TrimSuffix(e, "/") // as etcd prints its addresses
		endpoints[i] = e
		if !strings.Contains(e, "://") && (cfg.Log.CA != "" || cfg.Log.Cert != "" || cfg.Log.User != "") {
			endpoints[i] = "https://" + e
		}
	}
	return endpoints, files
}

// openLogAdmin returns the administration of the log, or nil if the log is not etcd.
func (n *Node) openLogAdmin(s *services) *logadmin.Admin {
	log, ok := s.log.(*etcd.Log)
	if !ok {
		return nil
	}
	cfg := n.logConfig()
	return &logadmin.Admin{
		Node: n.cfg.ID, Dir: n.cfg.Data, External: len(n.cfg.Log.Endpoints) > 0, Log: log, Config: cfg, Control: s.control,
		AutoStreams: slices.Concat(cfg.AutoStreams, s.features.AutoStreams()),
		People:      s.people, Avatars: s.avatars, Tasks: n.tasks, Logger: n.logger,
	}
}

// scrubCheckEvery is how often a node checks whether deleted data must be removed from the log's files.
const scrubCheckEvery = time.Hour

// scrubLog removes deleted data from this node's copy of the log, until ctx ends. The pauses vary, so that the members rarely do it together.
func (n *Node) scrubLog(ctx context.Context) error {
	for log := n.etcdLog(); log != nil && wait.Sleep(ctx, scrubCheckEvery/2+rand.N(scrubCheckEvery)); {
		n.jobs.Record(jobstatus.LogScrub, "", log.Scrub(ctx, time.Now()))
	}
	return nil
}

// LogMembers implements feature.Node.
func (n *Node) LogMembers(ctx context.Context) (all []feature.LogMember) {
	if s := n.services.Load(); s != nil && s.logAdmin != nil && !s.logClosed.Load() {
		for _, m := range s.logAdmin.Members(ctx) {
			all = append(all, feature.LogMember{Name: m.Name, Peer: m.Peer, Learner: m.Learner, Answers: m.Answers, Leader: m.Leader, Bytes: m.Bytes})
		}
	}
	return all
}

// LogSpace implements feature.Node.
func (n *Node) LogSpace(ctx context.Context) (logadmin.Space, error) {
	s := n.services.Load()
	if s == nil || s.logAdmin == nil || s.logClosed.Load() {
		return logadmin.Space{Kinds: []logadmin.Share{}, Rooms: []logadmin.Share{}, Hosts: []logadmin.Share{}}, nil
	}
	return s.logAdmin.Space(ctx)
}

// logState describes the log for this node's announcements.
func (n *Node) logState() (state membership.LogState) {
	if empty := n.logStart.empty.Load(); empty != nil {
		state.Stored, state.Empty = true, *empty
	}
	if s := n.services.Load(); s != nil && !s.logClosed.Load() {
		state.ID = s.log.ID()
		state.Rooms = func() int {
			all := s.control.Directory.List("")
			return len(all.Entries())
		}
	}
	return state
}

// logAvailable reports whether the control log accepted appends at its last probe.
func (n *Node) logAvailable() bool {
	s := n.services.Load()
	return s != nil && s.control.Available()
}

// logStorageProblem returns why this node cannot store the log, or "".
func (n *Node) logStorageProblem() string {
	if s := n.services.Load(); s != nil && !s.logClosed.Load() {
		return s.log.StorageProblem()
	}
	return ""
}

// logSpace returns the figures of the log's store if this node stores the log, or if it is in an external etcd. The clients
// of a control node would only repeat its figures.
func (n *Node) logSpace() eventlog.Space {
	s, cfg := n.services.Load(), n.withControl(n.cfg)
	if s == nil || s.logClosed.Load() || len(cfg.Log.Control) > 0 && !cfg.IsControl() {
		return eventlog.Space{}
	}
	return s.log.Space()
}

// riskGrace is how long gossip may take to find the control nodes after this node's start.
const riskGrace = 30 * time.Second

// logRisk says if the failure of one more control node would stop the log, and returns "" otherwise.
func (n *Node) logRisk() string {
	if voters := n.voters.Load(); voters != nil {
		return voters.Risk
	}
	return ""
}

// lostVoters names the control nodes that have been missing during the current outage of the log, or returns "".
func (n *Node) lostVoters() string {
	if voters := n.voters.Load(); voters != nil && len(voters.Lost) > 0 {
		return ", and " + english.List(voters.Lost) + english.Pick(len(voters.Lost), " has", " have") + " been missing"
	}
	return ""
}

// watchLogRisk updates logRisk until ctx ends. It has its own goroutine, because etcd's member list can wait for the disk.
func (n *Node) watchLogRisk(ctx context.Context) error {
	var watch health.VoterWatch
	for pause := riskGrace; len(n.cfg.Log.Control) > 0 && wait.Sleep(ctx, pause); pause = wait.UntilTick(time.Second) {
		voters := n.logVoters()
		status := watch.Update(time.Now(), n.logAvailable(), voters, n.members.List())
		n.metrics.LogAtRisk.Set(metrics.Bool(status.Risk != ""))               // the alert is about missing nodes
		if cfg := n.withControl(n.cfg); status.Risk == "" && cfg.IsControl() { // other nodes may count a voter too few or too many
			status.Risk = health.SizeRisk(voters)
		}
		n.voters.Store(&status)
	}
	return nil
}

// logVoters returns the voting members of the log. Only a control node knows them. Other nodes count the control nodes in
// their member list.
func (n *Node) logVoters() (voters []rotunda.NodeID) {
	if s := n.services.Load(); s != nil && s.logAdmin != nil && !s.logClosed.Load() {
		for _, name := range s.logAdmin.Log.Voters() {
			voters = append(voters, rotunda.NodeID(name))
		}
	}
	if voters == nil {
		return health.ControlNodes(n.members.List())
	}
	return voters
}
