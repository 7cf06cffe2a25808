package presence

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"rotunda"
)

func TestSamplerSelectsLikeSample(t *testing.T) {
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		people := make([]Person, random.IntN(10*RosterMax))
		for i := range people {
			people[i].User = rotunda.UserID(fmt.Sprint("u", random.Uint64()))
		}
		var s Sampler
		for _, p := range slices.Concat(people, people) {
			if s.Wants(p.User) {
				s.Add(p)
			}
		}
		if want := Sample(people); !slices.Equal(s.People, want) {
			t.Fatalf("seed %d: %v, want %v", seed, s.People, want)
		}
	}
}
