package meshtest

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"rotunda"
	"rotunda/internal/network"
	"rotunda/internal/network/memnet"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/ops/admin"
)

// Reload makes n reload its configuration and the files that it names, as SIGHUP does. It calls Options.Configure again.
func (n *Node) Reload() error {
	err := n.node.Reload(n.mesh.config(n))
	n.node.Reloaded(err)
	return err
}

// Ready reports whether n has started, and has not stopped.
func (n *Node) Ready() bool { return n.Running() && n.node.Started() }

// Logged returns how often text occurs in the log that n has written since it started.
func (n *Node) Logged(text string) int { return n.log.count(text) }

// LogReads returns how often n has read the control log since it started.
func (n *Node) LogReads() int { return int(n.connection.Reads.Load()) }

// Host returns n's machine.
func (n *Node) Host() *memnet.Host { return n.host }

// Admin returns root's client of n's admin port, which uses the local socket. It runs on n's machine, so partitions do not affect it.
func (n *Node) Admin() admin.Client {
	_, local := n.node.AdminListeners()
	return n.adminClient(local.Addr())
}

// AdminTCP is like Admin, but uses the TCP port and sends no key.
func (n *Node) AdminTCP() admin.Client {
	port, _ := n.node.AdminListeners()
	return n.adminClient(port.Addr())
}

func (n *Node) adminClient(address net.Addr) admin.Client {
	transport := network.Transport(n.network())
	transport.DisableKeepAlives, transport.DisableCompression = true, true
	return admin.Client{Base: "http://" + address.String(), HTTP: &http.Client{Transport: transport}, Timeout: 15 * time.Second}
}

// CallAdmin calls a route of n's admin port, and fails the test if that returns an error.
func CallAdmin[In, Out any](n *Node, route admin.Route[In, Out], in In) Out {
	n.mesh.t.Helper()
	out, err := route.Call(n.mesh.t.Context(), n.Admin(), in)
	n.mesh.check(err)
	return out
}

// Metric returns the value of a series, such as `rotunda_ingest_dropped_total{reason="muted"}`. It fails the test if n
// does not export the series.
func (n *Node) Metric(series string) float64 {
	m := n.mesh
	m.t.Helper()
	// Encoding all metrics is slow, so ask only for the series and for the histogram that it may belong to.
	name, _, _ := strings.Cut(series, "{")
	histogram := name[:max(0, strings.LastIndex(name, "_"))]
	for line := range strings.Lines(n.AdminGet("/metrics?name[]=" + name + "&name[]=" + histogram).Body) {
		if text, ok := strings.CutPrefix(line, series+" "); ok {
			value, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
			m.check(err)
			return value
		}
	}
	m.t.Fatalf("%s has no series %s", n.ID, series)
	return 0
}

// CountAlive returns how many nodes are alive according to n, including n.
func (n *Node) CountAlive() int {
	n.mesh.t.Helper()
	members := CallAdmin(n, admin.Members, admin.None{})
	return len(slices.DeleteFunc(members, func(member rotunda.Member) bool { return member.State != rotunda.Alive }))
}

// network returns the network of n's machine.
func (n *Node) network() network.Network { return n.mesh.networkOf(n.host) }

// Config returns the configuration with which n started.
func (n *Node) Config() config.Config { return n.cfg }

// ReloadWith is like Reload, with the given configuration.
func (n *Node) ReloadWith(cfg config.Config) error { return n.node.Reload(cfg) }

// SetLimits reloads n with changes to the limits of Config.
func (n *Node) SetLimits(edit func(*config.Limits)) {
	n.mesh.t.Helper()
	cfg := n.cfg
	edit(&cfg.Limits)
	n.mesh.check(n.ReloadWith(cfg))
}

// Parts returns n's components. Prefer the routes, which are what users and operators see.
func (n *Node) Parts() node.Parts { return n.node.Parts() }

// AdminRequest sends a request to n's admin port. body may be nil, and header lists names and values in turn.
func (n *Node) AdminRequest(method, path string, body io.Reader, header ...string) (status int, response []byte) {
	n.mesh.t.Helper()
	r := n.mesh.request(n.network(), method, n.Admin().Base+path, body, header)
	return r.Status, []byte(r.Body)
}

// Warnings returns the warnings that the console shows for n.
func (n *Node) Warnings() string { return fmt.Sprint(n.node.Status().Problems) }
