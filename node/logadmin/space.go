package logadmin

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"rotunda"
	"rotunda/node/internal/httpserver"
)

// largestMax is the length of the lists of the largest rooms and hosts.
const largestMax = 10

// Space says what fills the log. All figures are bytes.
type Space struct {
	Size  int64   `json:"size"`  // of the database file; 0 if unknown
	Used  int64   `json:"used"`  // the part of Size that holds data, history and indexes
	Quota int64   `json:"quota"` // the Size at which the log rejects writes; 0 if unknown
	Kinds []Share `json:"kinds"` // keys and values by kind, largest first
	Rooms []Share `json:"rooms"` // the largest rooms
	Hosts []Share `json:"hosts"` // the hosts whose listed rooms are largest together
}

// Share is the size of one kind of data, one room, or the rooms of one host.
type Share struct {
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`
}

// kindOf names the kind of data that a key holds. The names of streams that are not rooms start with an underscore.
func kindOf(stream rotunda.RoomID, table string) string {
	name, internal := strings.CutPrefix(string(stream), "_")
	switch {
	case !internal:
		return cmp.Or(table, "rooms")
	case name == "people" && table == "user":
		return "profiles"
	case name == "people":
		return "bans and reports"
	case name == "push_key":
		return "followers"
	}
	return name
}

func largest(bytes map[string]int64, limit int) []Share {
	shares := make([]Share, 0, len(bytes))
	for _, name := range slices.Sorted(maps.Keys(bytes)) {
		shares = append(shares, Share{name, bytes[name]})
	}
	slices.SortStableFunc(shares, func(a, b Share) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return shares[:min(len(shares), limit)]
}

func (a *Admin) space(w http.ResponseWriter, r *http.Request) error {
	kinds, rooms, hosts := map[string]int64{}, map[string]int64{}, map[string]int64{}
	err := a.Log.Usage(r.Context(), func(stream rotunda.RoomID, table string, bytes int) {
		kinds[kindOf(stream, table)] += int64(bytes)
		if !strings.HasPrefix(string(stream), "_") {
			rooms[string(stream)] += int64(bytes)
		}
	})
	if err != nil {
		return err
	}
	for id, bytes := range rooms {
		if s, listed := a.Control.Room(rotunda.RoomID(id)); listed {
			hosts[string(s.Host)] += bytes
		}
	}
	store := a.Log.Space()
	httpserver.JSON(w, http.StatusOK, Space{
		Size: store.Size, Used: store.Used, Quota: store.Quota,
		Kinds: largest(kinds, len(kinds)), Rooms: largest(rooms, largestMax), Hosts: largest(hosts, largestMax),
	})
	return nil
}
