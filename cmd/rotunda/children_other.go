//go:build unix && !linux

package main

import "syscall"

// childAttributes puts a node in its own process group, so that Ctrl-C goes only to `rotunda up`, which then stops the
// node.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
