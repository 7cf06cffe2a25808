package repocheck

import (
	"go/ast"
	"os"
	"regexp"
	"testing"
)

// A long test that was renamed would slow down `make test` unnoticed.
func TestLongTestsExist(t *testing.T) {
	files, _ := load(t)
	list, err := os.ReadFile("tools/long-tests.txt")
	if err != nil {
		t.Fatal(err)
	}
	declared := map[string]bool{}
	for _, f := range files {
		for _, d := range f.file.Decls {
			if function, ok := d.(*ast.FuncDecl); ok && f.test {
				declared[function.Name.Name] = true
			}
		}
	}
	for _, name := range regexp.MustCompile(`\bTest\w+`).FindAllString(string(list), -1) {
		if !declared[name] {
			t.Errorf("tools/long-tests.txt lists %s, which does not exist", name)
		}
	}
}
