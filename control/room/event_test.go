package room

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
	"testing"
)

// EventTypes returns every type that event.go declares, except the placeholder for withheld events.
func TestEventTypesIsComplete(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "event.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	var declared []EventType
	ast.Inspect(file, func(n ast.Node) bool {
		if v, ok := n.(*ast.ValueSpec); ok && strings.HasPrefix(v.Names[0].Name, "Event") {
			declared = append(declared, EventType(strings.Trim(v.Values[0].(*ast.BasicLit).Value, `"`)))
		}
		return true
	})
	declared = slices.DeleteFunc(declared, func(e EventType) bool { return e == EventWithheld })
	if !slices.Equal(declared, EventTypes()) {
		t.Errorf("EventTypes() = %v\nwant %v", EventTypes(), declared)
	}
}
