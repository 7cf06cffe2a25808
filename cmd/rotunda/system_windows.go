package main

import (
	"os"
	"syscall"
)

// supportsColor reports whether the terminal supports ANSI colors. The legacy console prints the codes literally.
var supportsColor = os.Getenv("WT_SESSION") != "" || os.Getenv("TERM") != ""

// childAttributes puts a node in its own process group, so that Ctrl-C goes only to `rotunda up`, which then stops the
// node.
func childAttributes() *syscall.SysProcAttr {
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

// terminalSize returns zeros, so callers fall back to COLUMNS and LINES or to the default size.
func terminalSize(*os.File) (width, height int) { return 0, 0 }

// notifyResize does nothing, because Windows has no resize signal.
func notifyResize(chan<- os.Signal) {}
