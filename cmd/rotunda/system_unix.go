//go:build unix

package main

import (
	"os"
	"os/signal"
	"syscall"
	"unsafe"
)

// supportsColor reports whether terminals on this platform support ANSI colors.
const supportsColor = true

// terminate asks a child process to shut down without a drain.
func terminate(p *os.Process) { _ = p.Signal(syscall.SIGINT) } // it may have exited already

func killGroup(pid int) { _ = syscall.Kill(-pid, syscall.SIGKILL) } // it may have exited already

// terminalSize returns the terminal's size in columns and rows, or zeros if it is unknown.
func terminalSize(f *os.File) (width, height int) {
	var size struct{ rows, columns, x, y uint16 } // struct winsize, ioctl_tty(2)
	_, _, failed := syscall.Syscall(syscall.SYS_IOCTL, f.Fd(), syscall.TIOCGWINSZ, uintptr(unsafe.Pointer(&size)))
	if failed != 0 {
		return 0, 0
	}
	return int(size.columns), int(size.rows)
}

// notifyResize sends a signal to c when the terminal is resized.
func notifyResize(c chan<- os.Signal) { signal.Notify(c, syscall.SIGWINCH) }
