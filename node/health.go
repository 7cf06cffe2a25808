package node

import (
	"context"
	"fmt"
	"net/http"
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
	"rotunda/node/drain"
	"rotunda/node/feature"
	"rotunda/node/internal/httpserver"
	"rotunda/node/membership"
	"rotunda/node/tlsreload"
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
	l.RegisterOne(problem.Isolated, func() string {
		if partition := n.monitor.Partition(); partition.Isolated {
			return drain.DescribeIsolation(partition)
		}
		return ""
	})
	l.Register(problem.Capacity, func() []string {
		return []string{n.media.Uplink().Problem(), n.memoryProblem(), n.sockets.refusals.Problem()}
	})
	l.RegisterOne(problem.Clock, n.leapProblem)
	l.Register(problem.HTTPS, n.certs.Missing)
	l.Register(problem.Certificate, func() []string {
		return n.expiryWarnings(tlsreload.KindCA, tlsreload.KindIssuer, tlsreload.KindJoinToken)
	})
	l.Register(problem.Expiry, func() []string { return n.expiryWarnings(tlsreload.KindNode, tlsreload.KindWeb) })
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
			return "no new decisions, because the control log is not available" + n.logUnavailableCause()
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
	for wait.Sleep(ctx, exportProblemsEvery) {
		n.metrics.SetProblems(n.problems.Observe(time.Now()))
	}
	return nil
}

// readyz reports to the operator whether new clients should be sent to this node, and if not, why.
func (n *Node) readyz(w http.ResponseWriter, _ *http.Request) {
	respond := func(w http.ResponseWriter, status int, body map[string]any) {
		body["node"] = n.cfg.ID
		httpserver.JSON(w, status, body)
	}
	if cause, description := n.unready(time.Now()); cause != "" {
		if gossip := n.mesh.GossipProblem(); !strings.Contains(description, gossip) {
			description += "; " + gossip
		}
		body := map[string]any{"ready": false, "reason": description}
		if problems := n.problems.All(); len(problems) > 0 {
			body["problems"] = problems
		}
		if until, _ := n.drain.Deadline(); cause == causeDraining {
			body["until"] = until
		}
		respond(w, http.StatusServiceUnavailable, body)
		return
	}
	respond(w, http.StatusOK, n.withProblems(map[string]any{"ready": true}))
}

// withProblems adds the node's problems to the body of a health check.
func (n *Node) withProblems(body map[string]any) map[string]any {
	if problems := n.problems.All(); len(problems) > 0 {
		body["problems"], body["degraded"] = problems, strings.Join(problem.Texts(problems), "; ")
	}
	if n.verdict.Load().failure != "" {
		body["unhealthy"] = true
	}
	if n.mesh.LinksLoseAudio() || n.media.Uplink().Losing { // the fault may be elsewhere, so this node stays in service
		body["losingAudio"] = true
	}
	return body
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

// healthz fails if the node needs a restart. Otherwise it reports any problems, and the status of the dependencies.
func (n *Node) healthz(w http.ResponseWriter, _ *http.Request) {
	if why := n.Stalled(); why != "" {
		httpserver.JSON(w, http.StatusServiceUnavailable, map[string]any{"ok": false, "reason": why})
		return
	}
	body := map[string]any{"ok": true, "dependencies": append([]dependency.Status{}, n.dependencies.All()...)}
	httpserver.JSON(w, http.StatusOK, n.withProblems(body))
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
