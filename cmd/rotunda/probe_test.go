package main

import (
	"encoding/json"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func fetchText(t *testing.T, url string) string {
	t.Helper()
	res, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

// The probe hears its tone, reports a region that does not exist, stays out of the lobby and cleans up. Its
// listener also shows in the node's usage counters.
func TestProbe(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	_, rows := startUp(t, "--regions", "us-east", "--data", data)
	node, key := rows[0], filepath.Join(data, "token.key")

	status, stdout, stderr := call(t, "probe", node.url, "--once", "--timeout", "1m", "--regions", "US-East,mars")
	table := regexp.MustCompile(`(?m)^mars .* failed: .*\nus-east +us-east-1 +\d+ ms +\d+ ms +ok$`)
	if status != exitFailed || !table.MatchString(stdout) || !strings.Contains(stderr, "not heard in mars") {
		t.Errorf("probe --once: status %d\n%s%s", status, stdout, stderr)
	}

	p := start(t, "probe", node.url, "--key", key, "--listen", "127.0.0.1:0", "--interval", "1s", "--timeout", "1m")
	exported := p.stderr.waitFor(t, `http://\S+/metrics`)[0]
	p.stderr.waitFor(t, "the region hears the tone")
	if lobby := fetchText(t, node.url+"/v1/rooms"); !strings.Contains(lobby, `"rooms":[]`) {
		t.Errorf("the lobby lists the probe's room: %s", lobby)
	}
	if text := fetchText(t, exported); !strings.Contains(text, "\nrotunda_probe_speaker_success ") {
		t.Errorf("the probe's metrics lack its results:\n%s", text)
	}
	p.cancel()
	if status := p.ended(t); status != exitDone || strings.Contains(p.stderr.String(), "cannot clean up") {
		t.Errorf("probe: status %d\n%s", status, p.stderr)
	}

	if text := fetchText(t, node.admin+"/metrics"); !regexp.MustCompile(`(?m)^rotunda_egress_bytes_total{protocol="webrtc"} [1-9]`).MatchString(text) {
		t.Errorf("the node counted no bytes:\n%s", text)
	}
	var groups []struct {
		Targets []string
		Labels  map[string]string
	}
	text := fetchText(t, node.admin+"/v1/targets")
	if err := json.Unmarshal([]byte(text), &groups); err != nil || len(groups) != 1 || "http://"+groups[0].Targets[0] != node.admin || groups[0].Labels["region"] != "us-east" {
		t.Errorf("targets = %s, %v; want %s in us-east", text, err, node.admin)
	}
}
