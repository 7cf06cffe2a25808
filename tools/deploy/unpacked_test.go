package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/buildkit/frontend/dockerfile/instructions"
	"github.com/moby/buildkit/frontend/dockerfile/parser"
)

// The Compose image can be built from an unpacked release alone. Every file that it copies is in the archive, and the
// image matches the one built from source.
func TestComposeFromTheArchive(t *testing.T) {
	_, files := released(t)
	unpacked := t.TempDir()
	for f, data := range files {
		at := filepath.Join(unpacked, strings.TrimPrefix(f, name+"/"))
		if err := errorsOf(os.MkdirAll(filepath.Dir(at), 0o755), os.WriteFile(at, data, 0o755)); err != nil {
			t.Fatal(err)
		}
	}
	build := compose(t).Services["us-east"].Build // its paths refer to the repository
	within, err := filepath.Rel(composeFolder, build.Context)
	if abs, absErr := filepath.Abs(composeFolder); err != nil && absErr == nil {
		within, err = filepath.Rel(abs, build.Context)
	}
	if err != nil {
		t.Fatal(err)
	}
	context := filepath.Join(unpacked, "deploy/compose", within)
	text, err := os.ReadFile(filepath.Join(context, build.Dockerfile))
	if err != nil {
		t.Fatal(err)
	}
	result, err := parser.Parse(bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	stages, _, err := instructions.Parse(result.AST, nil)
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	source, out := filepath.Join(root, "src"), filepath.Join(root, "out")
	for _, c := range append(commands[*instructions.CopyCommand](stages[0]), commands[*instructions.CopyCommand](stages[1])...) {
		for _, from := range c.SourcePaths {
			if err := copyFile(filepath.Join(source, filepath.Base(from)), filepath.Join(context, from), 0o755); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, run := range commands[*instructions.RunCommand](stages[1]) { // TestImageEncodesMP3 covers the first stage
		c := exec.CommandContext(t.Context(), "sh", "-euc", withoutChown+strings.ReplaceAll(strings.Join(run.CmdLine, " "), "/out/", out+"/"))
		c.Dir = source
		if said, err := c.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, said)
		}
	}
	if said, err := inContainer(t.Context(), t, out, nil, "version"); err != nil || !strings.HasPrefix(said, "rotunda "+testRelease.version+" (test, ") {
		t.Errorf("%q, %v", said, err)
	}
	// The images differ only in where the binary comes from.
	last := func(text []byte) string {
		_, after, _ := bytes.Cut(text, []byte("FROM scratch\n"))
		_, after, _ = bytes.Cut(after, []byte("\n")) // skip the COPY line
		return string(after)
	}
	sources, err := os.ReadFile(filepath.Join(repository, fromSource))
	if err != nil {
		t.Fatal(err)
	}
	if a, b := last(sources), last(text); a != b || a == "" {
		t.Errorf("from the sources:\n%s\nfrom a release:\n%s", a, b)
	}
}
