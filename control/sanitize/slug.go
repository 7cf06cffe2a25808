package sanitize

import (
	"strings"
	"unicode"
)

// Slug returns up to limit characters of text that are safe in a file name: its letters and digits in lower case, with a hyphen for
// each run of other characters.
func Slug(text string, limit int) string {
	other := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !unicode.IsMark(r) }
	runes := []rune(strings.Join(strings.FieldsFunc(strings.ToLower(text), other), "-"))
	return string(runes[:min(len(runes), limit)])
}
