package logadmin

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"rotunda"
	"rotunda/control"
	"rotunda/control/directory"
	"rotunda/control/lobby"
)

// largestMax is the length of the lists of the largest rooms and hosts.
const largestMax = 10

// Space says what fills the log. All figures are bytes.
type Space struct {
	Size  int64   `json:"size" example:"524288000" doc:"The size of the database file in bytes, or 0 if it is unknown."`
	Used  int64   `json:"used" example:"419430400" doc:"The part of size that holds data, history and indexes."`
	Quota int64   `json:"quota" example:"8589934592" doc:"The size at which the log rejects writes, or 0 if it is unknown."`
	Kinds []Share `json:"kinds" nullable:"false" doc:"The current keys and values by kind, largest first."`
	Rooms []Share `json:"rooms" nullable:"false" doc:"The ten largest rooms."`
	Hosts []Share `json:"hosts" nullable:"false" doc:"The ten hosts whose listed rooms are largest together."`
}

// Share is the size of one kind of data, one room, or the rooms of one host.
type Share struct {
	Name  string `json:"name" example:"profiles" doc:"The kind, the room's ID or the host's user ID."`
	Bytes int64  `json:"bytes" example:"1048576" doc:"The size in bytes."`
}

// kindOf names the kind of data that a key holds. The names of streams that are not rooms start with an underscore.
func kindOf(stream rotunda.RoomID, table string) string {
	name, internal := strings.CutPrefix(string(stream), "_")
	switch {
	case !internal:
		return cmp.Or(table, "rooms")
	case name == "people" && table == "user":
		return "profiles"
	case name == "people" && table == "report":
		return "reports"
	case name == "people":
		return "bans and sign-outs"
	case name == "archive":
		return "lists of ended rooms"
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

// Space reads the whole log and reports what fills it.
func (a *Admin) Space(ctx context.Context) (Space, error) {
	kinds, rooms, hosts := map[string]int64{}, map[string]int64{}, map[string]int64{}
	err := a.Log.Usage(ctx, func(stream rotunda.RoomID, table string, bytes int) {
		kinds[kindOf(stream, table)] += int64(bytes)
		if !strings.HasPrefix(string(stream), "_") {
			rooms[string(stream)] += int64(bytes)
		}
	})
	if err != nil {
		return Space{}, err
	}
	store := a.Log.Space()
	space := Space{Size: store.Size, Used: store.Used, Quota: store.Quota, Kinds: largest(kinds, len(kinds)), Rooms: largest(rooms, largestMax)}
	attribute := func(s control.Summary) {
		if bytes, ok := rooms[string(s.ID)]; ok {
			hosts[string(s.Host)] += bytes
			delete(rooms, string(s.ID)) // a room can be in both the directory and the archive
		}
	}
	for _, s := range a.Control.Directory.Rooms() {
		attribute(s)
	}
	if a.Control.ProbeError() == nil { // a log at its quota fails the probe, and its size matters most then
		err = a.Control.Directory.EachArchived(ctx, directory.ArchivedPrefix, func(e *lobby.Entry) { attribute(e.Summary) })
	}
	space.Hosts = largest(hosts, largestMax)
	return space, err
}
