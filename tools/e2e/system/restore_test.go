package system

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

// The three control nodes lose their disks. A fourth node, which is not a control node, has seen decisions newer than the last
// backup. It has since restarted and remembers only each room's log position. The restore brings all nodes into agreement.
func TestRestoreAfterDisksWereLost(t *testing.T) {
	restoreAfterLoss(t, true, "Open", "Closed, in the backup")
}

// This is like TestRestoreAfterDisksWereLost, but the fourth node stays up, so it writes the newer decisions back to
// the log.
func TestRestoreKeepsNewerDecisions(t *testing.T) {
	restoreAfterLoss(t, false, "Open, after the backup", "Closed, after the backup")
}

// Two of three control nodes lose their disks permanently. The third has all the data but can no longer make decisions. The log is
// restored from a backup taken on that node alone.
func TestRestoreFromLastControlNode(t *testing.T) {
	s := e2e.NewSite(t)
	var m []*e2e.Machine
	var entries []string
	for n := range 3 {
		m = append(m, s.Machine(n+1))
		entries = append(entries, m[n].ControlEntry())
	}
	control := "{control: [" + strings.Join(entries, ", ") + "]}"
	for _, node := range m {
		node.Launch(control)
	}
	for _, node := range m {
		e2e.Until(t, node.ID+" is ready", func() bool { status, ready := node.Health(); return ready && !strings.Contains(status, "but") })
	}
	var rooms []string
	checkReplication(t, "three disks", &rooms, m...)
	for _, node := range m[1:] {
		node.Kill()
		if err := os.RemoveAll(node.DataDir()); err != nil {
			t.Fatal(err)
		}
	}
	e2e.Until(t, "the log is unavailable", func() bool { status, _ := m[0].Health(); return strings.Contains(status, "no new decisions") })
	out, err := exec.Command(e2e.BuiltBinary(t), "log", "remove", m[1].ID, "--admin", m[0].Address+":9090").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "restore the log from a backup") {
		t.Errorf("removing a dead node without a quorum: got %v, want advice to restore a backup\n%s", err, out)
	}
	file := filepath.Join(s.Dir, "rooms.backup")
	s.Run("log", "backup", "--out", file, "--admin", m[0].Address+":9090")
	m[0].Stop()
	if err := os.RemoveAll(filepath.Join(m[0].DataDir(), "log")); err != nil {
		t.Fatal(err)
	}
	for _, node := range m {
		node.Launch(control)
	}
	for _, node := range m {
		e2e.Until(t, node.ID+" is ready again", func() bool { _, ready := node.Health(); return ready })
	}
	s.Run("log", "restore", file, "--admin", m[0].Address+":9090")
	checkReplication(t, "restored", &rooms, m...)
}

func restoreAfterLoss(t *testing.T, restarted bool, wantOpen, wantClosed string) {
	s := e2e.NewSite(t)
	var m []*e2e.Machine
	var entries []string
	for n := range 4 {
		m = append(m, s.Machine(n+1))
		entries = append(entries, m[n].ControlEntry())
	}
	control := "{control: [" + strings.Join(entries[:3], ", ") + "]}"
	for _, node := range m {
		node.Launch(control)
	}
	for _, node := range m {
		e2e.Until(t, node.ID+" is ready", func() bool { status, ready := node.Health(); return ready && !strings.Contains(status, "but") })
	}
	ada := e2e.NewCaller(t, m[3].URL(), "Ada")
	title := func(m *e2e.Machine, room string) string {
		var r struct{ Title string }
		status, body := e2e.NewCaller(t, m.URL(), "Cy").Ask("GET", "/v1/rooms/"+room, "", "")
		if status != http.StatusOK {
			return ""
		}
		if err := json.Unmarshal(body, &r); err != nil {
			t.Fatal(err)
		}
		return r.Title
	}
	rename := func(room, title string) {
		ada.Call("PATCH", "/v1/rooms/"+room, fmt.Sprintf(`{"title":%q}`, title), http.StatusOK, nil)
	}
	open, closed := ada.Room("Open"), ada.Room("Closed")
	rename(closed, "Closed, in the backup")
	eve := e2e.NewCaller(t, m[3].URL(), "Eve")
	erased := eve.Room("Erased")
	ada.Call("PATCH", "/v1/profile", `{"bio":"Kept bio"}`, http.StatusOK, nil)
	eve.Call("PATCH", "/v1/profile", `{"bio":"Deleted bio"}`, http.StatusOK, nil)

	// The backup can be written to a pipe as well as to a file.
	backup, err := exec.Command(e2e.BuiltBinary(t), "log", "backup", "--out", "-", "--admin", m[3].Address+":9090").Output()
	if err != nil || !bytes.HasPrefix(backup, []byte("rotunda log backup 1")) {
		t.Fatalf("backup: %d bytes, %v", len(backup), err)
	}
	file := filepath.Join(s.Dir, "rooms.backup")
	if err := os.WriteFile(file, backup, 0o600); err != nil {
		t.Fatal(err)
	}
	rename(open, "Open, after the backup")
	rename(closed, "Closed, after the backup")
	eve.Call("DELETE", "/v1/rooms/"+erased, "", http.StatusNoContent, nil)
	eve.Call("DELETE", "/v1/profile", "", http.StatusNoContent, nil)

	for _, node := range m[:3] {
		node.Kill()
		if err := os.RemoveAll(node.DataDir()); err != nil {
			t.Fatal(err)
		}
	}
	if restarted {
		m[3].Stop() // first, or it would write its copies of the rooms to the new log
		if err := os.RemoveAll(filepath.Join(m[3].DataDir(), "local-backups")); err != nil {
			t.Fatal(err)
		}
	}
	for _, node := range m[:3] {
		node.Launch(control)
	}
	if restarted {
		m[3].Launch(control)
	}
	for _, node := range m {
		e2e.Until(t, node.ID+" is ready again", func() bool { _, ready := node.Health(); return ready })
	}
	restore := exec.Command(e2e.BuiltBinary(t), "log", "restore", "-", "--admin", m[0].Address+":9090")
	restore.Stdin = bytes.NewReader(backup)
	if out, err := restore.CombinedOutput(); err != nil {
		t.Fatalf("restore: %v\n%s", err, out)
	}
	for _, node := range m {
		for room, want := range map[string]string{open: wantOpen, closed: wantClosed} {
			e2e.Until(t, fmt.Sprintf("%s has %q", node.ID, want), func() bool { return title(node, room) == want })
		}
		// Only a node that kept running knows what was deleted after the backup.
		e2e.Until(t, node.ID+" has the right profiles and rooms", func() bool {
			_, people := ada.At(node.URL()).Ask("GET", "/v1/people?user="+ada.User+"&user="+eve.User, "", "")
			has := func(bio string) bool { return strings.Contains(string(people), bio) }
			return has("Kept bio") && has("Deleted bio") == restarted && (title(node, erased) != "") == restarted
		})
	}
	rename(open, "Open, and decided anew")
	for _, node := range m {
		e2e.Until(t, node.ID+" receives a new decision", func() bool { return title(node, open) == "Open, and decided anew" })
	}
	if out := s.Run("verify", "--admin", m[3].Address+":9090"); strings.Count(out, "whole") < 2 {
		t.Error(out)
	}
}

// All control nodes lose their logs, and keep their local backups. They serve the earlier rooms as soon as they are ready.
func TestControlNodesRecoverTheirLog(t *testing.T) {
	s := e2e.NewSite(t)
	m := []*e2e.Machine{s.Machine(1), s.Machine(2), s.Machine(3)}
	start := func() {
		for _, node := range m {
			node.Launch("{control: [" + strings.Join([]string{m[0].ControlEntry(), m[1].ControlEntry(), m[2].ControlEntry()}, ", ") + "]}")
		}
		for _, node := range m {
			e2e.Until(t, node.ID+" is ready", func() bool { _, ready := node.Health(); return ready })
		}
	}
	start()
	var rooms []string
	for range 2 { // the backup that follows the second room has begun after the first one
		created := time.Now()
		rooms = append(rooms, e2e.NewCaller(t, m[0].URL(), "Ada").Room("Kept"))
		e2e.Until(t, "a node has written a backup", func() bool {
			files, _ := os.ReadDir(filepath.Join(m[0].DataDir(), "local-backups")) // it is missing at first
			return slices.ContainsFunc(files, func(f os.DirEntry) bool {
				info, err := f.Info()
				return err == nil && !strings.HasSuffix(f.Name(), ".partial") && info.ModTime().After(created)
			})
		})
	}
	for _, node := range m {
		node.Kill()
		if err := os.RemoveAll(filepath.Join(node.DataDir(), "log")); err != nil {
			t.Fatal(err)
		}
	}
	start()
	e2e.NewCaller(t, m[0].URL(), "Cy").Call("GET", "/v1/rooms/"+rooms[0], "", http.StatusOK, nil)
}
