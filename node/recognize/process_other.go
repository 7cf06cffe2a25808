//go:build !unix

package recognize

import "os/exec"

// useProcessGroup does nothing on this platform. The children of cmd see the end of their input when it is killed.
func useProcessGroup(*exec.Cmd) (killGroup func()) { return func() {} }
