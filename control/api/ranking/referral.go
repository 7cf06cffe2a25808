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

// Line describes a listener's standing among all who wait in the mesh.
type Line struct {
	Ahead     int // earlier listeners at this node who have a claim to the vacancies
	Here      int // listeners who wait at this node
	Elsewhere int // listeners who wait at other nodes
}

// Refer returns the nodes for a listener whom this node cannot admit, or nil if the vacancies are needed for others. They must be
// in the order of Vacancies.
//
// Every full node sees the same vacancies, so each takes a share in proportion to its line. The nearest places go to the front
// of the lines. Among equally near nodes, the choice is random and weighted by their places, so that a crowd fills them evenly.
func Refer(self rotunda.Member, vacancies []Vacancy, l Line, intN func(int) int) []EdgeEntry {
	here := max(l.Here, l.Ahead, 1)
	taken := l.Ahead * (here + l.Elsewhere) / here
	for first, end := 0, 0; first < len(vacancies); first = end {
		places := 0
		for ; end < len(vacancies) && nearness(self, vacancies[end].Member) == nearness(self, vacancies[first].Member); end++ {
			places += vacancies[end].Places
		}
		if taken -= places; taken >= 0 {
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
