package lobby

import (
	"maps"
	"slices"

	"rotunda"
)

// Lookup finds the rooms of a directory by user, series and host name, so that no request has to read all of them. The zero value is empty.
// It is not safe for concurrent use.
type Lookup struct {
	byUser   map[rotunda.UserID][]*Entry
	bySeries map[string][]*Entry
	hosts    map[string]map[rotunda.UserID]int // for each skeleton of a name, the number of open public rooms of each host who has it
}

// Replace replaces the entry before with after. Either may be nil.
func (l *Lookup) Replace(before, after *Entry) {
	if l.byUser == nil {
		*l = Lookup{map[rotunda.UserID][]*Entry{}, map[string][]*Entry{}, map[string]map[rotunda.UserID]int{}}
	}
	if before != nil {
		for _, u := range before.users() {
			unlink(l.byUser, u, before)
		}
		unlink(l.bySeries, before.Series, before)
		l.countHost(before, -1)
	}
	if after != nil {
		for _, u := range after.users() {
			l.byUser[u] = append(l.byUser[u], after)
		}
		if after.Series != "" {
			l.bySeries[after.Series] = append(l.bySeries[after.Series], after)
		}
		l.countHost(after, 1)
	}
}

func unlink[K comparable](lists map[K][]*Entry, key K, e *Entry) {
	list := lists[key]
	switch i := slices.Index(list, e); {
	case i < 0:
	case len(list) == 1:
		delete(lists, key)
	default:
		lists[key] = slices.Delete(list, i, i+1)
	}
}

func (l *Lookup) countHost(e *Entry, by int) {
	if !e.Listed() {
		return
	}
	for _, key := range e.skeletons {
		if l.hosts[key] == nil {
			l.hosts[key] = map[rotunda.UserID]int{}
		}
		if l.hosts[key][e.Host] += by; l.hosts[key][e.Host] == 0 {
			delete(l.hosts[key], e.Host)
		}
		if len(l.hosts[key]) == 0 {
			delete(l.hosts, key)
		}
	}
}

// users returns the users whom a room's summary names, apart from the banned ones.
func (e *Entry) users() []rotunda.UserID {
	users := append([]rotunda.UserID{e.Host, e.Creator, e.Publisher, e.RecordingOwner, e.Show}, e.MoreSpeakers...)
	for _, f := range e.Faces {
		users = append(users, f.User)
	}
	slices.Sort(users)
	return slices.DeleteFunc(slices.Compact(users), func(u rotunda.UserID) bool { return u == "" })
}

// Of returns the rooms that one of the users hosts, has created or speaks in, or whose recording they own or have published. The rooms
// are in no particular order.
func (l *Lookup) Of(users ...rotunda.UserID) []*Entry {
	if len(users) == 1 {
		return slices.Clone(l.byUser[users[0]])
	}
	rooms := map[*Entry]bool{}
	for _, u := range slices.Compact(slices.Sorted(slices.Values(users))) {
		for _, e := range l.byUser[u] {
			rooms[e] = true
		}
	}
	return slices.Collect(maps.Keys(rooms))
}

// Series returns the occurrences of a series, in no particular order.
func (l *Lookup) Series(id string) []*Entry { return slices.Clone(l.bySeries[id]) }

// Lookalikes returns the open rooms of a page whose host's name is similar to that of another host with an open public room.
// It treats both hosts alike, because nothing shows whether one imitates the other.
func (l *Lookup) Lookalikes(page []*Entry) map[rotunda.RoomID]bool {
	marked := map[rotunda.RoomID]bool{}
	for _, e := range page {
		for _, key := range e.skeletons {
			if hosts := l.hosts[key]; len(hosts) > min(1, hosts[e.Host]) {
				marked[e.ID] = true
			}
		}
	}
	return marked
}

// Users returns users such that Lookup.Of finds every room that matches q. It returns nil if there are no such users.
func (q Query) Users() []rotunda.UserID {
	if q.filter.Mine {
		return append([]rotunda.UserID{q.caller.User}, q.caller.Shows...)
	}
	return q.filter.Hosts
}
