package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestReplay(t *testing.T) {
	dir, o := t.TempDir(), options{schedule: "1", same: 3, parallel: 1, timeout: 5 * time.Minute, logs: t.TempDir()}
	tests, err := build(t.Context(), dir, o, []string{"./testdata/sample"})
	if err != nil {
		t.Fatal(err)
	}
	byName := map[string]test{}
	for _, test := range tests {
		byName[test.name] = test
	}

	t.Run("a schedule repeats, and another one differs", func(t *testing.T) {
		first, err := job{test: byName["TestChance"], schedule: "1"}.repeat(t.Context(), o)
		if err != nil {
			t.Fatalf("%v\n%s", err, first)
		}
		if other, err := (job{test: byName["TestChance"], schedule: "2"}).run(t.Context(), o); err != nil || digest(other) == digest(first) {
			t.Errorf("schedule 2 has %s and the error %v, want another digest", digest(other), err)
		}
	})
	t.Run("machines have their own clock, processor and disk", func(t *testing.T) {
		if out, err := (job{test: byName["TestMachine"], schedule: "1"}).run(t.Context(), o); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
	t.Run("a sweep lists its failures", func(t *testing.T) {
		t.Setenv("ROTUNDA_THOROUGH", "") // it would be part of the commands
		o := o
		o.schedule, o.rounds = "7", 2
		err := runAll(t.Context(), o, []test{byName["TestFails"], byName["TestMachine"]})
		want := "\nmake replay RUN=TestFails SCHEDULE=7 SEED=7 IN=./testdata/sample\nmake replay RUN=TestFails SCHEDULE=8 SEED=8 IN=./testdata/sample"
		if err == nil || !strings.HasSuffix(err.Error(), ":"+want) {
			t.Errorf("got %v, want the commands%s", err, want)
		}
		if out, err := os.ReadFile(filepath.Join(o.logs, "TestFails-8.log")); !strings.Contains(string(out), "as intended") {
			t.Errorf("the failure's output is %q (%v)", out, err)
		}
	})
	t.Run("a sweep starts no test after its time", func(t *testing.T) {
		o := o
		o.sweep, o.same = time.Second, 1
		slow := filepath.Join(t.TempDir(), "slow.test")
		if err := os.WriteFile(slow, []byte("#!/bin/sh\nsleep 1\nexit 1\n"), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := runAll(t.Context(), o, []test{{"TestSlow", slow, dir}}); err == nil || strings.Count(err.Error(), "make replay") != 1 {
			t.Errorf("got %v, want the failure of one run", err)
		}
	})
	t.Run("only tests link", func(t *testing.T) {
		program := filepath.Join(t.TempDir(), "main.go")
		if err := os.WriteFile(program, []byte("package main\n\nimport _ \"testing\"\n\nfunc main() {}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.CommandContext(t.Context(), "go", "build", "-overlay", filepath.Join(dir, "overlay.json"), "-o", os.DevNull, program).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "replayLinksOnlyIntoTests") {
			t.Errorf("building a program returned %v, want a failure of the linker\n%s", err, out)
		}
	})
}

func TestUnknownToolchain(t *testing.T) {
	for _, version := range []string{"go1.99.0", "devel", knownGo + ".99"} { // the last one lacks the files
		if _, err := writeOverlay(t.TempDir(), t.TempDir(), version); err == nil || !strings.Contains(err.Error(), "this is "+version) {
			t.Errorf("%s: got %v, want an error that names the version", version, err)
		}
	}
}
