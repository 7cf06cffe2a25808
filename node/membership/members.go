// Package membership keeps what a node knows about the other nodes beyond gossip: which are missing, which control log
// each uses, what their versions can do, and where Prometheus can scrape them. It also checks that no other node has this
// node's ID.
//
// All methods may be called concurrently.
package membership

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/cascade/peerauth"
	"rotunda/control/atomicfile"
	"rotunda/internal/health"
	"rotunda/internal/wait"
	"rotunda/metrics"
	"rotunda/node/internal/floods"
)

const (
	// membersFile, in the data directory, holds the known nodes as a health.State in JSON.
	membersFile = "members.json"
	// healthEvery is how often a node updates its health and its view of the mesh.
	healthEvery = time.Second
	// reportMissingEvery is the minimum interval between reports of missing nodes. Each node adds a random delay of up
	// to the same length, and skips its report if another node has sent an equivalent one.
	reportMissingEvery = 10 * time.Second
	// reportersMax is the number of core nodes up to which each reports as soon as it is due. In a larger mesh, one of them
	// reports each second on average, so that the first report can suppress the others.
	reportersMax = 3
	// listAgePerMember limits the age of the view that List returns, in a mesh of at least listCacheMin members, so that
	// frequent calls stay cheap.
	listAgePerMember, listCacheMin = 4 * time.Millisecond, 16
	// saveMembersRetry is the delay before a failed write of membersFile is retried.
	saveMembersRetry = time.Minute
)

// Errors of Members.Forget.
var (
	ErrUnknownNode = health.ErrUnknownNode
	ErrNotMissing  = health.ErrNotMissing
)

// MembersConfig configures Members. Every field is required.
type MembersConfig struct {
	Self         rotunda.NodeID
	Dir          string // the node's data directory
	Files        *atomicfile.Disk
	Mesh         *cascade.Mesh
	Monitor      *cascade.Monitor
	Floods       floods.Floods
	LogAvailable func() bool
	Logger       *slog.Logger
}

// Members is the node's memory of the other nodes. Unlike gossip, it remembers nodes that have failed, even across a
// restart.
type Members struct {
	cfg     MembersConfig
	timeout atomicfile.Timeout // a stalled disk must not stop the health updates

	mu        sync.Mutex // guards what follows
	tracker   *health.Tracker
	reportDue time.Time
	listed    []rotunda.Member // of the latest view
	listedAt  time.Time        // zero if listed is out of date
}

// NewMembers reads the nodes that this node knew before its restart. A damaged file does not prevent the start.
func NewMembers(cfg MembersConfig) *Members {
	var saved health.State
	data, err := os.ReadFile(filepath.Join(cfg.Dir, membersFile))
	if err == nil {
		err = json.Unmarshal(data, &saved)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		cfg.Logger.Warn("cannot read the list of known nodes; starting with an empty list", "file", membersFile, "error", err)
		saved = health.State{}
	}
	return &Members{cfg: cfg, tracker: health.New(time.Now(), cfg.Self, saved)}
}

func (m *Members) save(s health.State) error {
	data, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return m.timeout.Do(2*healthEvery, func() error { return m.cfg.Files.Replace(filepath.Join(m.cfg.Dir, membersFile), data) })
}

// View returns this node's current view of the mesh, which the caller must not modify.
func (m *Members) View() health.View {
	log := m.cfg.LogAvailable()
	m.mu.Lock()
	defer m.mu.Unlock()
	v := m.tracker.Update(time.Now(), health.Observation{
		Members: m.cfg.Mesh.Members(), Partition: m.cfg.Monitor.Partition(), Log: log, Revoked: m.cfg.Mesh.Revoked,
	})
	m.listed, m.listedAt = v.Members, time.Now()
	return v
}

// List returns the nodes of the mesh for operators, sorted by ID. A node that stopped without leaving the mesh is
// listed as Dead until it returns or is forgotten, or for ten minutes if it is ephemeral.
func (m *Members) List() []rotunda.Member {
	m.mu.Lock()
	listed, age := m.listed, time.Since(m.listedAt)
	m.mu.Unlock()
	if age >= time.Duration(len(listed))*listAgePerMember || len(listed) < listCacheMin {
		listed = m.View().Members
	}
	return slices.Clone(listed)
}

// Forget removes a missing node from the list of every node in the mesh. It does not need the control log, and nodes
// that are unreachable now catch up later. It returns ErrUnknownNode or ErrNotMissing if the node is not missing.
func (m *Members) Forget(id rotunda.NodeID) error {
	m.View()
	m.mu.Lock()
	err := m.tracker.Forget(time.Now(), id)
	m.listedAt = time.Time{}
	m.mu.Unlock()
	if err != nil {
		return fmt.Errorf("forget %q: %w", id, err)
	}
	m.cfg.Logger.Info("missing node forgotten", "peer", id)
	m.reportMissing(time.Now())
	return nil
}

// ErrNotRevocable is returned by CheckRevocable.
var ErrNotRevocable = errors.New("the node cannot be revoked")

// CheckRevocable returns an error unless a node is an edge or autoscaled. Other nodes can reach etcd directly, so a revocation
// would not exclude them. The ID of an autoscaled node that is no longer listed is accepted too.
func (m *Members) CheckRevocable(id rotunda.NodeID) error {
	list := m.List()
	switch i := slices.IndexFunc(list, func(n rotunda.Member) bool { return n.ID == id }); {
	case peerauth.IsAutoscaledID(id) || i >= 0 && list[i].Edge:
		return nil
	case i < 0:
		return fmt.Errorf("revoke %.70q: %w", id, ErrUnknownNode)
	}
	return fmt.Errorf("%w: %s is a permanent core node, which only a new CA excludes: run `rotunda remove %[2]s --compromised`", ErrNotRevocable, id)
}

// Run reports missing nodes and saves the known ones until ctx ends. It calls publish with the current view every second,
// and when ready is closed.
func (m *Members) Run(ctx context.Context, ready <-chan struct{}, publish func(health.View)) error {
	floods.Receive(m.cfg.Floods, floods.Missing, m.merge)
	var unsaved *health.State
	var retry time.Time
	for starting := ready; ctx.Err() == nil; {
		select {
		case <-ctx.Done():
			m.View() // record the nodes that have just left
			retry = time.Time{}
		case <-starting:
			starting = nil
		case <-time.After(wait.UntilTick(healthEvery)):
		}
		now := time.Now()
		if ctx.Err() == nil {
			v := m.View()
			publish(v)
			if cores := reachableCores(v); cores <= reportersMax || rand.N(cores) == 0 {
				m.reportMissing(now)
			}
		}
		m.mu.Lock()
		if s, changed := m.tracker.Save(); changed {
			unsaved = &s
		}
		m.mu.Unlock()
		if unsaved == nil || now.Before(retry) {
			continue
		}
		if err := m.save(*unsaved); err != nil {
			m.cfg.Logger.Warn("cannot save the list of known nodes", "error", err)
			retry = now.Add(saveMembersRetry)
			continue
		}
		unsaved = nil
	}
	return nil
}

func reachableCores(v health.View) (n int) {
	for i := range v.Members {
		if m := &v.Members[i]; !m.Edge && health.Reachable(*m) {
			n++
		}
	}
	return n
}

// MetricsView converts a view for the metrics. silence counts the listeners without audio in each region.
func MetricsView(v health.View, silence map[rotunda.Region]int) (out metrics.View) {
	for _, m := range v.Members {
		i, found := slices.BinarySearchFunc(out.Regions, string(m.Region), func(r metrics.RegionView, name string) int { return cmp.Compare(r.Region, name) })
		if !found {
			out.Regions = slices.Insert(out.Regions, i, metrics.RegionView{Region: string(m.Region), Silent: silence[m.Region]})
		}
		if health.Reachable(m) {
			out.Regions[i].Reachable++
		}
	}
	out.Cores = reachableCores(v)
	for _, m := range v.Failed {
		out.Failed = append(out.Failed, metrics.FailedPeer{ID: string(m.ID), Region: string(m.Region), Control: m.Control, Missing: m.State == rotunda.Dead})
	}
	return out
}

// reportMissing floods a report of missing and departed nodes if one is due.
func (m *Members) reportMissing(now time.Time) {
	var report health.State
	var send bool
	m.mu.Lock()
	if m.tracker.Answering() || !now.Before(m.reportDue) {
		if report, send = m.tracker.Report(); send {
			m.postponeReport(now)
		}
	}
	m.mu.Unlock()
	if !send || m.cfg.Floods.Identity().Edge() {
		return
	}
	if err := m.cfg.Floods.Send(floods.Missing, report); err != nil {
		m.cfg.Logger.Debug("cannot report missing nodes", "error", err) // the periodic reports repair this
	}
}

// merge applies another node's report.
func (m *Members) merge(_ peerauth.Peer, report health.State) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.tracker.Merge(report) {
		m.postponeReport(time.Now())
	}
}

func (m *Members) postponeReport(now time.Time) {
	m.reportDue = now.Add(reportMissingEvery + rand.N(reportMissingEvery))
}
