//go:build unix

package cli

import (
	"os"
	"os/signal"
	"syscall"
	"unsafe"
)

// supportsColor reports whether terminals on this platform support ANSI colors.
const supportsColor = true

// terminalSize returns the terminal's size in columns and rows, or zeros if it is unknown.
func terminalSize(f *os.File) (width, height int) {
	var size struct{ rows, columns, x, y uint16 } // struct winsize, ioctl_tty(2)
	_, _, failed := syscall.Syscall(syscall.SYS_IOCTL, f.Fd(), syscall.TIOCGWINSZ, uintptr(unsafe.Pointer(&size)))
	if failed != 0 {
		return 0, 0
	}
	return int(size.columns), int(size.rows)
}

// NotifyResize sends a signal to c when the terminal is resized.
func NotifyResize(c chan<- os.Signal) { signal.Notify(c, syscall.SIGWINCH) }
