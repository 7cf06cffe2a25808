//go:build unix && !linux

package main

import "syscall"

// childAttributes puts a node in its own process group, so that Ctrl-C reaches it only through `up`.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
