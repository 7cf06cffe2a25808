//go:build unix

package up

import (
	"os"
	"syscall"
)

// terminate asks a child process to shut down without a drain.
func terminate(p *os.Process) { _ = p.Signal(syscall.SIGINT) } // it may have exited already

func killGroup(pid int) { _ = syscall.Kill(-pid, syscall.SIGKILL) } // it may have exited already
