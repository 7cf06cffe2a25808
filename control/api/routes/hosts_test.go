package routes

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/eventlog"
	"rotunda/control/lobby"
	"rotunda/control/room"
	"rotunda/internal/roomlink"
)

// calendarEvents returns the properties of each event of a calendar, by UID. It checks the lines' lengths and endings.
func calendarEvents(t *testing.T, ics string) map[string]map[string]string {
	t.Helper()
	for line := range strings.SplitSeq(ics, "\r\n") {
		if len(line) > calendarLineMax || !utf8.ValidString(line) || strings.ContainsAny(line, "\r\n") {
			t.Errorf("invalid line %q", line)
		}
	}
	events := map[string]map[string]string{}
	for _, block := range strings.Split(strings.ReplaceAll(ics, "\r\n ", ""), "\r\nBEGIN:VEVENT\r\n")[1:] {
		event := map[string]string{}
		for line := range strings.SplitSeq(block, "\r\n") {
			name, value, _ := strings.Cut(line, ":")
			event[name] = value
		}
		if events[event["UID"]] != nil {
			t.Errorf("duplicate UID %s", event["UID"])
		}
		events[event["UID"]] = event
	}
	return events
}

func newHostNode(t *testing.T) *node {
	n := newNode(t, "n1", new(eventlog.Memory), func(c *api.Config) { c.PublicURL = "https://rooms.example.org" })
	if _, err := n.control.Directory.RoomsNow(t.Context()); err != nil { // from now on, the directory has this node's changes at once
		t.Fatal(err)
	}
	return n
}

func TestHostPageShowsOnlyPublicRooms(t *testing.T) {
	n := newHostNode(t)
	ada := bearer(t, "ada", nil)
	n.want(200, "PATCH", "/v1/profile", ada, `{"bio":"Shores"}`)
	for _, visibility := range []string{"unlisted", "private"} {
		n.want(201, "POST", "/v1/rooms", ada, `{"title":"Secret","startsAt":"`+inDays(1)+`","visibility":"`+visibility+`"}`)
	}
	if got, want := n.want(404, "GET", "/v1/hosts/ada", ada, ""), n.want(404, "GET", "/v1/hosts/nobody", "", ""); got.body["detail"] != want.body["detail"] {
		t.Errorf("a user without public rooms gets %s, and an unknown user %s", got.raw, want.raw)
	}
	if got, want := n.want(200, "GET", "/v1/hosts/ada/calendar.ics", "", "").raw, n.want(200, "GET", "/v1/hosts/nobody/calendar.ics", "", "").raw; got != want {
		t.Errorf("calendar of a user without public rooms = %q, want %q", got, want)
	}

	n.room(ada)
	n.room(bearer(t, "bob", nil))
	n.want(201, "POST", "/v1/rooms", ada, `{"title":"Sooner","startsAt":"`+inDays(2)+`"}`)
	n.want(201, "POST", "/v1/rooms", ada, `{"title":"Later","startsAt":"`+inDays(3)+`"}`)
	page := n.want(200, "GET", "/v1/hosts/ada", ada, "")
	var titles []any
	for _, r := range slices.Concat(page.body["live"].([]any), page.body["upcoming"].([]any)) {
		titles = append(titles, at(r, "title"))
	}
	if !slices.Equal(titles, []any{"Tides", "Sooner", "Later"}) || page.body["name"] != "ADA" || page.body["bio"] != "Shores" {
		t.Errorf("page = %s", page.raw)
	}
	if ics := n.want(200, "GET", page.body["calendar"].(string), "", "").raw; strings.Contains(ics+page.raw, "Secret") {
		t.Errorf("the page or the calendar reveals a hidden room:\n%s\n%s", page.raw, ics)
	}
	if err := n.people.Ban(t.Context(), "olga", "ada", ""); err != nil {
		t.Fatal(err)
	}
	n.want(404, "GET", "/v1/hosts/ada", "", "")
}

func TestHostRoomsOmitRegionsAndExpiredReplays(t *testing.T) {
	now := time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC)
	replay := func(id rotunda.RoomID, age time.Duration, publisher rotunda.UserID) *lobby.Entry {
		at := now.Add(-age)
		return lobby.NewEntry(room.Summary{ID: id, Title: "x", State: room.Ended, Host: "ada", StartedAt: &at, EndedAt: &at, Replay: true, Recorded: true, Publisher: publisher}, nil)
	}
	index := lobby.NewIndex("", []*lobby.Entry{replay("kept", 20*oneDay, ""), replay("expired", 40*oneDay, ""), replay("in-regions", oneDay, ""), replay("bobs", oneDay, "bob")})
	for user, want := range map[rotunda.UserID]rotunda.RoomID{"ada": "kept", "bob": "bobs"} {
		if h, _ := index.Host(lobby.Query{}.At(now, room.Retention{Period: 30 * oneDay}), user); len(h.Replays) != 1 || h.Replays[0].ID != want {
			t.Errorf("replays of %s = %v, want only %s", user, h.Replays, want)
		}
	}
}

func TestHostCalendar(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newHostNode(t)
		ada := bearer(t, "ada", nil)
		const path = "/v1/hosts/ada/calendar.ics"
		title := strings.Repeat("潮", 40) + "; a, b"
		once := n.want(201, "POST", "/v1/rooms", ada, fmt.Sprintf(`{"title":%q,"startsAt":"2001-01-02T10:00:00Z"}`, title)).body["id"].(string)
		weekly := n.want(201, "POST", "/v1/rooms", ada, `{"title":"Weekly","startsAt":"2001-03-16T18:00:00Z","repeat":{"rule":"weekly","timeZone":"Europe/Berlin"}}`).body
		first := n.want(200, "GET", path, "", "")
		n.want(304, "GET", path, "", "", "If-None-Match", first.header.Get("ETag"))
		before := calendarEvents(t, first.raw)
		if e := before[once+"@rotunda"]; e["SUMMARY"] != strings.Repeat("潮", 40)+`\; a\, b` || e["URL"] != "https://rooms.example.org/r/"+once || len(before) != 2+projectedMax {
			t.Errorf("calendar = %v", before)
		}
		for _, start := range []string{"20010323T180000Z", "20010330T170000Z"} { // daylight saving time begins in between
			if e := before[weekly["series"].(string)+"-"+start+"@rotunda"]; e["DTSTART"] != start || e["STATUS"] != "TENTATIVE" {
				t.Errorf("occurrence at %s = %v", start, e)
			}
		}

		n.want(200, "PATCH", "/v1/rooms/"+once, ada, `{"startsAt":"2001-01-05T10:00:00Z"}`)
		moved := calendarEvents(t, n.want(200, "GET", path, "", "", "If-None-Match", first.header.Get("ETag")).raw)[once+"@rotunda"]
		if moved["DTSTART"] != "20010105T100000Z" || moved["SEQUENCE"] == before[once+"@rotunda"]["SEQUENCE"] {
			t.Errorf("moved event = %v", moved)
		}
		n.want(200, "POST", "/v1/rooms/"+once+"/end", ada, "")
		if e := calendarEvents(t, n.want(200, "GET", path, "", "").raw)[once+"@rotunda"]; e["STATUS"] != "CANCELLED" {
			t.Errorf("cancelled event = %v", e)
		}
	})
}

// A series that nobody starts moves on with time alone, and so must the calendar's entity tag.
func TestCalendarTagFollowsTheCalendar(t *testing.T) {
	start := time.Date(2027, 1, 4, 18, 0, 0, 0, time.UTC)
	repeat := room.Repeat{Rule: room.Daily, TimeZone: "UTC", LocalTime: "2027-01-04T18:00:00", Host: "ada"}
	e := lobby.NewEntry(room.Summary{ID: "r", State: room.Live, StartsAt: &start, Repeat: repeat}, nil)
	h, links := Host{Person: Person{User: "ada"}, Rooms: lobby.Host{Live: []*lobby.Entry{e}}}, roomlink.Base{Public: "https://rooms.example.org"}
	calendars := map[string]string{}
	for hours := -30; hours < 60; hours += 6 {
		now := start.Add(time.Duration(hours) * time.Hour)
		tag, calendar := calendarTag(links, h, now), string(hostCalendar(links, h, now))
		if earlier, ok := calendars[tag]; ok && earlier != calendar {
			t.Errorf("after %d hours, the calendar has changed and its tag has not", hours)
		}
		calendars[tag] = calendar
	}
}
