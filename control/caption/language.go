package caption

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/language"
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

// KnownLanguage reports whether a tag starts with a registered language, unlike "jp" or "und".
func KnownLanguage(tag string) bool {
	first, _, _ := strings.Cut(tag, "-")
	_, err := language.ParseBase(first)
	return err == nil && first != Undetermined
}

// BaseAndScript returns a tag's canonical language and its stated or likely script, such as "zh" and "Hant" for zh-TW.
func BaseAndScript(tag string) (base, script string) {
	parsed, err := language.Parse(tag)
	b, confidence := parsed.Base()
	if err != nil || confidence != language.Exact { // Base guesses a language for "und"
		base, _, _ = strings.Cut(tag, "-")
		return base, ""
	}
	s, _ := parsed.Script()
	if base = b.String(); base == "no" { // written Norwegian is nearly always Bokmål
		base = "nb"
	}
	return base, s.String()
}

// SameLanguage reports whether two tags have the same language and script, so that their readers need no translation.
func SameLanguage(a, b string) bool {
	baseA, scriptA := BaseAndScript(a)
	baseB, scriptB := BaseAndScript(b)
	return baseA == baseB && scriptA == scriptB
}

// MatchLanguage returns the tag in available that best matches want. It considers the tags with the same language and script (zh-TW
// finds zh-Hant) or, if there are none, those with the same language. Among them it prefers the same tag, then a less specific one
// (es-MX finds es), and then the first. The available tags must be results of [ParseLanguage].
func MatchLanguage(want string, available []string) (tag string, ok bool) {
	want, err := ParseLanguage(want)
	if err != nil {
		return "", false
	}
	if slices.Contains(available, want) {
		return want, true
	}
	wantBase, wantScript := BaseAndScript(want)
	best := 0
	for _, candidate := range available {
		base, script := BaseAndScript(candidate)
		if base != wantBase {
			continue
		}
		score := 1
		if script == wantScript {
			score += languageMax
		}
		if strings.HasPrefix(want, candidate+"-") {
			score += len(candidate)
		}
		if score > best {
			tag, best = candidate, score
		}
	}
	return tag, best > 0
}
