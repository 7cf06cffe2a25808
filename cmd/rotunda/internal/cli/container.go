package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"
	"syscall"
)

// InContainer reports whether the command runs in a container. The image and Podman set this variable.
func InContainer() bool { return os.Getenv("container") != "" }

// Advice returns the text for a service of the machine, or the one for a container.
func Advice(service, container string) string {
	if InContainer() {
		return container
	}
	return service
}

// ContainerAdvice returns the remedy for an error that the container's restrictions have probably caused, or "".
func ContainerAdvice(err error) string {
	op, _ := errors.AsType[*net.OpError](err)
	says := func(cause syscall.Errno) bool { return strings.Contains(err.Error(), cause.Error()) } // problems of the configuration have only a text
	switch {
	case !InContainer():
	case op != nil && op.Op == "listen" && errors.Is(err, fs.ErrPermission):
		return "the container's user may not listen on a port below 1024: start the container with `--sysctl net.ipv4.ip_unprivileged_port_start=443`, " +
			"or set that on the host if the container uses the host's network"
	case says(syscall.EACCES):
		return fmt.Sprintf("the container runs as user %[1]d: give that user what you mount, with `chown -R %[1]d:%[2]d PATH` on the host", os.Getuid(), os.Getgid())
	case says(syscall.EROFS):
		return "the container can write only to its volume at /var/lib/rotunda, and to /tmp if it was started with `--tmpfs /tmp`"
	}
	return ""
}
