package e2e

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
)

// mountDisk mounts a tmpfs of the given size as the node's data directory.
func (m *machine) mountDisk(size string) {
	m.t.Helper()
	if err := os.MkdirAll(m.dataDir(), 0o700); err != nil {
		m.t.Fatal(err)
	}
	if out, err := exec.Command("mount", "-t", "tmpfs", "-o", "size="+size, "tmpfs", m.dataDir()).CombinedOutput(); err != nil {
		m.t.Fatalf("mount a tmpfs for %s: %v\n%s", m.id, err, out)
	}
	m.t.Cleanup(func() { _ = exec.Command("umount", "--lazy", m.dataDir()).Run() })
}

// fillDisk fills the node's disk like a program that keeps writing: it also takes any space that becomes free later. It
// returns a function that stops the writing and frees the space.
func (m *machine) fillDisk() (free func()) {
	m.t.Helper()
	f, err := os.CreateTemp(m.dataDir(), "filler")
	if err != nil {
		m.t.Fatal(err)
	}
	block := make([]byte, 1<<20)
	fill := func() {
		for {
			if _, err := f.Write(block); err != nil {
				if !errors.Is(err, syscall.ENOSPC) {
					m.t.Errorf("fill the disk of %s: %v", m.id, err)
				}
				return
			}
		}
	}
	fill()
	ctx, stop := context.WithCancel(m.t.Context())
	var writing sync.WaitGroup
	writing.Go(func() {
		for tick := time.Tick(5 * time.Millisecond); ctx.Err() == nil; <-tick {
			fill()
		}
	})
	m.t.Cleanup(writing.Wait)
	return func() {
		stop()
		writing.Wait()
		if err := errors.Join(f.Close(), os.Remove(f.Name())); err != nil {
			m.t.Error(err)
		}
	}
}

// The disk of the only control node fills up while clients are connected. Decisions are refused with an error that names the disk.
// They resume automatically when there is space, and no client is disconnected. A mute takes effect meanwhile and is saved.
func TestTheOnlyDiskFillsUp(t *testing.T) {
	s := newSite(t)
	m := s.machine(1)
	m.mountDisk("128m")
	m.start("")
	ada := newCaller(t, m.url(), "Ada")
	room := ada.room("On a full disk")
	terminal(t, "speak", m.url()+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "600s")
	listen := terminal(t, "listen", m.url()+"/r/"+room, "--json", "--duration", "600s")
	until(t, "the room is heard", func() bool { return m.series("rotunda_egress_packets_total") > 50 })
	mute := fmt.Sprintf("/v1/rooms/%s/participants/%s/mute", room, ada.User)
	for round := range 2 {
		until(t, "the reserve is full", func() bool { return sizeOf(filepath.Join(m.dataDir(), "spare")) == outbox.ReserveSize })
		free := m.fillDisk()
		until(t, "the node reports the full disk", func() bool {
			status, _ := m.health()
			return strings.Contains(status, "no new decisions") && strings.Contains(status, "the disk of node-1 is full") && m.series("rotunda_log_disk_full") == 1
		})
		if status, answer := ada.ask("POST", "/v1/rooms", "application/json", `{"title":"No room for it"}`); status != http.StatusServiceUnavailable {
			t.Errorf("round %d: a room was opened on a full disk: %d %s", round, status, answer)
		}
		ada.call("POST", mute, "{}", http.StatusOK, nil)
		if p, _ := ada.member(room, ada.User); !p.Muted {
			t.Errorf("round %d: the mute has not taken effect", round)
		}
		free()
		until(t, "decisions resume", func() bool {
			status, _ := ada.ask("POST", "/v1/rooms", "application/json", `{"title":"There is space again"}`)
			return status == http.StatusCreated && m.series("rotunda_log_disk_full") == 0 && m.series("rotunda_log_available") == 1
		})
		ada.call("DELETE", mute, "", http.StatusOK, nil)
	}
	until(t, "the listener is still connected", func() bool { return m.series("rotunda_listeners") == 1 })
	if h := listen.stopped(); h.Sessions != 1 {
		t.Errorf("the listener had %d sessions, want 1: %+v", h.Sessions, h)
	}
	m.stop()
	m.start("")
	if status, _ := newCaller(t, m.url(), "Cy").ask("GET", "/v1/rooms/"+room, "", ""); status != http.StatusOK {
		t.Errorf("the room is gone after a restart: %d", status)
	}
}

// The disk of one of three control nodes fills up. The other two continue, and the third node's clients are unaffected. It rejoins
// the log when there is space.
func TestOneOfThreeDisksFillsUp(t *testing.T) {
	s := newSite(t)
	var m []*machine
	var entries []string
	for n := range 3 {
		m = append(m, s.machine(n+1))
		entries = append(entries, m[n].controlEntry())
	}
	m[0].mountDisk("160m")
	control := "{control: [" + strings.Join(entries, ", ") + "]}"
	for _, node := range m {
		node.launch(control)
	}
	for _, node := range m {
		until(t, node.id+" is ready", func() bool { status, ready := node.health(); return ready && !strings.Contains(status, "but") })
	}
	var rooms []string
	checkReplication(t, "three disks", &rooms, m...)
	free := m[0].fillDisk()
	until(t, "the node reports the full disk", func() bool {
		status, ready := m[0].health()
		return ready && strings.Contains(status, "the disk of node-1 is full") && !strings.Contains(status, "no new decisions")
	})
	checkReplication(t, "one of them full", &rooms, m...)
	free()
	until(t, "the node is healthy again", func() bool { status, ready := m[0].health(); return ready && !strings.Contains(status, "but") })
	checkReplication(t, "space again", &rooms, m...)
	m[1].kill() // the quorum now needs the node whose disk was full
	awaitLog(t, m[0].url())
	awaitLog(t, m[2].url())
	checkReplication(t, "one node down", &rooms, m[0], m[2])
}
