package system

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"rotunda/tools/e2e"
)

// seriesOf is the names of all series of a node's /metrics that have a value.
func seriesOf(t *testing.T, m *e2e.Mesh, node int) map[string]bool {
	t.Helper()
	admin, _ := m.Row(t, node)
	a, err := http.Get("http://" + admin + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	body, err := io.ReadAll(a.Body)
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for _, found := range regexp.MustCompile(`(?m)^([a-z_]+)[{ ]`).FindAllStringSubmatch(string(body), -1) {
		names[found[1]] = true
	}
	return names
}

// notOnHealthyNodes matches the metrics of the probe, and those that exist only during an outage. Package metrics checks
// their names.
var notOnHealthyNodes = regexp.MustCompile(`^rotunda_(probe_|dependency_failing$|cascade_link_impaired$|peer_missing$|peer_unreachable$)`)

// asked is every series that a rule or a dashboard of deploy/ names, and that a healthy mesh should have.
func asked(t *testing.T) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	for _, pattern := range []string{"prometheus/rules.yml", "grafana/*.json"} {
		files, err := filepath.Glob(filepath.Join(e2e.Root(t), "deploy", pattern))
		if err != nil || len(files) == 0 {
			t.Fatalf("deploy/%s: %d files, %v", pattern, len(files), err)
		}
		for _, file := range files {
			b, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, name := range regexp.MustCompile(`\b(rotunda|process|go)_[a-z_]+`).FindAllString(string(b), -1) {
				if !notOnHealthyNodes.MatchString(name) {
					names[name] = true
				}
			}
		}
	}
	return names
}

// What a newcomer does first: start the mesh, look at its pages and members, open a room, hear it elsewhere, empty the node that they
// hear it on, and point Prometheus at it. Everything that the dashboards and alerts of deploy/ ask for is there.
func TestNewcomer(t *testing.T) {
	mesh := e2e.StartMesh(t)
	for _, url := range mesh.URLs {
		if !e2e.Answers(t.Context(), url+"/") {
			t.Errorf("%s has no page", url)
		}
	}
	admin, _ := mesh.Row(t, 0)
	var members []struct{ ID, State, Version string }
	e2e.Until(t, "three nodes are alive", func() bool {
		members = nil
		mesh.Ask(t, &members, "members", "--json", "--admin", admin)
		alive := 0
		for _, m := range members {
			if m.State == "alive" && m.Version != "" {
				alive++
			}
		}
		return alive == 3
	})
	speak := e2e.Terminal(t, "speak", mesh.URLs[0], "--tone", "440", "--title", "A first room")
	link := regexp.MustCompile(`http://\S+/r/\S+`)
	e2e.Until(t, "speak prints the room's link", func() bool { return link.MatchString(speak.Stdout.String()) })
	room := link.FindString(speak.Stdout.String())
	room = room[strings.LastIndex(room, "/")+1:]
	listen := e2e.StartListener(t, mesh.URLs[2]+"/r/"+room)
	listen.AwaitPackets(100)

	have := map[string]bool{}
	for i := range mesh.IDs {
		for name := range seriesOf(t, mesh, i) {
			have[name] = true
		}
	}
	want := asked(t)
	for name := range want {
		if !have[name] {
			t.Errorf("deploy/ asks for %s, which no node of a running mesh has", name)
		}
	}
	if len(want) < 40 {
		t.Errorf("only %d series are asked for", len(want))
	}

	var gone struct {
		Node  string
		Empty bool
	}
	mesh.Ask(t, &gone, "drain", mesh.IDs[2], "--json", "--admin", admin)
	if gone.Node != mesh.IDs[2] || !gone.Empty {
		t.Errorf("the drain says %+v", gone)
	}
	e2e.Until(t, "the node has ended", func() bool { return mesh.Ended(t, 2) })
	listen.AwaitPackets(50)
	h := listen.Stopped()
	h.WantComplete(t, "across the drain", 150)
	if h.Node == mesh.IDs[2] {
		t.Errorf("the listener stayed at the drained node: %+v", h)
	}
	t.Logf("%d packets, %d missing, longest gap %.0f ms; %d series asked for", h.Expected, h.Missing, h.LongestGapMS, len(want))
}
