package node

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/cascade/clock"
	"rotunda/control/api"
	"rotunda/control/eventlog"
	"rotunda/internal/dependency"
	"rotunda/metrics"
	"rotunda/node/certs"
	"rotunda/node/drain"
	"rotunda/node/feature"
	"rotunda/node/internal/health"
	"rotunda/node/internal/httpserver"
	"rotunda/node/membership"
)

// startGrace is how long a node may take to start before gossip reports it as not ready. A normal start is shorter, and
// the report would reach the other nodes only when it is no longer true.
const startGrace = 5 * time.Second

// The causes for which a node is not ready. The public port reveals only these.
const (
	causeStarting  = "starting"
	causeDraining  = "draining"
	causeOtherLog  = "misconfigured"
	causeIsolated  = "isolated"
	causeStalled   = "stalled"
	causeUnhealthy = "unhealthy"
	causeNoHTTPS   = "no-certificate"
)

// unready returns why new clients should not be sent to this node, as a cause and as a description for the operator.
// Both are empty if the node is ready.
func (n *Node) unready(now time.Time) (cause, description string) {
	if why := n.Stalled(); why != "" { // first, because the checks below take locks of the media path
		return causeStalled, why
	}
	if !n.Started() {
		return causeStarting, "starting: the control log is not available yet" + n.logUnavailableCause()
	}
	if n.drain.Draining() {
		return causeDraining, "draining"
	}
	if split := n.peers.Split(); split.Abandon {
		return causeOtherLog, split.String()
	}
	if why := n.certs.NoHTTPS(); why != "" { // the web port still answers the CA's challenge
		return causeNoHTTPS, why
	}
	// An isolated node without an unmuted speaker reports itself as not ready, but only for a limited time. The other
	// nodes may be dead or isolated too, and then clients would have no node to go to.
	if partition := n.monitor.Partition(); partition.Recent(now) && !n.drain.Audible() {
		return causeIsolated, drain.DescribeIsolation(partition)
	}
	if v := n.verdict.Load(); v.failure != "" && v.replaceable {
		return causeUnhealthy, "unhealthy: " + strings.Join(n.problems(), "; ")
	}
	return "", ""
}

// refusesClients returns the value of Health.NotReady. Gossip reports draining and isolation separately.
func (n *Node) refusesClients(now time.Time) bool {
	cause, _ := n.unready(now)
	slowStart := (cause == causeStarting || cause == causeNoHTTPS) && now.Sub(n.began) >= startGrace
	return cause == causeOtherLog || cause == causeStalled || slowStart || n.verdict.Load().failure != ""
}

// readyz reports to the operator whether new clients should be sent to this node, and if not, why.
func (n *Node) readyz(w http.ResponseWriter, _ *http.Request) {
	respond := func(w http.ResponseWriter, status int, body map[string]any) {
		body["node"] = n.cfg.ID
		httpserver.JSON(w, status, body)
	}
	if cause, description := n.unready(time.Now()); cause != "" {
		if problem := n.mesh.GossipProblem(); !strings.Contains(description, problem) {
			description += "; " + problem
		}
		body := map[string]any{"ready": false, "reason": description}
		if until, _ := n.drain.Deadline(); cause == causeDraining {
			body["until"] = until
		}
		respond(w, http.StatusServiceUnavailable, body)
		return
	}
	respond(w, http.StatusOK, n.withProblems(map[string]any{"ready": true}))
}

// problems lists everything that the health checks report as degraded, beginning with what users experience.
func (n *Node) problems() []string {
	split, partition := n.peers.Split(), n.monitor.Partition()
	degraded := slices.Clone(n.verdict.Load().problems())
	if partition.Isolated {
		degraded = append(degraded, drain.DescribeIsolation(partition))
	}
	if len(split.Others) > 0 {
		degraded = append(degraded, split.String())
	}
	if !n.logAvailable() && n.Started() { // live rooms continue and can be joined without the log; only commands wait
		degraded = append(degraded, "no new decisions, because the control log is not available"+n.logUnavailableCause())
	}
	if problem := n.logStorageProblem(); problem != "" && n.logAvailable() {
		degraded = append(degraded, problem+": the log continues on the other control nodes")
	}
	if risk := n.logRisk(); risk != "" {
		degraded = append(degraded, risk)
	}
	if peers := n.mesh.Unheard(); len(peers) > 0 {
		degraded = append(degraded, fmt.Sprintf("no link to %v: is the cascade port open to UDP?", peers))
	}
	degraded = slices.Concat(degraded, n.capacityWarnings(), n.linkWarnings())
	degraded = slices.Concat(degraded, n.certs.Missing(), n.expiryWarnings())
	return slices.Concat(degraded, n.machineWarnings(), n.dependencies.Warnings(), n.storageWarnings())
}

// withProblems adds the node's problems to the body of a health check.
func (n *Node) withProblems(body map[string]any) map[string]any {
	if problems := n.problems(); len(problems) > 0 {
		body["degraded"] = strings.Join(problems, "; ")
	}
	if n.verdict.Load().failure != "" {
		body["unhealthy"] = true
	}
	if n.linksLoseAudio() || n.media.Uplink().Losing { // the fault may be elsewhere, so this node stays in service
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

// machineWarnings lists problems that the operator has to fix on the node's machine.
func (n *Node) machineWarnings() []string {
	warnings := []string{skewWarning(n.mesh.ClockSkew()), n.descriptorWarning(), n.mesh.GossipProblem()}
	return slices.DeleteFunc(warnings, func(w string) bool { return w == "" })
}

// storageWarnings lists the maintenance jobs that keep failing, and says if a budget or a full log refuses requests.
func (n *Node) storageWarnings() (warnings []string) {
	for _, f := range n.jobs.Failing() {
		warnings = append(warnings, f.String())
	}
	if s := n.services.Load(); s != nil {
		if spent := s.ledger.Spent(); len(spent) > 0 {
			warnings = append(warnings, fmt.Sprintf("the storage budget %s is spent (%d in all): run `rotunda budgets`", spent[0].Name, len(spent)))
		}
	}
	if space := n.logSpace(); space.Above(api.GuestsPercent) {
		warnings = append(warnings, fmt.Sprintf("the control log is %d %% full, so new data is refused: run `rotunda log space`", space.Used*100/space.Quota))
	}
	return append(warnings, n.backupProblems()...)
}

// skewWarning describes a clock skew above clock.SkewMax, and returns "" for a smaller one.
func skewWarning(skew time.Duration) string {
	if skew.Abs() <= clock.SkewMax {
		return ""
	}
	direction := "ahead of"
	if skew < 0 {
		direction = "behind"
	}
	return fmt.Sprintf("this node's clock is %v %s the other nodes: check time synchronization (NTP)", skew.Abs().Round(100*time.Millisecond), direction)
}

// Status implements feature.Node.
func (n *Node) Status() feature.Status {
	leaves, uncertified := n.certs.Status()
	services := n.dependencies.Warnings(dependency.Webhook) // failing webhooks are reported once for the whole mesh
	warnings := slices.Concat(n.machineWarnings(), n.capacityWarnings(), n.linkWarnings(), services, uncertified, n.storageWarnings())
	warnings = append(warnings, n.expiryWarnings(certs.KindNode, certs.KindWeb)...) // the console judges those from the leaves
	if failure := n.verdict.Load().failure; failure != "" {
		warnings = append(warnings, failure)
	}
	if split := n.peers.Split(); len(split.Others) > 0 {
		warnings = append(warnings, split.String())
	}
	if problem := n.logStorageProblem(); problem != "" {
		warnings = append(warnings, problem)
	}
	return feature.Status{Began: n.began, Certificates: leaves, Dependencies: n.dependencies.All(), Warnings: warnings}
}

// publishHealth passes this node's health to gossip, and its view of the mesh to the metrics.
func (n *Node) publishHealth(v health.View) {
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
	view.Links = n.impairedLinks()
	n.metrics.SetView(view)
}
