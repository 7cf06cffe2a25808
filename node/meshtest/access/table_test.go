package access_test

import (
	"flag"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"rotunda"
	"rotunda/control/api"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/feature"
	"rotunda/node/meshtest"
	"rotunda/node/ops/admin"
)

var updateAccess = flag.Bool("update-access", false, "rewrite testdata/access.txt; review every line that changes")

const accessHeader = `# Who gets what from every route of a node's public port. Routes of the admin port must answer 404 there.
# TestAccess compares real answers with this table.
# A cell is the HTTP status. A * means that the answer reveals the room's title. ~ stands for /v1/rooms/{room}.
# WHIP and WHEP get an invalid offer, so 422 means that the caller was admitted. {user} is a speaker who is none of the callers.
#
# Phases: live; ended, with the recording published (private rooms: kept at "link"); owner-only, with a private recording; - for routes without a room.
# Callers:
#   stranger  no token                              link      no token, but the invitation key
#   guest     a guest whom the room does not know   ticket    a listener's token for this room
#   banned    a member who is banned from the room  other     a host's token for another room
#   listener  a member of the private room          manage    the scope room:manage for this room
#   speaker   on stage, and in the recording        operator  the scope operator
#   host      was handed the room                   withdraw  the speaker's withdrawal token
#   owner     created and recorded it, then left    download  the owner's download token
#
# The second table lists each route's policy: what an edge does with it (after a slash: without a core node), the weakest
# token that it accepts, and its audit action. A route without a method serves all methods that have no route of their own.
`

// unlistedAdminRoutes have no row in testdata/access.txt. TestAdminPort checks that the public port lacks them too.
var unlistedAdminRoutes = []admin.Spec{
	admin.Settings.Spec, admin.ChangeSettings.Spec, admin.OrderNode.Spec, admin.ReleaseVote.Spec, admin.Lock.Spec, admin.Unlock.Spec, admin.PortCheck.Spec,
}

// publicRoutes returns the routes of the public port, of the admin port and of the gateway for edges.
func publicRoutes(m *meshtest.Mesh) []string {
	t := m.T()
	routes := map[string]bool{"GET /v1/rooms (search)": true}
	for _, op := range m.Nth(0).Parts().API.Operations() {
		if op.Method == "" {
			op.Method = http.MethodGet
		}
		routes[strings.TrimSuffix(op.Pattern(), "{$}")] = true
	}
	for _, spec := range admin.Table() {
		if !slices.ContainsFunc(unlistedAdminRoutes, func(s admin.Spec) bool { return s.Pattern == spec.Pattern }) {
			routes[spec.Pattern] = true
		}
	}
	gateway, err := os.ReadFile("../../edge/gateway.go")
	noError(t, err)
	for _, match := range regexp.MustCompile(`\.Handle(?:Func)?\("([A-Z]+ /[^"]*)",`).FindAllStringSubmatch(string(gateway), -1) {
		routes[match[1]] = true
	}
	var all []string
	for route := range maps.Keys(routes) {
		all = append(all, strings.Replace(route, "/v1/rooms/{room}", "~", 1))
	}
	// GET routes are sorted first, because they all share one room that has recorded audio.
	writes := func(route string) bool { return !strings.HasPrefix(route, "GET ") }
	slices.Sort(all)
	// A request for segments makes the node buffer the room, which changes what other routes answer, so these come last.
	segments := func(route string) bool { return strings.HasPrefix(route, "GET /cdn/") }
	all = slices.Concat(slices.DeleteFunc(slices.Clone(all), segments), slices.DeleteFunc(all, func(route string) bool { return !segments(route) }))
	return slices.Concat(slices.DeleteFunc(slices.Clone(all), writes), slices.DeleteFunc(all, func(route string) bool { return !writes(route) }))
}

// hostRoute reports whether a route belongs to a host's page. Its {user} is then the room's host.
func hostRoute(route string) bool {
	return strings.Contains(route, "/u/{user}") || strings.Contains(route, " /v1/hosts/")
}

// phasesOf returns the room phases in which the test calls a route.
func phasesOf(route string) []string {
	reads, aboutRoom := strings.HasPrefix(route, "GET "), strings.Contains(route+accessQueries[route], "{room}") || strings.Contains(route, "~")
	switch {
	case hostRoute(route), strings.Contains(route, "~/replay/"), route == "POST /v1/operator/rooms/{room}/takedown":
		return []string{"live", "ended"}
	case reads && (strings.Contains(route, "~/recording") || strings.Contains(route, "/feeds/") || strings.Contains(route, "/embed/")):
		return []string{"live", "ended", "owner-only"}
	case strings.Contains(route, "~/recording"), strings.Contains(route, "~/attendance"), strings.HasSuffix(route, " ~"), strings.Contains(accessQueries[route], "{title}"):
		return []string{"live", "ended"}
	case aboutRoom:
		return []string{"live"}
	}
	return []string{"-"}
}

// call sends a caller's request to a route, and returns the table cell for the response and the start of its body.
func (r *accessRoom) call(t *testing.T, route, caller string) (cell, body string) {
	req, err := r.request(route, caller)
	noError(t, err)
	res, err := r.users["owner"].HTTP.Transport.RoundTrip(req)
	noError(t, err)
	defer res.Body.Close()
	var read []byte
	switch kind := res.Header.Get("Content-Type"); {
	case kind == "text/event-stream" && strings.Contains(route, "~/events"):
		for chunk := make([]byte, 4096); err == nil && !strings.Contains(string(read), `"title"`); {
			var n int
			n, err = res.Body.Read(chunk)
			read = append(read, chunk[:n]...)
		}
	case kind != "text/event-stream" && !strings.HasSuffix(route, "/listen.opus") && route != "GET ~/catch-up" || res.StatusCode != http.StatusOK:
		read, err = io.ReadAll(res.Body)
		noError(t, err)
	}
	if cell = fmt.Sprint(res.StatusCode); strings.Contains(string(read), r.title) {
		cell += "*"
	}
	return cell, string(read)
}

// logPosition returns the sequence number of the room's last event. It reads the log, because the room list lags behind it.
func logPosition(m *meshtest.Mesh, r *accessRoom) uint64 {
	state, err := m.Nth(0).Parts().Control.Sync(m.T().Context(), rotunda.RoomID(r.id))
	noError(m.T(), err)
	return state.Seq
}

// accessRows calls the routes of one visibility and phase as every caller, and returns a row for each route.
func accessRows(m *meshtest.Mesh, routes []string, visibility, phase string, r *accessRoom) map[string]string {
	rows, requestID := map[string]string{}, regexp.MustCompile(`"request":"\w+"`)
	for _, route := range routes {
		if !slices.Contains(phasesOf(route), phase) {
			continue
		}
		for _, caller := range accessCallers {
			var before uint64
			if !strings.HasPrefix(route, "GET ") {
				before = logPosition(m, r)
			}
			cell, body := r.call(m.T(), route, caller)
			rows[route] += fmt.Sprintf("%-9s", cell)
			if visibility == "private" && slices.Contains([]string{"stranger", "guest", "other"}, caller) {
				missing := *r
				missing.id, missing.title = string(rotunda.PrivateID("000000000000")), "secret0000000000"
				if other, otherBody := missing.call(m.T(), route, caller); other != cell ||
					requestID.ReplaceAllString(strings.ReplaceAll(otherBody, missing.id, r.id), "") != requestID.ReplaceAllString(body, "") {
					m.T().Errorf("%s reveals to caller %q that a private room exists: %s %.200s; for a missing room: %s %.200s", route, caller, cell, body, other, otherBody)
				}
			}
			if !strings.HasPrefix(route, "GET ") && cell[0] == '2' && (logPosition(m, r) != before || phase == "-") {
				r.discard()
				r = newAccessRoom(m, visibility, strings.Replace(phase, "-", "live", 1), false)
			}
		}
	}
	return rows
}

// TestAccess calls every route as every kind of caller, for public, unlisted and private rooms. It fails if a route has
// no row in testdata/access.txt.
func TestAccess(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 1, func(c *config.Config, o *node.Options) {
			c.Recording.Allowed, c.HTTP.Embed, o.Logger = true, []string{"*"}, slog.New(slog.DiscardHandler)
		}, node.Features()...)
		routes := publicRoutes(m)
		rows := map[[2]string]map[string]string{{"-", "public"}: accessRows(m, routes, "public", "-", newAccessRoom(m, "public", "live", false))}
		visibilities := []string{"public", "unlisted", "private"}
		reads := readRoutes(routes)
		for _, v := range visibilities {
			live, ended, called := map[string]string{}, map[string]string{}, routes
			if v == "unlisted" && meshtest.Scale(!*updateAccess, false) { // only ROTUNDA_THOROUGH checks that writes behave as in a public room
				live, ended = maps.Clone(rows[[2]string{"live", "public"}]), maps.Clone(rows[[2]string{"ended", "public"}])
				// An unlisted room gives its host no page, so the writes to that page do differ.
				called = slices.DeleteFunc(slices.Clone(routes), func(route string) bool { return !slices.Contains(reads, route) && !hostRoute(route) })
			}
			maps.Copy(live, accessRows(m, called, v, "live", newAccessRoom(m, v, "live", false)))
			rows[[2]string{"live", v}] = live
			recorded := newAccessRoom(m, v, "ended", true)
			maps.Copy(ended, accessRows(m, reads, v, "ended", recorded))
			maps.Copy(ended, accessRows(m, called[len(reads):], v, "ended", newAccessRoom(m, v, "ended", false)))
			recorded.users["owner"].Do("PATCH", "/rooms/"+recorded.id+"/recording", map[string]any{"access": "private"}, nil, http.StatusOK)
			rows[[2]string{"ended", v}], rows[[2]string{"owner-only", v}] = ended, accessRows(m, reads, v, "owner-only", recorded)
		}
		var table strings.Builder
		line := func(route, phase, visibility, cells string) {
			table.WriteString(strings.TrimSpace(fmt.Sprintf("%-42s%-11s%-16s%s", route, phase, visibility, cells)) + "\n")
		}
		columns := ""
		for _, caller := range accessCallers {
			columns += fmt.Sprintf("%-9s", caller)
		}
		line(accessHeader+"\n"+fmt.Sprintf("%-42s", "route"), "phase", "visibility", columns)
		for _, route := range routes {
			for _, phase := range phasesOf(route) {
				row := func(v string) string { return rows[[2]string{phase, v}][route] }
				switch {
				case phase == "-":
					line(route, phase, "-", row("public"))
					continue
				case row("public") == row("unlisted"):
					line(route, phase, "public,unlisted", row("public"))
				default:
					line(route, phase, "public", row("public"))
					line(route, phase, "unlisted", row("unlisted"))
				}
				line(route, phase, "private", row("private"))
			}
		}
		table.WriteString("\n" + policyTable(m.Nth(0)))
		if *updateAccess {
			noError(t, os.WriteFile("testdata/access.txt", []byte(table.String()), 0o644))
		}
		want, err := os.ReadFile("testdata/access.txt")
		noError(t, err)
		if d := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(table.String(), "\n")); d != "" {
			t.Errorf("answers differ from testdata/access.txt (-table +node); if that is intended, run this test with -update-access\n%s", d)
		}
	})
}

// policyTable formats a node's table of routes.
func policyTable(n *meshtest.Node) string {
	const format = "%-54s%-16s%-10s%s\n"
	table := fmt.Appendf(nil, format, "route", "edge", "token", "audit")
	row := func(op api.Operation, suffix string) {
		action := op.AuditAction()
		if action == "" {
			action = "-"
		}
		table = fmt.Appendf(table, format, strings.Replace(op.Pattern(), "/v1/rooms/{room}", "~", 1)+suffix, op.Edge, op.Tokens, action)
	}
	for _, op := range n.Parts().API.Operations() {
		row(op, "")
		if v := op.Variant; v != nil {
			op.Edge, op.Tokens, op.Audit = v.Edge, v.Tokens, v.Audit
			row(op, " ("+v.Name+")")
		}
	}
	return string(table)
}

// The code that routes, audits and budgets requests names no path of a feature.
func TestCoreNamesNoFeatureRoute(t *testing.T) {
	segments := func(features ...feature.Definition) map[string]bool {
		all := map[string]bool{}
		synctest.Test(t, func(t *testing.T) {
			for _, op := range meshtest.StartNodesWith(t, 1, meshtest.AllowRecording, features...).Nth(0).Parts().API.Operations() {
				for segment := range strings.SplitSeq(op.Path, "/") {
					all[segment] = true
				}
			}
		})
		return all
	}
	empty := feature.Definition{Open: func(*feature.Host) (feature.Feature, error) { return feature.Feature{}, nil }}
	core, all := segments(empty), segments(node.Features()...)
	if core["recording"] || !all["recording"] {
		t.Fatal("cannot distinguish feature routes from core routes")
	}
	path := regexp.MustCompile(`"(?:[A-Z]+ )?(/[^" ]*)"`)
	for _, pattern := range []string{"../control/api/*.go", "../control/api/*/*.go", "../control/audit/*.go", "../control/budget/*.go", "edge/*.go",
		"webserver/*.go"} {
		files, err := filepath.Glob("../../" + pattern)
		noError(t, err)
		for _, file := range slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") }) {
			source, err := os.ReadFile(file)
			noError(t, err)
			for _, match := range path.FindAllStringSubmatch(string(source), -1) {
				isLink := strings.HasSuffix(file, "routes/hosts.go") && strings.HasPrefix(match[1], "/feeds/") // in the response about a host
				if !isLink && slices.ContainsFunc(strings.Split(match[1], "/"), func(s string) bool { return all[s] && !core[s] }) {
					t.Errorf("%s names %s, which belongs to a feature; declare the policy in its api.Operation", file, match[1])
				}
			}
		}
	}
}

// readRoutes returns the GET routes.
func readRoutes(routes []string) []string {
	return slices.DeleteFunc(slices.Clone(routes), func(route string) bool { return !strings.HasPrefix(route, "GET ") })
}
