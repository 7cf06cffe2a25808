package lobby

import (
	"slices"

	"rotunda"
)

// Lookalikes returns the open rooms of a page whose host's name is similar to that of another host with a public room in the indexes.
// It treats both hosts alike, because nothing shows whether one imitates the other.
func Lookalikes(page []*Entry, indexes ...Index) map[rotunda.RoomID]bool {
	hosts := map[string][]rotunda.UserID{} // up to two for each skeleton
	for _, e := range page {
		for _, key := range e.skeletons {
			hosts[key] = nil
		}
	}
	if len(hosts) == 0 {
		return nil
	}
	for _, index := range indexes {
		for _, e := range index.entries {
			for _, key := range e.skeletons {
				if found, wanted := hosts[key]; wanted && e.Listed() && len(found) < 2 && !slices.Contains(found, e.Host) {
					hosts[key] = append(found, e.Host)
				}
			}
		}
	}
	marked := map[rotunda.RoomID]bool{}
	for _, e := range page {
		for _, key := range e.skeletons {
			if slices.ContainsFunc(hosts[key], func(u rotunda.UserID) bool { return u != e.Host }) {
				marked[e.ID] = true
			}
		}
	}
	return marked
}
