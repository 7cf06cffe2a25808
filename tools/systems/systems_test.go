// Package systems checks that the code compiles for other platforms, and that the test scripts suit other machines.
package systems

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

func TestTheCommandCompiles(t *testing.T) {
	for _, platform := range []string{"linux/arm64", "windows/amd64"} {
		typeCheck(t, platform, ".", false, "./cmd/rotunda")
	}
}

// TestTheTestsCompileForMacOS covers the command and all that `make test` runs.
func TestTheTestsCompileForMacOS(t *testing.T) {
	typeCheck(t, "darwin/arm64", ".", true, "./...")
	typeCheck(t, "darwin/arm64", "tools", true, "./e2e/page")
}

// typeCheck type-checks the packages of a module for a platform, and only the declarations of third-party dependencies.
// Compiling would take minutes.
func typeCheck(t *testing.T, platform, module string, tests bool, pattern string) {
	t.Helper()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(root, module)
	system, processor, _ := strings.Cut(platform, "/")
	found, err := packages.Load(&packages.Config{
		Mode: packages.NeedName | packages.NeedFiles | packages.NeedCompiledGoFiles | packages.NeedImports | packages.NeedDeps | packages.NeedModule |
			packages.NeedTypes | packages.NeedTypesSizes | packages.NeedSyntax,
		Dir: dir, Tests: tests, Env: append(os.Environ(), "GOOS="+system, "GOARCH="+processor, "CGO_ENABLED=0"),
		ParseFile: func(files *token.FileSet, name string, source []byte) (*ast.File, error) {
			if strings.HasPrefix(name, dir+string(filepath.Separator)) || !strings.HasSuffix(name, ".go") { // the latter is a test's generated main
				return parser.ParseFile(files, name, source, parser.AllErrors|parser.SkipObjectResolution)
			}
			return parseDeclarations(files, name, source)
		},
	}, pattern)
	if err != nil {
		t.Fatal(err)
	}
	ours := 0
	packages.Visit(found, nil, func(p *packages.Package) {
		if strings.HasPrefix(p.PkgPath, "rotunda") && p.Types.Scope().Len() > 0 {
			ours++
		}
		if p.Module != nil && p.Module.Dir == dir {
			for _, e := range p.Errors {
				t.Errorf("%s: %v", platform, e)
			}
		}
	})
	if want := map[string]int{".": 50, "tools": 10}[module]; ours < want {
		t.Errorf("%s: %d packages were read for %s, want at least %d", platform, ours, pattern, want)
	}
}

// parseDeclarations parses a file and drops its function bodies.
func parseDeclarations(files *token.FileSet, name string, source []byte) (*ast.File, error) {
	f, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
	if f != nil {
		for _, d := range f.Decls {
			if function, ok := d.(*ast.FuncDecl); ok {
				function.Body = nil
			}
		}
	}
	return f, err
}
