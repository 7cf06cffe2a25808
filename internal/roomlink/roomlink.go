// Package roomlink makes the links to rooms and hosts, and reads the room and the keys from a link that a chat or a mail filter may have changed.
package roomlink

import (
	"net/url"
	"regexp"
	"strings"
	"unicode"

	"rotunda"
)

// escapesMax is how many layers of percent-encoding CutFragment removes from a fragment.
const escapesMax = 4

var (
	// fragmentStart matches a '#', or a percent-encoded one that is followed by a parameter of a room's link.
	fragmentStart = regexp.MustCompile(`(?i)#|%(?:25)*23(?:key|speak|token)(?:=|%(?:25)*3d)`)
	// appendedQuery matches a query that was appended to a link after its fragment.
	appendedQuery = regexp.MustCompile(`\?[\w-]+=.*`)
)

// RoomOf is the room that the path of a link leads to; ok is false where it is no room's, like /r/{room}/card.png. Chats and thumbs
// change links: capitals, and signs in front of the id and behind it, do not count. Ids are made in lower case, with a letter or digit
// at the end.
func RoomOf(path string) (r rotunda.RoomID, ok bool) {
	if len(path) < len("/r/") || !strings.EqualFold(path[:len("/r/")], "/r/") {
		return "", false
	}
	other := func(r rune) bool { return r >= unicode.MaxASCII || !isRoomByte(byte(r)) }
	id, rest := strings.TrimLeftFunc(path[len("/r/"):], other), ""
	if end := strings.IndexFunc(id, other); end >= 0 {
		id, rest = id[:end], id[end:]
	}
	if len(rest) > 1 && rest[0] == '/' && isRoomByte(rest[1]) {
		return "", false
	}
	return rotunda.RoomID(strings.ToLower(strings.TrimRight(id, "-_"))), true
}

// CutFragment splits a link, or the target of an HTTP request, into the parameters key, speak and token of its fragment
// and the link without the fragment. It undoes what mail filters do to links: they percent-encode the fragment once or
// several times, change its case, and append a query or the punctuation that followed the link.
func CutFragment(link string) (rest string, params url.Values) {
	params = url.Values{}
	start := fragmentStart.FindStringIndex(link)
	if start == nil {
		return link, params
	}
	rest, fragment := link[:start[0]], link[start[0]:]
	if i := strings.IndexByte(fragment[1:], '#'); i >= 0 {
		fragment = fragment[:1+i] + "&" + fragment[2+i:]
	}
	if query := appendedQuery.FindString(fragment); query != "" {
		fragment = strings.TrimSuffix(fragment, query)
		if strings.Contains(rest, "?") {
			query = "&" + query[1:]
		}
		rest += query
	}
	for range escapesMax {
		if plain, err := url.PathUnescape(fragment); err == nil {
			fragment = plain
		}
	}
	for field := range strings.SplitSeq(strings.TrimPrefix(fragment, "#"), "&") {
		name, value, _ := strings.Cut(field, "=")
		name, value = strings.ToLower(name), TrimKey(value)
		if (name == "key" || name == "speak" || name == "token") && value != "" && !params.Has(name) {
			params.Set(name, value)
		}
	}
	return rest, params
}

// TrimKey removes the punctuation that followed a link from the key or token at its end. It keeps the characters of both
// base64 alphabets.
func TrimKey(value string) string {
	return strings.TrimRightFunc(value, func(r rune) bool {
		return r > 0x7f || !isRoomByte(byte(r)) && r != '=' && r != '+' && r != '/'
	})
}

// isRoomByte reports whether a room's ID may contain c.
func isRoomByte(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '-' || c == '_'
}

// trailingPunctuation matches what a sentence can put after a link, also percent-encoded: ASCII punctuation, guillemets, and the punctuation of
// typography, Arabic, Devanagari, Chinese and Japanese. It omits the characters that can end an ID or a key.
var trailingPunctuation = regexp.MustCompile(
	`(?i)(?:[.,:;!?)\]}>"'*~` + "`" + `]|%(?:2[0-279ACE]|3[ABEF]|5D|60|7D|` +
		`C2%[AB]B|D8%(?:8C|9B|9F)|E0%A5%A4|E2%80%[9A].|E3%80%[89].|EF%BC%(?:8[19CE]|9[ABF])))+$`)

// linkParameter matches the last parameter of a query if it is one of a link, whose values never end in punctuation.
var linkParameter = regexp.MustCompile(`[?&](?:(?:token|key|t|end|lang|edition)=[^&]*|speak|raw|pin|live)$`)

// TrimPunctuation removes the punctuation that followed a link without a fragment. It keeps that of a free-text parameter, such as a search.
func TrimPunctuation(link string) string {
	trimmed := trailingPunctuation.ReplaceAllString(link, "")
	if strings.Contains(trimmed, "?") && !linkParameter.MatchString(trimmed) {
		return link
	}
	return trimmed
}
