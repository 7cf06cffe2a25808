package config

import (
	"errors"
	"os"
	"strings"
	"testing"
)

// framings are texts before and after a configuration that do not change its meaning.
var framings = [][2]string{
	{"---\n", ""}, {"", "---"}, {"", "---\n"}, {"", "...\n"}, {"", "--- # end\n# nothing more\n"}, {"", "---\n---\n...\n"}, {"---\n---\n", ""},
	{"# Source: a\n---\n# Source: b\n---\n", ""}, {"%YAML 1.2\n---\n", ""}, {"%YAML 1.1 # old\n%TAG ! tag:example.org,2026:\n---\n", "...\n"},
	{"", "...\n%YAML 1.2\n---\n"},
}

func TestMarkersAndDirectivesAreAccepted(t *testing.T) {
	for _, f := range framings {
		if c, err := Load(folder(t, f[0]+good+"log_level: debug\n"+f[1]), nil, nil); err != nil || c.ID != "fra-1" || c.LogLevel != "debug" {
			t.Errorf("between %q and %q: id %q, log_level %q, error %v", f[0], f[1], c.ID, c.LogLevel, err)
		}
	}
}

// Settings in a second document must not be ignored silently.
func TestASecondDocumentIsRefused(t *testing.T) {
	for _, between := range []string{"---\n", "---\n---\n", "...\n", "...\n%YAML 1.2\n---\n"} {
		_, err := Load(folder(t, good+between+"log_level: debug\n"), nil, nil)
		problems, _ := errors.AsType[Problems](err)
		if len(problems) != 1 || !strings.Contains(problems[0].Text, "more than one document") || problems[0].Line != strings.Count(good+between, "\n")+1 {
			t.Errorf("after %q: got %v, want one problem in the last line", between, err)
		}
	}
}

func TestDeepNestingIsRefused(t *testing.T) {
	for _, opening := range []string{"[", "{a: ", "- "} {
		if _, err := Load(folder(t, "webhooks:\n  "+strings.Repeat(opening, tokensMax)), nil, nil); err == nil || !strings.Contains(err.Error(), "too large") {
			t.Errorf("%q: got %v", opening, err)
		}
	}
}

// FuzzLoad checks that Load accepts a file or reports problems in lines that exist. An accepted one passes the other steps of a reload.
func FuzzLoad(f *testing.F) {
	for _, framing := range framings {
		f.Add([]byte(framing[0] + good + framing[1]))
	}
	for _, k := range Keys() {
		f.Add([]byte(good + strings.Replace(k.Name, ".", ":\n  ", 1) + ": " + k.Example + "\n"))
	}
	f.Add([]byte("log:\n  control: [{id: a, peer: 'b'}]\nwan: {a: 1s}\n"))
	f.Add([]byte("a: &a [*a]\n<<: *a\n"))
	f.Add([]byte("id: !!binary x\n? complex\n: key\n"))
	f.Add([]byte("\xef\xbb\xbfid: |\n  x\n\ttls: >-\n"))
	path := folder(f, good)
	running, err := Load(path, nil, nil)
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := Load(path, nil, nil)
		if err == nil {
			_, _ = Restart(running, c), c.Warnings()
			return
		}
		problems, ok := errors.AsType[Problems](err)
		if !ok {
			t.Fatalf("Load = %v", err)
		}
		lines := strings.Count(string(data), "\n") + strings.Count(string(data), "\r") + 1
		for _, p := range problems {
			if p.Line > lines || p.Text == "" {
				t.Errorf("problem %+v in %d lines", p, lines)
			}
		}
		_ = problems.Explain()
	})
}

// FuzzVariable does the same for the values of variables, flags and `rotunda config set`, some of which are YAML too.
func FuzzVariable(f *testing.F) {
	keys, path := Keys(), folder(f, good)
	for i, k := range keys {
		f.Add(uint(i), k.Example)
		f.Add(uint(i), k.Example+"\n---")
	}
	f.Fuzz(func(t *testing.T, key uint, value string) {
		_, err := Load(path, nil, map[string]string{keys[key%uint(len(keys))].Name: value})
		if problems, ok := errors.AsType[Problems](err); ok {
			_ = problems.Explain()
		} else if err != nil {
			t.Fatalf("Load = %v", err)
		}
	})
}
