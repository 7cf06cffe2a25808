package node

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"rotunda/cascade/clock"
)

// healthz reports that the process is alive, and any problems of its machine.
func (n *Node) healthz(w http.ResponseWriter, _ *http.Request) {
	body := map[string]any{"ok": true}
	if warnings := n.machineWarnings(); len(warnings) > 0 {
		body["degraded"] = strings.Join(warnings, "; ")
	}
	answer(w, http.StatusOK, body)
}

// machineWarnings lists problems that the operator has to fix on the node's machine.
func (n *Node) machineWarnings() []string {
	warnings := []string{skewWarning(n.mesh.ClockSkew()), n.descriptorWarning()}
	return slices.DeleteFunc(warnings, func(w string) bool { return w == "" })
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
