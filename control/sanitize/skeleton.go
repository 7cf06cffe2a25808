package sanitize

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/mtibben/confusables"
	"golang.org/x/text/unicode/norm"
)

// Skeleton returns a key that is equal for names that a reader could confuse. It is the skeleton of UTS #39 §4, and also ignores case,
// accents, spaces, punctuation and symbols. It is empty only for a blank name, and is not meant for display.
func Skeleton(name string) string {
	var b strings.Builder
	for _, r := range norm.NFD.String(name) {
		if r < utf8.RuneSelf {
			b.WriteString(asciiSkeletons[r])
		} else {
			b.WriteString(runeSkeleton(r))
		}
	}
	if b.Len() > 0 {
		return b.String()
	}
	return Fold(name) // the name has only symbols, such as emoji
}

// tatweel stretches an Arabic word without changing it.
const tatweel = '\u0640'

var asciiSkeletons = func() (table [utf8.RuneSelf]string) {
	for r := range rune(utf8.RuneSelf) {
		table[r] = runeSkeleton(r)
	}
	return table
}()

// runeSkeleton maps r both before and after lowering its case, because the confusables of the two cases differ.
func runeSkeleton(r rune) string {
	s := confusables.Skeleton(string(r))
	if upper := confusables.Skeleton(string(unicode.ToUpper(r))); s[0] >= utf8.RuneSelf && len(upper) == 1 { // only the capital of Cyrillic в looks Latin
		s = upper
	}
	if !unicode.IsSymbol(r) || unicode.Is(unicode.Other_Alphabetic, r) { // ™ must not become letters, but Ⓐ must
		s = confusables.Skeleton(norm.NFKD.String(s))
	}
	return strings.Map(func(r rune) rune {
		switch {
		case r == 'i': // I is confusable with l, and case is ignored
			return 'l'
		case r == tatweel, unicode.In(r, unicode.Inherited, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point):
			return -1
		case unicode.In(r, unicode.L, unicode.N, unicode.M):
			return r
		}
		return -1
	}, confusables.Skeleton(strings.ToLower(s)))
}
