package system

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"rotunda/control/outbox"
	"rotunda/tools/e2e"
)

// mountDisk mounts a tmpfs of the given size as the node's data directory.
func mountDisk(m *e2e.Machine, size string) {
	m.T.Helper()
	if err := os.MkdirAll(m.DataDir(), 0o700); err != nil {
		m.T.Fatal(err)
	}
	if out, err := exec.Command("mount", "-t", "tmpfs", "-o", "size="+size, "tmpfs", m.DataDir()).CombinedOutput(); err != nil {
		m.T.Fatalf("mount a tmpfs for %s: %v\n%s", m.ID, err, out)
	}
	m.T.Cleanup(func() { _ = exec.Command("umount", "--lazy", m.DataDir()).Run() })
}

// fillDisk fills the node's disk like a program that keeps writing: it also takes any space that becomes free later. It
// returns a function that stops the writing and frees the space.
func fillDisk(m *e2e.Machine) (free func()) {
	m.T.Helper()
	f, err := os.CreateTemp(m.DataDir(), "filler")
	if err != nil {
		m.T.Fatal(err)
	}
	block := make([]byte, 1<<20)
	fill := func() {
		for {
			if _, err := f.Write(block); err != nil {
				if !errors.Is(err, syscall.ENOSPC) {
					m.T.Errorf("fill the disk of %s: %v", m.ID, err)
				}
				return
			}
		}
	}
	fill()
	ctx, stop := context.WithCancel(m.T.Context())
	var writing sync.WaitGroup
	writing.Go(func() {
		for tick := time.Tick(5 * time.Millisecond); ctx.Err() == nil; <-tick {
			fill()
		}
	})
	m.T.Cleanup(writing.Wait)
	return func() {
		stop()
		writing.Wait()
		if err := errors.Join(f.Close(), os.Remove(f.Name())); err != nil {
			m.T.Error(err)
		}
	}
}

// The disk of the only control node fills up while clients are connected. Decisions are refused with an error that names the disk.
// They resume automatically when there is space, and no client is disconnected. A mute takes effect meanwhile and is saved.
func TestTheOnlyDiskFillsUp(t *testing.T) {
	s := e2e.NewSite(t)
	m := s.Machine(1)
	mountDisk(m, "128m")
	m.Start("")
	ada := e2e.NewCaller(t, m.URL(), "Ada")
	room := ada.Room("On a full disk")
	e2e.Terminal(t, "speak", m.URL()+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "600s")
	listen := e2e.Terminal(t, "listen", m.URL()+"/r/"+room, "--json", "--duration", "600s")
	e2e.Until(t, "the room is heard", func() bool { return m.Series("rotunda_egress_packets_total") > 50 })
	mute := fmt.Sprintf("/v1/rooms/%s/participants/%s/mute", room, ada.User)
	for round := range 2 {
		e2e.Until(t, "the reserve is full", func() bool { return e2e.SizeOf(filepath.Join(m.DataDir(), "spare")) == outbox.ReserveSize })
		free := fillDisk(m)
		e2e.Until(t, "the node reports the full disk", func() bool {
			status, _ := m.Health()
			return strings.Contains(status, "no new decisions") && strings.Contains(status, "the disk of node-1 is full") && m.Series("rotunda_log_disk_full") == 1
		})
		if status, answer := ada.Ask("POST", "/v1/rooms", "application/json", `{"title":"No room for it"}`); status != http.StatusServiceUnavailable {
			t.Errorf("round %d: a room was opened on a full disk: %d %s", round, status, answer)
		}
		ada.Call("POST", mute, "{}", http.StatusOK, nil)
		if p, _ := ada.Member(room, ada.User); !p.Muted {
			t.Errorf("round %d: the mute has not taken effect", round)
		}
		free()
		e2e.Until(t, "decisions resume", func() bool {
			status, _ := ada.Ask("POST", "/v1/rooms", "application/json", `{"title":"There is space again"}`)
			return status == http.StatusCreated && m.Series("rotunda_log_disk_full") == 0 && m.Series("rotunda_log_available") == 1
		})
		ada.Call("DELETE", mute, "", http.StatusOK, nil)
	}
	e2e.Until(t, "the listener is still connected", func() bool { return m.Series("rotunda_listeners") == 1 })
	if h := listen.Stopped(); h.Sessions != 1 {
		t.Errorf("the listener had %d sessions, want 1: %+v", h.Sessions, h)
	}
	m.Stop()
	m.Start("")
	if status, _ := e2e.NewCaller(t, m.URL(), "Cy").Ask("GET", "/v1/rooms/"+room, "", ""); status != http.StatusOK {
		t.Errorf("the room is gone after a restart: %d", status)
	}
}

// The disk of one of three control nodes fills up. The other two continue, and the third node's clients are unaffected. It rejoins
// the log when there is space.
func TestOneOfThreeDisksFillsUp(t *testing.T) {
	s := e2e.NewSite(t)
	var m []*e2e.Machine
	var entries []string
	for n := range 3 {
		m = append(m, s.Machine(n+1))
		entries = append(entries, m[n].ControlEntry())
	}
	mountDisk(m[0], "160m")
	control := "{control: [" + strings.Join(entries, ", ") + "]}"
	for _, node := range m {
		node.Launch(control)
	}
	for _, node := range m {
		e2e.Until(t, node.ID+" is ready", func() bool { status, ready := node.Health(); return ready && !strings.Contains(status, "but") })
	}
	var rooms []string
	checkReplication(t, "three disks", &rooms, m...)
	free := fillDisk(m[0])
	e2e.Until(t, "the node reports the full disk", func() bool {
		status, ready := m[0].Health()
		return ready && strings.Contains(status, "the disk of node-1 is full") && !strings.Contains(status, "no new decisions")
	})
	checkReplication(t, "one of them full", &rooms, m...)
	free()
	e2e.Until(t, "the node is healthy again", func() bool { status, ready := m[0].Health(); return ready && !strings.Contains(status, "but") })
	checkReplication(t, "space again", &rooms, m...)
	m[1].Kill() // the quorum now needs the node whose disk was full
	e2e.AwaitLog(t, m[0].URL())
	e2e.AwaitLog(t, m[2].URL())
	checkReplication(t, "one node down", &rooms, m[0], m[2])
}
