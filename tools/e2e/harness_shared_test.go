package e2e

import (
	"context"
	"net/http"
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"
)

// shared holds what the tests of one process reuse.
var shared = struct {
	sync.Mutex
	idle     []*mesh                    // nodes that no test is using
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
func sharedNode(t *testing.T) *mesh {
	t.Helper()
	if !isPageTest(t.Name()) {
		t.Fatal("the name of a test that uses sharedNode must start with TestPage")
	}
	t.Parallel()
	m := takeIdleNode(t)
	t.Cleanup(func() {
		keepOutput(t, m.output)
		if t.Failed() {
			return // do not reuse the node of a failed test
		}
		shared.Lock()
		defer shared.Unlock()
		shared.idle = append(shared.idle, m)
	})
	m.eraseRooms(t)
	return m
}

// takeIdleNode returns an idle node, or starts one. Nodes start one at a time, so that they do not choose the same ports.
func takeIdleNode(t *testing.T) *mesh {
	t.Helper()
	shared.Lock()
	defer shared.Unlock()
	if len(shared.idle) > 0 {
		m := shared.idle[0]
		shared.idle = shared.idle[1:]
		return m
	}
	m, up, ended := launchMesh(t, builtBinary(t), regions[:1], sharedDir(t))
	shared.closers = append(shared.closers, func() {
		if up.Process.Signal(os.Interrupt) == nil {
			<-ended
		}
	})
	m.wait(t, ended)
	return m
}

// eraseRooms erases all rooms, and waits until their sessions and recordings are gone.
func (m *mesh) eraseRooms(t *testing.T) {
	t.Helper()
	operator := consoleOperator(t, m)
	erased := map[string]bool{}
	until(t, "all rooms are erased", func() bool {
		listed := 0
		for _, state := range []string{"live", "scheduled", "ended"} {
			var list struct{ Rooms []struct{ ID string } }
			operator.call("GET", "/v1/rooms?state="+state, "", http.StatusOK, &list)
			for _, room := range list.Rooms {
				if listed++; !erased[room.ID] {
					operator.call("DELETE", "/v1/rooms/"+room.ID, "", http.StatusNoContent, nil)
					erased[room.ID] = true
				}
			}
		}
		return listed == 0 && m.series(t, 0, "rotunda_listeners") == 0 && len(m.recordedSpeakers(t, 0, 1)) == 0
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
