package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The client package installs in an empty directory, passes the type check, and can be bundled for a page.
func TestClientPackage(t *testing.T) {
	folder, _ := released(t)
	packed, err := filepath.Abs(filepath.Join(folder, "rotunda-client-"+testRelease.version+".tgz"))
	if err != nil {
		t.Fatal(err)
	}
	tools, err := filepath.Abs(filepath.Join(repository, "client", "web", "node_modules", ".bin"))
	if err != nil {
		t.Fatal(err)
	}
	app := t.TempDir()
	for name, text := range map[string]string{
		"package.json": `{"private": true, "type": "module"}`,
		"app.ts": `import { connect, Problem } from "rotunda-client";
import type { RoomState } from "rotunda-client";

const room = connect("https://audio.example.org/r/k3v9q7m2x4ab", { token: async () => "…" });
room.on("change", ({ people }: RoomState) => console.log(people.map(({ name }) => name).join()));
room.on("event", ({ type, seq }) => console.log(type, seq.toFixed()));
room.listen().catch((error: unknown) => error instanceof Problem && console.log(error.status));
// @ts-expect-error: there is no such event
room.on("nonsense", () => undefined);
`,
	} {
		if err := os.WriteFile(filepath.Join(app, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, command := range []string{
		"npm install --offline --no-audit --no-fund " + packed,
		tools + "/tsc --noEmit --strict --target es2022 --module esnext --moduleResolution bundler --lib es2023,dom,dom.iterable app.ts",
		tools + "/esbuild app.ts --bundle --minify --format=esm --outfile=app.js",
	} {
		words := strings.Fields(command)
		c := exec.Command(words[0], words[1:]...)
		c.Dir = app
		if said, err := c.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", command, err, said)
		}
	}
	if script, err := os.ReadFile(filepath.Join(app, "app.js")); err != nil || !strings.Contains(string(script), "whep") {
		t.Errorf("the bundle does not contain the client: %d bytes, %v", len(script), err)
	}
}
