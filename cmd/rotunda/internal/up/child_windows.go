package up

import (
	"os"
	"syscall"
)

// ChildAttributes puts a node in its own process group, so that Ctrl-C goes only to `rotunda up`, which then stops the
// node.
func ChildAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

// terminate sends Ctrl-Break to a child process. A child on another console does not receive it and is killed later.
func terminate(p *os.Process) {
	_, _, _ = syscall.NewLazyDLL("kernel32.dll").NewProc("GenerateConsoleCtrlEvent").Call(syscall.CTRL_BREAK_EVENT, uintptr(p.Pid))
}

func killGroup(pid int) {
	if p, err := os.FindProcess(pid); err == nil {
		_ = p.Kill() // it may have exited already
	}
}
