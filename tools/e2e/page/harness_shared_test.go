package page

import (
	"context"
	"net/http"
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// shared holds what the tests of one process reuse.
var shared = struct {
	sync.Mutex
	idle     []*e2e.Mesh                // nodes that no test is using
	browsers map[string]context.Context // keyed by the audio file of their fake microphone
	voices   map[voice]string           // WAV files
	closers  []func()
}{browsers: map[string]context.Context{}, voices: map[voice]string{}}

// closeShared stops the shared nodes and browsers, and removes their files.
func closeShared() {
	for _, f := range slices.Backward(shared.closers) {
		f()
	}
}

// sharedDir returns a new directory that outlasts the test. The caller holds the lock of shared.
func sharedDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "rotunda-e2e-")
	if err != nil {
		t.Fatal(err)
	}
	shared.closers = append(shared.closers, func() { _ = os.RemoveAll(dir) })
	return dir
}

// sharedNode marks a page test as parallel, and returns a running node without rooms. A node serves one test at a time,
// because tests look at the lobby. It keeps the users and counters of earlier tests. The test must not stop it.
func sharedNode(t *testing.T) *e2e.Mesh {
	t.Helper()
	if !e2e.IsPageTest(t.Name()) {
		t.Fatal("the name of a test that uses sharedNode must start with TestPage")
	}
	t.Parallel()
	m := takeIdleNode(t)
	t.Cleanup(func() {
		e2e.KeepOutput(t, m.Output)
		if t.Failed() {
			return // do not reuse the node of a failed test
		}
		shared.Lock()
		defer shared.Unlock()
		shared.idle = append(shared.idle, m)
	})
	eraseRooms(t, m)
	return m
}

// takeIdleNode returns an idle node, or starts one. Nodes start one at a time, so that they do not choose the same ports.
func takeIdleNode(t *testing.T) *e2e.Mesh {
	t.Helper()
	shared.Lock()
	defer shared.Unlock()
	if len(shared.idle) > 0 {
		m := shared.idle[0]
		shared.idle = shared.idle[1:]
		return m
	}
	m, up, ended := e2e.LaunchMesh(t, e2e.BuiltBinary(t), e2e.Regions[:1], sharedDir(t))
	shared.closers = append(shared.closers, func() {
		if up.Process.Signal(os.Interrupt) == nil {
			<-ended
		}
	})
	m.Wait(t, ended)
	return m
}

// eraseRooms erases all rooms, and waits until their sessions and recordings are gone.
func eraseRooms(t *testing.T, m *e2e.Mesh) {
	t.Helper()
	operator := e2e.ConsoleOperator(t, m)
	erased := map[string]bool{}
	e2e.Until(t, "all rooms are erased", func() bool {
		listed := 0
		for _, state := range []string{"live", "scheduled", "ended"} {
			var list struct{ Rooms []struct{ ID string } }
			operator.Call("GET", "/v1/rooms?state="+state, "", http.StatusOK, &list)
			for _, room := range list.Rooms {
				if listed++; !erased[room.ID] {
					operator.Call("DELETE", "/v1/rooms/"+room.ID, "", http.StatusNoContent, nil)
					erased[room.ID] = true
				}
			}
		}
		return listed == 0 && m.Series(t, 0, "rotunda_listeners") == 0 && len(recordedSpeakers(t, m, 0, 1)) == 0
	})
}

// sharedBrowser returns the browser whose microphone plays a file. Chromium accepts only one such file for each process.
func sharedBrowser(t *testing.T, microphone string) context.Context {
	t.Helper()
	shared.Lock()
	defer shared.Unlock()
	if shared.browsers[microphone] == nil {
		browser, stop := launchBrowser(t, microphone, chromedp.UserDataDir(sharedDir(t)))
		shared.browsers[microphone], shared.closers = browser, append(shared.closers, stop)
	}
	return shared.browsers[microphone]
}
