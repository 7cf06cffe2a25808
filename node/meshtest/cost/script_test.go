//go:build cost

package cost

import (
	"cmp"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"rotunda/control/api"
	"rotunda/node/ops/admin"
)

// script is one row of the benchmark. testdata/requests.txt describes its syntax.
type script struct {
	name       string // a route with an optional variant in parentheses, or a screen
	steps      []step
	etcd       bool     // the script needs the node of newEtcdWorld
	unmeasured string   // the reason, if the script has no steps
	warmOnly   bool     // the script does not work after a restart
	linear     []string // the dimensions with which the cost may grow; with coldPrefix, only after a restart
}

// step is one request of a script.
type step struct {
	caller, method, path, body string
	measured                   bool
	status                     int               // 0 accepts any status below 400
	header                     string            // "Name:value"
	captures                   map[string]string // for each variable, the field of the response that it gets
}

// adminPrefix marks the routes of the admin port.
const adminPrefix = "admin "

var (
	variant    = regexp.MustCompile(` \(.*\)$`)
	stepSyntax = regexp.MustCompile(`^(\S+) (\*)?([A-Z]+ )?(\S*)(?: @(\S+))?(?: ([{<].*?))??(?: =(\d+))?(?: > (.*))?$`)
)

func routeOf(name string) string { return variant.ReplaceAllString(name, "") }

// parseStep parses a line of the script with the given name.
func parseStep(t *testing.T, name, line string) step {
	m := stepSyntax.FindStringSubmatch(line)
	if m == nil {
		t.Fatalf("%s: cannot parse %q", name, line)
	}
	s := step{caller: m[1], measured: m[2] != "", method: strings.TrimSpace(m[3]), path: m[4], header: m[5], body: m[6], captures: map[string]string{}}
	if s.method == "" && s.caller != "pause" {
		method, path, _ := strings.Cut(strings.TrimPrefix(routeOf(name), adminPrefix), " ")
		s.method, s.path = strings.Replace(method, "ANY", http.MethodOptions, 1), strings.TrimSuffix(path, "{$}")+s.path
	}
	s.status, _ = strconv.Atoi(m[7]) // it may be absent
	for capture := range strings.FieldsSeq(m[8]) {
		variable, field, _ := strings.Cut(capture, "=")
		s.captures[variable] = field
	}
	return s
}

// defaultSteps returns the step of each route for the case that it has no script.
func defaultSteps(operations []api.Operation) map[string]string {
	steps := map[string]string{}
	for _, op := range operations {
		caller := "nobody"
		switch {
		case op.Tokens == api.OperatorTokens:
			caller = "operator"
		case op.NeedsToken, op.AcceptsToken && op.Kind != api.Call:
			caller = "host"
		}
		method, path := cmp.Or(op.Method, "ANY"), strings.Replace(op.Path, "/v1/rooms/{room}", "~", 1)
		steps[method+" "+path] = caller + " *"
		if rest, ok := strings.CutPrefix(path, "~/recording"); ok && method == http.MethodGet {
			steps[method+" "+path] = caller + " *GET /v1/rooms/{replay}/recording" + rest
		}
	}
	for _, spec := range admin.Table() {
		steps[adminPrefix+spec.Pattern] = "admin *"
	}
	return steps
}

// loadScripts returns a script for each route and each further entry of testdata/requests.txt. Scripts that only read come first.
func loadScripts(t *testing.T, operations []api.Operation) (all []script) {
	text, err := os.ReadFile("testdata/requests.txt")
	if err != nil {
		t.Fatal(err)
	}
	defaults, lines, name := defaultSteps(operations), map[string][]string{}, ""
	for line := range strings.Lines(string(text)) {
		switch trimmed := strings.TrimSpace(line); {
		case trimmed == "" || line[0] == '#':
		case line[0] == ' ':
			lines[name] = append(lines[name], trimmed)
		default:
			name, lines[trimmed] = trimmed, []string{}
			if defaults[routeOf(name)] == "" && !strings.HasPrefix(name, "screen ") {
				t.Errorf("testdata/requests.txt has %s, which is not a route", name)
			}
		}
	}
	for route, line := range defaults {
		if lines[route] == nil {
			lines[route] = []string{line}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(lines)) {
		s := script{name: name}
		for _, line := range lines[name] {
			directive, reason, _ := strings.Cut(line, ": ")
			dimensions, grows := strings.CutPrefix(directive, "grows with ")
			switch {
			case directive == "not measured":
				s.unmeasured = reason
			case directive == "with etcd":
				s.etcd = true
			case directive == "warm only" && reason != "":
				s.warmOnly = true
			case grows && reason != "":
				s.linear = append(s.linear, strings.Split(dimensions, ", ")...)
			default:
				s.steps = append(s.steps, parseStep(t, name, line))
			}
		}
		if len(s.steps) == 0 && s.unmeasured == "" && defaults[name] != "" {
			s.steps = []step{parseStep(t, name, defaults[name])}
		}
		if (len(s.steps) == 0) == (s.unmeasured == "") {
			t.Errorf("testdata/requests.txt: %s needs either steps or a reason why it is not measured", name)
		}
		all = append(all, s)
	}
	slices.SortStableFunc(all, func(a, b script) int { return min(a.writes(), 1) - min(b.writes(), 1) })
	return all
}

func (s script) writes() (n int) {
	for _, step := range s.steps {
		if step.method != http.MethodGet {
			n++
		}
	}
	return n
}

// public reports whether the measured request needs no token or only a guest's. Every caller but the operators is a guest.
func (s script) public() bool {
	return !strings.HasPrefix(s.name, "screen ") && !slices.ContainsFunc(s.steps, func(s step) bool {
		return s.measured && (s.caller == "operator" || s.caller == "admin")
	})
}

// refused reports whether the script measures a refusal.
func (s script) refused() bool {
	return slices.ContainsFunc(s.steps, func(s step) bool { return s.measured && s.status >= http.StatusBadRequest })
}
