// Package probe checks a mesh from the outside. It speaks a tone in an unlisted room, listens in every region as a
// WebRTC client, and reports where the tone was heard, how long joining took and how much the audio was delayed.
//
// A region is reported as failed only if the speaker is known to work. The speaker stays connected between rounds, so
// the probe keeps working while the control log is unavailable. A Probe is not safe for concurrent use.
package probe

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"rotunda/client/api"
)

// Config configures a Probe.
type Config struct {
	Seeds   []string      // base URLs of nodes; at least one
	Regions []string      // regions to check; empty: every region that the mesh has listed since the probe started
	Timeout time.Duration // time allowed for connecting the speaker, and for each listener to hear the tone
	// Tokens returns the tokens of two different users. It is called in every round. If it is nil, both are guests.
	Tokens func() (Tokens, error)
	Log    *slog.Logger
}

// Tokens are the access tokens of the probe's users. They must differ, because speakers do not hear themselves.
type Tokens struct{ Speaker, Listener string }

// requestTimeout returns how long a node may take to answer a single request.
func (c Config) requestTimeout() time.Duration { return max(3*time.Second, c.Timeout/3) }

// Probe is a black-box check of one mesh. Create it with New, and close it after use.
type Probe struct {
	cfg       Config
	scale     [][]byte
	directory *directory
	rounds    int
	last      Report // of the previous round

	host, listener *api.Client // nil before the first sign-in
	room           hostedRoom
	speaker        *speaker // nil: not connected
}

// New returns a probe. It does not contact the mesh.
func New(cfg Config) (*Probe, error) {
	scale, err := encodeScale()
	return &Probe{cfg: cfg, scale: scale, directory: newDirectory(cfg.Regions)}, err
}

// Round checks every region once. If too few regions hear the tone, it repeats the check with the speaker at another
// node. The report is meaningless if ctx has ended.
func (p *Probe) Round(ctx context.Context) Report {
	p.rounds++
	candidates, err := p.discover(ctx)
	if err != nil {
		return Report{Err: err}
	}
	if p.speaker != nil { // stay at the current node if the mesh still offers it
		if i := slices.IndexFunc(candidates, func(e api.Edge) bool { return e.URL == p.speaker.at.URL }); i > 0 {
			candidates[0], candidates[i] = candidates[i], candidates[0]
		}
	}
	var attempts []Report
	for len(attempts) < attemptsMax {
		at, ok := nextSpeaker(candidates, attempts)
		if !ok {
			break
		}
		a := p.attempt(ctx, at)
		if a.convincing() && a.newlyDoubtful(p.last) { // the speaker may have been cut off after the nearer regions heard it
			a = p.attempt(ctx, at)
		}
		if attempts = append(attempts, a); a.convincing() || ctx.Err() != nil {
			break
		}
		heard, _ := a.count()
		p.cfg.Log.Debug("too few regions heard the speaker", "node", at.Node, "regions", heard, "error", a.Err)
	}
	p.last = verdict(attempts)
	p.room.suspect = p.last.Err != nil
	p.directory.record(p.rounds, p.last.Regions)
	return p.last
}

// attempt speaks at one node and listens in all regions.
func (p *Probe) attempt(ctx context.Context, at api.Edge) Report {
	if err := p.speakAt(ctx, at); err != nil {
		return Report{Speaker: at, Err: err}
	}
	regions := p.directory.names()
	report := Report{Speaker: at, Regions: make([]Result, len(regions))}
	var listeners sync.WaitGroup
	for i, region := range regions {
		listeners.Go(func() { report.Regions[i] = p.listenIn(ctx, region) })
	}
	listeners.Wait()
	if heard, _ := report.count(); heard < len(regions) && !p.speaker.connected(ctx, p.cfg.requestTimeout()) {
		p.disconnect(ctx)
		return Report{Speaker: at, Err: errors.New("the speaker lost its connection to " + at.Node)}
	}
	return report
}

// discover updates the directory, and returns the nodes that the speaker may use: those that answered first. It asks
// the seeds and nodes of every region, because a node that is cut off lists only its own side of the mesh.
func (p *Probe) discover(ctx context.Context) (candidates []api.Edge, err error) {
	bases := slices.Clone(p.cfg.Seeds)
	if p.speaker != nil && !slices.Contains(bases, p.speaker.at.URL) {
		bases = append(bases, p.speaker.at.URL)
	}
	for _, region := range p.directory.names() {
		for _, n := range p.directory.next(region) {
			if !slices.Contains(bases, n.URL) {
				bases = append(bases, n.URL)
			}
		}
	}
	selves, lists, errs := make([]api.Edge, len(bases)), make([][]api.Edge, len(bases)), make([]error, len(bases))
	var requests sync.WaitGroup
	for i, base := range bases {
		requests.Go(func() { selves[i], lists[i], errs[i] = p.listNodes(ctx, base) })
	}
	requests.Wait()
	if !slices.Contains(errs, nil) {
		return nil, errs[0]
	}
	edges := slices.Concat(lists...)
	p.directory.update(edges)
	for _, e := range slices.Concat(selves, edges) {
		same := func(other api.Edge) bool { return other.Node == e.Node }
		if e.URL != "" && slices.ContainsFunc(edges, same) && !slices.ContainsFunc(candidates, same) {
			candidates = append(candidates, e)
		}
	}
	if len(candidates) == 0 || len(p.directory.regions) == 0 {
		return nil, errors.New("the mesh lists no node that accepts clients")
	}
	return candidates, nil
}

// listNodes returns the node at base, and the nodes that it offers to clients: its neighbours and one in each region.
func (p *Probe) listNodes(ctx context.Context, base string) (self api.Edge, edges []api.Edge, err error) {
	ctx, cancel := context.WithTimeout(ctx, p.cfg.requestTimeout())
	defer cancel()
	c := anonymous(base)
	if self, edges, err = c.RegionEdges(ctx, ""); err != nil {
		return api.Edge{}, nil, err
	}
	neighbours, err := c.Edges(ctx, "")
	return self, append(edges, neighbours...), err
}

// Close disconnects the speaker and erases the room. It works even if ctx has ended.
func (p *Probe) Close(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	p.disconnect(ctx)
	return p.erase(ctx, p.room)
}
