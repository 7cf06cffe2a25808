package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rotunda"
	"rotunda/internal/timing"
)

// rotation is a mesh whose keys are replaced while it runs.
type rotation struct {
	*testing.T
	*mesh
}

// run is a command of the binary under test.
func (r rotation) run(args ...string) {
	r.Helper()
	if out, err := exec.Command(builtBinary(r.T), args...).CombinedOutput(); err != nil {
		r.Fatalf("rotunda %v: %v\n%s", args, err, out)
	}
}

func (r rotation) read(name string) []byte {
	r.Helper()
	b, err := os.ReadFile(filepath.Join(r.data, name))
	if err != nil {
		r.Fatal(err)
	}
	return b
}

func (r rotation) write(name string, b []byte) {
	r.Helper()
	if err := os.WriteFile(filepath.Join(r.data, name), b, 0o600); err != nil {
		r.Fatal(err)
	}
}

// reload sends SIGHUP to every node, and waits until all have reloaded.
func (r rotation) reload(step string) {
	r.Helper()
	before := strings.Count(r.output.String(), `"configuration reloaded"`)
	for i := range r.ids {
		_, pid := r.row(r.T, i)
		if err := syscall.Kill(pid, syscall.SIGHUP); err != nil {
			r.Fatal(err)
		}
	}
	until(r.T, step+": all nodes have read their configuration", func() bool {
		return strings.Count(r.output.String(), `"configuration reloaded"`) == before+len(r.ids)
	})
	if strings.Contains(r.output.String(), "not reloaded") {
		r.Fatalf("%s:\n%s", step, r.output.tail(2000))
	}
	r.Log(step)
}

// The authority is replaced in a mesh of three nodes that keep the control log and one that does not, as docs/operate/key-rotation.md says: all
// are drained and started again one after another, twice. While each is away somebody decides; whatever was acknowledged is known on all
// nodes at the end, and a listener is carried from node to node.
func TestTheLogsAuthorityIsReplaced(t *testing.T) {
	where := append(slices.Clone(regions), "sa-east")
	r := rotation{t, startMeshOf(t, builtBinary(t), where)}
	ada := newCaller(t, r.urls[3], "Ada")
	room := ada.room("Under another authority")
	terminal(t, "speak", r.urls[3]+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "600s")
	listen := startListener(t, r.urls[0]+"/r/"+room)
	listen.awaitPackets(50)
	began := time.Now()
	var kept []string
	known := func(i int) {
		t.Helper()
		c := newCaller(t, r.urls[i], "Cy")
		for _, id := range kept {
			until(t, fmt.Sprintf("%s has room %s", r.ids[i], id), func() bool { status, _ := c.ask("GET", "/v1/rooms/"+id, "", ""); return status == http.StatusOK })
		}
	}
	restarted := func(step string) {
		t.Helper()
		for i := range r.ids {
			next := (i + 1) % len(r.ids)
			r.drainFrom(t, i, next)
			ada.url = r.urls[next]
			kept = append(kept, ada.room(fmt.Sprintf("%s, while %s is away", step, r.ids[i])))
			r.restart(t, i)
			known(i)
		}
		t.Log(step)
	}
	// files has every node's file of that kind made of others, one behind the other: the control log goes on reading those that it began with.
	files := func(kind string, of ...string) {
		t.Helper()
		for _, id := range r.ids {
			var b []byte
			for _, folder := range of {
				b = append(b, r.read(filepath.Join(id, folder, id+kind))...)
			}
			r.write(filepath.Join(id, id+kind), b)
		}
	}

	was := r.read("ca.crt")
	r.run("certs", "init", "--dir", filepath.Join(r.data, "next"))
	for i, id := range r.ids {
		r.run("certs", "node", id, "--region", where[i], "--host", "127.0.0.1", "--host", "localhost", "--authority", filepath.Join(r.data, "next"),
			"--dir", filepath.Join(r.data, id, "next"))
		if err := os.Mkdir(filepath.Join(r.data, id, "was"), 0o700); err != nil {
			t.Fatal(err)
		}
		r.write(filepath.Join(id, "was", id+".region"), r.read(filepath.Join(id, id+".region")))
	}
	is := r.read("next/ca.crt")
	r.write("ca.crt", slices.Concat(was, is))
	files(".region", "was", "next")
	r.reload("both authorities are believed")
	restarted("everybody began with both")
	files(".key", "next")
	files(".crt", "next")
	files(".region", "next", "was")
	r.reload("the nodes have certificates of the new one")
	r.write("ca.crt", is)
	r.reload("the old authority is gone")
	restarted("everybody began with the new one only")

	listened := time.Since(began)
	listen.awaitPackets(50)
	h := listen.stopped()
	t.Logf("%d packets, %d missing, longest gap %.0f ms, %d sessions", h.Expected, h.Missing, h.LongestGapMS, h.Sessions)
	// Home, speaker and listener are moved eight times in a row, sometimes by one and the same drain.
	h.wantComplete(t, "across eight drains", 100)
	if played := time.Duration(h.Expected) * rotunda.FrameDuration; played < listened { // a stalled speaker sends less
		timing.Errorf(t, "the listener's stream lasted %v, want at least %v", played, listened)
	}
	if h.Sessions < 3 { // each round drains the listener's node at least once
		t.Errorf("the listener was not carried from node to node: %+v\n%s", h, listen.stderr.tail(2000))
	}
	for i := range r.ids {
		known(i)
	}
}
