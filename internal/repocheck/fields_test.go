package repocheck

import (
	"go/ast"
	"slices"
	"testing"
)

// roomFieldsMax limits the fields that a struct in control/room declares. An embedded struct counts as one field.
const roomFieldsMax = 30

// apiViews are exempt from roomFieldsMax, because the API fixes their fields.
var apiViews = []string{"View", "Summary"}

func TestRoomStructsAreSmall(t *testing.T) {
	files, fset := load(t)
	checked := 0
	for _, f := range files {
		if f.dir != "control/room" {
			continue
		}
		ast.Inspect(f.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.TypeSpec:
				return !slices.Contains(apiViews, n.Name.Name)
			case *ast.StructType:
				checked++
				if n.Fields.NumFields() > roomFieldsMax {
					t.Errorf("%s: the struct has %d fields, more than %d", fset.Position(n.Pos()), n.Fields.NumFields(), roomFieldsMax)
				}
			}
			return true
		})
	}
	if checked == 0 {
		t.Error("found no struct in control/room")
	}
}
