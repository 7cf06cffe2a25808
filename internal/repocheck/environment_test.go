package repocheck

import (
	"go/ast"
	"go/types"
	"path/filepath"
	"slices"
	"testing"
)

// ambient lists, by import path, the names that reach the machine's network, timers or CPU meter directly.
var ambient = map[string][]string{
	"net": {
		"DefaultResolver", "Dial", "DialIP", "DialTCP", "DialTimeout", "DialUDP", "Dialer", "InterfaceAddrs", "Interfaces",
		"Listen", "ListenConfig", "ListenPacket", "ListenTCP", "ListenUDP", "LookupAddr", "LookupHost", "LookupIP",
		"ResolveIPAddr", "ResolveTCPAddr", "ResolveUDPAddr", "Resolver",
	},
	"net/http": {"DefaultClient", "DefaultTransport", "Get", "Head", "ListenAndServe", "ListenAndServeTLS", "Post", "PostForm",
		"ProxyFromEnvironment"},
	"crypto/tls":                   {"Dial", "DialWithDialer", "Dialer", "Listen"},
	"rotunda/internal/network":     {"System"},
	"rotunda/internal/localsocket": {"System"},
	"rotunda/internal/cputime":     {"CPU"},
	"rotunda/node/internal/timer":  {"New"},
}

// dialFields maps the types of package http to the field without which they dial on the machine's network.
var dialFields = map[string]string{"Client": "Transport", "Transport": "DialContext"}

// ambientAllowed lists the packages and files below node that may use the machine directly, with the reason.
var ambientAllowed = map[string]string{
	"node/env":                   "defines the real environment",
	"node/check.go":              "checks a configuration for a command, without a node",
	"node/ops/join/offline.go":   "runs in a command, before a node exists",
	"node/media/socket_linux.go": "is the fast path for kernel sockets",
	"node/rooms/clock.go":        "has the default for Config.NewTimer",
}

// A node gets its network, timers and CPU meter from env.Env. Otherwise it could not run in package meshtest.
func TestNodeUsesOnlyItsEnvironment(t *testing.T) {
	files, fset := load(t)
	for _, f := range files {
		allowed := f.test || !hasPrefix(f.dir, "node")
		if ip := "rotunda/node/meshtest"; !f.test && f.imports["meshtest"] == ip {
			t.Errorf("%s imports %s, which is only for tests", f.name, ip)
		}
		for prefix := range ambientAllowed {
			allowed = allowed || hasPrefix(filepath.ToSlash(f.name), prefix)
		}
		if allowed {
			continue
		}
		ast.Inspect(f.file, func(n ast.Node) bool {
			if pkg, name := f.qualified(n); slices.Contains(ambient[pkg], name) {
				t.Errorf("%s: %s.%s bypasses the node's environment", fset.Position(n.Pos()), pkg, name)
			}
			if literal, ok := n.(*ast.CompositeLit); ok {
				if pkg, name := f.qualified(literal.Type); pkg == "net/http" && dialFields[name] != "" && !setsField(literal, dialFields[name]) {
					t.Errorf("%s: an http.%s without %s bypasses the node's environment", fset.Position(n.Pos()), name, dialFields[name])
				}
			}
			return true
		})
	}
}

// qualified returns the import path and the name if n refers to a name in another package.
func (s source) qualified(n ast.Node) (pkg, name string) {
	if selector, ok := n.(*ast.SelectorExpr); ok {
		if x, ok := selector.X.(*ast.Ident); ok {
			return s.imports[x.Name], selector.Sel.Name
		}
	}
	return "", ""
}

func setsField(literal *ast.CompositeLit, field string) bool {
	return slices.ContainsFunc(literal.Elts, func(e ast.Expr) bool {
		pair, ok := e.(*ast.KeyValueExpr)
		return ok && types.ExprString(pair.Key) == field
	})
}

// unixNanoAllowed lists the files that may call Time.UnixNano, with the reason.
var unixNanoAllowed = map[string]string{
	"cascade/clock/clock.go":                  "compares the time of day with the monotonic clock",
	"node/feature/playback/quality/roster.go": "makes an identifier",
}

// Unix times jump when the time of day is stepped, so a node measures durations with Time.Sub.
func TestDurationsUseTheMonotonicClock(t *testing.T) {
	files, fset := load(t)
	for _, f := range files {
		inNode := hasPrefix(f.dir, "node") || hasPrefix(f.dir, "cascade") || hasPrefix(f.dir, "control")
		if f.test || !inNode || hasPrefix(f.dir, "node/meshtest") || unixNanoAllowed[filepath.ToSlash(f.name)] != "" {
			continue
		}
		ast.Inspect(f.file, func(n ast.Node) bool {
			if selector, ok := n.(*ast.SelectorExpr); ok && selector.Sel.Name == "UnixNano" {
				t.Errorf("%s: UnixNano drops the monotonic clock reading", fset.Position(n.Pos()))
			}
			return true
		})
	}
}
