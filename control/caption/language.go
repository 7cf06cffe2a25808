package caption

import (
	"fmt"
	"slices"
	"strings"
)

// Undetermined is the tag of an unknown language.
const Undetermined = "und"

// languageMax is the maximum length of a language tag (RFC 5646 §4.4.1).
const languageMax = 35

// ParseLanguage returns a BCP 47 tag in its conventional form, such as "zh-Hant-TW". It accepts any case, and "_" for
// "-". It checks the tag's syntax, but not whether its subtags are registered. Errors wrap [ErrInvalid].
func ParseLanguage(tag string) (string, error) {
	parts := strings.Split(strings.ReplaceAll(strings.TrimSpace(tag), "_", "-"), "-")
	ok, extension := len(tag) <= languageMax && len(parts[0]) >= 2 && len(parts[0]) <= 3, false
	for i, part := range parts {
		ok = ok && len(part) >= 1 && len(part) <= 8 && !strings.ContainsFunc(part, func(c rune) bool {
			return !(c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || i > 0 && c >= '0' && c <= '9')
		})
		if !ok {
			return "", fmt.Errorf("%w: %.40q is not a language tag such as en or pt-BR", ErrInvalid, tag)
		}
		part = strings.ToLower(part)
		switch extension = extension || len(part) == 1; {
		case i == 0 || extension:
		case len(part) == 2:
			part = strings.ToUpper(part)
		case len(part) == 4:
			part = strings.ToUpper(part[:1]) + part[1:]
		}
		parts[i] = part
	}
	return strings.Join(parts, "-"), nil
}

// MatchLanguage returns the tag in available that best matches want: the same tag, then a less specific one (es-MX
// finds es), then the first with the same primary language (es finds es-MX). The available tags must be results of
// [ParseLanguage].
func MatchLanguage(want string, available []string) (tag string, ok bool) {
	want, err := ParseLanguage(want)
	if err != nil {
		return "", false
	}
	for {
		if slices.Contains(available, want) {
			return want, true
		}
		i := strings.LastIndexByte(want, '-')
		if i < 0 {
			break
		}
		want = want[:i]
	}
	for _, tag := range available {
		if strings.HasPrefix(tag, want+"-") {
			return tag, true
		}
	}
	return "", false
}
