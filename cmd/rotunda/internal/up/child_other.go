//go:build unix && !linux

package up

import "syscall"

// ChildAttributes puts a node in its own process group, so that Ctrl-C goes only to `rotunda up`, which then stops the
// node.
func ChildAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
