//go:build !linux

package node

import (
	"syscall"
	"time"
)

// endUnheard leaves it to the system when a connection is lost.
func endUnheard(syscall.Conn, time.Duration) error { return nil }
