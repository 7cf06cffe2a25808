package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"sigs.k8s.io/yaml"
)

// ruleFile holds the fields of the rule files and their tests that are checked here.
type ruleFile struct {
	Groups []struct {
		Rules []struct{ Record, Alert, Expr string }
	}
	Tests []struct {
		Alerts []struct {
			Name   string `json:"alertname"`
			Expect []any  `json:"exp_alerts"`
		} `json:"alert_rule_test"`
	}
}

func readRules(t *testing.T, name string) (f ruleFile) {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(repository, "deploy/prometheus", name))
	if err == nil {
		err = yaml.Unmarshal(b, &f)
	}
	if err != nil {
		t.Fatal(err)
	}
	return f
}

var selector = regexp.MustCompile(`\brotunda_\w+(\{[^}]*\})?`)

// conditional matches the series that a healthy node does not export. Package metrics checks their names, and
// `make drill` their use.
var conditional = regexp.MustCompile(`^rotunda_(peer_(missing|unreachable)$|probe_|dependency_failing|cascade_link_impaired$)`)

// A real Prometheus with native histograms enabled scrapes a node and finds every series that a rule uses, in the
// form that the rule expects. An alert on a missing series would never fire. promtool tests the conditions with
// synthetic series.
func TestEveryAlertHasItsSeries(t *testing.T) {
	admin := runNode(t)
	port, dir := freePort(t), t.TempDir()
	rules, err := filepath.Abs(filepath.Join(repository, "deploy/prometheus/rules.yml"))
	if err != nil {
		t.Fatal(err)
	}
	config := fmt.Sprintf("global: {scrape_interval: 1s, evaluation_interval: 1s}\nrule_files: [%s]\nscrape_configs:\n  - job_name: rotunda\n    static_configs: [{targets: ['127.0.0.1:%d']}]\n", rules, admin)
	file := filepath.Join(dir, "prometheus.yml")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	prometheus := exec.Command("prometheus", "--config.file="+file, "--storage.tsdb.path="+filepath.Join(dir, "data"), "--enable-feature=native-histograms",
		fmt.Sprintf("--web.listen-address=127.0.0.1:%d", port))
	var said bytes.Buffer
	prometheus.Stdout, prometheus.Stderr = &said, &said
	if err := prometheus.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = prometheus.Process.Signal(syscall.SIGTERM)
		_ = prometheus.Wait()
		if t.Failed() {
			t.Log(said.String())
		}
	})
	ask := func(query string) (found int) {
		answer, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/api/v1/query?query=%s", port, url.QueryEscape(query)))
		if err != nil {
			return 0 // still starting
		}
		defer answer.Body.Close()
		var result struct {
			Status, Error string
			Data          struct{ Result []any }
		}
		if err := json.NewDecoder(answer.Body).Decode(&result); err == nil && result.Status == "error" {
			t.Fatalf("%s: %s", query, result.Error)
		}
		return len(result.Data.Result)
	}
	for deadline := time.Now().Add(time.Minute); ask("rotunda_build_info") == 0; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("Prometheus did not scrape the node within a minute")
		}
	}
	looked := 0
	for _, g := range readRules(t, "rules.yml").Groups {
		for _, r := range g.Rules {
			for _, series := range selector.FindAllString(r.Expr, -1) {
				if conditional.MatchString(series) {
					continue
				}
				looked++
				if ask(series) == 0 {
					t.Errorf("%s%s uses %s, which the node does not export", r.Alert, r.Record, series)
				}
			}
		}
	}
	if looked < 30 {
		t.Errorf("checked %d series, want at least 30", looked)
	}
}

// The promtool tests cover every alert both firing and not firing.
func TestEveryAlertFires(t *testing.T) {
	fires, silent := []string{}, []string{}
	tests := slices.Concat(readRules(t, "rules_test.yml").Tests, readRules(t, "rules_days_test.yml").Tests, readRules(t, "rules_capacity_test.yml").Tests)
	for _, test := range tests {
		for _, a := range test.Alerts {
			if len(a.Expect) > 0 {
				fires = append(fires, a.Name)
			} else {
				silent = append(silent, a.Name)
			}
		}
	}
	for _, g := range readRules(t, "rules.yml").Groups {
		for _, r := range g.Rules {
			if r.Alert != "" && (!slices.Contains(fires, r.Alert) || !slices.Contains(silent, r.Alert)) {
				t.Errorf("%s: tested firing: %v, tested not firing: %v; want both", r.Alert, slices.Contains(fires, r.Alert), slices.Contains(silent, r.Alert))
			}
		}
	}
}

// runNode runs a standalone node until the test ends, and returns its admin port.
func runNode(t *testing.T) (admin int) {
	t.Helper()
	root, err := image()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, args := range [][]string{
		{"certs", "init"}, {"certs", "node", "fra-1", "--region", "eu-central", "--host", "127.0.0.1"}, {"keygen", "gossip"}, {"keygen", "token"},
	} {
		runBinary(t, root, append(args, "--dir", dir)...)
	}
	admin = freePort(t)
	config := fmt.Sprintf(`id: fra-1
region: eu-central
host: 127.0.0.1
data: data
http: {listen: "127.0.0.1:%d"}
media: {listen: "127.0.0.1:0"}
cascade: {listen: "127.0.0.1:%d"}
gossip: {listen: "127.0.0.1:%d", key_file: gossip.key, label: watched}
admin: {listen: "127.0.0.1:%d"}
tls: {ca: ca.crt, cert: fra-1.crt, key: fra-1.key}
tokens: {signing_key: token.key, guests: true, create_rooms: everyone}
`, freePort(t), freePort(t), freePort(t), admin)
	file := filepath.Join(dir, "node.yaml")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	node := exec.Command(filepath.Join(root, "usr/bin/rotunda"), "node", "--config", file)
	var said strings.Builder
	node.Stderr = &said
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = node.Process.Signal(syscall.SIGTERM)
		if err := node.Wait(); err != nil || t.Failed() {
			t.Errorf("the node: %v\n%s", err, said.String())
		}
	})
	return admin
}
