//go:build unix

package recognize

import (
	"os/exec"
	"syscall"
)

// useProcessGroup gives cmd its own process group. The returned function kills the processes that cmd has left behind.
func useProcessGroup(cmd *exec.Cmd) (killGroup func()) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	killGroup = func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // the group may be empty
	cmd.Cancel = func() error {
		killGroup()
		return nil
	}
	return killGroup
}
