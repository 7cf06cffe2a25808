package membership

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/cascade/nodecert"
	"rotunda/internal/wait"
	"rotunda/metrics"
	"rotunda/node/config"
	"rotunda/node/internal/floods"
)

// PeersConfig configures Peers. Every field is required.
type PeersConfig struct {
	Config  config.Config
	Self    rotunda.Member
	Mesh    *cascade.Mesh
	Members *Members
	Floods  floods.Floods
	// Log returns the state of this node's control log.
	Log func() LogState
	// MetricsAddress is the bound address of the listener that Prometheus should scrape.
	MetricsAddress netip.AddrPort
	Metrics        *metrics.Set
	Logger         *slog.Logger
}

// LogState describes a node's own control log.
type LogState struct {
	ID     string     // empty until the log is open
	Stored bool       // the node stores the log, and knows whether it has data
	Empty  bool       // the node had no log data at its start
	Rooms  func() int // counts the rooms; set if ID is
}

// Peers exchanges announcements with the other nodes.
type Peers struct {
	cfg        PeersConfig
	began      time.Time
	announced  logAnnouncements
	split      atomic.Pointer[LogSplit]        // set once splitChecks checks have agreed
	recognizer atomic.Pointer[RecognizerScope] // this node's
}

// NewPeers returns a Peers that knows no other node. Call Run to start it.
func NewPeers(cfg PeersConfig) *Peers {
	p := &Peers{cfg: cfg, began: time.Now()}
	p.split.Store(new(LogSplit))
	p.SetRecognizer(RecognizeNone)
	return p
}

// SetRecognizer sets the scope that this node announces. Call it before PeersConfig.Log returns an ID.
func (p *Peers) SetRecognizer(scope RecognizerScope) { p.recognizer.Store(&scope) }

// Recognizer returns the scope of a node's recognizer. If the node has announced nothing, it returns this node's.
func (p *Peers) Recognizer(node rotunda.NodeID) RecognizerScope {
	if scope, ok := p.announced.recognizer(node); ok && node != p.cfg.Self.ID {
		return scope
	}
	return *p.recognizer.Load()
}

// Split returns which nodes have used a different control log for several seconds.
func (p *Peers) Split() LogSplit { return *p.split.Load() }

// BootstrapBlocker returns why this node may not bootstrap a control log yet, or "" if it may.
func (p *Peers) BootstrapBlocker() string {
	return p.announced.bootstrapBlocker(p.cfg.Self.ID, p.cfg.Config.Log.Control, time.Now())
}

// Run announces this node and reports nodes with a different log, until ctx ends.
func (p *Peers) Run(ctx context.Context) error {
	floods.Receive(p.cfg.Floods, floods.Announcement, func(by nodecert.Peer, a logAnnouncement) {
		if by.Edge { // an edge has no say about the control log or the recognizer
			a = logAnnouncement{At: a.At, Started: a.Started, Capability: a.Capability, Metrics: a.Metrics, Recognizer: RecognizeNone}
		}
		p.announced.record(by.ID, a)
	})
	previous, due := logAnnouncement{Started: time.Now().UnixMilli()}, time.Time{}
	splits := 0 // consecutive checks that found another log
	for {
		members, log, now := p.cfg.Mesh.Members(), p.cfg.Log(), time.Now()
		p.announced.updateMembers(members, now)
		p.announced.scrape.prune(p.cfg.Members.List(), now)
		if soon := now.Add(rand.N(time.Duration(len(members)+1) * announcePerNode)); p.announced.newcomers() && soon.Before(due) {
			due = soon
		}
		if a := p.own(log, previous, !now.Before(due), now); a != previous {
			p.announce(a)
			previous, due = a, now.Add(announceEvery)
			if a.Log == "" {
				due = now.Add(announceStarting)
			}
		}
		splits = p.checkSplit(members, splits)
		interval := logCheckEvery
		if log.ID == "" {
			interval = logCheckStarting
		}
		if !wait.Sleep(ctx, interval) {
			return nil
		}
	}
}

// checkSplit compares the nodes' logs. It takes and returns the number of consecutive checks that have found another log.
func (p *Peers) checkSplit(members []rotunda.Member, splits int) int {
	s := p.announced.split(p.cfg.Self.ID, members)
	p.cfg.Metrics.LogOthers.Set(float64(len(s.Others)))
	switch {
	case len(s.Others) > 0:
		if splits++; splits == splitChecks {
			p.cfg.Logger.Error("the mesh has more than one control log: " + s.String())
		}
	case splits >= splitChecks:
		p.cfg.Logger.Info("the mesh has one control log again")
		fallthrough
	default:
		splits = 0
	}
	if splits < splitChecks {
		s = LogSplit{}
	}
	p.split.Store(&s)
	return splits
}

// own returns this node's announcement. It returns previous if nothing has changed and no repeat is due.
func (p *Peers) own(log LogState, previous logAnnouncement, due bool, now time.Time) logAnnouncement {
	a := logAnnouncement{
		Capability: rotunda.CapabilityCurrent, IsControl: log.Stored, At: now.UnixMilli(), Started: previous.Started,
		Metrics: p.cfg.MetricsAddress.String(), Recognizer: *p.recognizer.Load(),
	}
	switch {
	case log.ID != "":
		a.Log, a.Section = log.ID, p.cfg.Config.LogSection()
	case log.Stored:
		// A standalone node is about to create its own log. A peer that connects later still receives this announcement,
		// and must not conclude that it may create another.
		a.Empty = log.Empty && len(p.cfg.Config.Log.Control) > 1
	default:
		return previous
	}
	// Count the rooms only if the announcement may be sent: when a repeat is due, or the log had no rooms before.
	if a.Log != "" && (due || previous.Rooms == 0) {
		a.Rooms = log.Rooms()
	}
	if due || a.Log != previous.Log || a.Empty != previous.Empty || a.Rooms > 0 && previous.Rooms == 0 {
		return a
	}
	return previous
}

// announce floods an announcement. Nodes that miss it receive the next repeat.
func (p *Peers) announce(a logAnnouncement) {
	p.announced.record(p.cfg.Self.ID, a)
	if err := p.cfg.Floods.Send(floods.Announcement, a); err != nil {
		p.cfg.Logger.Warn("cannot announce this node's control log to the other nodes", "error", err)
	}
}
