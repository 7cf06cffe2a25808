package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"rotunda"
)

// View is one node's view of the mesh.
type View struct {
	// Members are the members that gossip lists and the missing nodes, sorted by ID.
	Members []rotunda.Member
	// Isolated is set if the observer reaches less than half of the core nodes that may be running.
	Isolated bool
	// Failed are the other members that are missing, unreachable or isolated. An isolated observer cannot tell who is at
	// fault, so it lists only the members whose failure it has confirmed.
	Failed []rotunda.Member
}

// Silence returns the number of silent listeners by the region that is at fault. silent holds the observer's own silent
// listeners by their room's home. They count for the home's region if the home has failed, and otherwise for the
// observer's. The silent listeners of failed nodes are included, because Prometheus may be unable to scrape those nodes.
func (v View) Silence(self rotunda.Region, silent map[rotunda.NodeID]int) map[rotunda.Region]int {
	regions, failed := map[rotunda.Region]int{}, map[rotunda.NodeID]rotunda.Region{}
	for _, m := range v.Failed {
		failed[m.ID] = m.Region
		regions[m.Region] += int(m.Health.Silent)
	}
	for home, listeners := range silent {
		regions[cmp.Or(failed[home], self)] += listeners
	}
	return regions
}

// Reachable reports whether the observer can exchange audio with m.
func Reachable(m rotunda.Member) bool { return m.State.Up() && !m.Unreachable }

// Problem describes what is wrong with a member. It returns "" if nothing is.
func Problem(m rotunda.Member) string {
	switch {
	case m.State == rotunda.Dead && m.MissingSince.IsZero():
		return "missing"
	case m.State == rotunda.Dead && m.Stopped:
		return "stopped since " + m.MissingSince.UTC().Format("Jan 2 15:04 UTC")
	case m.State == rotunda.Dead:
		return "missing since " + m.MissingSince.UTC().Format("Jan 2 15:04 UTC")
	case m.State == rotunda.Left:
		return ""
	}
	var all []string
	switch {
	case m.Health.Isolated:
		all = append(all, "isolated")
	case m.Unreachable:
		all = append(all, "unreachable")
	}
	if m.Health.NotReady {
		all = append(all, "not ready")
	}
	if m.Health.NoLog {
		all = append(all, "no control log")
	}
	switch n := m.Health.Silent; {
	case n == 1:
		all = append(all, "1 listener without audio")
	case n > 1:
		all = append(all, fmt.Sprintf("%d listeners without audio", n))
	}
	return strings.Join(all, ", ")
}

// LogRisk describes the missing voters of the control log if exactly a majority remains, and returns "" otherwise. A voter that
// runs without the log counts as missing. So does one that members does not list, because forgetting a node does not remove it from the log.
func LogRisk(voters []rotunda.NodeID, members []rotunda.Member) string {
	var missing []string
	working := 0
	for _, id := range voters {
		switch i := slices.IndexFunc(members, func(m rotunda.Member) bool { return m.ID == id }); {
		case i < 0 || members[i].State == rotunda.Dead || members[i].Health.NoLog:
			missing = append(missing, string(id))
		case members[i].State != rotunda.Left: // one that has just stopped may be restarting, so it is not reported yet
			working++
		}
	}
	if len(missing) == 0 || working != len(voters)/2+1 {
		return ""
	}
	slices.Sort(missing)
	return fmt.Sprintf("one more failure stops the control log (missing: %s)", strings.Join(missing, ", "))
}

// SizeRisk describes a log of two voters, which stops if either fails. It returns "" for any other number.
func SizeRisk(voters []rotunda.NodeID) string {
	if len(voters) != 2 {
		return ""
	}
	return fmt.Sprintf("the control log has two voters, and stops if %s or %s fails: add a third core node, or remove one",
		slices.Min(voters), slices.Max(voters))
}

// ControlNodes returns the members that store the control log.
func ControlNodes(members []rotunda.Member) (ids []rotunda.NodeID) {
	for _, m := range members {
		if m.Control {
			ids = append(ids, m.ID)
		}
	}
	return ids
}
