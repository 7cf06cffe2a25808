package e2e

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/eventlog"
	"rotunda/control/webhook"
)

// The receivers in the guide work as printed. The npm library and a Python program without a library accept our signatures and
// reject all others. So does the Python library.
func TestTheGuidesReceivers(t *testing.T) {
	folder := filepath.Join(root(t), "tools", "interop")
	receiver, err := os.ReadFile(filepath.Join(folder, "webhook.mjs"))
	if err != nil {
		t.Fatal(err)
	}
	guide, err := os.ReadFile(filepath.Join(root(t), "docs", "develop", "webhooks.md"))
	if err != nil || !strings.Contains(string(guide), "```js\n"+string(receiver)+"```") {
		t.Errorf("docs/develop/webhooks.md shows another receiver than tools/interop/webhook.mjs: %v", err)
	}
	t.Run("JavaScript", func(t *testing.T) { receives(t, folder, "node", "webhook.mjs") })
	t.Run("Python", func(t *testing.T) {
		receives(t, filepath.Join(root(t), "docs", "examples"), "/usr/bin/python3", "webhook.py")
	})
	t.Run("Python with standardwebhooks", func(t *testing.T) {
		// Its authors publish all their libraries in one Go module.
		module, err := exec.Command("go", "-C", root(t), "list", "-m", "-f", "{{.Dir}}", "github.com/standard-webhooks/standard-webhooks/libraries").Output()
		if err != nil {
			t.Fatalf("find the library: %v", err)
		}
		t.Setenv("PYTHONPATH", filepath.Join(strings.TrimSpace(string(module)), "python"))
		t.Setenv("PYTHONDONTWRITEBYTECODE", "1")
		receives(t, folder, "/usr/bin/python3", "webhook.py")
	})
}

// receives sends a receiver program messages that are signed in several ways.
func receives(t *testing.T, folder, runs, program string) {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	at := free.Addr().String()
	free.Close()
	_, port, _ := net.SplitHostPort(at)
	secret := webhook.NewSecret()
	c := exec.CommandContext(t.Context(), runs, program)
	var said lines
	c.Dir, c.Stdout, c.Stderr = folder, &said, &said
	c.Env = append(os.Environ(), "WEBHOOK_SECRET="+secret, "PORT="+port)
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Process.Kill(); _ = c.Wait() }()

	log := new(eventlog.Memory)
	hooks := webhook.New(webhook.Config{Log: log, Rooms: control.New(control.Config{Log: log, Node: "n1"}), Node: "n1", Encode: api.Message})
	try := func(secrets ...string) webhook.Tried {
		t.Helper()
		to := webhook.Target{URL: fmt.Sprint("http://", at), Networks: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}
		for _, text := range secrets {
			s, err := webhook.ParseSecret(text)
			if err != nil {
				t.Fatal(err)
			}
			to.Secrets = append(to.Secrets, s)
		}
		hooks.SetTargets([]webhook.Target{to})
		got, err := hooks.Test(t.Context(), to.ID())
		if err != nil {
			t.Fatal(err)
		}
		return got
	}
	until(t, "the receiver accepts a message with the old secret and the new one", func() bool { return try(webhook.NewSecret(), secret).Accepted })
	if got := try(webhook.NewSecret()); got.Status != 401 {
		t.Errorf("with a stranger's secret: %+v\n%s", got, said.tail(1000))
	}
}
