package rooms

import (
	"slices"
	"strings"
	"unicode/utf8"

	"rotunda"
	"rotunda/control/api"
)

// If only a few users react, clients show who they are. To make that possible, the presence aggregate counts each
// reaction under two keys, called kinds. The first is the emoji itself. The second is a private-use character that
// stands for the emoji, followed by the user's ID. Nodes sum both kinds in the same way. If an aggregate has too many
// kinds, they drop the per-user kinds first.
const (
	reactorRune = 0x10ff00 // the private-use character for api.Reactions[0]
	reactorsMax = 3        // maximum number of users named at a time
	reactorSize = 32       // maximum length of a kind in bytes; users with longer IDs are not named
)

// reactorKind returns the aggregate key for a user's reaction, or "" if the user cannot be named.
func reactorKind(u rotunda.UserID, emoji string) string {
	i := slices.Index(api.Reactions, emoji)
	kind := string(rune(reactorRune+i)) + string(u)
	if i < 0 || u == "" || len(kind) > reactorSize {
		return ""
	}
	return kind
}

// reactors splits aggregated reactions into the count of each emoji and the users who sent each emoji. by is empty if
// more than reactorsMax users have reacted.
func reactors(sum map[string]int) (counts map[string]int, by map[string][]rotunda.UserID) {
	counts, by = map[string]int{}, map[string][]rotunda.UserID{}
	people := map[rotunda.UserID]struct{}{}
	for kind, n := range sum {
		if strings.HasPrefix(kind, poorPrefix) || kind == waitingKind {
			continue
		}
		r, size := utf8.DecodeRuneInString(kind)
		i := int(r) - reactorRune
		if i < 0 || i >= len(api.Reactions) {
			counts[kind] = n
			continue
		}
		u := rotunda.UserID(strings.Clone(kind[size:]))
		by[api.Reactions[i]] = append(by[api.Reactions[i]], u)
		people[u] = struct{}{}
	}
	if len(people) > reactorsMax {
		clear(by)
	}
	for _, users := range by {
		slices.Sort(users)
	}
	return counts, by
}
