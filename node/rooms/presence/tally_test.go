package presence

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"rotunda"
)

// Users who each visit several nodes count once, and the result does not depend on which nodes they visit.
func TestTallyCountsDistinctUsers(t *testing.T) {
	for _, n := range []int{0, 1, 10, SketchMax - 1, SketchMax, 1000, 100_000} {
		random := rand.New(rand.NewPCG(1, uint64(n)))
		var whole Tally
		nodes := make([]Tally, 7)
		for i := range n {
			u := rotunda.UserID(fmt.Sprintf("g_%x", random.Uint64()))
			for _, at := range []*Tally{&whole, &nodes[random.IntN(7)], &nodes[random.IntN(7)]} {
				at.Attended = at.Attended.With(u).With("")
				if i%10 == 0 {
					at.Reacted = at.Reacted.With(u)
				}
			}
		}
		parts := [][]byte{nil}
		for _, node := range nodes {
			parts = append(parts, node.Encode())
		}
		answer, ok := JoinTallies(parts)
		if !ok || !bytes.Equal(answer, whole.Encode()) {
			t.Errorf("%d users: the merged tally differs from that of a single node (ok = %t)", n, ok)
		}
		for want, got := range map[int]int{n: whole.Attended.Count(), (n + 9) / 10: whole.Reacted.Count()} {
			t.Logf("counted %d of %d", got, want)
			if want < SketchMax && got != want || math.Abs(float64(got-want)) > 0.19*float64(want) { // three standard errors
				t.Errorf("Count = %d, want %d", got, want)
			}
		}
	}
}

func TestTallyFormat(t *testing.T) {
	if got, want := fmt.Sprintf("%x", Tally{Sketch{1, 0x0a0b0c0d}, Sketch{1}}.Encode()), "0402000000010a0b0c0d0100000001"; got != want {
		t.Errorf("Encode = %s, want %s", got, want)
	}
}

func FuzzDecodeTally(f *testing.F) {
	f.Add(Tally{Sketch{1, 2}, Sketch{2}}.Encode())
	f.Add(Tally{Sketch{2, 1}, nil}.Encode())
	f.Add([]byte{TallyKind, 1, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		tally, err := DecodeTally(b)
		if err == nil && !bytes.Equal(tally.Merge(tally).Encode(), b) {
			t.Errorf("%x changes when it is merged with itself and encoded", b)
		}
	})
}
