// Package logfields checks the fields of all log calls. Log stores drop a line in which a field has another type than before, or appears twice.
package logfields

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

func load(t *testing.T, dir, pattern string) []*packages.Package {
	t.Helper()
	all, err := packages.Load(&packages.Config{Mode: packages.LoadSyntax, Dir: dir}, pattern)
	if err != nil {
		t.Fatal(err)
	}
	if packages.PrintErrors(all) > 0 {
		t.Fatal("the packages do not compile")
	}
	return all
}

func TestALogFieldHasOneTypeAndAppearsOnce(t *testing.T) {
	problems, calls := check(load(t, "../..", "./..."))
	for _, problem := range problems {
		t.Error(problem)
	}
	if calls < 300 {
		t.Errorf("found %d log calls, want at least 300", calls)
	}
}

// Each line of the sample that ends in a comment must cause a problem with that text, and no other line may cause one.
func TestTheCheckFindsEachMistake(t *testing.T) {
	sample, err := os.ReadFile("testdata/sample.go")
	if err != nil {
		t.Fatal(err)
	}
	problems, _ := check(load(t, ".", "./testdata"))
	for i, line := range strings.Split(string(sample), "\n") {
		_, want, wrong := strings.Cut(line, " // ")
		found := slices.IndexFunc(problems, func(problem string) bool {
			place, text, _ := strings.Cut(problem, ": ")
			return strings.Contains(place, fmt.Sprintf("sample.go:%d:", i+1)) && strings.Contains(text, want)
		})
		if wrong != (found >= 0) {
			t.Errorf("line %d, %s: the problems are\n%s", i+1, line, strings.Join(problems, "\n"))
		}
	}
}
