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

// growing is a mesh that grows and shrinks as docs/operate/resize.md says it.
type growing struct {
	*guide
	first    machine
	machines map[string]machine // by node ID
	rooms    []string           // rooms created so far; every node must know them
}

var (
	nodeNames = regexp.MustCompile(`\b[a-z]{3}-\d\b`)
	keepers   = regexp.MustCompile(`\{id: (\S+), peer: "([\d.]+):`)
)

// follow runs the commands of a code block on the machines that its comments name, and waits for the documented
// output.
func (g *growing) follow(begin string) {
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
				m.ok("/", s.line)
			default:
				g.eventually(m.name+": "+s.line+" says\n"+s.says, func() (any, bool) {
					said := says(m, s.line)
					return said, alike(said) == alike(s.says)
				})
			}
		}
	}
}

// says returns the output of a command on m, or "" while the node does not answer.
func says(m machine, line string) string {
	out, err := m.command("/", line).Output()
	if err != nil {
		return ""
	}
	return string(out)
}

// eventually polls is until it reports true. Its first result describes the current state for the failure message.
func (g *growing) eventually(what string, is func() (instead any, so bool)) {
	g.t.Helper()
	deadline := time.Now().Add(time.Minute)
	for instead, so := is(); !so; instead, so = is() {
		if time.Now().After(deadline) {
			g.t.Fatalf("after a minute it is not so that %s\nbut %v", what, instead)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// keep waits until there are n control nodes.
func (g *growing) keep(n int) {
	g.t.Helper()
	g.eventually(fmt.Sprint(n, " nodes keep the log"), func() (any, bool) {
		said := says(g.first, "rotunda log members")
		return said, strings.Count(said, "keeps the log") == n
	})
}

// ask sends an API request to a node with the given token. The status is 0 if the node does not answer.
func (g *growing) ask(id, method, path, token, body string) (status int, answer map[string]any) {
	g.t.Helper()
	q, err := http.NewRequestWithContext(g.t.Context(), method, "http://"+inGuide[id+".example.org"]+":8080/v1"+path, strings.NewReader(body))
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

// know creates a room on each of these nodes, and waits until all of them know every room.
func (g *growing) know(step string, ids ...string) {
	g.t.Helper()
	for _, id := range ids {
		g.eventually(step+": a room is opened at "+id, func() (any, bool) {
			_, guest := g.ask(id, "POST", "/guests", "", `{"name":"Ada"}`)
			status, room := g.ask(id, "POST", "/rooms", fmt.Sprint(guest["token"]), `{"title":"While they are `+step+`"}`)
			if status == http.StatusCreated {
				g.rooms = append(g.rooms, fmt.Sprint(room["id"]))
			}
			return room, status == http.StatusCreated
		})
	}
	for _, id := range ids {
		for _, room := range g.rooms {
			g.eventually(step+": "+id+" has room "+room, func() (any, bool) {
				status, answer := g.ask(id, "GET", "/rooms/"+room, "", "")
				return answer, status == http.StatusOK
			})
		}
	}
	g.t.Log(step, "good")
}

// well waits until these nodes are healthy, and then calls know.
func (g *growing) well(step string, ids ...string) {
	g.t.Helper()
	for _, id := range ids {
		g.machines[id].well()
	}
	g.know(step, ids...)
}

// configure writes the documented configuration for each node, without domain names and with more appended to
// log.control.
func (g *growing) configure(config, more string, ids ...string) {
	g.t.Helper()
	for _, id := range ids {
		text := with(without(of(config, id, id[:3]), "acme"), "http: {listen: \":8080\"}\n")
		text = strings.Replace(text, "\ntls:", "\n"+more+"tls:", 1) // tls follows log
		g.first.write(g.machines[id], "/etc/rotunda/node.yaml", text)
	}
}

// begin starts the initial machines and those that join later, and gives each its keys.
func (g *growing) begin(list string) (ids []string) {
	g.t.Helper()
	n := newNetwork(g.t)
	for _, k := range keepers.FindAllStringSubmatch(list, -1) {
		id, address := k[1], k[2]
		ids = append(ids, id)
		inGuide[id+".example.org"] = address
		g.machines[id] = n.start(id, address)
	}
	g.first = g.machines[ids[0]]
	g.first.ok("/root", "rotunda certs init --dir certs; rotunda keygen gossip --dir certs; rotunda keygen token --dir certs")
	for _, id := range ids {
		g.first.ok("/root", fmt.Sprintf("rotunda certs node %s --region %s --host %s --dir certs", id, id[:3], inGuide[id+".example.org"]))
		g.machines[id].equip(g.first, "")
		g.machines[id].install()
	}
	return ids
}

// TestAMeshGrows does what docs/operate/resize.md says of one node with rooms in it: it becomes three, and then five; a dead one is replaced; then they are
// three again. Every room is known on every node after each step.
func TestAMeshGrows(t *testing.T) {
	if !alone(t) {
		return
	}
	page, section := readGuide(t)
	g := &growing{guide: section, machines: map[string]machine{}}
	config, more := page.take("id: fra-1"), section.take("    - {id: gru-1")
	all := g.begin(config + more)
	three, fourth, fifth := all[:3], g.machines[all[3]], g.machines[all[4]]
	second, third := g.machines[all[1]], g.machines[all[2]]

	g.configure(with(without(config, "log"), "gossip: {key_file: gossip.key, label: example}\n"), "", all[0])
	g.first.serve()
	g.well("one", all[0])
	said, err := g.first.command("/", "rotunda log add https://198.51.100.20:2380").CombinedOutput()
	if err == nil || !strings.Contains(string(said), "list both in log.control") {
		t.Errorf("adding a node to one that keeps its log alone: %v\n%s", err, said)
	}

	g.configure(config, "", three...)
	g.follow("# on fra-1")
	g.well("three", three...)

	g.configure(config, more, all...)
	g.follow("# on gru-1 and syd-1")
	g.keep(5)
	g.well("five", all...)

	second.end(syscall.SIGKILL)
	second.ok("/", "rm -r /var/lib/rotunda/*")
	g.follow("# on the new iad-1")
	g.well("five, one of them new", all...)

	fifth.end(syscall.SIGKILL)
	g.configure(config, "", all...)
	g.follow("rotunda log remove gru-1")
	g.keep(3)
	g.well("three again", all...)
	if said := g.first.ok("/", "rotunda log compact"); !strings.Contains(said, "MiB of 8192, before ") {
		t.Errorf("log compact: %s", said)
	}

	g.configure(config, more, all...)
	fourth.serve() // both keep their old data directories
	fifth.serve()
	g.keep(5)
	second.end(syscall.SIGKILL)
	third.end(syscall.SIGKILL)
	g.know("five without two", all[0], all[3], all[4])
	g.done()
}
