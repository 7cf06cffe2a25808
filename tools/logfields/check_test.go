package logfields

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

// field is a name and a value in one call of a logger.
type field struct {
	name, jsonType string
	at             token.Pos
}

// expression is an expression with the type information of its package.
type expression struct {
	ast.Expr
	info *types.Info
}

// checker finds the log fields of a program, and follows each logger back to the calls of With that have added fields to it.
type checker struct {
	files    *token.FileSet
	sources  map[types.Object][]expression // the loggers that a variable, struct field or parameter receives, or a function returns
	fields   map[*ast.CallExpr][]field
	calls    []expression
	problems []string
}

// firstField maps the methods of slog.Logger to the index of their first field argument.
var firstField = map[string]int{
	"With": 0, "Debug": 1, "Info": 1, "Warn": 1, "Error": 1, "DebugContext": 2, "InfoContext": 2, "WarnContext": 2, "ErrorContext": 2, "Log": 3, "LogAttrs": 3,
}

var (
	// Log stores read a dot as a nested object, and reserve leading underscores.
	validName = regexp.MustCompile(`^[a-z][a-zA-Z0-9_]*$`)
	// handlerFields are the fields that slog's handlers write themselves.
	handlerFields = []string{"time", "level", "msg", "source"}
)

// check returns the problems of the packages' log calls, and the number of those calls.
func check(all []*packages.Package) (problems []string, calls int) {
	c := checker{files: all[0].Fset, sources: map[types.Object][]expression{}, fields: map[*ast.CallExpr][]field{}}
	for _, p := range all {
		for _, file := range p.Syntax {
			ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
				c.readLogCall(p.TypesInfo, n, stack)
				c.readAssignments(p.TypesInfo, n, stack)
				return true
			})
		}
	}
	c.checkTypes()
	c.checkDuplicates()
	return c.problems, len(c.calls)
}

func (c *checker) report(at token.Pos, format string, args ...any) {
	c.problems = append(c.problems, fmt.Sprintf("%s: ", c.files.Position(at))+fmt.Sprintf(format, args...))
}

// readLogCall records the fields if n names a logging function. It reports any use of one whose fields cannot be read from the source.
func (c *checker) readLogCall(info *types.Info, n ast.Node, stack []ast.Node) {
	selector, ok := n.(*ast.SelectorExpr)
	if !ok {
		return
	}
	function, ok := info.Uses[selector.Sel].(*types.Func)
	first, logs := firstField[selector.Sel.Name]
	if !ok || !logs || function.Pkg() == nil || function.Pkg().Path() != "log/slog" {
		return
	}
	call, ok := stack[len(stack)-1].(*ast.CallExpr)
	if !ok || call.Fun != selector || call.Ellipsis.IsValid() {
		c.report(n.Pos(), "list the fields in a direct call, or add them by With")
		return
	}
	c.calls = append(c.calls, expression{call, info})
	for args := call.Args[first:]; len(args) > 0; {
		pair := args[:min(2, len(args))]
		if attr, ok := args[0].(*ast.CallExpr); ok && info.TypeOf(attr).String() == "log/slog.Attr" { // such as slog.String(name, value)
			pair, args = attr.Args, args[1:]
		} else {
			args = args[len(pair):]
		}
		if len(pair) != 2 || info.Types[pair[0]].Value == nil || info.Types[pair[0]].Value.Kind() != constant.String {
			c.report(n.Pos(), "a field needs a constant name and one value")
			return
		}
		f := field{constant.StringVal(info.Types[pair[0]].Value), jsonType(info.TypeOf(pair[1])), pair[0].Pos()}
		switch {
		case !validName.MatchString(f.name) || slices.Contains(handlerFields, f.name):
			c.report(f.at, "the name %q is invalid or reserved", f.name)
		case f.jsonType == "":
			c.report(f.at, "%q has no fixed JSON type; convert its %s", f.name, info.TypeOf(pair[1]))
		default:
			c.fields[call] = append(c.fields[call], f)
		}
	}
}

// jsonType returns the type that a log store infers for a value, or "" if that depends on the value.
// Times have a type of their own, because a store that has mapped a field to a date rejects other strings.
func jsonType(t types.Type) string {
	has := func(method string) bool { return types.NewMethodSet(t).Lookup(nil, method) != nil }
	switch name := types.Unalias(t).String(); {
	case name == "time.Time":
		return "time"
	case has("MarshalJSON") || has("LogValue"):
		return ""
	case name == "time.Duration" || has("Error") || has("MarshalText"):
		return "string"
	}
	switch u := t.Underlying().(type) {
	case *types.Basic:
		for flag, name := range map[types.BasicInfo]string{types.IsString: "string", types.IsNumeric: "number", types.IsBoolean: "boolean"} {
			if u.Info()&flag != 0 {
				return name
			}
		}
	case *types.Slice:
		if element := jsonType(u.Elem()); element != "" {
			return "list of " + element
		}
	}
	return ""
}

// readAssignments records where n passes a logger on: to a variable, a struct field, a parameter or a function's caller.
func (c *checker) readAssignments(info *types.Info, n ast.Node, stack []ast.Node) {
	assign := func(to types.Object, from ast.Expr) {
		if t := info.TypeOf(from); to != nil && t != nil && t.String() == "*log/slog.Logger" {
			c.sources[to] = append(c.sources[to], expression{from, info})
		}
	}
	switch n := n.(type) {
	case *ast.AssignStmt:
		for i, from := range n.Rhs {
			assign(objectOf(info, n.Lhs[i]), from)
		}
	case *ast.ValueSpec:
		for i, from := range n.Values {
			assign(objectOf(info, n.Names[i]), from)
		}
	case *ast.CompositeLit:
		for i, element := range n.Elts {
			if pair, ok := element.(*ast.KeyValueExpr); ok {
				assign(objectOf(info, pair.Key), pair.Value)
			} else if s, ok := info.TypeOf(n).Underlying().(*types.Struct); ok {
				assign(s.Field(i).Origin(), element)
			}
		}
	case *ast.CallExpr:
		if function, ok := objectOf(info, n.Fun).(*types.Func); ok && function.Pkg() != nil && strings.HasPrefix(function.Pkg().Path(), "rotunda") {
			for i := range min(len(n.Args), function.Signature().Params().Len()) {
				assign(function.Signature().Params().At(i), n.Args[i])
			}
		}
	case *ast.ReturnStmt:
		if function, ok := stack[1].(*ast.FuncDecl); ok {
			for _, from := range n.Results {
				assign(info.Defs[function.Name], from)
			}
		}
	}
}

// objectOf returns the variable, struct field or function that e names, or nil.
func objectOf(info *types.Info, e ast.Expr) types.Object {
	if selector, ok := e.(*ast.SelectorExpr); ok {
		e = selector.Sel
	}
	if name, ok := e.(*ast.Ident); ok {
		switch o := info.ObjectOf(name).(type) {
		case *types.Var:
			return o.Origin()
		case *types.Func:
			return o.Origin()
		}
	}
	return nil
}

// inherited returns the fields that the logger e may already have. It skips the objects in seen, and adds to them.
func (c *checker) inherited(e expression, seen map[types.Object]bool) (fields []field) {
	if call, ok := e.Expr.(*ast.CallExpr); ok {
		fields = slices.Clone(c.fields[call])
		operands := slices.Clone(call.Args) // as in cmp.Or(logger, fallback)
		if with, ok := call.Fun.(*ast.SelectorExpr); ok && len(fields) > 0 {
			operands = []ast.Expr{with.X}
		}
		for _, operand := range append(operands, call.Fun) {
			fields = append(fields, c.inherited(expression{operand, e.info}, seen)...)
		}
	} else if o := objectOf(e.info, e.Expr); !seen[o] {
		seen[o] = true
		for _, source := range c.sources[o] {
			fields = append(fields, c.inherited(source, seen)...)
		}
	}
	return fields
}

func (c *checker) checkDuplicates() {
	for _, e := range c.calls {
		call := e.Expr.(*ast.CallExpr)
		earlier := c.inherited(expression{call.Fun.(*ast.SelectorExpr).X, e.info}, map[types.Object]bool{})
		for _, f := range c.fields[call] {
			if i := slices.IndexFunc(earlier, func(other field) bool { return other.name == f.name && other.at != f.at }); i >= 0 {
				c.report(f.at, "%q appears twice in the line; see %s", f.name, c.files.Position(earlier[i].at))
			}
			earlier = append(earlier, f)
		}
	}
}

// checkTypes reports the fields whose type differs from the most common type of their name.
func (c *checker) checkTypes() {
	byName := map[string]map[string][]field{}
	for _, e := range c.calls {
		for _, f := range c.fields[e.Expr.(*ast.CallExpr)] {
			if byName[f.name] == nil {
				byName[f.name] = map[string][]field{}
			}
			byName[f.name][f.jsonType] = append(byName[f.name][f.jsonType], f)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		groups := slices.SortedFunc(maps.Values(byName[name]), func(a, b []field) int { return cmp.Or(len(b)-len(a), cmp.Compare(a[0].jsonType, b[0].jsonType)) })
		for _, f := range slices.Concat(groups[1:]...) {
			c.report(f.at, "%q is a %s here, but a %s at %s", name, f.jsonType, groups[0][0].jsonType, c.files.Position(groups[0][0].at))
		}
	}
}
