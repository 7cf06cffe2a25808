// Package repocheck checks the repository itself: its import rules, its size limits and the links in its docs.
package repocheck

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// This file checks the dependency rules of docs/internals/packages.md.

// root is the repository's root, in which the tests run.
const root = "../.."

// homes says which packages may import a foreign library. A library that is not listed may be imported by nobody: add it
// here and to that page's table, with the reason. Tests may import their package's libraries and testOnly.
var homes = map[string][]string{
	"filippo.io/age":                          {"node/ops/backup"},
	"github.com/bluenviron/mediacommon/v2":    {"node/audio/mp4", "node/feature/hls/stream"}, // the second reads segments in tests
	"github.com/coder/websocket":              {"examples/bot", "client/captioner", "node/media/audiosocket", "node/meshtest", "node/recognize"},
	"github.com/coreos/go-oidc/v3":            {"control/auth/oidc"},
	"github.com/danielgtaylor/huma/v2":        {"control/api"},
	"github.com/go-fonts/dejavu":              {"node/webserver/preview"},
	"github.com/goccy/go-yaml":                {"node/config"},
	"github.com/golang-jwt/jwt/v5":            {"control/auth/oidc", "control/auth/token"},
	"github.com/hajimehoshi/go-mp3":           {"node/audio/demux"},
	"github.com/hashicorp/golang-lru/v2":      {"*"},
	"github.com/hashicorp/memberlist":         {"cascade/gossip"},
	"github.com/hashicorp/serf":               {"cascade/gossip"},
	"github.com/klauspost/reedsolomon":        {"cascade/parity"},
	"github.com/lmittmann/tint":               {"cmd/rotunda/internal/cli"},
	"github.com/minio/minio-go/v7":            {"node/bucket"},
	"github.com/oschwald/maxminddb-golang/v2": {"node/internal/geo"},
	"github.com/pion/":                        {"client/rtc", "client/bench"},
	"github.com/pion/dtls/":                   {"node/media"},
	"github.com/pion/logging":                 {"node/media", "node/media/turn"},
	"github.com/pion/sdp/v3":                  {"node/media"},
	"github.com/pion/transport/v5/deadline":   {"node/media"},
	"github.com/pion/turn/v5":                 {"node/media/turn"},
	"github.com/pires/go-proxyproto":          {"node/internal/proxyprotocol"},
	"github.com/prometheus/client_golang":     {"metrics"},
	"github.com/quic-go/quic-go":              {"cascade/link"},
	"github.com/spf13/":                       commands,
	"github.com/thesyncim/gopus":              {"node/audio/opus"},
	"go.etcd.io/":                             {"control/eventlog/etcd"},
	"go.uber.org/zap":                         {"control/eventlog/etcd"},
	"golang.org/x/crypto/acme":                {"node/ops/pki/acme"},
	"golang.org/x/image":                      {"control/avatar", "internal/webp", "node/webserver/brand", "node/webserver/preview"},
	"golang.org/x/net/dns/dnsmessage":         {"internal/network"},
	"golang.org/x/net/ipv4":                   {"cascade/link"},
	"golang.org/x/oauth2":                     {"control/auth/oidc"},
	"golang.org/x/sync/errgroup":              {"*"},
	"golang.org/x/sync/singleflight":          {"control/report", "node/feature/recording", "node/feature/recording/store", "node/webserver/webapp"},
	"golang.org/x/sys/unix":                   {"cascade/link", "internal/hugepage", "internal/localsocket", "node/internal/timer", "node/media"},
	"golang.org/x/text/encoding/":             {"internal/textfile", "node/feature/captions"},
	"golang.org/x/text/transform":             {"internal/textfile", "node/feature/captions"},
	"go.mau.fi/util":                          {"control/sanitize"},
	"golang.org/x/text/language":              {"control/caption", "node/translate"},
	"golang.org/x/text/cases":                 {"control/sanitize"},
	"golang.org/x/text/unicode/norm":          {"control/sanitize"},
	"golang.org/x/text/unicode/bidi":          {"control/caption"},
	"golang.org/x/time/rate":                  {"*"},
	"google.golang.org/protobuf":              {"internal/fields"},
	"google.golang.org/grpc":                  {"control/eventlog/etcd"},
}

// commands are the packages that define the command line.
var commands = []string{
	"cmd/rotunda", "cmd/rotunda/internal/cli", "cmd/rotunda/internal/keys", "cmd/rotunda/internal/operate", "cmd/rotunda/internal/serve",
	"cmd/rotunda/internal/talk", "cmd/rotunda/internal/up",
}

// testOnly may be imported by any test and by nothing else. The simulated network is quic-go's own.
var testOnly = []string{
	"github.com/anishathalye/porcupine", "github.com/google/go-cmp", "go.uber.org/goleak", "pgregory.net/rapid",
	"github.com/johannesboyne/gofakes3", "github.com/pion/srtp/v3", "github.com/quic-go/quic-go/testutils/simnet",
	"github.com/coder/websocket", "github.com/standard-webhooks/standard-webhooks/libraries",
}

// pure packages have no clock, no randomness, no goroutine, no channel and no input or output.
var pure = []string{
	"internal/backoff", "internal/etag", "internal/instant", "internal/stall", "internal/weburl",
	"", "cascade/aggregate", "cascade/ask", "cascade/clock", "cascade/flood", "cascade/wire", "cascade/plan", "cascade/relay", "cascade/retry", "internal/rendezvous",
	"internal/roomlink", "internal/zoneinfo", "control/api/ranking", "control/lease", "node/feature/webhook/queue", "node/feature/push/jobs",
	"node/feature/attendance/ledger", "node/feature/questions/board", "control/caption", "control/lobby", "node/feature/operator/overview",
	"control/room", "control/auth/token", "control/sanitize", "node/rooms/desired", "node/media/egress", "node/feature/recording/podcast",
	"node/feature/recording/segment", "node/rooms/failover", "node/feature/webhook/announce",
	"node/feature/playback/quality", "internal/fields",
	"cascade/congestion", "cascade/parity", "internal/health", "node/internal/prefetch", "node/media/rtp", "node/media/srtp", "node/media/stun",
	"node/media/uplink", "node/internal/voters", "node/media/playout", "node/feature/hls/stream",
	"node/media/audiosocket/pacer", "node/media/ingest", "node/media/waitlist", "node/audio/conversation", "node/audio/demux", "node/audio/jitter",
	"node/audio/loudness", "node/audio/mix", "node/audio/opus/packet", "node/audio/opus/ogg", "client/console", "node/audio/pcm", "node/rooms/presence",
	"node/rooms/trace", "client/liveness", "client/nearest", "sim", "sim/chart",
}

// impure names what a pure package may not import or call.
var impureImports = []string{"crypto/rand", "log", "log/slog", "math/rand", "math/rand/v2", "net", "net/http", "os", "sync", "sync/atomic", "testing"}
var impureCalls = map[string][]string{"time": {"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"}}

const (
	fileLinesMax     = 500
	functionLinesMax = 70
)

var vagueNames = []string{"util", "utils", "common", "types", "helpers", "helper", "manager", "pkg", "interfaces", "misc", "base"}

type source struct {
	dir, name string // dir relative to the module root, "" for the root itself
	test      bool
	file      *ast.File
	lines     int
	imports   map[string]string // local name → path
}

func load(t *testing.T) ([]source, *token.FileSet) {
	t.Helper()
	t.Chdir(root)
	files, err := parsed()
	if err != nil {
		t.Fatal(err)
	}
	return files, positions
}

var positions = token.NewFileSet()

// parsed reads every file, once for all tests.
var parsed = sync.OnceValues(func() (files []source, err error) {
	err = filepath.WalkDir(".", func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if n := d.Name(); n != "." && (strings.HasPrefix(n, ".") || n == "node_modules" || n == "testdata" || n == "tools" || n == "dist" || n == "bin") {
				return filepath.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(p, ".go") {
			return nil
		}
		f, err := parser.ParseFile(positions, p, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		dir := path.Dir(filepath.ToSlash(p))
		if dir == "." {
			dir = ""
		}
		s := source{dir: dir, name: p, test: strings.HasSuffix(p, "_test.go"), file: f, lines: positions.File(f.Pos()).LineCount(), imports: map[string]string{}}
		for _, im := range f.Imports {
			ip, _ := strconv.Unquote(im.Path.Value)
			name := path.Base(ip)
			if len(name) > 1 && name[0] == 'v' && name[1] >= '0' && name[1] <= '9' { // a major version: the element before it
				name = path.Base(path.Dir(ip))
			}
			if im.Name != nil {
				name = im.Name.Name
			}
			s.imports[strings.TrimSuffix(strings.TrimPrefix(name, "go-"), "-go")] = ip
		}
		files = append(files, s)
		return nil
	})
	return files, err
})

func foreign(ip string) bool { return strings.Contains(strings.Split(ip, "/")[0], ".") }

func hasPrefix(ip, prefix string) bool {
	return ip == prefix || strings.HasPrefix(ip, strings.TrimSuffix(prefix, "/")+"/")
}

func TestForeignLibrariesStayHome(t *testing.T) {
	files, _ := load(t)
	for _, f := range files {
		for _, ip := range f.imports {
			if !foreign(ip) || f.test && slices.ContainsFunc(testOnly, func(p string) bool { return hasPrefix(ip, p) }) {
				continue
			}
			ok := false
			for lib, home := range homes {
				if hasPrefix(ip, lib) && (slices.Contains(home, f.dir) || slices.Contains(home, "*")) {
					ok = true
				}
			}
			if !ok {
				t.Errorf("%s imports %s, which does not live in %q", f.name, ip, f.dir)
			}
		}
	}
}

// A home package's exported names must not force its callers to import the library too.
func TestForeignTypesStayOutOfSignatures(t *testing.T) {
	files, fset := load(t)
	for _, f := range files {
		if f.test || slices.Contains(commands, f.dir) || f.dir == "node/meshtest" { // only tests import meshtest
			continue
		}
		report := func(where string, n ast.Node) {
			ast.Inspect(n, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.BlockStmt: // a function's body is its own business
					return false
				case *ast.Field:
					if len(n.Names) > 0 && !slices.ContainsFunc(n.Names, func(id *ast.Ident) bool { return id.IsExported() }) && !strings.HasPrefix(where, "func ") {
						return false
					}
				case *ast.SelectorExpr:
					if x, ok := n.X.(*ast.Ident); ok {
						if ip := f.imports[x.Name]; foreign(ip) && !strings.HasPrefix(ip, "golang.org/x/") {
							t.Errorf("%s: %s shows %s.%s of %s", fset.Position(n.Pos()), where, x.Name, n.Sel.Name, ip)
						}
					}
				}
				return true
			})
		}
		for _, d := range f.file.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				if d.Name.IsExported() && exportedReceiver(d) {
					report("func "+d.Name.Name, d.Type)
				}
			case *ast.GenDecl:
				for _, sp := range d.Specs {
					if ts, ok := sp.(*ast.TypeSpec); ok && ts.Name.IsExported() {
						report("type "+ts.Name.Name, ts.Type)
					}
				}
			}
		}
	}
}

func exportedReceiver(d *ast.FuncDecl) bool {
	if d.Recv == nil || len(d.Recv.List) == 0 {
		return true
	}
	e := d.Recv.List[0].Type
	for {
		switch x := e.(type) {
		case *ast.StarExpr:
			e = x.X
		case *ast.IndexExpr:
			e = x.X
		case *ast.IndexListExpr:
			e = x.X
		case *ast.Ident:
			return x.IsExported()
		default:
			return true
		}
	}
}

func TestWhoMayImportWhom(t *testing.T) {
	files, _ := load(t)
	for _, f := range files {
		for _, ip := range f.imports {
			dep, ours := strings.CutPrefix(ip, "rotunda/")
			if !ours {
				continue
			}
			if hasPrefix(f.dir, "cascade") && hasPrefix(dep, "control") || hasPrefix(f.dir, "control") && hasPrefix(dep, "cascade") {
				t.Errorf("%s imports %s: cascade and control do not know each other", f.name, ip)
			}
			if dep == "node" && !hasPrefix(f.dir, "cmd") && f.dir != "node/meshtest" && !f.testsWholeNodes() {
				t.Errorf("%s imports %s: nothing imports node but cmd", f.name, ip)
			}
			if fault := featureRule(f, dep); fault != "" {
				t.Errorf("%s imports %s: %s", f.name, ip, fault)
			}
			if hasPrefix(dep, "cmd") && !hasPrefix(f.dir, "cmd") {
				t.Errorf("%s imports a command", f.name)
			}
			if hasPrefix(f.dir, "sim") {
				if !slices.Contains(pure, dep) {
					t.Errorf("%s imports %s: a simulated world is made of what is pure", f.name, ip)
				}
			} else if !hasPrefix(f.dir, "node") && !hasPrefix(f.dir, "cmd") && !hasPrefix(f.dir, "client") && hasPrefix(dep, "node") {
				t.Errorf("%s imports %s: node stands above it", f.name, ip)
			}
			if hasPrefix(dep, "sim") && !hasPrefix(f.dir, "sim") && !hasPrefix(f.dir, "cmd") && f.dir != "node/meshtest" {
				t.Errorf("%s imports %s: a node is no simulation", f.name, ip)
			}
		}
	}
}

// testsWholeNodes reports whether s is a test in one of the folders that may start whole nodes.
func (s source) testsWholeNodes() bool {
	return s.test && (hasPrefix(s.dir, "node/meshtest") || s.dir == "node/systemtest")
}

// featureOf returns the name of the feature that contains a package, or "" for any other package.
func featureOf(dir string) string {
	rest, ok := strings.CutPrefix(dir, "node/feature/")
	if name, _, _ := strings.Cut(rest, "/"); ok && name != "featuretest" {
		return name
	}
	return ""
}

// featureRule returns why a file may not import the package dep, or "" if it may. Only the list of features, the commands
// and the tests of whole nodes may import a feature. Features use each other through the interfaces of package feature.
func featureRule(f source, dep string) string {
	from, to := featureOf(f.dir), featureOf(dep)
	switch {
	case to == "" || to == from:
	case from != "":
		return "features use each other only through node/feature/links.go"
	case filepath.ToSlash(f.name) != "node/features.go" && !hasPrefix(f.dir, "cmd") && !f.testsWholeNodes():
		return "the core does not import a feature"
	}
	return ""
}

func TestFeatureRule(t *testing.T) {
	for _, c := range []struct {
		file, dep string
		allowed   bool
	}{
		{"node/features.go", "node/feature/push", true},
		{"node/meshtest/client.go", "node/feature/push", false},
		{"node/feature/push/routes.go", "node/feature/push/jobs", true},
		{"node/feature/push/routes.go", "node/feature", true},
		{"node/services.go", "node/feature/push", false},
		{"node/rooms/home_test.go", "node/feature/recording/segment", false},
		{"control/api/api.go", "node/feature/webhook", false},
		{"node/feature/set.go", "node/feature/webhook", false},
		{"node/feature/transcript/read.go", "node/feature/recording", false},
	} {
		f := source{name: c.file, dir: path.Dir(c.file), test: strings.HasSuffix(c.file, "_test.go")}
		if fault := featureRule(f, c.dep); (fault == "") != c.allowed {
			t.Errorf("%s imports %s: got %q, want allowed = %t", c.file, c.dep, fault, c.allowed)
		}
	}
}

func TestPurePackagesArePure(t *testing.T) {
	files, fset := load(t)
	for _, f := range files {
		if f.test || !slices.Contains(pure, f.dir) {
			continue
		}
		for _, ip := range f.imports {
			loadsOnce := f.dir == "internal/zoneinfo" && ip == "sync" // its results do not depend on what it has loaded before
			if slices.Contains(impureImports, ip) && !loadsOnce {
				t.Errorf("%s imports %s", f.name, ip)
			}
		}
		ast.Inspect(f.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.GoStmt:
				t.Errorf("%s: a goroutine", fset.Position(n.Pos()))
			case *ast.ChanType:
				t.Errorf("%s: a channel", fset.Position(n.Pos()))
			case *ast.SelectorExpr:
				if x, ok := n.X.(*ast.Ident); ok && slices.Contains(impureCalls[f.imports[x.Name]], n.Sel.Name) {
					t.Errorf("%s: %s.%s", fset.Position(n.Pos()), x.Name, n.Sel.Name)
				}
			}
			return true
		})
	}
}

func TestRoomsAreSmallAndNamed(t *testing.T) {
	files, fset := load(t)
	comments := map[string]int{}
	for _, f := range files {
		if f.lines > fileLinesMax {
			t.Errorf("%s has %d lines, more than %d", f.name, f.lines, fileLinesMax)
		}
		if slices.Contains(vagueNames, f.file.Name.Name) {
			t.Errorf("%s: %q says nothing about what is inside", f.name, f.file.Name.Name)
		}
		if f.test {
			continue
		}
		comments[f.dir] += 0
		if f.file.Doc != nil {
			comments[f.dir]++
		}
		for _, d := range f.file.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && fn.Body != nil {
				if n := fset.Position(fn.End()).Line - fset.Position(fn.Pos()).Line + 1; n > functionLinesMax {
					t.Errorf("%s: %s has %d lines, more than %d", fset.Position(fn.Pos()), fn.Name.Name, n, functionLinesMax)
				}
			}
		}
	}
	for dir, n := range comments {
		if n != 1 {
			t.Errorf("package %q has %d package comments, want one", dir, n)
		}
	}
}
