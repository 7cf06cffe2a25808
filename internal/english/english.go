// Package english builds the lists and plurals of messages for operators.
package english

import (
	"fmt"
	"strings"
)

// namesMax is how many names List includes.
const namesMax = 5

// List joins up to namesMax names, as in "a, b and c".
func List[T ~string](names []T) string {
	var words []string
	for _, name := range names[:min(len(names), namesMax)] {
		words = append(words, string(name))
	}
	if more := len(names) - namesMax; more > 0 {
		words = append(words, Count(more, "other"))
	}
	if last := len(words) - 1; last > 0 {
		return strings.Join(words[:last], ", ") + " and " + words[last]
	}
	return strings.Join(words, "")
}

// Count returns a number and a noun, as in "2 hours".
func Count(n int, noun string) string { return fmt.Sprintf("%d %s", n, Pick(n, noun, noun+"s")) }

// Pick returns singular if n is 1, and otherwise plural.
func Pick(n int, singular, plural string) string {
	if n == 1 {
		return singular
	}
	return plural
}
