package rooms

import (
	"slices"
	"strings"
	"unicode/utf8"

	"rotunda"
	"rotunda/control/api"
)

// If few users react, the others see who they are. The aggregate then holds each reaction twice: under the emoji, and
// under a kind made of a private-use character, which stands for the emoji, and the user's id. Nodes add up these kinds
// like any other, and keep the emoji first if there are too many kinds.
const (
	reactorRune = 0x10ff00 // stands for the first emoji
	reactorsMax = 3        // most users named at a time
	reactorSize = 32       // longest kind, in bytes; users with longer ids are not named
)

// reactorKind returns the kind that names a user and an emoji, or "".
func reactorKind(u rotunda.UserID, emoji string) string {
	i := slices.Index(api.Reactions, emoji)
	kind := string(rune(reactorRune+i)) + string(u)
	if i < 0 || u == "" || len(kind) > reactorSize {
		return ""
	}
	return kind
}

// reactors splits aggregated reactions into the count of each emoji and, if they are few, the users who reacted.
func reactors(sum map[string]int) (counts map[string]int, by map[string][]rotunda.UserID) {
	counts, by = map[string]int{}, map[string][]rotunda.UserID{}
	people := map[rotunda.UserID]struct{}{}
	for kind, n := range sum {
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
