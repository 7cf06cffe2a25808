package localsocket

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// TestMain also runs the server and the client of TestPeer.
func TestMain(m *testing.M) {
	switch role := os.Getenv("LOCALSOCKET_ROLE"); role {
	case "":
		m.Run()
	case "server":
		l := must(System().Listen())
		fmt.Println(l.Addr())
		for {
			conn := must(l.Accept())
			_, privileged := System().Peer(conn)
			fmt.Fprint(conn, privileged)
			conn.Close()
		}
	default:
		must(io.Copy(os.Stdout, must(net.Dial("unix", role))))
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestPeer(t *testing.T) {
	as := func(uid int) *syscall.SysProcAttr {
		return &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(uid)}}
	}
	type setup struct {
		name    string
		server  *syscall.SysProcAttr
		clients map[*syscall.SysProcAttr]bool
	}
	setups := []setup{{"the test's user", nil, map[*syscall.SysProcAttr]bool{nil: true}}}
	if os.Geteuid() == 0 && !ambiguous(65534) { // only root outside a user namespace can become any user
		contained, ids := as(65534), []syscall.SysProcIDMap{{ContainerID: 65534, HostID: 4001, Size: 1}}
		contained.Cloneflags, contained.UidMappings, contained.GidMappings, contained.Credential.NoSetGroups = syscall.CLONE_NEWUSER, ids, ids, true
		setups = append(setups,
			setup{"a service", as(4001), map[*syscall.SysProcAttr]bool{nil: true, as(4001): true, as(4002): false, as(65534): false}},
			setup{"nobody", as(65534), map[*syscall.SysProcAttr]bool{nil: true, as(65534): true, as(4002): false}},
			setup{"nobody in a user namespace", contained, map[*syscall.SysProcAttr]bool{as(4001): hasPeerPidfd(t), as(4002): false, as(65534): false}},
		)
	}
	self := func(role string, user *syscall.SysProcAttr) *exec.Cmd {
		c := exec.CommandContext(t.Context(), "/proc/self/exe") // other users cannot search the test's directory
		c.Env, c.SysProcAttr, c.Dir = []string{"LOCALSOCKET_ROLE=" + role}, user, "/"
		return c
	}
	for _, s := range setups {
		server := self("server", s.server)
		lines := bufio.NewReader(must(server.StdoutPipe()))
		must(0, server.Start())
		t.Cleanup(func() { _ = server.Wait() })
		name := strings.TrimSpace(must(lines.ReadString('\n')))
		for user, want := range s.clients {
			if c := self(name, user); string(must(c.Output())) != fmt.Sprint(want) {
				t.Errorf("%s: privileged is not %v for the client %+v", s.name, want, c.SysProcAttr)
			}
		}
	}
}

// hasPeerPidfd reports whether the kernel supports maySignalPeer.
func hasPeerPidfd(t *testing.T) bool {
	pair := must(syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0))
	t.Cleanup(func() { syscall.Close(pair[0]); syscall.Close(pair[1]) })
	return maySignalPeer(pair[0])
}

func TestDialRefusesOtherSockets(t *testing.T) {
	l := must(net.Listen("unix", fmt.Sprint("@other-program/", os.Getpid())))
	defer l.Close()
	if _, err := System().Dial(t.Context(), l.Addr().String()); err == nil {
		t.Error("Dial connected to the socket of another program")
	}
}
