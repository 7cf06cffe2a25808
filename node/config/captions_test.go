package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestCaptionsProblems(t *testing.T) {
	for section, want := range map[string]string{
		`{command: [a], url: "ws://a.example"}`:       "cannot be combined with captions.command",
		`{url: "speech.example.org"}`:                 "must start with http://",
		`{key_file: node.key}`:                        "required when captions.model",
		`{command: [a], residency: eu-west}`:          "required when captions.model",
		`{command: "a | b"}`:                          "runs without a shell",
		`{command: " "}`:                              "names no program",
		`{command: [./a]}`:                            "must be an absolute path",
		`{url: "ws://a.example", residency: "E U"}`:   "captions.residency",
		`{url: "ws://a.example", key_file: none.key}`: "captions.key_file",
		`{command: [a], language: English}`:           "not a language tag",
		`{command: [a], rooms: -1}`:                   "captions.rooms",
	} {
		if _, err := Load(folder(t, good+"captions: "+section+"\n"), nil, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("captions: %s: error %v, want %q", section, err, want)
		}
	}
}

func TestCaptionsCommand(t *testing.T) {
	for command, want := range map[string][]string{
		`cat  -u`:            {"cat", "-u"},
		`[sh, -c, "a | b"]`:  {"sh", "-c", "a | b"},
		`[cat, "two words"]`: {"cat", "two words"},
	} {
		c, err := Load(folder(t, good+"captions:\n  language: pt_br\n  command: "+command+"\n"), nil, nil)
		if err != nil || !slices.Equal(c.Captions.args(), want) {
			t.Errorf("command: %s: arguments %q, error %v, want %q", command, c.Captions.args(), err, want)
		}
		if _, err := c.Captions.Open(nil); err != nil {
			t.Errorf("command: %s: %v", command, err)
		}
	}
}

func TestCaptionsOpenNamesTheKey(t *testing.T) {
	twoLines := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(twoLines, []byte("first-secret\nsecond-secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for key, c := range map[string]Captions{
		"captions.command: ":  {Command: []string{filepath.Join(t.TempDir(), "missing")}},
		"captions.key_file: ": {URL: "https://speech.example.org", KeyFile: twoLines},
	} {
		if _, err := c.Open(nil); err == nil || !strings.HasPrefix(err.Error(), key) || strings.Contains(err.Error(), "-secret") {
			t.Errorf("Open: error %v, want one that starts with %q and does not quote the file", err, key)
		}
	}
}

func TestCaptionsWithin(t *testing.T) {
	for _, c := range []struct {
		captions Captions
		want     bool
	}{
		{Captions{Command: []string{"a"}}, true},
		{Captions{URL: "ws://localhost:2700"}, false},
		{Captions{URL: "ws://a.example", Residency: "us-east"}, false},
		{Captions{URL: "ws://a.example", Residency: "eu-west"}, true},
	} {
		if got := c.captions.Within("eu-west"); got != c.want {
			t.Errorf("%+v: Within(eu-west) = %v, want %v", c.captions, got, c.want)
		}
	}
}
