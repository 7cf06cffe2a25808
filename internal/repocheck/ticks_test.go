package repocheck

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"testing"
)

var (
	clockRate = regexp.MustCompile(`\b(ClockRate|pcm\.Rate|48_?000|48)\b`)
	timeUnit  = regexp.MustCompile(`\btime\.(Second|(Milli|Micro)second)\b|\.(Milli|Micro|Nano)seconds\(|\.Unix(Milli|Micro|Nano)\(|\b1e9\b`)
)

// convertsTicks reports whether n is a quotient or product of the clock rate and a unit of time.
func convertsTicks(n ast.Node) bool {
	e, ok := n.(*ast.BinaryExpr)
	if !ok || e.Op != token.MUL && e.Op != token.QUO {
		return false
	}
	if _, literal := e.X.(*ast.BasicLit); literal && e.Op == token.MUL { // a duration, such as 48 * time.Second
		return false
	}
	text := types.ExprString(e)
	return clockRate.MatchString(text) && timeUnit.MatchString(text)
}

func TestTicksAreConvertedInOnePlace(t *testing.T) {
	for text, want := range map[string]bool{
		"time.Duration(n) * time.Second / rotunda.ClockRate": true,
		"d * 48000 / time.Second":                            true,
		"d.Microseconds() * pcm.Rate / 1e6":                  true,
		"48 * time.Millisecond":                              false,
		"seconds * pcm.Rate":                                 false,
	} {
		if e, err := parser.ParseExpr(text); err != nil || convertsTicks(e) != want {
			t.Errorf("convertsTicks(%s) is not %t (%v)", text, want, err)
		}
	}
	files, fset := load(t)
	for _, f := range files {
		if f.test || f.name == "ticks.go" {
			continue
		}
		ast.Inspect(f.file, func(n ast.Node) bool {
			if d, ok := n.(*ast.GenDecl); ok && d.Tok == token.CONST { // the compiler rejects a constant that overflows
				return false
			}
			found := convertsTicks(n)
			if found {
				t.Errorf("%s: this conversion can overflow; use rotunda.DurationOf or rotunda.TicksIn", fset.Position(n.Pos()))
			}
			return !found
		})
	}
}
