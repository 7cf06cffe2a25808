//go:build drill

package system

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

const (
	// alertMax is how soon an outage must fire its alerts. The drill watches for false alerts for the same time.
	alertMax = 2 * time.Minute
	// drillPatience bounds the other waits.
	drillPatience = 3 * time.Minute
)

// outage is one scenario of the drill.
type outage struct {
	name   string
	begin  func(*drillMesh)
	failed []string // the nodes that alerts may name
	// alerts lists the alerts that must fire, by the node on whose host Prometheus runs; "" is outside the mesh's network.
	alerts    map[string][]string
	pagesOnce bool                 // no other alert may page
	shown     string               // what top, trace and members must say about the failed nodes
	then      func(*drill, string) // further checks, given the room's ID; may be nil
}

var outages = []outage{
	{
		name: "no_udp", begin: func(m *drillMesh) { m.block("ap", "meta l4proto udp") }, failed: []string{"ap-1", "ap-2"}, shown: "isolated",
		alerts: map[string][]string{
			"": {"RotundaIsolated ap"}, "us-2": {"RotundaIsolated ap"},
		},
		pagesOnce: true,
	},
	{
		name: "cut_off", begin: func(m *drillMesh) { m.block("ap", "") }, failed: []string{"ap-1", "ap-2"}, shown: "missing",
		alerts: map[string][]string{
			"":     {"RotundaRegionDown ap"},
			"us-2": {"RotundaRegionDown ap", "RotundaMemberDead ap-1", "RotundaMemberDead ap-2"},
			"ap-2": {"RotundaIsolated ap"},
		},
		pagesOnce: true,
		then:      (*drill).outlastGossip,
	},
	{
		name: "lost_majority", begin: func(m *drillMesh) { m.powerOff("eu-1"); m.powerOff("ap-1") }, failed: []string{"eu-1", "ap-1"}, shown: "missing",
		alerts: map[string][]string{"": {"RotundaLogDown", "RotundaRegionDown eu", "RotundaMemberDead eu-1", "RotundaMemberDead ap-1"}},
		then:   (*drill).restartWithoutLog,
	},
	{
		name: "dead_node", begin: func(m *drillMesh) { m.powerOff("ap-2") }, failed: []string{"ap-2"}, shown: "missing",
		alerts: map[string][]string{"": {"RotundaMemberDead ap-2"}},
		then:   (*drill).restartObserverAndForget,
	},
}

// TestOutageDrill plays each outage on a mesh of its own, with a speaker, a listener in each region and the probe. It
// prints the time to each alert, and fails if an alert is late, names a healthy place or outlasts the repair.
func TestOutageDrill(t *testing.T) {
	for i, o := range outages {
		t.Run(o.name, func(t *testing.T) {
			t.Parallel()
			d := &drill{drillMesh: startDrillMesh(t, 100+i), outage: o, began: time.Now(), fired: map[string]time.Duration{}}
			d.play()
		})
	}
}

// drill is one outage in progress.
type drill struct {
	*drillMesh
	outage
	servers map[string]prometheus // by the keys of outage.alerts
	began   time.Time
	fired   map[string]time.Duration // when each alert was first seen firing, by server and alert
}

func (m *drillMesh) await(what string, holds func() bool) {
	m.t.Helper()
	for deadline := time.Now().Add(drillPatience); !holds(); time.Sleep(time.Second) {
		if time.Now().After(deadline) {
			m.t.Fatalf("not after %v: %s", drillPatience, what)
		}
	}
}

func (d *drill) play() {
	room := d.startClients()
	d.servers = map[string]prometheus{}
	for at := range d.alerts {
		if at == "" {
			d.servers[at] = d.startPrometheus(nil)
		} else {
			d.servers[at] = d.startPrometheus(d.node(at))
		}
	}
	for _, p := range d.servers {
		d.await(p.name+" scrapes all nodes", func() bool { return d.samples(p, "rotunda:observer") == len(d.nodes) })
	}
	d.await("the probe hears all regions", func() bool { return d.samples(d.servers[""], "rotunda_probe_success == 1") == len(e2e.Regions) })
	if firing := d.firing(); len(firing) > 0 {
		d.t.Fatalf("a healthy mesh has alerts: %v", firing)
	}

	d.began = time.Now()
	d.begin(d.drillMesh)
	d.watch(alertMax)
	for _, alert := range d.required() {
		if after, ok := d.fired[alert]; !ok || after > alertMax {
			d.t.Errorf("%s did not fire within %v", alert, alertMax)
		}
	}
	d.checkCommands(room)
	if d.then != nil {
		d.then(d, room)
	}

	d.repair()
	repaired := time.Now()
	d.await("the alerts that name a place have resolved", func() bool {
		// The error budget alerts use windows of minutes to days.
		return !slices.ContainsFunc(d.firing(), func(a string) bool {
			return !strings.Contains(a, "Budget") && !strings.Contains(a, "RotundaListeningPoor") && !strings.Contains(a, "RotundaJoinsFail")
		})
	})
	fmt.Printf("%-14s resolved %.0f s after the repair\n", d.name, time.Since(repaired).Seconds())
}

// startClients starts the probe and a room with a speaker and one listener in each region. It returns the room's ID.
func (d *drill) startClients() (room string) {
	home := d.node("us-1")
	host := e2e.NewCaller(d.t, home.url(), "Ada")
	room = host.Room("Drill")
	run := func(args ...string) {
		output := &e2e.Lines{}
		// A pinned client exits if its node fails. Restart it, as a user would.
		loop := exec.Command("sh", append([]string{"-c", `while :; do "$@"; sleep 2; done`, "sh", e2e.BuiltBinary(d.t)}, args...)...)
		d.background(loop, output)
		d.t.Cleanup(func() {
			if d.t.Failed() {
				d.t.Logf("rotunda %s %s:\n%s", args[0], args[1], output.Tail(1500))
			}
		})
	}
	run("speak", home.url()+"/r/"+room, "--token", host.Token, "--tone", "440", "--duration", "30m", "--pin")
	for _, id := range []string{"us-2", "eu-1", "ap-2"} {
		d.stubbornListener(d.node(id), room)
		d.await("the listener at "+id+" receives audio", func() bool { return e2e.Scraped(d.t, d.node(id).admin(), "rotunda_egress_packets_total") > 50 })
	}
	d.probe = fmt.Sprintf("10.%d.1.1:9190", d.subnet)
	run("probe", home.url(), d.node("eu-1").url(), "--listen", d.probe)
	return room
}

// stubbornListener joins a room like a third-party app that follows the events but ignores move events and never
// reconnects. Rotunda's own clients would leave a failed region within seconds, and then nobody there would be silent.
func (d *drill) stubbornListener(at *drillNode, room string) {
	c := e2e.NewCaller(d.t, at.url(), "Listener")
	q, err := http.NewRequestWithContext(d.t.Context(), "GET", at.url()+"/v1/rooms/"+room+"/events", nil)
	if err != nil {
		d.t.Fatal(err)
	}
	q.Header.Set("Authorization", "Bearer "+c.Token)
	feed, err := http.DefaultClient.Do(q)
	if err != nil || feed.StatusCode != http.StatusOK {
		d.t.Fatalf("the event feed at %s: %v, %v", at.id, feed, err)
	}
	go func() {
		defer feed.Body.Close()
		_, _ = io.Copy(io.Discard, feed.Body) // it ends with the test or the node
	}()
	if _, err := c.DialPlayer("/v1/rooms/" + room + "/whep"); err != nil {
		d.t.Fatal(err)
	}
}

// samples returns the number of samples that a query returns.
func (d *drill) samples(p prometheus, query string) int {
	var data struct{ Result []any }
	p.get("query?query="+url.QueryEscape(query), &data)
	return len(data.Result)
}

// required returns the alerts that must fire, in the form that firing uses.
func (d *drill) required() (all []string) {
	for at, alerts := range d.alerts {
		for _, alert := range alerts {
			all = append(all, d.servers[at].name+": "+alert)
		}
	}
	return all
}

// firing returns the firing alerts as "server: alert place". It prints and checks each one the first time.
func (d *drill) firing() (all []string) {
	for _, p := range d.servers {
		var data struct {
			Alerts []struct {
				State               string
				Labels, Annotations map[string]string
			}
		}
		if !p.get("alerts", &data) {
			d.t.Fatalf("Prometheus %s does not respond", p.name)
		}
		for _, a := range data.Alerts {
			if a.State != "firing" {
				continue
			}
			place, healthy := d.place(a.Labels)
			alert := strings.TrimSpace(p.name + ": " + a.Labels["alertname"] + " " + place)
			all = append(all, alert)
			if _, seen := d.fired[alert]; seen {
				continue
			}
			d.fired[alert] = time.Since(d.began)
			fmt.Printf("%-14s %3.0f s  %-42s %s\n", d.name, d.fired[alert].Seconds(), alert, a.Annotations["summary"])
			if d.pagesOnce && a.Labels["severity"] == "page" && !slices.Contains(d.required(), alert) {
				d.t.Errorf("%s is a second page for one outage", alert)
			}
			if healthy {
				d.t.Errorf("%s blames a healthy place", alert)
			}
		}
	}
	return all
}

// place returns the node or region that an alert names, if any, and whether that place is healthy.
func (d *drill) place(labels map[string]string) (place string, healthy bool) {
	host, _, _ := strings.Cut(labels["instance"], ":")
	for _, n := range d.nodes {
		if labels["node"] == n.id || host == n.public || host == n.private {
			return n.id, !slices.Contains(d.failed, n.id)
		}
	}
	region := labels["region"]
	return region, region != "" && !slices.ContainsFunc(d.failed, func(id string) bool { return d.node(id).region == region })
}

// watch checks the alerts until the outage has lasted for the given time.
func (d *drill) watch(until time.Duration) {
	for ; time.Since(d.began) < until; time.Sleep(time.Second) {
		d.firing()
	}
}

func (d *drill) checkStillFiring(when string) {
	firing := d.firing()
	for _, alert := range d.required() {
		if !slices.Contains(firing, alert) {
			d.t.Errorf("%s is no longer firing %s", alert, when)
		}
	}
}

// checkCommands checks that top, trace and members, run at a healthy node, name exactly the failed nodes.
func (d *drill) checkCommands(room string) {
	for _, args := range [][]string{{"top", "--once"}, {"trace", room}, {"members"}} {
		out := d.command(d.node("us-1"), args...)
		keep(d.t, "drill-"+d.name+"-"+args[0]+".txt", out)
		for _, n := range d.nodes {
			named := slices.ContainsFunc(strings.Split(out, "\n"), func(line string) bool {
				return strings.Contains(line, n.id) && strings.Contains(line, n.region) && strings.Contains(line, d.shown)
			})
			if want := slices.Contains(d.failed, n.id); named != want {
				d.t.Errorf("rotunda %s shows %s as %s: %v, want %v\n%s", args[0], n.id, d.shown, named, want, out)
			}
		}
	}
}

// outlastGossip keeps the outage going until gossip has dropped the dead members, which takes ten minutes.
func (d *drill) outlastGossip(room string) {
	d.watch(12 * time.Minute)
	d.checkStillFiring("after 12 minutes")
	d.checkCommands(room)
}

// restartWithoutLog restarts an edge node while the log is down. It must fail health checks and not be offered to clients.
func (d *drill) restartWithoutLog(string) {
	n := d.node("us-2")
	killProcess(n.process)
	d.start(n)
	d.await("the restarted node is known to be not ready", func() bool { return strings.Contains(d.command(d.node("us-1"), "members"), "not ready") })
	for _, path := range []string{"/", "/readyz"} {
		if got := getNoRedirect(d.t, n.url()+path).StatusCode; got != http.StatusServiceUnavailable {
			d.t.Errorf("GET %s at a node that accepts nobody: %d", path, got)
		}
	}
	other := &e2e.Caller{T: d.t, URL: d.node("us-1").url()}
	if _, edges := other.Ask("GET", "/v1/edges", "", ""); strings.Contains(string(edges), n.id) || !strings.Contains(string(edges), "ap-2") {
		d.t.Errorf("/v1/edges must offer ap-2 and not %s: %s", n.id, edges)
	}
}

// restartObserverAndForget checks that a missing node outlasts an observer's restart, and that forgetting it reaches a
// node that was down at the time.
func (d *drill) restartObserverAndForget(string) {
	observer := d.node("us-2")
	killProcess(observer.process)
	d.start(observer)
	d.await("the observer is back", func() bool { return e2e.Answers(d.t.Context(), observer.url()+"/readyz") })
	if out := d.command(observer, "members"); !strings.Contains(out, "missing since") {
		d.t.Errorf("the restarted observer has lost the missing node:\n%s", out)
	}
	d.checkStillFiring("after an observer's restart")
	killProcess(observer.process)
	if out := d.command(d.node("eu-1"), "members", "forget", "ap-2"); out != "forgot ap-2\n" {
		d.t.Errorf("rotunda members forget: %s", out)
	}
	d.start(observer)
	for _, id := range []string{"us-1", "us-2", "eu-1", "ap-1"} {
		d.await(id+" has forgotten the node", func() bool {
			out := d.command(d.node(id), "members")
			return strings.Contains(out, "us-1") && !strings.Contains(out, "ap-2")
		})
	}
	d.await("the alert has resolved", func() bool { return !slices.Contains(d.firing(), "outside: RotundaMemberDead ap-2") })
}

// getNoRedirect sends a GET request without following redirects.
func getNoRedirect(t *testing.T, url string) *http.Response {
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), "GET", url, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	a, err := http.DefaultTransport.RoundTrip(q)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = a.Body.Close() })
	return a
}
