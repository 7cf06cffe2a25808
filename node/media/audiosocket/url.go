package audiosocket

import (
	"strings"

	"rotunda"
)

// URL returns the URL of a room's audio socket on the node with the given base URL, or "" if base is empty.
func URL(base string, id rotunda.RoomID) string {
	if base == "" {
		return ""
	}
	return "ws" + strings.TrimPrefix(strings.TrimSuffix(base, "/"), "http") + "/v1/rooms/" + string(id) + "/audio"
}
