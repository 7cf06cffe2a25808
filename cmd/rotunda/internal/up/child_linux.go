package up

import "syscall"

// ChildAttributes put a node in a process group of its own, so that Ctrl-C reaches it through `up` only, and have the kernel
// kill it when `up` dies, whatever kills that.
func ChildAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
