package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/eventlog"
	"rotunda/internal/dependency"
	"rotunda/internal/health"
	"rotunda/internal/problem"
	"rotunda/internal/wait"
	"rotunda/metrics"
	"rotunda/node/feature"
	"rotunda/node/internal/candidates"
	"rotunda/node/membership"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/drain"
	"rotunda/node/ops/tlsreload"
)

// exportProblemsEvery is how often rotunda_problems is updated.
const exportProblemsEvery = 5 * time.Second

// registerProblems connects the parts of the node to its list of problems.
func (n *Node) registerProblems() {
	l := &n.problems
	n.mesh.ReportProblems(l)
	n.dependencies.ReportProblems(l)
	n.registerLogProblems()
	l.RegisterOne(problem.Stalled, n.Stalled)
	l.RegisterOne(problem.Unhealthy, func() string { return n.verdict.Load().failure })
	l.Register(problem.Audio, func() []string { return n.verdict.Load().warnings })
	l.RegisterOne(problem.Audio, func() string { return n.sockets.reach.Problem(n.media.Addresses()) })
	l.RegisterOne(problem.Isolated, func() string {
		if partition := n.monitor.Partition(); partition.Isolated {
			return drain.DescribeIsolation(partition)
		}
		return ""
	})
	l.RegisterOne(problem.Full, n.lineProblem)
	l.Register(problem.Capacity, func() []string {
		return []string{n.media.Uplink().Problem(), n.memoryProblem(), n.sockets.refusals.Problem()}
	})
	l.Register(problem.DNS, n.names.Problems)
	l.RegisterOne(problem.Clock, n.leapProblem)
	l.Register(problem.HTTPS, n.certs.Missing)
	l.Register(problem.Certificate, func() []string {
		return n.expiryWarnings(tlsreload.KindCA, tlsreload.KindIssuer, tlsreload.KindJoinToken)
	})
	l.Register(problem.Expiry, func() []string { return n.expiryWarnings(tlsreload.KindNode, tlsreload.KindWeb) })
	l.RegisterOne(problem.Recording, func() string {
		if s := n.services.Load(); s != nil {
			if losses, ok := feature.Find[feature.Losses](s.features); ok {
				return losses.LossProblem()
			}
		}
		return ""
	})
	l.Register(problem.Maintenance, func() (texts []string) {
		for _, f := range n.jobs.Failing() {
			texts = append(texts, f.String())
		}
		return texts
	})
	l.RegisterOne(problem.Budget, func() string {
		if s := n.services.Load(); s != nil {
			if spent := s.ledger.Spent(); len(spent) > 0 {
				return fmt.Sprintf("the storage budget %s is spent (%d in all): run `rotunda budgets`", spent[0].Name, len(spent))
			}
		}
		return ""
	})
	l.Register(problem.Settings, n.shared.Problems)
	l.Register(problem.Backup, n.backupProblems)
	l.RegisterOne(problem.OneMachine, n.oneMachineProblem)
}

func (n *Node) registerLogProblems() {
	l := &n.problems
	l.RegisterOne(problem.LogSplit, func() string {
		if split := n.peers.Split(); len(split.Others) > 0 {
			return split.String()
		}
		return ""
	})
	l.RegisterOne(problem.LogUnavailable, func() string {
		if !n.logAvailable() && n.Started() { // live rooms continue and can be joined without the log; only commands wait
			return "no new decisions, because the control log is not available" + n.logUnavailableCause() + n.lostVoters()
		}
		return ""
	})
	l.RegisterOne(problem.LogStorage, func() string {
		text := n.logStorageProblem()
		if text != "" && n.logAvailable() {
			text += ": the log continues on the other control nodes"
		}
		return text
	})
	l.RegisterOne(problem.LogStorage, func() string {
		if space := n.logSpace(); space.Above(api.GuestsPercent) {
			return fmt.Sprintf("the control log is %d %% full, so new data is refused: run `rotunda log space`", space.Used*100/space.Quota)
		}
		return ""
	})
	l.RegisterOne(problem.LogAtRisk, n.logRisk)
}

// exportProblems updates rotunda_problems and the history of problems until ctx ends. It has its own goroutine,
// because etcd's size can wait for the disk.
func (n *Node) exportProblems(ctx context.Context) error {
	for wait.Tick(ctx, exportProblemsEvery) {
		n.metrics.SetProblems(n.problems.Observe(time.Now()))
	}
	return nil
}

// Readiness implements admin.Node.
func (n adminNode) Readiness() admin.Readiness {
	cause, description := n.unready(time.Now())
	if cause == "" {
		c := n.condition()
		// Scripts wait for a readiness check without remarks, which a mesh of one node would never pass.
		degraded := slices.DeleteFunc(slices.Clone(c.Problems), func(p problem.Problem) bool { return p.Kind == problem.OneMachine })
		return admin.Readiness{
			Node: n.cfg.ID, Ready: true, Problems: c.Problems, Degraded: strings.Join(problem.Texts(degraded), "; "), Unhealthy: c.Unhealthy,
			LosingAudio: c.LosingAudio, Unreachable: n.unreachable(),
		}
	}
	if gossip := n.mesh.GossipProblem(); !strings.Contains(description, gossip) {
		description += "; " + gossip
	}
	r := admin.Readiness{Node: n.cfg.ID, Reason: description, Problems: n.problems.All()}
	if until, _ := n.drain.Deadline(); cause == causeDraining {
		r.Until = &until
	}
	return r
}

// unreachable reports whether no client has reached the media port, and none seems able to.
func (n *Node) unreachable() bool {
	return n.sockets.reach.Unreachable(n.media.Addresses()) != candidates.NoEvidence
}

// condition returns the fields that both health checks report for a working node.
func (n *Node) condition() admin.Liveness {
	problems := n.problems.All()
	return admin.Liveness{
		Problems: problems, Degraded: strings.Join(problem.Texts(problems), "; "), Unhealthy: n.verdict.Load().failure != "" || n.unreachable(),
		LosingAudio: n.mesh.LinksLoseAudio() || n.media.Uplink().Losing, // the fault may be elsewhere, so this node stays in service
	}
}

// logUnavailableCause returns why the control log is unavailable, in parentheses, or "" if that is unknown.
func (n *Node) logUnavailableCause() string {
	if why := n.logStart.waits.Load(); why != nil && *why != "" {
		return " (" + *why + ")"
	}
	if s := n.services.Load(); s != nil && s.control.ProbeError() != nil {
		return " (" + logErrorDetail(s.control.ProbeError()) + ")"
	}
	return ""
}

// logErrorDetail returns the text of a control log error without the generic "unavailable" prefix and timeout suffix.
func logErrorDetail(err error) string {
	text := err.Error()
	if _, why, ok := strings.Cut(text, eventlog.ErrUnavailable.Error()+": "); ok {
		text = why
	}
	return strings.TrimSuffix(text, ": "+context.DeadlineExceeded.Error())
}

// Stalled describes the parts of the media path that have stopped making progress, or returns "" if there are none. It
// takes no lock of the media path.
func (n *Node) Stalled() string {
	if loops := n.watchdog.Stalled(); loops != "" {
		return "the media path is stalled (" + loops + ")"
	}
	return ""
}

// Liveness implements admin.Node.
func (n adminNode) Liveness() admin.Liveness {
	if why := n.Stalled(); why != "" {
		return admin.Liveness{Reason: why}
	}
	l := n.condition()
	l.OK, l.Dependencies = true, append([]dependency.Status{}, n.dependencies.All()...)
	l.Places = health.PlacesByRegion(n.mesh.Members())
	return l
}

// Status implements feature.Node.
func (n *Node) Status() feature.Status {
	s := feature.Status{Began: n.began, Certificates: n.certs.Leaves(), Dependencies: n.dependencies.All(), Problems: n.problems.All()}
	s.Ended = n.problems.Ended(time.Now(), s.Problems)
	return s
}

// publishHealth passes this node's health to gossip, and its view of the mesh to the metrics.
func (n *Node) publishHealth(v health.View) {
	n.forgetRemoved(v.Failed)
	if n.mesh.KeysDiffer() { // the node may have missed a rotation
		n.shared.Wake()
	}
	now := time.Now()
	h := rotunda.Health{Isolated: v.Isolated}
	var silence map[rotunda.Region]int
	if s := n.services.Load(); s != nil {
		silent, byHome := s.rooms.MeasureSilence(now)
		h.Silent, silence = uint32(silent), v.Silence(n.cfg.Region, byHome)
		n.judgeOutcomes(s, v, byHome)
		s.rooms.BufferAtHomes()
	}
	h.NotReady = n.refusesClients(now)
	h.NoLog = !n.logAvailable() && (h.NotReady || n.Started())
	n.mesh.SetHealth(h)
	cause, _ := n.unready(now)
	n.metrics.Ready.Set(metrics.Bool(cause == ""))
	n.metrics.Isolated.Set(metrics.Bool(v.Isolated))
	view := membership.MetricsView(v, silence)
	view.Links = n.mesh.ImpairedLinks()
	n.metrics.SetView(view)
}
