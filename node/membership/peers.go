package membership

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/internal/peercall"
	"rotunda/internal/wait"
	"rotunda/metrics"
	"rotunda/node/config"
)

const (
	// logCheckEvery is how often a node checks whether it has a change to announce or a split to report. Until its log
	// is open, a core node checks every logCheckStarting instead.
	logCheckEvery, logCheckStarting = time.Second, 100 * time.Millisecond
	// splitChecks is how many consecutive checks must find a different log before a node reports a split. This avoids
	// false reports while a log is being replaced, because nodes learn of the new log at slightly different times, and
	// its room counts arrive later still.
	splitChecks = 3
	// sectionMax limits the length of another node's `log` section.
	sectionMax = 4096
	// callMax is the timeout of a call to another node.
	callMax = 2 * time.Second
)

// RecognizerScope says which rooms a node's speech recognizer accepts.
type RecognizerScope uint8

// The scopes of a recognizer. The values are on the wire.
const (
	RecognizeNone         RecognizerScope = 1
	RecognizeUnrestricted RecognizerScope = 2 // rooms that are not restricted to regions
	RecognizeAll          RecognizerScope = 3
)

// PeersConfig configures Peers. Every field is required.
type PeersConfig struct {
	Config  config.Config
	Self    rotunda.Member
	Mesh    *cascade.Mesh
	Members *Members
	// Log returns the state of this node's control log.
	Log     func() LogState
	Metrics *metrics.Set
	Logger  *slog.Logger
}

// LogState describes a node's own control log.
type LogState struct {
	ID     string     // empty until the log is open
	Stored bool       // the node stores the log, and knows whether it has data
	Empty  bool       // the node had no log data at its start
	Rooms  func() int // counts the rooms; set if ID is
}

// Peers publishes this node's rotunda.NodeInfo, and evaluates that of the other nodes.
type Peers struct {
	cfg        PeersConfig
	began      time.Time
	section    string                           // this node's `log` section
	split      atomic.Pointer[LogSplit]         // set once splitChecks checks have agreed
	members    atomic.Pointer[[]rotunda.Member] // at the last check
	recognizer atomic.Uint32                    // this node's RecognizerScope

	mu      sync.Mutex                // guards scrapes
	scrapes map[rotunda.NodeID]string // each node's Info.Metrics, which outlasts gossip's memory of a missing node
}

// NewPeers returns a Peers that knows no other node. Call Run to start it.
func NewPeers(cfg PeersConfig) *Peers {
	p := &Peers{cfg: cfg, began: time.Now(), section: cfg.Config.LogSection(), scrapes: map[rotunda.NodeID]string{}}
	p.split.Store(new(LogSplit))
	p.members.Store(new([]rotunda.Member))
	p.SetRecognizer(RecognizeNone)
	return p
}

// SetRecognizer sets the scope that this node announces. Call it before PeersConfig.Log returns an ID.
func (p *Peers) SetRecognizer(scope RecognizerScope) { p.recognizer.Store(uint32(scope)) }

// Recognizer returns the scope of a node's recognizer. If the node has announced none, it returns this node's.
func (p *Peers) Recognizer(node rotunda.NodeID) RecognizerScope {
	for _, m := range *p.members.Load() {
		if m.ID == node && node != p.cfg.Self.ID && m.State.Up() && m.Info.Recognizer != 0 {
			return RecognizerScope(m.Info.Recognizer)
		}
	}
	return RecognizerScope(p.recognizer.Load())
}

// Split returns which nodes have used a different control log for several seconds.
func (p *Peers) Split() LogSplit { return *p.split.Load() }

// BootstrapBlocker returns why this node may not bootstrap a control log yet, or "" if it may. It can block for callMax per control node.
//
// A record that reports an empty log may be stale or replayed, so each control node must also complete a handshake. A running
// node that has a log announces a newer record, and its etcd answers.
func (p *Peers) BootstrapBlocker() string {
	control := p.cfg.Config.Log.Control
	blocker := func() string {
		return bootstrapBlocker(p.cfg.Self.ID, control, p.withoutEdgeClaims(p.cfg.Mesh.Members()))
	}
	if why := blocker(); why != "" {
		return why
	}
	for _, c := range control {
		if c.ID == p.cfg.Self.ID {
			continue
		}
		_, err := sectionCall.Call(context.Background(), p.cfg.Mesh.Call, c.ID, struct{}{})
		if !peercall.Responded(err) {
			return fmt.Sprintf("%s does not answer on its cascade port: start it, open that port to UDP, or remove it from log.control", c.ID)
		}
	}
	return blocker() // a newer record may have arrived
}

// sectionCall returns a node's `log` section. It has no result until that node's log is open.
var sectionCall = peercall.Method[struct{}, []byte]{Protocol: peercall.LogSection, Timeout: callMax, ResponseMax: sectionMax}

// Calls returns the handler of other nodes' requests for the `log` section.
func (p *Peers) Calls() peercall.Table {
	return sectionCall.Serve(func(context.Context, struct{}) ([]byte, error) { return []byte(p.section), nil })
}

// withoutEdgeClaims discards, in place, what other edges claim about the control log and the recognizer.
func (p *Peers) withoutEdgeClaims(members []rotunda.Member) []rotunda.Member {
	for i := range members {
		if m := &members[i]; m.Edge && m.ID != p.cfg.Self.ID {
			m.Info = rotunda.NodeInfo{Metrics: m.Info.Metrics, Recognizer: uint8(RecognizeNone)}
		}
	}
	return members
}

// Run publishes this node's state and reports nodes with a different log, until ctx ends.
func (p *Peers) Run(ctx context.Context) error {
	var info rotunda.NodeInfo
	for splits := 0; ; { // consecutive checks that found another log
		log := p.cfg.Log()
		info = p.own(log, info.Rooms, splits == 1)
		if !p.cfg.Self.Edge {
			p.cfg.Mesh.SetInfo(info)
		}
		members := p.withoutEdgeClaims(p.cfg.Mesh.Members())
		p.members.Store(&members)
		p.rememberScrapes(members, p.cfg.Members.List)
		splits = p.checkSplit(ctx, compareLogs(info.Log, members), splits)
		interval := logCheckEvery
		if log.ID == "" && !p.cfg.Self.Edge {
			interval = logCheckStarting
		}
		if !wait.Tick(ctx, interval) {
			return nil
		}
	}
}

// own describes this node. rooms is the previous count. The exact number matters only in a split, and each change
// costs an announcement, so the rooms are counted again only if there were none or recount is set.
func (p *Peers) own(log LogState, rooms uint32, recount bool) rotunda.NodeInfo {
	info := rotunda.NodeInfo{StoresLog: log.Stored, Log: hashLogID(log.ID), Metrics: p.cfg.Self.Info.Metrics}
	if log.ID == "" {
		// A standalone node is about to create its own log, so a peer must not conclude that it may create another.
		info.EmptyLog = log.Stored && log.Empty && len(p.cfg.Config.Log.Control) > 1
		return info
	}
	if info.Rooms, info.Recognizer = rooms, uint8(p.recognizer.Load()); rooms == 0 || recount {
		info.Rooms = uint32(log.Rooms())
	}
	return info
}

// checkSplit reports a lasting split. It takes and returns the number of consecutive checks that have found another log.
func (p *Peers) checkSplit(ctx context.Context, s LogSplit, splits int) int {
	p.cfg.Metrics.LogOthers.Set(float64(len(s.Others)))
	if len(s.Others) == 0 {
		if splits >= splitChecks {
			p.cfg.Logger.Info("the mesh has one control log again")
		}
		p.split.Store(&s)
		return 0
	}
	if splits++; splits < splitChecks {
		return splits
	}
	if before := p.Split(); slices.Equal(before.Keepers, s.Keepers) {
		s.Section = before.Section
	}
	if s.Section == "" {
		s.Section = p.fetchSection(ctx, s.Keepers)
	}
	if splits == splitChecks {
		p.cfg.Logger.Error("the mesh has more than one control log: " + s.String())
	}
	p.split.Store(&s)
	return splits
}

// fetchSection returns the `log` section of one of the nodes, or "". It is too long for a gossip record.
func (p *Peers) fetchSection(ctx context.Context, nodes []rotunda.NodeID) string {
	if slices.Contains(nodes, p.cfg.Self.ID) {
		return p.section
	}
	section, _ := sectionCall.Call(ctx, p.cfg.Mesh.Call, nodes[rand.N(len(nodes))], struct{}{}) // the next check tries again
	return string(section)
}
