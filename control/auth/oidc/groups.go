package oidc

import (
	"slices"
	"strings"
)

// membership reports whether the named claim lists group, and whether the claim is present at all. The claim may be a list of strings, one
// string, or an object whose keys are the groups. A string is never split, because group names can contain spaces and commas.
func membership(claims map[string]any, claim, group string) (member, present bool) {
	switch v := lookUp(claims, claim).(type) {
	case string:
		return v == group, true
	case []any:
		return slices.Contains(v, any(group)), true
	case map[string]any:
		return v[group] != nil && v[group] != false, true
	}
	return false, false
}

// lookUp returns the value of a claim, or nil. Dots in name separate nested objects unless a claim has exactly that name, as claims that are
// named by a URL do.
func lookUp(claims map[string]any, name string) any {
	if v, ok := claims[name]; ok {
		return v
	}
	outer, inner, _ := strings.Cut(name, ".")
	if nested, ok := claims[outer].(map[string]any); ok {
		return lookUp(nested, inner)
	}
	return nil
}
