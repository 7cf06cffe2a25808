package meshtest

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"time"

	"rotunda/control/expiry"
)

// LeapClock adds d to the wall clock by which the node's data expires. The change outlasts a restart.
func (n *Node) LeapClock(d time.Duration) { n.leap.Add(int64(d)) }

// StepClock adds d to the wall clock of the node's machine. It has an effect only with Options.OnHardware and tools/replay.
func (n *Node) StepClock(d time.Duration) { n.hardware.Clock += int64(d) }

// SkipGrace restarts n as if it had run for expiry.Grace since its last start, which would take too much CPU time.
func (m *Mesh) SkipGrace(n *Node) *Node {
	m.Stop(n)
	path := filepath.Join(n.Data, "clock.json")
	b, err := os.ReadFile(path)
	m.check(err)
	var readings []map[string]any
	m.check(json.Unmarshal(b, &readings))
	last := maps.Clone(readings[len(readings)-1])
	uptime, _ := last["uptime"].(float64)
	last["uptime"] = int64(uptime) + int64(expiry.Grace)
	b, err = json.Marshal(append(readings, last))
	m.check(err)
	m.check(os.WriteFile(path, b, 0o600))
	return m.Restart(n)
}
