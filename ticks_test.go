package rotunda_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"math"
	"math/big"
	"math/rand/v2"
	"regexp"
	"testing"
	"time"

	"rotunda"
)

// scale returns x*mul/div, rounded towards zero, with unlimited precision.
func scale(x, mul, div int64) int64 {
	product := new(big.Int).Mul(big.NewInt(x), big.NewInt(mul))
	return product.Quo(product, big.NewInt(div)).Int64()
}

func TestTickConversionsAreExact(t *testing.T) {
	durations := []time.Duration{0, 1, 20833, 20834, rotunda.FrameDuration, 54 * time.Hour, 365 * 24 * time.Hour, math.MaxInt64, math.MinInt64}
	random := rand.New(rand.NewPCG(1, 2))
	for range 10000 {
		durations = append(durations, time.Duration(random.Uint64())>>random.IntN(64))
	}
	for _, d := range durations {
		ticks := scale(int64(d), rotunda.ClockRate, int64(time.Second))
		if got := rotunda.TicksIn(d); got != ticks {
			t.Fatalf("TicksIn(%v) = %d, want %d", d, got, ticks)
		}
		if got, want := rotunda.DurationOf(ticks), time.Duration(scale(ticks, int64(time.Second), rotunda.ClockRate)); got != want {
			t.Fatalf("DurationOf(%d) = %v, want %v", ticks, got, want)
		}
	}
	if got, want := rotunda.DurationOf(uint32(math.MaxUint32)), rotunda.DurationOf(int64(math.MaxUint32)); got != want {
		t.Errorf("DurationOf(MaxUint32) = %v, want %v", got, want)
	}
	if got, want := rotunda.DurationOf(int32(math.MinInt32)), rotunda.DurationOf(int64(math.MinInt32)); got != want {
		t.Errorf("DurationOf(MinInt32) = %v, want %v", got, want)
	}
}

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
