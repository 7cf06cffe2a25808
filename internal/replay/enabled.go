//go:build replay

package replay

import "runtime"

// Enabled reports whether tools/replay has built this test.
const Enabled = true

// Machine is described in plain.go.
type Machine = runtime.ReplayMachine

func enter(m *Machine) *Machine { return runtime.ReplayOn(m) }
