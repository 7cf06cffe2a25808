package page

import (
	"context"
	"sync"
	"syscall"
	"testing"
	"time"

	"rotunda/internal/wait"
	"rotunda/tools/e2e"
)

// A host on a node without CPU time sees that the node is overloaded. The console shows the listeners who wait at a full node.
func TestOverloadedNodeIsNamed(t *testing.T) {
	t.Setenv("ROTUNDA_LIMITS_LISTENERS", "1")
	mesh := e2e.StartNode(t)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	link := ada.opensRoom(mesh.URLs[0], "A busy machine")
	ada.speaksUp()
	end := starve(t, mesh)
	ada.sees("The server is overloaded")
	ada.doesNotSee("closer to your router")
	ada.picture("node-overloaded")
	end()

	for range 3 {
		if _, err := e2e.NewCaller(t, mesh.URLs[0], "Late").DialPlayer("/v1/rooms/" + link[len("/r/"):] + "/whep?pin"); err == nil {
			t.Fatal("a full node admitted a listener")
		}
	}
	olga := openConsole(t, mesh.URLs[0], e2e.ConsoleOperator(t, mesh))
	olga.sees("Successful joins")
	olga.sees("3 listeners wait for a place")
	olga.checkConsole("full-node")
}

// starve lets the first node run for only a sixth of the time, until end is called.
func starve(t *testing.T, mesh *e2e.Mesh) (end func()) {
	_, pid := mesh.Row(t, 0)
	ctx, cancel := context.WithCancel(t.Context())
	var starving sync.WaitGroup
	starving.Go(func() {
		for wait.Sleep(ctx, 250*time.Millisecond) && syscall.Kill(pid, syscall.SIGSTOP) == nil {
			wait.Sleep(ctx, 1250*time.Millisecond)
			_ = syscall.Kill(pid, syscall.SIGCONT) // it fails only if the node has exited
		}
	})
	end = func() { cancel(); starving.Wait() }
	t.Cleanup(end)
	return end
}
