//go:build drill

package system

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"rotunda/tools/e2e"
)

// drillNode is one node of a drill's mesh, in a network namespace of its own.
type drillNode struct {
	*e2e.NetHost
	id, region string
	control    bool
	private    string // its address for other nodes
	public     string // its address for clients, which no outage affects unless the node is powered off
	process    *exec.Cmd
}

func (n *drillNode) url() string   { return "http://" + n.public + ":8080" }
func (n *drillNode) admin() string { return n.public + ":9090" }

// drillMesh is five nodes in three regions. One node in each region stores the control log.
type drillMesh struct {
	t      *testing.T
	subnet int // the second octet of the public addresses
	dir    string
	nodes  []*drillNode
	probe  string // the address of the probe's metrics
}

func startDrillMesh(t *testing.T, subnet int) *drillMesh {
	hub, here := e2e.NewNetHost(t), e2e.OwnNamespace(t)
	m := &drillMesh{t: t, subnet: subnet, dir: hub.Dir}
	hub.MakeKeys()
	hub.Network.IP("link add hub type bridge")
	hub.Network.IP("link set hub up")
	for i, id := range []string{"us-1", "us-2", "eu-1", "ap-1", "ap-2"} {
		region, number, _ := strings.Cut(id, "-")
		n := &drillNode{
			NetHost: &e2e.NetHost{T: t, Network: e2e.NewNamespace(t), Dir: hub.Dir, Output: &e2e.Lines{}},
			id:      id, region: region, control: number == "1", private: fmt.Sprintf("10.77.0.%d", i+1), public: fmt.Sprintf("10.%d.%d.2", subnet, i+1),
		}
		m.nodes = append(m.nodes, n)
		cable := fmt.Sprintf("public%d-%d", subnet, i)
		here.IP(fmt.Sprintf("link add mesh netns %s type veth peer name port%d netns %s", n.Network.PID, i, hub.Network.PID))
		here.IP(fmt.Sprintf("link add %s type veth peer name public netns %s", cable, n.Network.PID))
		here.IP(fmt.Sprintf("addr add 10.%d.%d.1/24 dev %s", subnet, i+1, cable))
		here.IP("link set " + cable + " up")
		hub.Network.IP(fmt.Sprintf("link set port%d master hub up", i))
		for link, address := range map[string]string{"mesh": n.private, "public": n.public} {
			n.Network.IP(fmt.Sprintf("addr add %s/24 dev %s", address, link))
			n.Network.IP("link set " + link + " up")
		}
		n.Run("nft", "add table inet outage; add chain inet outage in { type filter hook input priority 0; }")
		hub.Run(e2e.BuiltBinary(t), "certs", "node", id, "--dir", ".", "--region", region, "--host", n.private)
		t.Cleanup(func() { keep(t, strings.ReplaceAll(t.Name(), "/", "-")+"-"+id+".log", n.Output.String()) })
	}
	for _, n := range m.nodes {
		m.start(n)
	}
	for _, n := range m.nodes {
		m.await(n.id+" is ready and knows all nodes", func() bool {
			return e2e.Answers(t.Context(), n.url()+"/readyz") && strings.Count(m.command(n, "members"), " alive ") == len(m.nodes)
		})
	}
	return m
}

func (m *drillMesh) node(id string) *drillNode {
	return m.nodes[slices.IndexFunc(m.nodes, func(n *drillNode) bool { return n.id == id })]
}

// start starts a node, or restarts it with its data.
func (m *drillMesh) start(n *drillNode) {
	var control, seeds []string
	for _, c := range m.nodes {
		if c.control {
			control = append(control, fmt.Sprintf("{id: %s, peer: '%[2]s:2380', client: '%[2]s:2379'}", c.id, c.private))
			seeds = append(seeds, "'"+c.private+":7946'")
		}
	}
	listen := ""
	if n.control {
		listen = fmt.Sprintf(", listen_peer: '%[1]s:2380', listen_client: '%[1]s:2379'", n.private)
	}
	config := n.Write(n.id+".yaml", fmt.Sprintf(`id: %[1]s
region: %[2]s
data: %[1]s
http: {listen: '%[3]s:8080', url: 'http://%[3]s:8080'}
media: {listen: '%[3]s:8081'}
admin: {listen: '%[3]s:9090', metrics_listen: ':9091'}
cascade: {listen: '%[4]s:7443'}
gossip: {listen: '%[4]s:7946', key_file: gossip.key, label: drill, seeds: [%[5]s]}
log: {control: [%[6]s]%[7]s}
tls: {ca: ca.crt, cert: %[1]s.crt, key: %[1]s.key}
tokens: {signing_key: token.key, guests: true, create_rooms: everyone}
`, n.id, n.region, n.public, n.private, strings.Join(seeds, ", "), strings.Join(control, ", "), listen))
	n.process = m.background(n.Command(e2e.BuiltBinary(m.t), "node", "--config", config), n.Output)
}

// background runs a process until the test ends.
func (m *drillMesh) background(c *exec.Cmd, output *e2e.Lines) *exec.Cmd {
	c.Stdout, c.Stderr, c.SysProcAttr = output, output, &syscall.SysProcAttr{Setpgid: true}
	if err := c.Start(); err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { killProcess(c) })
	return c
}

// killProcess kills a process that background started, and its children.
func killProcess(c *exec.Cmd) {
	if c.ProcessState == nil {
		_ = syscall.Kill(-c.Process.Pid, syscall.SIGKILL) // it may have exited already
		_ = c.Wait()
	}
}

// powerOff stops a node without a goodbye. Its host stops responding too, so other nodes get no connection refusals.
func (m *drillMesh) powerOff(id string) {
	m.node(id).Run("nft", "add rule inet outage in drop")
	killProcess(m.node(id).process)
}

// block drops the packets between a region and the other regions that match an nftables expression.
func (m *drillMesh) block(region, match string) {
	for _, n := range m.nodes {
		var others []string
		for _, from := range m.nodes {
			if (n.region == region) != (from.region == region) {
				others = append(others, from.private)
			}
		}
		n.Run("nft", fmt.Sprintf("add rule inet outage in ip saddr { %s } %s drop", strings.Join(others, ", "), match))
	}
}

// repair removes all firewall rules and restarts the nodes that are powered off.
func (m *drillMesh) repair() {
	for _, n := range m.nodes {
		n.Run("nft", "flush chain inet outage in")
		if n.process.ProcessState != nil {
			m.start(n)
		}
	}
}

// command runs an operator's command against a node, and returns its output even if it fails.
func (m *drillMesh) command(n *drillNode, args ...string) string {
	out, _ := exec.Command(e2e.BuiltBinary(m.t), append(args, "--admin", n.admin())...).CombinedOutput()
	return string(out)
}

// prometheus is a running Prometheus server.
type prometheus struct{ name, url string }

// startPrometheus runs Prometheus with the released rules and with service discovery. If at is nil, it scrapes the nodes'
// public addresses and the probe, so it sees both sides of a partition. Otherwise it runs on that node's host and shares
// its outages.
func (m *drillMesh) startPrometheus(at *drillNode) prometheus {
	name, address, source, extra := "outside", fmt.Sprintf("10.%d.1.1:9095", m.subnet), m.nodes[0].public, fmt.Sprintf(`    relabel_configs:
      - {source_labels: [__address__], regex: '10\.77\.0\.(\d+):9091', target_label: __address__, replacement: '10.%d.${1}.2:9091'}
  - job_name: rotunda-probe
    static_configs: [{targets: ['%s']}]
`, m.subnet, m.probe)
	if at != nil {
		name, address, source, extra = "at "+at.id, at.public+":9095", at.private, ""
	}
	config := m.nodes[0].Write("prometheus "+name+".yml", fmt.Sprintf(`global: {scrape_interval: 15s}
rule_files: ['%s']
scrape_configs:
  - job_name: rotunda
    http_sd_configs: [{url: 'http://%s:9091/v1/targets', refresh_interval: 15s}]
%s`, filepath.Join(e2e.Root(m.t), "deploy/prometheus/rules.yml"), source, extra))
	args := []string{"prometheus", "--config.file=" + config, "--storage.tsdb.path=" + filepath.Join(m.dir, name), "--web.listen-address=" + address}
	c := exec.Command(args[0], args[1:]...)
	if at != nil {
		c = at.Command(args...)
	}
	m.background(c, &e2e.Lines{})
	return prometheus{name, "http://" + address}
}

// get decodes the data of an API response into data, and reports whether that worked.
func (p prometheus) get(path string, data any) bool {
	response, err := http.Get(p.url + "/api/v1/" + path)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK && json.NewDecoder(response.Body).Decode(&struct{ Data any }{data}) == nil
}
