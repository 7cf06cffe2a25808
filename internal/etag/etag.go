// Package etag reads entity tags that may have passed a compressing proxy. Such a proxy makes the tag "17" weak, as in W/"17", or appends its
// content coding, as in "17-gzip". The package is pure.
package etag

import (
	"strconv"
	"strings"
)

var codings = strings.NewReplacer(`-gzip"`, `"`, `-br"`, `"`, `-zstd"`, `"`, `-deflate"`, `"`)

// WithoutCoding removes the appended content coding from each tag of a list.
func WithoutCoding(list string) string { return codings.Replace(list) }

// Matches reports whether the value of If-None-Match names tag, by the weak comparison (RFC 9110 §13.1.2).
func Matches(list, tag string) bool {
	for candidate := range strings.SplitSeq(list, ",") {
		if strings.TrimSpace(candidate) == "*" || opaque(candidate) == opaque(tag) {
			return true
		}
	}
	return false
}

// Seq returns the sequence number in a room's tag.
func Seq(tag string) (seq uint64, ok bool) {
	seq, err := strconv.ParseUint(opaque(tag), 10, 64)
	if err != nil {
		return 0, false
	}
	return seq, true
}

// opaque returns the text that the node has put into a tag. Clients may omit the quotes.
func opaque(tag string) string {
	text := strings.Trim(strings.TrimPrefix(strings.TrimSpace(tag), "W/"), `"`)
	return strings.TrimSuffix(WithoutCoding(text+`"`), `"`)
}
