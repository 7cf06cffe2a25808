package system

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
	"rotunda/tools/e2e"
)

// rotation is a mesh whose keys are replaced while it runs.
type rotation struct {
	*testing.T
	*e2e.Mesh
}

// run is a command of the binary under test.
func (r rotation) run(args ...string) {
	r.Helper()
	if out, err := exec.Command(e2e.BuiltBinary(r.T), args...).CombinedOutput(); err != nil {
		r.Fatalf("rotunda %v: %v\n%s", args, err, out)
	}
}

func (r rotation) read(name string) []byte {
	r.Helper()
	b, err := os.ReadFile(filepath.Join(r.Data, name))
	if err != nil {
		r.Fatal(err)
	}
	return b
}

func (r rotation) write(name string, b []byte) {
	r.Helper()
	if err := os.WriteFile(filepath.Join(r.Data, name), b, 0o600); err != nil {
		r.Fatal(err)
	}
}

// reload sends SIGHUP to every node, and waits until all have reloaded.
func (r rotation) reload(step string) {
	r.Helper()
	before := strings.Count(r.Output.String(), `"configuration reloaded"`)
	for i := range r.IDs {
		_, pid := r.Row(r.T, i)
		if err := syscall.Kill(pid, syscall.SIGHUP); err != nil {
			r.Fatal(err)
		}
	}
	e2e.Until(r.T, step+": all nodes have read their configuration", func() bool {
		return strings.Count(r.Output.String(), `"configuration reloaded"`) == before+len(r.IDs)
	})
	if strings.Contains(r.Output.String(), "not reloaded") {
		r.Fatalf("%s:\n%s", step, r.Output.Tail(2000))
	}
	r.Log(step)
}

// The authority is replaced in a mesh of three nodes that keep the control log and one that does not, as docs/operate/manual-setup.md says: all
// are drained and started again one after another, twice. While each is away somebody decides; whatever was acknowledged is known on all
// nodes at the end, and a listener is carried from node to node.
func TestTheLogsAuthorityIsReplaced(t *testing.T) {
	where := append(slices.Clone(e2e.Regions), "sa-east")
	r := rotation{t, e2e.StartMeshOf(t, e2e.BuiltBinary(t), where)}
	ada := e2e.NewCaller(t, r.URLs[3], "Ada")
	room := ada.Room("Under another authority")
	e2e.Terminal(t, "speak", r.URLs[3]+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "600s")
	listen := e2e.StartListener(t, r.URLs[0]+"/r/"+room)
	listen.AwaitPackets(50)
	began := time.Now()
	var kept []string
	known := func(i int) {
		t.Helper()
		c := e2e.NewCaller(t, r.URLs[i], "Cy")
		for _, id := range kept {
			e2e.Until(t, fmt.Sprintf("%s has room %s", r.IDs[i], id), func() bool { status, _ := c.Ask("GET", "/v1/rooms/"+id, "", ""); return status == http.StatusOK })
		}
	}
	restarted := func(step string) {
		t.Helper()
		for i := range r.IDs {
			next := (i + 1) % len(r.IDs)
			r.DrainFrom(t, i, next)
			ada.URL = r.URLs[next]
			kept = append(kept, ada.Room(fmt.Sprintf("%s, while %s is away", step, r.IDs[i])))
			r.Restart(t, i)
			known(i)
		}
		t.Log(step)
	}
	// files has every node's file of that kind made of others, one behind the other: the control log goes on reading those that it began with.
	files := func(kind string, of ...string) {
		t.Helper()
		for _, id := range r.IDs {
			var b []byte
			for _, folder := range of {
				b = append(b, r.read(filepath.Join(id, folder, id+kind))...)
			}
			r.write(filepath.Join(id, id+kind), b)
		}
	}

	was := r.read("ca.crt")
	r.run("certs", "init", "--dir", filepath.Join(r.Data, "next"))
	for i, id := range r.IDs {
		r.run("certs", "node", id, "--region", where[i], "--host", "127.0.0.1", "--host", "localhost", "--authority", filepath.Join(r.Data, "next"),
			"--dir", filepath.Join(r.Data, id, "next"))
		if err := os.Mkdir(filepath.Join(r.Data, id, "was"), 0o700); err != nil {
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
	listen.AwaitPackets(50)
	h := listen.Stopped()
	t.Logf("%d packets, %d missing, longest gap %.0f ms, %d sessions", h.Expected, h.Missing, h.LongestGapMS, h.Sessions)
	// Home, speaker and listener are moved eight times in a row, sometimes by one and the same drain.
	h.WantComplete(t, "across eight drains", 100)
	if played := time.Duration(h.Expected) * rotunda.FrameDuration; played < listened { // a stalled speaker sends less
		timing.Errorf(t, "the listener's stream lasted %v, want at least %v", played, listened)
	}
	if h.Sessions < 3 { // each round drains the listener's node at least once
		t.Errorf("the listener was not carried from node to node: %+v\n%s", h, listen.Stderr.Tail(2000))
	}
	for i := range r.IDs {
		known(i)
	}
}
