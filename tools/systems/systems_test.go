// Package systems checks that the command compiles for each system that it is released for.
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

// TestTheCommandCompiles type-checks our code for each platform, and only the declarations of its dependencies.
// Compiling would take minutes.
func TestTheCommandCompiles(t *testing.T) {
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, platform := range []string{"darwin/arm64", "linux/arm64"} { // tools/deploy builds the release for Windows
		system, processor, _ := strings.Cut(platform, "/")
		found, err := packages.Load(&packages.Config{
			Mode: packages.NeedName | packages.NeedFiles | packages.NeedCompiledGoFiles | packages.NeedImports | packages.NeedDeps | packages.NeedModule |
				packages.NeedTypes | packages.NeedTypesSizes | packages.NeedSyntax | packages.NeedTypesInfo,
			Dir: root, Env: append(os.Environ(), "GOOS="+system, "GOARCH="+processor, "CGO_ENABLED=0"),
			ParseFile: func(files *token.FileSet, name string, source []byte) (*ast.File, error) {
				if strings.HasPrefix(name, root+string(filepath.Separator)) {
					return parser.ParseFile(files, name, source, parser.AllErrors|parser.SkipObjectResolution)
				}
				return parseDeclarations(files, name, source)
			},
		}, "./cmd/rotunda")
		if err != nil {
			t.Fatal(err)
		}
		ours := 0
		packages.Visit(found, nil, func(p *packages.Package) {
			if p.Module == nil || !p.Module.Main {
				return
			}
			ours++
			for _, e := range p.Errors {
				t.Errorf("%s: %v", platform, e)
			}
		})
		if ours < 50 {
			t.Errorf("%s: %d packages were read, want all", platform, ours)
		}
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
