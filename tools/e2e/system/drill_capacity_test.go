//go:build drill

package system

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"rotunda/client/bench"
	"rotunda/tools/e2e"
)

const (
	corePlaces = 200
	lineLength = 1000
	// admissionMax is how soon after a new edge is ready 95 % of the line must be listening.
	admissionMax = 15 * time.Second
	waitingPage  = `ALERTS{alertname="RotundaListenersWaiting", alertstate="firing", severity="page"}`
)

// TestCapacityDrill lets a line wait at a full mesh until Prometheus pages, and then adds an edge with a place for each listener.
// The line must move there without disturbing the current listeners, and the page must resolve.
func TestCapacityDrill(t *testing.T) {
	t.Setenv("ROTUNDA_LIMITS_LISTENERS", fmt.Sprint(corePlaces))
	p, d := newPool(t), &drill{drillMesh: &drillMesh{t: t}}
	server := startPoolPrometheus(p, d.drillMesh)
	core := func(name string) int { return int(e2e.Scraped(t, "127.0.0.1:9090", name)) }
	host := e2e.NewCaller(t, "http://"+poolGateway+":8080", "Ada")
	link := host.URL + "/r/" + host.Room("Full house")
	e2e.Terminal(t, "speak", link, "--token", host.Token, "--tone", "440", "--pin")
	d.await("the host speaks", func() bool { return core("rotunda_speakers") == 1 })
	terminal, current := e2e.Terminal(t, "listen", link, "--json", "--pin"), startBench(t, link, corePlaces-1)
	d.await("the core node is full", func() bool { return core("rotunda_listeners") == corePlaces })

	line, arrived := startBench(t, link, lineLength), time.Now()
	d.await("each listener has a position", func() bool { return core("rotunda_listeners_waiting") == lineLength })
	d.await("Prometheus pages", func() bool { return d.samples(server, waitingPage) > 0 })
	fmt.Printf("paged %.0f s after the line began\n", time.Since(arrived).Seconds())
	if n := core("rotunda_listeners_waiting"); n != lineLength {
		t.Errorf("%d listeners wait when the edge starts, want %d", n, lineLength)
	}
	checkDashboards(t, server)

	_, join := p.token("1h")
	edge := p.newMachine()
	edge.start(append(join, "--limits-listeners", fmt.Sprint(lineLength))...)
	e2e.Until(t, "the edge is ready", func() bool { return e2e.Answers(t.Context(), "http://"+edge.address+":9091/readyz") })
	ready := time.Now()
	atEdge := func() float64 { return e2e.Scraped(t, edge.address+":9091", "rotunda_listeners") }
	e2e.Until(t, "the line moves", func() bool { return atEdge() > 0 })
	fmt.Printf("the first listener had a session after %.1f s\n", time.Since(ready).Seconds())
	e2e.Until(t, "95 % have a session", func() bool { return atEdge() >= lineLength*.95 })
	admitted := time.Since(ready)
	d.await("the page resolves", func() bool { return d.samples(server, waitingPage) == 0 })
	fmt.Printf("resolved %.0f s after the edge was ready\n", time.Since(ready).Seconds())

	heard, before, after := terminal.Stopped(), stopBench(t, current), stopBench(t, line)
	if after.Listeners != lineLength || after.Waited != lineLength || after.Nodes["http://"+edge.address+":8080"] != lineLength {
		t.Fatalf("got %+v, want %d listeners who have waited and are at the edge", after, lineLength)
	}
	listening := admitted + time.Duration(after.Joins.Max*float64(time.Millisecond)) // a session has audio at most this much later
	fmt.Printf("95 %% had a session after %.1f s and audio after at most %.1f s; all had audio after %.1f s, and lost %d of %d packets\n",
		admitted.Seconds(), listening.Seconds(), after.Began.Sub(ready).Seconds(), after.Lost+after.LostJoining, after.Packets)
	if min(listening, after.Began.Sub(ready)) > admissionMax {
		t.Errorf("95 %% were listening %v after the edge was ready, want at most %v", listening, admissionMax)
	}
	fmt.Printf("%d current listeners lost %d of %d packets; the terminal client missed %d of %d frames, with a longest gap of %.0f ms\n",
		before.Listeners, before.Lost, before.Packets, heard.Missing, heard.Expected, heard.LongestGapMS)
	if before.Listeners != corePlaces-1 || before.Lost != 0 || before.Gone != 0 || before.FeedsCut != 0 || heard.Missing != 0 || heard.Sessions != 1 {
		t.Errorf("the current listeners were disturbed: %+v, %+v", before, heard)
	}
}

// startBench starts listeners who wait for as long as it takes, and stay until stopBench.
func startBench(t *testing.T, link string, listeners int) *e2e.Command {
	return e2e.Terminal(t, "bench", link, "--listeners", fmt.Sprint(listeners), "--join-within", "10m", "--duration", "10m",
		"--churn", "0", "--hands", "0", "--raw=false", "--json")
}

func stopBench(t *testing.T, c *e2e.Command) (r bench.Result) {
	t.Helper()
	_ = c.Cmd.Process.Signal(syscall.SIGINT)
	if err := json.Unmarshal([]byte(c.Wait(e2e.Patience)), &r); err != nil {
		t.Fatal(err)
	}
	r.Samples = nil // too long for an error message
	return r
}

// startPoolPrometheus runs Prometheus with the released rules. It discovers a pool's nodes at the permanent one.
func startPoolPrometheus(p *pool, m *drillMesh) prometheus {
	config := p.write("prometheus.yml", fmt.Sprintf(`global: {scrape_interval: 15s}
rule_files: ['%s']
scrape_configs:
  - job_name: rotunda
    http_sd_configs: [{url: 'http://%s:9091/v1/targets', refresh_interval: 15s}]
`, filepath.Join(e2e.Root(p.t), "deploy/prometheus/rules.yml"), poolGateway))
	const address = "127.0.0.1:9095"
	m.background(exec.Command("prometheus", "--config.file="+config, "--storage.tsdb.path="+p.t.TempDir(), "--web.listen-address="+address), &e2e.Lines{})
	return prometheus{"outside", "http://" + address}
}

// checkDashboards evaluates the queries of all dashboards while listeners wait. Those about capacity must return a value.
func checkDashboards(t *testing.T, server prometheus) {
	files, err := filepath.Glob(filepath.Join(e2e.Root(t), "deploy/grafana/*.json"))
	if err != nil {
		t.Fatal(err)
	}
	variables := strings.NewReplacer("$job", "rotunda", "$instance", ".*", "$region", ".*", "$__rate_interval", "1m")
	var all, aboutCapacity int
	for _, file := range files {
		var dashboard struct {
			Panels []struct{ Targets []struct{ Expr string } }
		}
		if text, err := os.ReadFile(file); err != nil || json.Unmarshal(text, &dashboard) != nil {
			t.Fatalf("cannot read %s: %v", file, err)
		}
		for _, panel := range dashboard.Panels {
			for _, target := range panel.Targets {
				var data struct{ Result []struct{ Value [2]any } }
				if all++; !server.get("query?query="+url.QueryEscape(variables.Replace(target.Expr)), &data) {
					t.Errorf("Prometheus rejects a query of %s: %s", filepath.Base(file), target.Expr)
				}
				if !strings.Contains(target.Expr, "rotunda:capacity:") && !strings.Contains(target.Expr, "rotunda_listeners_waiting") {
					continue
				}
				if aboutCapacity++; len(data.Result) == 0 || data.Result[0].Value[1] == "0" {
					t.Errorf("got %v while listeners wait, want a value above 0: %s", data.Result, target.Expr)
				}
			}
		}
	}
	if fmt.Printf("evaluated %d queries of the dashboards, %d of them about capacity\n", all, aboutCapacity); aboutCapacity == 0 {
		t.Error("no dashboard shows the line")
	}
}
