package page

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

// reactProject is a copy of examples/react outside the repository.
type reactProject struct {
	t   *testing.T
	dir string
	env []string
}

// installReactExample copies the example into an empty folder and installs the client from a node. The other packages
// are those that `make react-example` has installed from the lock file, so npm needs no registry.
func installReactExample(t *testing.T, node string) *reactProject {
	t.Helper()
	source := filepath.Join(e2e.Root(t), "examples", "react")
	if _, err := os.Stat(filepath.Join(source, "node_modules", "vite")); err != nil {
		t.Fatalf("the example's packages are missing: run `make react-example` first (%v)", err)
	}
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("npm requested %s from the registry", r.URL)
		http.NotFound(w, r)
	}))
	t.Cleanup(registry.Close)
	p := &reactProject{t: t, dir: t.TempDir(), env: append(os.Environ(),
		"npm_config_registry="+registry.URL, "npm_config_cache="+t.TempDir(), "npm_config_noproxy=127.0.0.1",
		"npm_config_legacy_peer_deps=true", // otherwise npm looks up React, although it is already installed
		"npm_config_audit=false", "npm_config_fund=false", "npm_config_update_notifier=false", "NO_COLOR=1")}
	p.run("cp", "-Rp", source+"/.", ".")
	p.run("npm", "install", node+"/client/v1.tgz")
	return p
}

// run runs a command in the project's folder and returns its output.
func (p *reactProject) run(args ...string) string {
	p.t.Helper()
	c := exec.CommandContext(p.t.Context(), args[0], args[1:]...)
	c.Dir, c.Env = p.dir, p.env
	out, err := c.CombinedOutput()
	if err != nil {
		p.t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// addFixtures adds the tests of the hooks, and the guide's first component with link as its room.
func (p *reactProject) addFixtures(link string) {
	p.t.Helper()
	guide, err := os.ReadFile(filepath.Join(e2e.Root(p.t), "docs", "develop", "react.md"))
	if err != nil {
		p.t.Fatal(err)
	}
	block := regexp.MustCompile("(?s)```tsx\n(.*?)```").FindSubmatch(guide)
	if block == nil {
		p.t.Fatal("the guide has no tsx block")
	}
	for name, text := range map[string]string{
		"src/Guide.tsx": strings.ReplaceAll(string(block[1]), "http://127.0.0.1:8082/r/ROOM", link),
		"src/hooks.tsx": reactFixture(p.t, "hooks.tsx"),
		"hooks.html":    reactFixture(p.t, "hooks.html"),
		"server.mjs":    reactFixture(p.t, "server.mjs"),
	} {
		if err := os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600); err != nil {
			p.t.Fatal(err)
		}
	}
}

func reactFixture(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(e2e.Root(t), "tools", "e2e", "page", "testdata", "react", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// serve starts Vite's development server and returns its URL. It serves React's development build, which is the only
// one in which StrictMode runs effects twice.
func (p *reactProject) serve() string {
	p.t.Helper()
	port := strconv.Itoa(e2e.FreePorts(p.t, 1))
	output := &e2e.Lines{}
	c := exec.Command("node", "node_modules/vite/bin/vite.js", "--host", "127.0.0.1", "--port", port, "--strictPort")
	c.Dir, c.Env, c.Stdout, c.Stderr = p.dir, p.env, output, output
	if err := c.Start(); err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() {
		_ = c.Process.Kill()
		_ = c.Wait()
		if p.t.Failed() {
			p.t.Logf("Vite's output:\n%s", output.Tail(3000))
		}
	})
	e2e.Until(p.t, "Vite is ready", func() bool { return strings.Contains(output.String(), "ready in") })
	return "http://127.0.0.1:" + port
}

// appUser operates the example app in Chromium or Firefox.
type appUser struct {
	t       *testing.T
	open    func(url string)
	press   func(name string)
	run     func(script string)           // the script returns true
	until   func(what, expression string) // waits until the expression is true
	audible func() bool                   // reports whether the page plays audio now
	shoot   func(screen string)           // saves screenshots for `make screens`
}

func chromiumUser(p *page) appUser {
	return appUser{
		t: p.t, open: p.open, press: p.press, run: p.run,
		until:   func(what, expression string) { p.t.Helper(); p.until(what, expression, e2e.Patience) },
		audible: func() bool { return slices.ContainsFunc(p.listen(), func(h heard) bool { return h.Level > loud }) },
		shoot: func(screen string) {
			if !pictures {
				return
			}
			for _, s := range []size{desktop, phone} {
				for _, scheme := range []string{"dark", "light"} {
					p.show(s, scheme)
					p.shoot(fmt.Sprintf("react-%s-%s-%s", screen, s.name, scheme))
				}
			}
		},
	}
}

func firefoxUser(f *firefox) appUser {
	// A step is one line, so scripts are passed as string literals.
	eval := func(script string) string { return fmt.Sprintf("(0, eval)(%q)", script) }
	wait := func(what, expression string) {
		f.t.Helper()
		script := fmt.Sprintf(`if (Date.now() > %d) throw new Error(%q + document.body.innerText); %s`,
			time.Now().Add(e2e.Patience).UnixMilli(), "timed out: "+what+"; the page shows:\n", expression)
		f.do("holds " + eval(script))
	}
	// A script clicks the buttons, because Puppeteer's mouse would miss one that moves or is under the control bar.
	const click = `(e => !!e && (e.click(), true))([...document.querySelectorAll("button:enabled")].find((e) => e.textContent === %q))`
	return appUser{
		t:       f.t,
		open:    func(url string) { f.t.Helper(); f.do("visit " + url) },
		press:   func(name string) { f.t.Helper(); wait("can press "+name, fmt.Sprintf(click, name)) },
		run:     func(script string) { f.t.Helper(); f.do("run " + eval(script)) },
		until:   wait,
		audible: func() bool { return f.do("look").Level > loud },
		shoot:   func(string) {},
	}
}

func (u appUser) sees(text string) {
	u.t.Helper()
	u.until("sees "+text, fmt.Sprintf(`document.body.innerText.includes(%q)`, text))
}

// fill sets an input's value. It calls the prototype's setter, because React ignores a value that is assigned directly.
func (u appUser) fill(name, value string) {
	u.t.Helper()
	input := fmt.Sprintf(`document.querySelector("input[name=%s]")`, name)
	u.until("has the input "+name, input+` !== null`)
	u.run(fmt.Sprintf(`(e => (Object.getOwnPropertyDescriptor(HTMLInputElement.prototype, "value").set.call(e, %q),
		e.dispatchEvent(new Event("input", {bubbles: true}))))(%s)`, value, input))
}
