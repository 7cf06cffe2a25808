package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/atomicfile"
	"rotunda/control/audit"
	"rotunda/metrics"
	"rotunda/node/internal/health"
)

const (
	// membersFile, in the data directory, holds the known nodes as a health.State in JSON.
	membersFile = "members.json"
	// healthEvery is how often a node updates its health and its view of the mesh.
	healthEvery = time.Second
	// reportMissingEvery is the minimum interval between reports of missing nodes. Each node adds a random delay of up
	// to the same length, and skips its report if another node has sent an equivalent one.
	reportMissingEvery = 10 * time.Second
	// saveMembersRetry is the delay before a failed write of membersFile is retried.
	saveMembersRetry = time.Minute
)

// Errors of ForgetNode.
var (
	ErrUnknownNode = health.ErrUnknownNode
	ErrNotMissing  = health.ErrNotMissing
)

// knownNodes holds the node's memory of the other nodes.
type knownNodes struct {
	mu        sync.Mutex // guards what follows
	tracker   *health.Tracker
	reportDue time.Time
}

func (k *knownNodes) postponeReport(now time.Time) {
	k.reportDue = now.Add(reportMissingEvery + rand.N(reportMissingEvery))
}

// loadMembers reads the nodes that this node knew before its restart. A damaged file does not prevent the start.
func (n *Node) loadMembers() {
	var saved health.State
	data, err := os.ReadFile(filepath.Join(n.cfg.Data, membersFile))
	if err == nil {
		err = json.Unmarshal(data, &saved)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		n.logger.Warn("cannot read the list of known nodes; starting with an empty list", "file", membersFile, "error", err)
		saved = health.State{}
	}
	n.known.tracker = health.New(time.Now(), n.cfg.ID, saved)
	n.publishHealth(time.Now()) // so that the first scrape has all metrics
}

func (n *Node) saveMembers(s health.State) error {
	data, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return new(atomicfile.Disk).Replace(filepath.Join(n.cfg.Data, membersFile), data)
}

// view returns this node's current view of the mesh.
func (n *Node) view() health.View {
	log := n.logAvailable()
	n.known.mu.Lock()
	defer n.known.mu.Unlock()
	return n.known.tracker.Update(time.Now(), health.Observation{Members: n.mesh.Members(), Partition: n.monitor.Partition(), Log: log})
}

// Members returns the nodes of the mesh for operators, sorted by ID. A node that stopped without leaving the mesh is
// listed as Dead until it returns or is forgotten, or for ten minutes if it is ephemeral.
func (n *Node) Members() []rotunda.Member { return n.view().Members }

// ForgetNode removes a missing node from the list of every node in the mesh. It does not need the control log, and nodes
// that are unreachable now catch up later. It returns ErrUnknownNode or ErrNotMissing if the node is not missing.
func (n *Node) ForgetNode(id rotunda.NodeID) error {
	n.view()
	n.known.mu.Lock()
	err := n.known.tracker.Forget(time.Now(), id)
	n.known.mu.Unlock()
	if err != nil {
		return fmt.Errorf("forget %q: %w", id, err)
	}
	n.logger.Info("missing node forgotten", "peer", id)
	return nil
}

// adminMembers adds the routes that list and forget nodes to mux.
func (n *Node) adminMembers(mux *http.ServeMux) {
	mux.HandleFunc("GET /v1/members", func(w http.ResponseWriter, _ *http.Request) { answer(w, http.StatusOK, n.Members()) })
	mux.HandleFunc("DELETE /v1/members/{node}", func(w http.ResponseWriter, q *http.Request) {
		switch err := n.ForgetNode(rotunda.NodeID(q.PathValue("node"))); {
		case errors.Is(err, ErrUnknownNode):
			fail(w, http.StatusNotFound, err)
		case err != nil:
			fail(w, http.StatusConflict, err)
		default:
			n.auditAdmin(q, audit.Entry{Action: "forgetNode", Target: q.PathValue("node")})
			w.WriteHeader(http.StatusNoContent)
		}
	})
}

// watchHealth publishes this node's health and its view of the mesh, and saves the known nodes, until ctx ends.
func (n *Node) watchHealth(ctx context.Context) error {
	n.onFlood(floodMissing, n.mergeMissing)
	tick := time.NewTicker(healthEvery)
	defer tick.Stop()
	var unsaved *health.State
	var retry time.Time
	for starting := n.ready; ctx.Err() == nil; {
		select {
		case <-ctx.Done():
			n.view() // record the nodes that have just left
			retry = time.Time{}
		case <-starting:
			starting = nil
		case <-tick.C:
		}
		now := time.Now()
		if ctx.Err() == nil {
			n.publishHealth(now)
			n.reportMissing(now)
		}
		n.known.mu.Lock()
		if s, changed := n.known.tracker.Save(); changed {
			unsaved = &s
		}
		n.known.mu.Unlock()
		if unsaved == nil || now.Before(retry) {
			continue
		}
		if err := n.saveMembers(*unsaved); err != nil {
			n.logger.Warn("cannot save the list of known nodes", "error", err)
			retry = now.Add(saveMembersRetry)
			continue
		}
		unsaved = nil
	}
	return nil
}

// publishHealth updates gossip and the metrics.
func (n *Node) publishHealth(now time.Time) {
	v := n.view()
	h := rotunda.Health{Isolated: v.Isolated, NotReady: n.refusesClients(now)}
	h.NoLog = !n.logAvailable() && (h.NotReady || n.started())
	var silence map[rotunda.Region]int
	if rooms := n.rooms.Load(); rooms != nil {
		silent, byHome := rooms.MeasureSilence(now)
		h.Silent, silence = uint32(silent), v.Silence(n.cfg.Region, byHome)
	}
	n.mesh.SetHealth(h)
	cause, _ := n.unready(now)
	n.metrics.Ready.Set(oneIf(cause == ""))
	n.metrics.Isolated.Set(oneIf(v.Isolated))
	n.metrics.SetView(metricsView(v, silence))
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func metricsView(v health.View, silence map[rotunda.Region]int) (out metrics.View) {
	for _, m := range v.Members {
		i, found := slices.BinarySearchFunc(out.Regions, string(m.Region), func(r metrics.RegionView, name string) int { return cmp.Compare(r.Region, name) })
		if !found {
			out.Regions = slices.Insert(out.Regions, i, metrics.RegionView{Region: string(m.Region), Silent: silence[m.Region]})
		}
		if health.Reachable(m) {
			out.Regions[i].Reachable++
		}
	}
	for _, m := range v.Failed {
		out.Failed = append(out.Failed, metrics.FailedPeer{ID: string(m.ID), Region: string(m.Region), Control: m.Control, Missing: m.State == rotunda.Dead})
	}
	return out
}

// reportMissing floods a report of missing and departed nodes if one is due.
func (n *Node) reportMissing(now time.Time) {
	k := &n.known
	var report health.State
	var send bool
	k.mu.Lock()
	if k.tracker.Answering() || !now.Before(k.reportDue) {
		if report, send = k.tracker.Report(); send {
			k.postponeReport(now)
		}
	}
	k.mu.Unlock()
	if !send {
		return
	}
	if err := n.flood(floodMissing, report); err != nil {
		n.logger.Debug("cannot report missing nodes", "error", err) // the periodic reports repair this
	}
}

// mergeMissing applies another node's report.
func (n *Node) mergeMissing(sealed []byte) error {
	_, report, err := decodeFlood[health.State](n, floodMissing, sealed)
	if err != nil {
		return err
	}
	n.known.mu.Lock()
	defer n.known.mu.Unlock()
	if n.known.tracker.Merge(report) {
		n.known.postponeReport(time.Now())
	}
	return nil
}
