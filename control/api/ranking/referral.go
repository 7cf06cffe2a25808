package ranking

import (
	"cmp"
	"slices"

	"rotunda"
)

// Vacancy is another node that has free places.
type Vacancy struct {
	rotunda.Member
	Places int
}

// Vacancies returns the other members that accept sessions and have free places, the nearest first. free reads a member's places.
func Vacancies(self rotunda.Member, members []rotunda.Member, free func(rotunda.Load) uint32) (all []Vacancy) {
	for _, m := range members {
		if m.ID != self.ID && Usable(m) && m.State == rotunda.Alive && free(m.Load) > 0 {
			all = append(all, Vacancy{m, int(free(m.Load))})
		}
	}
	slices.SortStableFunc(all, func(a, b Vacancy) int { return cmp.Compare(nearness(self, a.Member), nearness(self, b.Member)) })
	return all
}

// Refer returns the nodes for a listener whom this node cannot admit, or nil if the vacancies are needed for the listeners ahead of them in this
// node's line. The vacancies must be in the order of Vacancies.
//
// The nearest places go to the front of the line. Among equally near nodes, the choice is random and weighted by their places, so that a crowd
// fills them evenly. Other nodes refer listeners to the same places. A listener who finds them taken waits in line there.
func Refer(self rotunda.Member, vacancies []Vacancy, ahead int, intN func(int) int) []EdgeEntry {
	for first, end := 0, 0; first < len(vacancies); first = end {
		places := 0
		for ; end < len(vacancies) && nearness(self, vacancies[end].Member) == nearness(self, vacancies[first].Member); end++ {
			places += vacancies[end].Places
		}
		if ahead -= places; ahead >= 0 {
			continue
		}
		chosen := first
		for draw := intN(places); draw >= vacancies[chosen].Places; chosen++ {
			draw -= vacancies[chosen].Places
		}
		nodes := []rotunda.Member{vacancies[chosen].Member}
		for i := 0; i < len(vacancies) && len(nodes) < Max; i++ {
			if i != chosen {
				nodes = append(nodes, vacancies[i].Member)
			}
		}
		return Entries(nodes)
	}
	return nil
}
