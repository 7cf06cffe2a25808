package operator

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control/api"
	"rotunda/internal/health"
	"rotunda/internal/peercall"
	"rotunda/internal/problem"
	"rotunda/internal/wait"
	"rotunda/node/feature"
	"rotunda/node/feature/operator/overview"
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

var reportCall = peercall.Method[struct{}, peerReport]{Protocol: peercall.Report, Timeout: reportTimeout, ResponseMax: reportBytesMax}

// peerReport is the response to reportCall.
type peerReport struct {
	overview.NodeReport
	Restricted []overview.RestrictedRoom `json:"restricted,omitempty"` // the restricted live rooms whose home is the node
}

// collected is the result of asking all nodes. It is immutable once done is closed.
type collected struct {
	done     chan struct{}
	reported chan struct{} // closed before done, when answers and reports are complete
	at       time.Time     // when the last response arrived
	answers  map[rotunda.NodeID]overview.Answer
	reports  map[rotunda.NodeID]peerReport
	log      []overview.LogMember
}

// collector gathers the reports of all nodes. It caches the latest collection, and the samples from which link loss is
// computed.
type collector struct {
	host  *feature.Host
	joins *joinHistory

	mu     sync.Mutex // guards the rest
	latest *collected
	links  map[rotunda.NodeID][2]linkSample // the start of the previous and of the current period
}

type linkSample struct {
	at time.Time
	cascade.LinkStatus
}

// start returns the latest collection, which may be in progress. It starts another if that one is stale.
func (c *collector) start() (*collected, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.latest == nil || c.latest.stale(time.Now()) {
		next := &collected{done: make(chan struct{}), reported: make(chan struct{})}
		if !c.host.Tasks.Start(func(ctx context.Context) { c.fill(ctx, next) }) {
			return nil, api.ErrOverloaded // the node is stopping
		}
		c.latest = next
	}
	return c.latest, nil
}

// collect returns the reports of all nodes. Concurrent callers share one collection, which continues if they leave.
func (c *collector) collect(ctx context.Context) (*collected, error) {
	latest, err := c.start()
	if err != nil {
		return nil, err
	}
	if !wait.Receive(ctx, latest.done) {
		return nil, ctx.Err()
	}
	return latest, nil
}

func (all *collected) stale(now time.Time) bool {
	return wait.Closed(all.done) && now.Sub(all.at) >= overviewTTL
}

func (c *collector) fill(ctx context.Context, into *collected) {
	defer close(into.done)
	var nodes []rotunda.NodeID
	for _, m := range c.host.Members.List() {
		if m.State.Up() {
			nodes = append(nodes, m.ID)
		}
	}
	var log sync.WaitGroup
	log.Go(func() {
		for _, m := range c.host.Node.LogMembers(ctx) {
			into.log = append(into.log, overview.LogMember(m))
		}
	})
	into.answers = map[rotunda.NodeID]overview.Answer{}
	into.reports = map[rotunda.NodeID]peerReport{}
	for _, r := range peercall.Each(nodes, reportCallsMax, func(id rotunda.NodeID) (peerReport, error) { return c.askReport(ctx, id) }) {
		into.reports[r.Node] = r.Value
		switch {
		case r.Err == nil:
			into.answers[r.Node] = overview.Answered
		case peercall.Responded(r.Err):
			into.answers[r.Node] = overview.Unsupported
		default:
			into.answers[r.Node] = overview.Unreachable
		}
	}
	close(into.reported)
	log.Wait()
	into.at = time.Now()
}

func (c *collector) askReport(ctx context.Context, id rotunda.NodeID) (peerReport, error) {
	if id == c.host.Config.ID {
		return c.ownReport(), nil
	}
	r, err := reportCall.Call(ctx, c.host.Mesh.Call, id, struct{}{})
	if err != nil {
		return r, err
	}
	r.Problems, r.Ended = peerProblems(r.NodeReport), peerEnded(r.Ended)
	r.Joins.Attempted = max(0, r.Joins.Attempted)
	r.Joins.Failed = min(max(0, r.Joins.Failed), r.Joins.Attempted)
	return r, nil
}

func (c *collector) serveReport(context.Context, struct{}) (peerReport, error) {
	return c.ownReport(), nil
}

func (c *collector) ownReport() peerReport {
	status := c.host.Node.Status()
	r := peerReport{Started: status.Began.UTC(), Links: c.measure(time.Now(), c.host.Mesh.Links())}
	r.Dependencies, r.Problems, r.Warnings = status.Dependencies, status.Problems, problem.Texts(status.Problems)
	r.Joins, r.Ended = c.joins.lastHour(time.Now()), status.Ended
	if listening, ok := feature.Find[feature.Listening](c.host.Features); ok {
		for _, minutes := range listening.LastHour() {
			r.Listening = append(r.Listening, overview.NodeListening(minutes))
		}
	}
	r.DrainUntil, _ = c.host.Drain.Deadline()
	for _, leaf := range status.Certificates {
		r.Certificates = append(r.Certificates, overview.NodeCertificate{Kind: leaf.Kind, Issued: leaf.NotBefore, Expires: leaf.NotAfter, WarnFrom: leaf.WarnFrom})
	}
	for _, s := range c.host.Control.LiveRooms() {
		if s.ID.Fenced() && s.Home == c.host.Config.ID && len(r.Restricted) < restrictedMax {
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
		if link.Condition = l.Condition.String(); l.Suspect {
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

// overview returns the state of the mesh. Only the peers' reports are cached, so membership and load are current.
func (c *collector) overview(ctx context.Context) (overview.MeshOverview, error) {
	all, err := c.collect(ctx)
	if err != nil {
		return overview.MeshOverview{}, fmt.Errorf("collect the nodes' reports: %w", err)
	}
	m := overview.MeshOverview{At: time.Now().UTC(), Node: c.host.Config.ID}
	m.Log = overview.LogOverview{Available: c.host.Control.Available(), External: len(c.host.Config.Log.Endpoints) > 0, Members: append([]overview.LogMember{}, all.log...)}
	for _, member := range all.log {
		if member.Leader {
			m.Log.Leader = member.Name
		}
	}
	homes := map[rotunda.NodeID]int{}
	for _, s := range c.host.Control.LiveRooms() {
		if !s.ID.Fenced() { // each node reports its own restricted rooms
			homes[s.Home]++
		}
	}
	for _, member := range c.host.Members.List() {
		m.Nodes = append(m.Nodes, all.describe(member, homes[member.ID]))
	}
	slices.SortFunc(m.Nodes, func(a, b overview.NodeOverview) int {
		return cmp.Or(cmp.Compare(a.Region, b.Region), cmp.Compare(a.ID, b.ID))
	})
	backlog := overview.Backlog{Danger: c.host.People.Reports.Urgent()}
	m.Reports, backlog.OldestReport = c.host.People.Reports.Waiting()
	for _, p := range c.host.Features.Health() {
		backlog.Features = append(backlog.Features, overview.MeshProblem{Severity: overview.Warning, Kind: p.Kind, Text: p.Text})
	}
	m.Diagnose(backlog)
	return m, nil
}

// describe combines what gossip says about a member with its report.
func (all *collected) describe(m rotunda.Member, homes int) overview.NodeOverview {
	n := overview.NodeOverview{
		ID: m.ID, Region: m.Region, State: m.State, Answer: overview.NotAsked, URL: m.Addresses.HTTP, Version: m.Version, Rooms: homes,
		Control: m.Control, Edge: m.Edge, Ephemeral: m.Ephemeral, MissingSince: m.MissingSince, Stopped: m.Stopped, Position: m.Coordinate.Position(),
	}
	if m.State.Up() {
		r := all.reports[m.ID]
		n.Answer, n.NodeReport, n.Rooms = cmp.Or(all.answers[m.ID], overview.NotAsked), r.NodeReport, homes+len(r.Restricted)
		n.Listeners, n.Speakers, n.CPU = int(m.Load.Listeners), int(m.Load.Speakers), float64(m.Load.CPU)
		places := health.PlacesOf(m)
		n.Load, n.Free, n.Waiting = float64(m.Load.Utilization), places.Free, places.Waiting
		n.NotReady, n.Isolated, n.NoLog, n.Silent = m.Health.NotReady, m.Health.Isolated, m.Health.NoLog, int(m.Health.Silent)
	}
	n.Links, n.Certificates, n.Warnings = nonNil(n.Links), nonNil(n.Certificates), nonNil(n.Warnings)
	return n
}

// nonNil makes an empty list encode as [] rather than null.
func nonNil[T any](list []T) []T { return append([]T{}, list...) }

// restrictedRooms returns the live rooms of all reachable nodes that are restricted to regions.
func (c *collector) restrictedRooms(ctx context.Context) (rooms []overview.RestrictedRoom) {
	all, err := c.collect(ctx)
	if err != nil {
		return nil
	}
	seen := map[rotunda.RoomID]bool{} // two nodes report a room while its home changes
	for _, report := range all.reports {
		for _, r := range report.Restricted {
			if !seen[r.ID] {
				seen[r.ID], rooms = true, append(rooms, r)
			}
		}
	}
	return rooms
}
