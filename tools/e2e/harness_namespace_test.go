package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// namespace is a network namespace, which an idle process keeps open.
type namespace struct {
	t   *testing.T
	pid string
}

func newNamespace(t *testing.T) namespace {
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
	n := namespace{t, fmt.Sprint(keeper.Process.Pid)}
	ours, err := os.Readlink("/proc/self/ns/net")
	if err != nil {
		t.Fatal(err)
	}
	until(t, "the namespace is there", func() bool {
		theirs, err := os.Readlink("/proc/" + n.pid + "/ns/net")
		return err == nil && theirs != ours
	})
	n.ip("link set lo up")
	return n
}

// command returns a command that runs in the namespace.
func (n namespace) command(args ...string) *exec.Cmd {
	return exec.Command("nsenter", append([]string{"--target", n.pid, "--net", "--"}, args...)...)
}

func (n namespace) ip(line string) {
	n.t.Helper()
	if out, err := n.command(append([]string{"ip"}, strings.Fields(line)...)...).CombinedOutput(); err != nil {
		n.t.Fatalf("ip %s: %v %s", line, err, out)
	}
}
