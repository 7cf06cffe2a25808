package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Namespace is a network namespace, which an idle process keeps open.
type Namespace struct {
	t   *testing.T
	PID string
}

// OwnNamespace returns the namespace of this process.
func OwnNamespace(t *testing.T) Namespace { return Namespace{t, fmt.Sprint(os.Getpid())} }

func NewNamespace(t *testing.T) Namespace {
	t.Helper()
	keeper := exec.Command("unshare", "--net", "--", "cat")
	in, err := keeper.StdinPipe() // cat ends with it
	if err != nil {
		t.Fatal(err)
	}
	if err := keeper.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = in.Close(); _ = keeper.Wait() })
	n := Namespace{t, fmt.Sprint(keeper.Process.Pid)}
	ours, err := os.Readlink("/proc/self/ns/net")
	if err != nil {
		t.Fatal(err)
	}
	Until(t, "the namespace is there", func() bool {
		theirs, err := os.Readlink("/proc/" + n.PID + "/ns/net")
		return err == nil && theirs != ours
	})
	n.IP("link set lo up")
	return n
}

// command returns a command that runs in the namespace.
func (n Namespace) command(args ...string) *exec.Cmd {
	return exec.Command("nsenter", append([]string{"--target", n.PID, "--net", "--"}, args...)...)
}

func (n Namespace) IP(line string) {
	n.t.Helper()
	if out, err := n.command(append([]string{"ip"}, strings.Fields(line)...)...).CombinedOutput(); err != nil {
		n.t.Fatalf("ip %s: %v %s", line, err, out)
	}
}
