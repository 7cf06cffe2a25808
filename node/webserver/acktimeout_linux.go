package webserver

import (
	"errors"
	"syscall"
	"time"
)

// tcpUserTimeout is TCP_USER_TIMEOUT (tcp(7), RFC 5482); package syscall lacks it for amd64.
const tcpUserTimeout = 0x12

// setAckTimeout makes the kernel close c if sent data stays unacknowledged for the given time.
func setAckTimeout(c syscall.Conn, after time.Duration) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	var set error
	err = raw.Control(func(fd uintptr) {
		set = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout, int(after.Milliseconds()))
	})
	return errors.Join(err, set)
}
