//go:build !linux

package webserver

import (
	"syscall"
	"time"
)

// setAckTimeout keeps the system's default.
func setAckTimeout(syscall.Conn, time.Duration) error { return nil }
