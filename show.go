package rotunda

import "strings"

const (
	showPrefix    = "show_"
	showRandomLen = 26
)

// NewShowID returns the ID of a show. random must have at least 26 characters of base32, such as those of crypto/rand.Text.
func NewShowID(random string) UserID {
	return UserID(showPrefix + strings.ToLower(random[:showRandomLen]))
}

// IsShow reports whether the ID belongs to a show, which is a profile with a team. No token is valid for such an ID.
func (u UserID) IsShow() bool {
	random, ok := strings.CutPrefix(string(u), showPrefix)
	return ok && len(random) == showRandomLen && strings.Trim(random, "abcdefghijklmnopqrstuvwxyz234567") == ""
}
