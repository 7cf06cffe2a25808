package node

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"rotunda/control/eventlog"
)

// readyz reports whether new clients should be sent to this node, and if not, why.
func (n *Node) readyz(w http.ResponseWriter, _ *http.Request) {
	answer := func(w http.ResponseWriter, status int, body map[string]any) {
		body["node"] = n.cfg.ID
		answer(w, status, body)
	}
	select {
	case <-n.ready:
	default:
		answer(w, http.StatusServiceUnavailable, map[string]any{"ready": false, "reason": "starting: the control log is not available yet" + n.logUnavailableCause()})
		return
	}
	if until, draining := n.drain.deadline(); draining {
		answer(w, http.StatusServiceUnavailable, map[string]any{"ready": false, "reason": "draining", "until": until})
		return
	}
	var split logSplit
	if s := n.split.Load(); s != nil {
		split = *s
	}
	if split.Abandon {
		answer(w, http.StatusServiceUnavailable, map[string]any{"ready": false, "reason": split.String()})
		return
	}
	partition := n.monitor.Partition()
	// An isolated node without an unmuted speaker reports itself as not ready, but only for a limited time. The other
	// nodes may be dead or isolated too, and then clients would have no node to go to.
	if partition.Recent(time.Now()) && !n.audible.Load() {
		answer(w, http.StatusServiceUnavailable, map[string]any{"ready": false, "reason": describeIsolation(partition)})
		return
	}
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
