package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestContainerAdvice(t *testing.T) {
	for _, c := range []struct {
		err  error
		want string
	}{
		{fmt.Errorf("http.listen: %w", &net.OpError{Op: "listen", Err: os.NewSyscallError("bind", syscall.EACCES)}), "ip_unprivileged_port_start"},
		{&fs.PathError{Op: "mkdir", Path: "/var/lib/rotunda/mesh", Err: syscall.EACCES}, fmt.Sprint("chown -R ", os.Getuid())},
		{&fs.PathError{Op: "open", Path: "/fra.backup", Err: syscall.EROFS}, "only to its volume"},
		{errors.New("no node answers"), ""},
	} {
		t.Setenv("container", "oci")
		if got := ContainerAdvice(c.err); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%v: the advice is %q, want %q", c.err, got, c.want)
		}
		t.Setenv("container", "")
		if got := ContainerAdvice(c.err); got != "" {
			t.Errorf("%v: outside a container, the advice is %q", c.err, got)
		}
	}
}
