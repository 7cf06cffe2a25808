package api

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"net/url"
	"strconv"
)

// Place is a position in a list: lists are ordered by rank, then by id.
type Place struct {
	Rank int64
	ID   string
}

// Compare orders two places.
func (p Place) Compare(o Place) int {
	return cmp.Or(cmp.Compare(p.Rank, o.Rank), cmp.Compare(p.ID, o.ID))
}

// cursorIDMax is the longest id in a cursor: that of a room or user.
const cursorIDMax = 64

// Cursor is the place as clients carry it: opaque to them, and not a secret.
func (p Place) Cursor() string {
	b := binary.BigEndian.AppendUint64(nil, uint64(p.Rank))
	return base64.RawURLEncoding.EncodeToString(append(b, p.ID...))
}

// ParseCursor reads a cursor; ok is false for none. An error wraps ErrCursor.
func ParseCursor(s string) (p Place, ok bool, err error) {
	if s == "" {
		return Place{}, false, nil
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(s)
	if err != nil || len(b) < 9 || len(b) > 8+cursorIDMax || Place.Cursor(Place{int64(binary.BigEndian.Uint64(b)), string(b[8:])}) != s {
		return Place{}, false, fmt.Errorf("cursor: %w", ErrCursor)
	}
	return Place{int64(binary.BigEndian.Uint64(b)), string(b[8:])}, true, nil
}

// Page cuts one page out of items, which are in the order of where: those after the cursor, at most limit, and the cursor
// of the next page ("" on the last).
func Page[T any](items []T, where func(T) Place, cursor string, limit int) (some []T, next string, err error) {
	after, ok, err := ParseCursor(cursor)
	if err != nil {
		return nil, "", err
	}
	for ok && len(items) > 0 && where(items[0]).Compare(after) <= 0 {
		items = items[1:]
	}
	if len(items) <= limit {
		return items, "", nil
	}
	return items[:limit], where(items[limit-1]).Cursor(), nil
}

// PageOf is an answer that has a page of a longer list.
type PageOf[B any] struct {
	Link string `header:"Link" doc:"The next page, rel=\"next\" (RFC 8288)."`
	Body B
}

// NextLink is the Link header (RFC 8288) of the page after the cursor, with the query that the page before was asked with; "" where there
// is none.
func NextLink(path string, query map[string]string, limit int, cursor string) string {
	if cursor == "" {
		return ""
	}
	q := url.Values{"cursor": {cursor}, "limit": {strconv.Itoa(limit)}}
	for name, v := range query {
		if v != "" {
			q.Set(name, v)
		}
	}
	return "<" + path + "?" + q.Encode() + `>; rel="next"`
}

// PageCall is a request for one page of a list.
type PageCall struct {
	Limit  int    `query:"limit" minimum:"1" maximum:"100" default:"50" example:"50" doc:"The maximum number of results."`
	Cursor string `query:"cursor" maxLength:"128" doc:"The nextCursor value from the previous page."`
}
