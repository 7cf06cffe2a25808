package main

import (
	"os"
	"syscall"
)

// terminalsColour reports whether the terminal supports ANSI colors. The legacy console prints the codes literally.
var terminalsColour = os.Getenv("WT_SESSION") != "" || os.Getenv("TERM") != ""

// childAttributes puts a node in its own process group, so that Ctrl-C reaches it only through `up`.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

// askToEnd sends Ctrl-Break to a child process. A child on another console does not receive it and is killed later.
func askToEnd(p *os.Process) {
	_, _, _ = syscall.NewLazyDLL("kernel32.dll").NewProc("GenerateConsoleCtrlEvent").Call(syscall.CTRL_BREAK_EVENT, uintptr(p.Pid))
}

func killGroup(pid int) {
	if p, err := os.FindProcess(pid); err == nil {
		_ = p.Kill() // it may have exited already
	}
}

// sizeOf returns zeros, so callers fall back to COLUMNS and LINES or to the default size.
func sizeOf(*os.File) (width, height int) { return 0, 0 }

// notifyResize does nothing, because Windows has no resize signal.
func notifyResize(chan<- os.Signal) {}
