package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// resizeMesh is a mesh that is resized by following docs/operate/manual-setup.md.
type resizeMesh struct {
	*guide
	first    machine
	machines map[string]machine // by node ID
	rooms    []string           // rooms created so far; every node must know them
}

var (
	nodeNames      = regexp.MustCompile(`\b[a-z]{3}-\d\b`)
	controlEntries = regexp.MustCompile(`\{id: (\S+), peer: "([\d.]+):`)
)

// runBlock runs the commands of a code block on the machines that its comments name, and waits for the documented
// output.
func (g *resizeMesh) runBlock(begin string) {
	g.t.Helper()
	there := []machine{g.first}
	for _, s := range steps(g.take(begin)) {
		if strings.HasPrefix(s.line, "#") {
			there = nil
			for _, id := range nodeNames.FindAllString(s.line, -1) {
				there = append(there, g.machines[id])
			}
			if there == nil { // any machine will do
				there = []machine{g.first}
			}
			continue
		}
		for _, m := range there {
			switch {
			case strings.HasPrefix(s.line, "systemctl "):
				m.systemctl(s.line)
			case s.says == "":
				m.mustRun("/", s.line)
			default:
				g.eventually(m.name+": "+s.line+" says\n"+s.says, func() (any, bool) {
					said := outputOf(m, s.line)
					return said, normalize(said) == normalize(s.says)
				})
			}
		}
	}
}

// outputOf returns the output of a command on m, or "" while the node does not answer.
func outputOf(m machine, line string) string {
	out, err := m.command("/", line).Output()
	if err != nil {
		return ""
	}
	return string(out)
}

// eventually polls is until it reports true. The first result of is describes the current state for the failure
// message.
func (g *resizeMesh) eventually(what string, is func() (instead any, so bool)) {
	g.t.Helper()
	deadline := time.Now().Add(time.Minute)
	for instead, so := is(); !so; instead, so = is() {
		if time.Now().After(deadline) {
			g.t.Fatalf("timed out after a minute waiting until %s\ngot %v", what, instead)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// waitForControlNodes waits until there are n control nodes.
func (g *resizeMesh) waitForControlNodes(n int) {
	g.t.Helper()
	g.eventually(fmt.Sprint(n, " nodes keep the log"), func() (any, bool) {
		said := outputOf(g.first, "rotunda log members")
		return said, strings.Count(said, "voting") == n
	})
}

// request sends an API request to a node with the given token. The status is 0 if the node does not answer.
func (g *resizeMesh) request(id, method, path, token, body string) (status int, answer map[string]any) {
	g.t.Helper()
	q, err := http.NewRequestWithContext(g.t.Context(), method, "http://"+guideHosts[id+".example.org"]+":8080/v1"+path, strings.NewReader(body))
	if err != nil {
		g.t.Fatal(err)
	}
	q.Header.Set("Content-Type", "application/json")
	if token != "" {
		q.Header.Set("Authorization", "Bearer "+token)
	}
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		return 0, nil
	}
	defer a.Body.Close()
	if err := json.NewDecoder(a.Body).Decode(&answer); err != nil {
		g.t.Fatalf("%s %s: %v", method, path, err)
	}
	return a.StatusCode, answer
}

// checkReplication creates a room on each of the given nodes, and waits until all of them have every room.
func (g *resizeMesh) checkReplication(step string, ids ...string) {
	g.t.Helper()
	host := strings.TrimSpace(g.first.mustRun("/", "rotunda token --sub ada --name Ada --key /etc/rotunda/token.key"))
	for _, id := range ids {
		g.eventually(step+": a room is opened at "+id, func() (any, bool) {
			status, room := g.request(id, "POST", "/rooms", host, `{"title":"While they are `+step+`"}`)
			if status == http.StatusCreated {
				g.rooms = append(g.rooms, fmt.Sprint(room["id"]))
			}
			return room, status == http.StatusCreated
		})
	}
	for _, id := range ids {
		for _, room := range g.rooms {
			g.eventually(step+": "+id+" has room "+room, func() (any, bool) {
				status, answer := g.request(id, "GET", "/rooms/"+room, "", "")
				return answer, status == http.StatusOK
			})
		}
	}
	g.t.Log(step, "good")
}

// waitHealthy waits until the given nodes are healthy, and then calls checkReplication.
func (g *resizeMesh) waitHealthy(step string, ids ...string) {
	g.t.Helper()
	for _, id := range ids {
		g.machines[id].waitHealthy()
	}
	g.checkReplication(step, ids...)
}

// configure writes the documented configuration for each node. It removes the domain names and appends the entries in
// more to log.control.
func (g *resizeMesh) configure(config, more string, ids ...string) {
	g.t.Helper()
	for _, id := range ids {
		text := withKeys(withoutKey(configFor(config, id, id[:3]), "acme"), "http: {listen: \":8080\"}\n")
		text = strings.Replace(text, "\ntls:", "\n"+more+"tls:", 1) // the tls section directly follows the log section
		g.first.write(g.machines[id], "/etc/rotunda/node.yaml", text)
	}
}

// startMachines starts the initial machines and those that join later, and gives each its keys.
func (g *resizeMesh) startMachines(list string) (ids []string) {
	g.t.Helper()
	n := newNetwork(g.t)
	for _, k := range controlEntries.FindAllStringSubmatch(list, -1) {
		id, address := k[1], k[2]
		ids = append(ids, id)
		guideHosts[id+".example.org"] = address
		g.machines[id] = n.start(id, address)
	}
	g.first = g.machines[ids[0]]
	g.first.mustRun("/root", "rotunda certs init --dir certs; rotunda keygen gossip --dir certs; rotunda keygen token --dir certs")
	for _, id := range ids {
		g.first.mustRun("/root", fmt.Sprintf("rotunda certs node %s --region %s --host %s --dir certs", id, id[:3], guideHosts[id+".example.org"]))
		g.machines[id].copyKeys(g.first, "")
		g.machines[id].install()
	}
	return ids
}

// TestAMeshGrows follows docs/operate/manual-setup.md. A single node that has rooms grows to three control nodes and then to
// five. A dead node is replaced, and the mesh shrinks to three again. After each step, every node must have every room.
func TestAMeshGrows(t *testing.T) {
	if !runIsolated(t) {
		return
	}
	page, section := readGuide(t)
	g := &resizeMesh{guide: section, machines: map[string]machine{}}
	config, more := page.take("id: fra-1"), section.take("    - {id: gru-1")
	all := g.startMachines(config + more)
	three, fourth, fifth := all[:3], g.machines[all[3]], g.machines[all[4]]
	second, third := g.machines[all[1]], g.machines[all[2]]

	g.configure(withKeys(withoutKey(config, "log"), "gossip: {key_file: gossip.key, label: example}\n"), "", all[0])
	g.first.startService()
	g.waitHealthy("one", all[0])
	said, err := g.first.command("/", "rotunda log add https://198.51.100.20:2380").CombinedOutput()
	if err == nil || !strings.Contains(string(said), "list both in log.control") {
		t.Errorf("adding a node to a standalone log: got %v, want a refusal\n%s", err, said)
	}

	g.configure(config, "", three...)
	g.runBlock("# on fra-1")
	g.waitHealthy("three", three...)

	g.configure(config, more, all...)
	g.runBlock("# on gru-1 and syd-1")
	g.waitForControlNodes(5)
	g.waitHealthy("five", all...)

	second.stopNode(syscall.SIGKILL)
	second.mustRun("/", "rm -r /var/lib/rotunda/*")
	g.runBlock("# on the new iad-1")
	g.waitHealthy("five, one of them new", all...)

	fifth.stopNode(syscall.SIGKILL)
	g.configure(config, "", all...)
	g.runBlock("rotunda log remove gru-1")
	g.waitForControlNodes(3)
	g.waitHealthy("three again", all...)
	if said := g.first.mustRun("/", "rotunda log compact"); !strings.Contains(said, "MiB of 8192, before ") {
		t.Errorf("log compact: %s", said)
	}

	g.configure(config, more, all...)
	fourth.startService() // both keep their old data directories
	fifth.startService()
	g.waitForControlNodes(5)
	second.stopNode(syscall.SIGKILL)
	third.stopNode(syscall.SIGKILL)
	g.checkReplication("five without two", all[0], all[3], all[4])
	g.done()
}
