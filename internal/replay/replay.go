// Package replay gives tests access to the runtime that tools/replay builds them with. In such a build, goroutines can belong
// to simulated machines. In an ordinary build, Enabled is false and a Machine has no effect.
//
// Nothing here is safe for concurrent use, because goroutines in such a build switch only where they block.
package replay

// On calls f on a machine. The goroutines that f starts belong to that machine, and so do their timers and descendants.
func On(m *Machine, f func()) {
	defer enter(enter(m))
	f()
}
