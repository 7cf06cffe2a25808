package node

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control/api"
	"rotunda/control/eventlog/etcd"
	"rotunda/control/overview"
	"rotunda/control/room"
	"rotunda/internal/peercall"
)

const (
	// overviewTTL is how long a collected overview is reused. It bounds the peer calls of any number of open consoles.
	overviewTTL = 3 * time.Second
	// reportTimeout is how long a peer has to send its report, and reportCallsMax limits the concurrent calls.
	reportTimeout  = 2 * time.Second
	reportCallsMax = 128
	// reportBytesMax limits a peer's report. restrictedMax limits the rooms in it.
	reportBytesMax = 512 << 10
	restrictedMax  = 2000
	// lossWindow is the minimum period over which a link's loss is measured, once the link is old enough.
	lossWindow = 15 * time.Second
	// lossPacketsMin is the minimum number of packets that a link must send in that period for its loss to be reported.
	lossPacketsMin = 50
)

// peerReport is the response to the peer call peercall.Report.
type peerReport struct {
	overview.NodeReport
	Restricted []overview.RestrictedRoom `json:"restricted,omitempty"` // the restricted live rooms whose home is the node
}

// collected is the result of asking all nodes. It is immutable once done is closed.
type collected struct {
	done    chan struct{}
	at      time.Time // when the last response arrived
	answers map[rotunda.NodeID]overview.Answer
	reports map[rotunda.NodeID]peerReport
	log     []overview.LogMember
}

// collector caches the latest collection and the samples from which link loss is computed.
type collector struct {
	mu     sync.Mutex // guards the rest
	latest *collected
	links  map[rotunda.NodeID][2]linkSample // the start of the previous and of the current period
}

type linkSample struct {
	at time.Time
	cascade.LinkStatus
}

// collect returns the reports of all nodes. Concurrent callers share one collection, which continues if they leave.
func (n *Node) collect(ctx context.Context) (*collected, error) {
	n.collector.mu.Lock()
	c := n.collector.latest
	if c == nil || c.stale(time.Now()) {
		c = &collected{done: make(chan struct{})}
		if !n.bg.Start(func(ctx context.Context) { n.fill(ctx, c) }) {
			n.collector.mu.Unlock()
			return nil, api.ErrOverloaded // the node is stopping
		}
		n.collector.latest = c
	}
	n.collector.mu.Unlock()
	select {
	case <-c.done:
		return c, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (c *collected) stale(now time.Time) bool {
	select {
	case <-c.done:
		return now.Sub(c.at) >= overviewTTL
	default:
		return false
	}
}

func (n *Node) fill(ctx context.Context, c *collected) {
	defer close(c.done)
	members := slices.DeleteFunc(n.Members(), func(m rotunda.Member) bool { return !m.State.Up() })
	answers, reports := make([]overview.Answer, len(members)), make([]peerReport, len(members))
	var calls errgroup.Group
	calls.SetLimit(reportCallsMax)
	if log := n.log.Load(); log != nil {
		calls.Go(func() error { c.log = n.logMembers(ctx, log); return nil })
	}
	for i, m := range members {
		calls.Go(func() error { reports[i], answers[i] = n.askReport(ctx, m.ID); return nil })
	}
	_ = calls.Wait() // the calls return no errors
	c.at, c.answers, c.reports = time.Now(), map[rotunda.NodeID]overview.Answer{}, map[rotunda.NodeID]peerReport{}
	for i, m := range members {
		c.answers[m.ID], c.reports[m.ID] = answers[i], reports[i]
	}
}

func (n *Node) askReport(ctx context.Context, id rotunda.NodeID) (peerReport, overview.Answer) {
	if id == n.cfg.ID {
		return n.ownReport(), overview.Answered
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	request, _ := json.Marshal(peercall.Report) // numbers always encode
	response, err := n.mesh.Fetch(ctx, id, request)
	if err != nil {
		return peerReport{}, overview.Unreachable
	}
	var r peerReport
	if len(response) > reportBytesMax || json.Unmarshal(response, &r) != nil {
		return peerReport{}, overview.Unsupported
	}
	return r, overview.Answered
}

// serveReport answers the peer call peercall.Report.
func (n *Node) serveReport(context.Context, []byte) []byte {
	response, _ := json.Marshal(n.ownReport()) // after an error, the empty response means "unsupported"
	return response
}

func (n *Node) ownReport() peerReport {
	r := peerReport{NodeReport: overview.NodeReport{Started: n.began.UTC(), Links: n.collector.measure(time.Now(), n.mesh.Links()), Warnings: n.machineWarnings()}}
	r.DrainUntil, _ = n.drain.deadline()
	add := func(kind string, leaf *x509.Certificate) {
		if leaf != nil {
			r.Certificates = append(r.Certificates, overview.NodeCertificate{Kind: kind, Issued: leaf.NotBefore, Expires: leaf.NotAfter})
		}
	}
	add(certNode, n.identity.Load().Certificate.Leaf)
	if c := n.webCertificate.Load(); c != nil {
		add(certWeb, c.Leaf)
	}
	if n.acme != nil {
		add(certWeb, n.acme.NextToExpire())
		for _, name := range n.acme.Missing() {
			r.Warnings = append(r.Warnings, "there is no valid web certificate for "+name)
		}
	}
	if split := n.split.Load(); split != nil && len(split.Others) > 0 {
		r.Warnings = append(r.Warnings, split.String())
	}
	if log := n.log.Load(); log != nil && log.StorageProblem() != "" {
		r.Warnings = append(r.Warnings, log.StorageProblem())
	}
	for _, s := range n.control.Load().RoomsWithOverlay() {
		if s.ID.Fenced() && s.State == room.Live && s.Home == n.cfg.ID && len(r.Restricted) < restrictedMax {
			r.Restricted = append(r.Restricted, overview.RestrictedRoom{ID: s.ID, Home: s.Home, Regions: s.Regions})
		}
	}
	return r
}

// measure converts link counters to loss rates. While a console is open, a rate covers the last one or two lossWindows.
// Otherwise it covers the time since the previous call, or since the link came up.
func (c *collector) measure(now time.Time, links []cascade.LinkStatus) (out []overview.MeshLink) {
	c.mu.Lock()
	defer c.mu.Unlock()
	samples := map[rotunda.NodeID][2]linkSample{}
	for _, l := range links {
		if !l.Up {
			out = append(out, overview.MeshLink{Peer: l.Peer, State: overview.LinkDown})
			continue
		}
		s := c.links[l.Peer]
		if !s[1].Since.Equal(l.Since) || s[1].Sent > l.Sent { // a new link
			s = [2]linkSample{}
		}
		if now.Sub(s[1].at) >= lossWindow {
			s = [2]linkSample{s[1], {now, l}}
		}
		samples[l.Peer] = s
		link := overview.MeshLink{Peer: l.Peer, State: overview.LinkUp, RTT: float64(l.RTT.Round(10*time.Microsecond).Microseconds()) / 1000}
		if l.Suspect {
			link.State = overview.LinkSuspect
		}
		if sent := l.Sent - s[0].Sent; sent >= lossPacketsMin && l.Lost > s[0].Lost {
			link.Loss = min(1, float64(l.Lost-s[0].Lost)/float64(sent))
		}
		out = append(out, link)
	}
	c.links = samples
	return out
}

// logMembers asks the servers of the control log for their state.
func (n *Node) logMembers(ctx context.Context, log *etcd.Log) []overview.LogMember {
	members := []overview.LogMember{}
	for _, m := range log.Status(ctx, n.logConfig()) {
		members = append(members, overview.LogMember{Name: m.Name, Peer: m.Peer, Learner: m.Learner, Answers: m.Answers, Leader: m.Leader, Bytes: m.Bytes})
	}
	return members
}

// Overview implements api.Operations. Only the peers' reports are cached, so membership and load are current.
func (o operations) Overview(ctx context.Context) (overview.MeshOverview, error) {
	c, err := o.collect(ctx)
	if err != nil {
		return overview.MeshOverview{}, fmt.Errorf("collect the nodes' reports: %w", err)
	}
	m := overview.MeshOverview{At: time.Now().UTC(), Node: o.cfg.ID}
	m.Log = overview.LogOverview{Available: o.logAvailable(), External: len(o.cfg.Log.Endpoints) > 0, Members: append([]overview.LogMember{}, c.log...)}
	for _, member := range c.log {
		if member.Leader {
			m.Log.Leader = member.Name
		}
	}
	homes := map[rotunda.NodeID]int{}
	for _, s := range o.control.Load().RoomsWithOverlay() {
		if s.State == room.Live && !s.ID.Fenced() { // each node reports its own restricted rooms
			homes[s.Home]++
		}
	}
	for _, member := range o.Members() {
		m.Nodes = append(m.Nodes, c.describe(member, homes[member.ID]))
	}
	slices.SortFunc(m.Nodes, func(a, b overview.NodeOverview) int {
		return cmp.Or(cmp.Compare(a.Region, b.Region), cmp.Compare(a.ID, b.ID))
	})
	var backlog overview.Backlog
	m.Reports, backlog.OldestReport = o.people.Waiting()
	for _, hook := range o.hooks.Load().List() {
		if hook.State == "failing" {
			backlog.FailingWebhooks = append(backlog.FailingWebhooks, hook.ID)
		}
	}
	m.Diagnose(backlog)
	return m, nil
}

// describe combines what gossip says about a member with its report.
func (c *collected) describe(m rotunda.Member, homes int) overview.NodeOverview {
	n := overview.NodeOverview{
		ID: m.ID, Region: m.Region, State: m.State, Answer: overview.NotAsked, URL: m.Addresses.HTTP, Version: m.Version, Rooms: homes,
		Control: m.Control, Ephemeral: m.Ephemeral, MissingSince: m.MissingSince, Position: m.Coordinate.Position(),
	}
	if m.State.Up() {
		r := c.reports[m.ID]
		n.Answer, n.NodeReport, n.Rooms = cmp.Or(c.answers[m.ID], overview.NotAsked), r.NodeReport, homes+len(r.Restricted)
		n.Listeners, n.Speakers, n.CPU = int(m.Load.Listeners), int(m.Load.Speakers), float64(m.Load.CPU)
		n.NotReady, n.Isolated, n.NoLog, n.Silent = m.Health.NotReady, m.Health.Isolated, m.Health.NoLog, int(m.Health.Silent)
	}
	n.Links, n.Certificates, n.Warnings = nonNil(n.Links), nonNil(n.Certificates), nonNil(n.Warnings)
	return n
}

// nonNil makes an empty list encode as [] rather than null.
func nonNil[T any](list []T) []T { return append([]T{}, list...) }
