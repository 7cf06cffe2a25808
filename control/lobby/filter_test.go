package lobby_test

import (
	"testing"
	"time"

	"rotunda"
	"rotunda/control/lobby"
	"rotunda/control/room"
)

func TestFilters(t *testing.T) {
	const day = 24 * time.Hour
	var entries []*lobby.Entry
	add := func(id string, state room.Phase, age time.Duration, edit func(*room.Summary)) {
		s, at := live(id, "", age), noon.Add(-age)
		s.State, s.Host = state, "ada"
		switch state {
		case room.Ended:
			s.EndedAt = &at
		case room.Scheduled:
			s.StartsAt, s.StartedAt, s.CreatedAt = &at, nil, noon
		}
		edit(&s)
		entries = append(entries, lobby.NewEntry(s, nil))
	}
	plain := func(*room.Summary) {}
	add("live", room.Live, 50*day, plain)
	add("bobs", room.Live, time.Hour, func(s *room.Summary) { s.Host = "bob" })
	add("later", room.Scheduled, -9*day, plain)
	add("soon", room.Scheduled, -day, plain)
	add("erased", room.Ended, time.Hour, func(s *room.Summary) { s.Title, s.Host = "", "cyd" })
	add("ended", room.Ended, day, plain)
	add("link", room.Ended, 2*day, func(s *room.Summary) { s.Recorded = true })
	add("withheld", room.Ended, 60*time.Hour, func(s *room.Summary) { s.Recorded, s.RecordingPrivate = true, true })
	add("locked", room.Ended, 3*day, func(s *room.Summary) { s.Recorded, s.Replay, s.Locked = true, true, true })
	add("unlisted", room.Ended, 4*day, func(s *room.Summary) { s.Recorded, s.Replay, s.Visibility = true, true, room.Unlisted })
	add("pv-x", room.Ended, 5*day, func(s *room.Summary) { s.Recorded, s.Visibility, s.RecordingOwner = true, room.Private, "cyd" })
	add("handed", room.Ended, 6*day, func(s *room.Summary) { s.Recorded, s.Replay, s.Publisher, s.RecordingOwner = true, true, "cyd", "cyd" })
	add("oldlink", room.Ended, 10*day, func(s *room.Summary) { s.Recorded = true })
	add("legacy", room.Ended, 20*day, func(s *room.Summary) { s.Replay = true }) // written by an earlier release
	add("expired", room.Ended, 31*day, func(s *room.Summary) { s.Recorded, s.Replay = true, true })

	for name, c := range map[string]struct {
		user   rotunda.UserID
		filter lobby.Filter
		search string
		agenda bool
		want   string
	}{
		"ended rooms":          {want: "erased ended withheld locked handed legacy"},
		"replays":              {filter: lobby.Filter{Replay: new(true)}, want: "locked handed legacy"},
		"replays by search":    {filter: lobby.Filter{Replay: new(true)}, search: "LEGACY", want: "legacy"},
		"without replays":      {filter: lobby.Filter{Replay: new(false)}, want: "erased ended withheld"},
		"a followed host":      {filter: lobby.Filter{Hosts: []rotunda.UserID{"ada"}}, agenda: true, want: "live soon later locked legacy"},
		"several hosts":        {filter: lobby.Filter{Hosts: []rotunda.UserID{"bob", "cyd"}}, agenda: true, want: "bobs handed"},
		"the host's own":       {user: "ada", filter: lobby.Filter{Mine: true}, agenda: true, want: "live soon later ended link withheld locked unlisted pv-x handed oldlink legacy expired"},
		"a former host's own":  {user: "cyd", filter: lobby.Filter{Mine: true}, agenda: true, want: "handed"},
		"mine without a token": {filter: lobby.Filter{Mine: true}, agenda: true},
	} {
		q := lobby.NewQuery("", c.search, "").Where(c.filter).For(lobby.Caller{User: c.user}).At(noon, room.Retention{Period: 30 * day})
		index := lobby.NewIndex(room.Ended, entries)
		if c.agenda {
			index = lobby.NewIndex("", entries).Agenda(q)
		}
		got, _, next := index.List(q, nil, 2)
		for next != nil {
			var page []*lobby.Entry
			page, _, next = index.List(q, next, 2)
			got = append(got[:len(got):len(got)], page...)
		}
		if ids(got) != c.want {
			t.Errorf("%s: got %q, want %q", name, ids(got), c.want)
		}
	}
	if s := (lobby.Query{}).At(noon, room.Retention{Period: 30 * day}).Summary(entries[len(entries)-1]); s.Replay || s.Recorded {
		t.Errorf("an expired recording is still offered: %+v", s)
	}
}

func TestOnlyTheHostAndOperatorsSeeBans(t *testing.T) {
	s := live("tides", "", time.Hour)
	s.Host, s.Barred = "ada", []room.Bar{{User: "eve", Host: "ada"}}
	for _, c := range []struct {
		caller lobby.Caller
		want   int
	}{{lobby.Caller{}, 0}, {lobby.Caller{User: "bob"}, 0}, {lobby.Caller{User: "ada"}, 1}, {lobby.Caller{Operator: true}, 1}} {
		if got := lobby.NewQuery("", "", "").For(c.caller).Summary(lobby.NewEntry(s, nil)).Barred; len(got) != c.want {
			t.Errorf("%+v sees the bans %v, want %d", c.caller, got, c.want)
		}
	}
}
