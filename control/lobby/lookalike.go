package lobby

import "rotunda"

// Lookalikes returns the rooms of a page that may imitate another host. A room that has not ended does so if the oldest public room in
// the indexes whose host has a confusable name belongs to another user.
func Lookalikes(page []*Entry, indexes ...Index) map[rotunda.RoomID]bool {
	oldest := map[string]*Entry{}
	for _, e := range page {
		if e.skeleton != "" {
			oldest[e.skeleton] = nil
		}
	}
	if len(oldest) == 0 {
		return nil
	}
	for _, index := range indexes {
		for _, e := range index.entries {
			if first, wanted := oldest[e.skeleton]; wanted && e.Listed() && (first == nil || e.CreatedAt.Before(first.CreatedAt)) {
				oldest[e.skeleton] = e
			}
		}
	}
	marked := map[rotunda.RoomID]bool{}
	for _, e := range page {
		if first := oldest[e.skeleton]; first != nil && first.Host != e.Host && !e.CreatedAt.Before(first.CreatedAt) {
			marked[e.ID] = true
		}
	}
	return marked
}
