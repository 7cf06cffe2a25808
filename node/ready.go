package node

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"rotunda/control/eventlog"
)

// startGrace is how long a node may take to start before gossip reports it as not ready. A normal start is shorter, and
// the report would reach the other nodes only when it is no longer true.
const startGrace = 5 * time.Second

// The causes for which a node is not ready. The public port reveals only these.
const (
	causeStarting = "starting"
	causeDraining = "draining"
	causeOtherLog = "misconfigured"
	causeIsolated = "isolated"
)

// started reports whether the node has finished starting.
func (n *Node) started() bool {
	select {
	case <-n.ready:
		return true
	default:
		return false
	}
}

// unready returns why new clients should not be sent to this node, as a cause and as a description for the operator.
// Both are empty if the node is ready.
func (n *Node) unready(now time.Time) (cause, description string) {
	if !n.started() {
		return causeStarting, "starting: the control log is not available yet" + n.logUnavailableCause()
	}
	if _, draining := n.drain.deadline(); draining {
		return causeDraining, "draining"
	}
	if split := n.split.Load(); split != nil && split.Abandon {
		return causeOtherLog, split.String()
	}
	// An isolated node without an unmuted speaker reports itself as not ready, but only for a limited time. The other
	// nodes may be dead or isolated too, and then clients would have no node to go to.
	if partition := n.monitor.Partition(); partition.Recent(now) && !n.audible.Load() {
		return causeIsolated, describeIsolation(partition)
	}
	return "", ""
}

// refusesClients returns the value of Health.NotReady. Gossip reports draining and isolation separately.
func (n *Node) refusesClients(now time.Time) bool {
	cause, _ := n.unready(now)
	return cause == causeOtherLog || cause == causeStarting && now.Sub(n.began) >= startGrace
}

// withReadiness adds health checks to the public port's handler. /readyz reports readiness without details. The start
// page has the status 503 while the node is not ready, for DNS health checks on "/". It keeps its body, so that a browser
// can still load it and move to another node.
func (n *Node) withReadiness(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" && r.URL.Path != "/readyz" || r.Method != http.MethodGet && r.Method != http.MethodHead {
			next.ServeHTTP(w, r)
			return
		}
		switch cause, _ := n.unready(time.Now()); {
		case r.URL.Path == "/" && cause == "":
			next.ServeHTTP(w, r)
		case r.URL.Path == "/":
			next.ServeHTTP(&unavailableWriter{ResponseWriter: w}, r)
		case cause == "":
			answer(w, http.StatusOK, map[string]any{"ready": true})
		default:
			answer(w, http.StatusServiceUnavailable, map[string]any{"ready": false, "reason": cause})
		}
	})
}

// unavailableWriter replaces the status 200 with 503.
type unavailableWriter struct {
	http.ResponseWriter
	wroteHeader bool
}

func (w *unavailableWriter) WriteHeader(status int) {
	if w.wroteHeader = true; status == http.StatusOK {
		w.Header().Set("Cache-Control", "no-store")
		status = http.StatusServiceUnavailable
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *unavailableWriter) Write(b []byte) (int, error) {
	if !w.wroteHeader {
		w.WriteHeader(http.StatusOK)
	}
	return w.ResponseWriter.Write(b)
}

// readyz reports to the operator whether new clients should be sent to this node, and if not, why.
func (n *Node) readyz(w http.ResponseWriter, _ *http.Request) {
	answer := func(w http.ResponseWriter, status int, body map[string]any) {
		body["node"] = n.cfg.ID
		answer(w, status, body)
	}
	if cause, description := n.unready(time.Now()); cause != "" {
		body := map[string]any{"ready": false, "reason": description}
		if until, _ := n.drain.deadline(); cause == causeDraining {
			body["until"] = until
		}
		answer(w, http.StatusServiceUnavailable, body)
		return
	}
	var split logSplit
	if s := n.split.Load(); s != nil {
		split = *s
	}
	partition := n.monitor.Partition()
	body := map[string]any{"ready": true}
	var degraded []string
	if partition.Isolated {
		degraded = append(degraded, describeIsolation(partition))
	}
	if len(split.Others) > 0 {
		degraded = append(degraded, split.String())
	}
	if !n.control.Load().Available() { // live rooms continue and can be joined without the log; only commands wait
		degraded = append(degraded, "no new decisions, because the control log is not available"+n.logUnavailableCause())
	}
	if log := n.log.Load(); log != nil && log.StorageProblem() != "" && n.control.Load().Available() {
		degraded = append(degraded, log.StorageProblem()+": the log continues on the other control nodes")
	}
	if peers := n.mesh.Unheard(); len(peers) > 0 {
		degraded = append(degraded, fmt.Sprintf("no link to %v: is the cascade port open to UDP?", peers))
	}
	degraded = append(degraded, n.uncertified(time.Now())...)
	degraded = append(degraded, n.machineWarnings()...)
	if len(degraded) > 0 {
		body["degraded"] = strings.Join(degraded, "; ")
	}
	answer(w, http.StatusOK, body)
}

// logUnavailableCause returns why the control log is unavailable, in parentheses, or "" if that is unknown.
func (n *Node) logUnavailableCause() string {
	if why := n.waits.Load(); why != nil && *why != "" {
		return " (" + *why + ")"
	}
	if c := n.control.Load(); c != nil && c.ProbeError() != nil {
		return " (" + logErrorDetail(c.ProbeError()) + ")"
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
