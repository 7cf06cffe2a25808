package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"rotunda"
	"rotunda/client/bench"
	"rotunda/cmd/rotunda/internal/up"
)

func TestBenchRejectsBadTalkOptions(t *testing.T) {
	text := filepath.Join(t.TempDir(), "notes.txt")
	if err := os.WriteFile(text, []byte("this is not a WAV file"), 0o600); err != nil {
		t.Fatal(err)
	}
	for flags, want := range map[string]string{
		"--talk conversation":                         "require --rooms",
		"--rooms 1 --talk lively --loudness 20":       "between -60 and -5",
		"--rooms 1 --speakers 101":                    "at most 100",
		"--rooms 1 --noise":                           "require --talk",
		"--rooms 1 --talk debate":                     "must be conversation, lively or monologue",
		"--rooms 1 --talk Monologue --speakers 9":     "1 to 8",
		"--rooms 1 --talk monologue --speech " + text: text,
	} {
		status, _, stderr := call(t, append([]string{"bench", "http://127.0.0.1:1"}, strings.Fields(flags)...)...)
		if status == 0 || !strings.Contains(stderr, want) {
			t.Errorf("bench %s: got status %d and %q, want an error with %q", flags, status, stderr, want)
		}
	}
}

// A node that was started with --domain does not let guests create rooms.
func TestBenchCreatesRoomsWithAToken(t *testing.T) {
	dir := t.TempDir()
	m, err := up.NewLocalMesh(dir, "127.0.0.1:0", []rotunda.Region{"eu-west"}, 0, false, false)
	if err != nil {
		t.Fatal(err)
	}
	start(t, "node", "--config", m.ConfigFile(0), "--tokens-create-rooms", "scope").stderr.waitFor(t, `\bready\b`)
	args := []string{"bench", m.URL(0), "--rooms", "30", "--listeners", "1", "--duration", "1s", "--raw=false", "--json"}
	if status, _, stderr := call(t, args...); status != 1 || strings.Count(stderr, "--assign-host") != 1 {
		t.Errorf("without a token: got status %d and %q, want one error that names the token", status, stderr)
	}
	_, token, _ := call(t, "token", "--key", filepath.Join(dir, "token.key"), "--sub", "bench", "--assign-host")
	args[1] += "/#token=" + token
	var got bench.Result
	if status, stdout, stderr := call(t, args...); status != 0 || json.Unmarshal([]byte(stdout), &got) != nil || got.Listeners != 30 {
		t.Errorf("with a token: got status %d, %s%s, want 30 listeners", status, stdout, stderr)
	}
}

// The listeners that a full core node refers to an edge report there, and the stage is larger than a room's default.
func TestBenchAtACoreNodeAndAnEdge(t *testing.T) {
	t.Setenv("ROTUNDA_LIMITS_LISTENERS", "5")
	_, nodes := startUp(t, "--regions", "eu-west", "--edges", "eu-west")
	core, edge := nodes[0], nodes[1]
	run := func(args ...string) (got bench.Result) {
		t.Helper()
		status, stdout, stderr := call(t, append([]string{"bench", "--raw=false", "--json"}, args...)...)
		if status != 0 || json.Unmarshal([]byte(stdout), &got) != nil {
			t.Fatalf("bench %v: got status %d, %s%s", args, status, stdout, stderr)
		}
		return got
	}
	host, id := openRoom(t, core.url)
	link := core.url + "/r/" + string(id)
	start(t, "speak", link, "--token", host.Token(), "--tone", "440", "--pin")
	got := run(link, "--listeners", "8", "--duration", "3s")
	if got.Listeners != 8 || got.Nodes[edge.url] < 3 || got.Reports != 8 || got.ReportsRefused != 0 {
		t.Errorf("got %+v, want 8 listeners and reports, and at least 3 at the edge", got)
	}
	if !regexp.MustCompile(`(?m)^rotunda_playback_first_audio_seconds_count [3-5]$`).MatchString(fetchText(t, edge.admin+"/metrics")) {
		t.Error("the edge has not counted the reports of its listeners")
	}
	if got := run(core.url, "--rooms", "1", "--speakers", "21", "--listeners", "1", "--duration", "1s"); got.Listeners != 1 {
		t.Errorf("with 21 speakers: got %+v, want a listener", got)
	}
}
