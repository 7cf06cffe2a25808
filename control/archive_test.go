package control

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/directory"
	"rotunda/control/eventlog"
	"rotunda/control/lobby"
	"rotunda/control/room"
)

// archiveTTL is the time after which the directory has dropped its cached pages of the archive.
const archiveTTL = 30 * time.Second

// endRooms creates and ends n rooms with random properties.
func (n *node) endRooms(random *rand.Rand, count int) (ids []rotunda.RoomID) {
	for i := range count {
		host := room.Actor{User: rotunda.UserID(fmt.Sprint("host", random.IntN(4))), Name: "Host"}
		cmd := room.Create{Title: []string{"Tides", "Stars"}[random.IntN(2)], Tags: []string{fmt.Sprint("tag", i%3)}, External: fmt.Sprint("lesson-", i%50), Record: i%4 == 0}
		if i%7 == 0 {
			cmd.Admission.Visibility = new(room.Unlisted)
		}
		id, _, err := n.Create(n.t.Context(), host, cmd)
		check(n.t, err)
		n.do(id, host, room.End{})
		if cmd.Record {
			n.do(id, room.Actor{System: true}, room.MarkRecordingReady{})
			n.do(id, host, room.EditRecording{Access: new([]room.Access{room.AccessPublic, room.AccessLink}[random.IntN(2)])})
		}
		ids = append(ids, id)
		time.Sleep(time.Duration(random.IntN(2)) * time.Millisecond) // some rooms have equal ranks
	}
	return ids
}

// allPages returns the rooms of a list, and the total that its first page states. It calls between after each page.
func (n *node) allPages(r lobby.Request, between func()) (ids []rotunda.RoomID, total int) {
	for {
		p := n.Directory.Page(n.t.Context(), r)
		if r.After == nil {
			total = p.Total
		}
		if p.Incomplete || len(p.Rooms) > r.Limit {
			n.t.Fatalf("a page has %d rooms, incomplete: %v", len(p.Rooms), p.Incomplete)
		}
		for _, e := range p.Rooms {
			ids = append(ids, e.ID)
		}
		if r.After = p.Next; p.Next == nil {
			return ids, total
		}
		between()
	}
}

func archiveRows(t *testing.T, log eventlog.Log) (all []byte) {
	check(t, eventlog.ScanAll(t.Context(), log.Table(directory.ArchiveStream), "", eventlog.ScanMax, func(rows []eventlog.Row) error {
		for _, row := range rows {
			all = append(append(all, row.Key...), row.Value...)
		}
		return nil
	}))
	return all
}

// Every list is the same before and after most of its rooms have moved to the archive, and also while they move.
func TestListsAreTheSameWithTheArchive(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		random, kept := rand.New(rand.NewPCG(52, 1)), Retention{Replays: room.Retention{Period: 30 * 24 * time.Hour}}
		n := startWith(t, Config{Log: log, Node: "n1", Retention: kept}, func(m *maintenance) { m.endedListedMax = 1 << 30 })
		synctest.Wait()
		ended := n.endRooms(random, listedInTests+200)
		n.create("Live")
		var requests []lobby.Request
		for range 200 {
			pick := func(values ...string) string { return values[max(0, random.IntN(len(values)+3)-3)] }
			f := lobby.Filter{Replay: []*bool{nil, nil, new(true), new(false)}[random.IntN(4)]}
			for host := range strings.FieldsSeq(pick("", "host1", "host1 host2")) {
				f.Hosts = append(f.Hosts, rotunda.UserID(host))
			}
			caller := []lobby.Caller{{}, {User: "host0"}, {User: "host1", Room: ended[7]}, {User: "olga", Operator: true}}[random.IntN(4)]
			f.Mine = caller.User != "" && random.IntN(4) == 0
			requests = append(requests, lobby.Request{
				Query: lobby.NewQuery(pick("", "tag1"), pick("", "tide"), pick("", "lesson-7")).Where(f).For(caller).At(time.Now(), kept.Replays),
				Phase: room.Phase(pick("", "ended")), Agenda: (f.Mine || f.Hosts != nil) && random.IntN(2) == 0, Limit: 1 + random.IntN(100),
			})
		}
		var want [][]rotunda.RoomID
		for _, r := range requests {
			ids, _ := n.allPages(r, func() {})
			want = append(want, ids)
		}
		time.Sleep(finalizeAfter + retainEvery)
		if len(archiveRows(t, log)) > 0 {
			t.Fatal("rooms were archived below the limit")
		}

		everything := lobby.Request{Query: lobby.Query{}.For(lobby.Caller{Operator: true}), Limit: 50}
		before, _ := n.allPages(everything, func() {})
		startWith(t, Config{Log: log, Node: "archiver", Retention: kept})
		if during, _ := n.allPages(everything, func() { time.Sleep(retainEvery / 2) }); !slices.Equal(during, before) {
			t.Errorf("paging while rooms move returned %d of %d rooms", len(during), len(before))
		}
		later := startWith(t, Config{Log: log, Node: "n2", Retention: kept})
		time.Sleep(archiveTTL)
		for _, at := range []*node{n, later} {
			if listed := len(at.Directory.Rooms()); listed != listedInTests+1 {
				t.Errorf("the directory has %d rooms, want %d", listed, listedInTests+1)
			}
			for i, r := range requests {
				if got, total := at.allPages(r, func() {}); !slices.Equal(got, want[i]) || total != len(got) {
					t.Fatalf("%+v: %d rooms with the total %d, want %d", r, len(got), total, len(want[i]))
				}
			}
		}
	})
}

func TestArchivedRoomsChangeAndExpire(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		var skew atomic.Int64
		now := func() time.Time { return time.Now().Add(time.Duration(skew.Load())) }
		n := startWith(t, Config{Log: log, Node: "n1", Now: now, Retention: Retention{Replays: room.Retention{Period: 30 * 24 * time.Hour}}})
		synctest.Wait()
		replay, erased, plain := n.create("Replay"), n.create("Secret"), n.create("Plain")
		n.do(replay, ada, room.Record{})
		for _, id := range []rotunda.RoomID{replay, erased, plain} {
			n.do(id, ada, room.End{})
		}
		n.do(replay, room.Actor{System: true}, room.MarkRecordingReady{})
		time.Sleep(time.Second)
		n.endRooms(rand.New(rand.NewPCG(1, 1)), listedInTests)
		settle := func() { time.Sleep(finalizeAfter + 2*retainEvery) }
		replays := func() int {
			index, complete := n.Directory.RoomsOf(t.Context(), "ada", 100)
			host, _ := index.Host(lobby.Query{}, "ada")
			if !complete {
				t.Fatal("the host's rooms are incomplete")
			}
			return len(host.Replays)
		}
		settle()
		if _, listed := n.Directory.Room(erased); listed || !bytes.Contains(archiveRows(t, log), []byte("Secret")) {
			t.Fatal("the oldest rooms were not archived")
		}
		ids, err := n.Directory.Recordings(t.Context())
		if err != nil || !slices.Contains(ids, replay) || slices.Contains(ids, plain) {
			t.Errorf("the recordings are %v, %v; want %s, but not %s", ids, err, replay, plain)
		}
		if s, found := n.Directory.Find(t.Context(), erased); !found || s.Title != "Secret" {
			t.Errorf("Find = %+v, %v", s, found)
		}

		for want, access := range []room.Access{room.AccessPrivate, room.AccessPublic} {
			n.do(replay, ada, room.EditRecording{Access: &access})
			at := replays()
			settle()
			if _, listed := n.Directory.Room(replay); listed || at != want || replays() != want {
				t.Errorf("access %q: %d replays at once and %d later, want %d; in the directory: %v", access, at, replays(), want, listed)
			}
		}

		search := func(text string) int {
			return n.Directory.Page(t.Context(), lobby.Request{Query: lobby.NewQuery("", text, ""), Limit: 10}).Total
		}
		if search("replay") != 1 || search("secret") != 1 {
			t.Error("a search does not find the archived rooms")
		}
		n.do(replay, ada, room.EditRecording{Title: new("Marée")})
		if settle(); search("replay") != 0 || search("maree") != 1 {
			t.Error("a search does not follow the new title of an archived room")
		}

		check(t, n.Erase(t.Context(), erased, room.Actor{System: true}))
		if _, found := n.Directory.Find(t.Context(), erased); found || bytes.Contains(archiveRows(t, log), []byte(erased)) || search("secret") != 0 {
			t.Error("the archive still has an erased room")
		}

		log.setAway(true)
		time.Sleep(archiveTTL)
		if p := n.Directory.Page(t.Context(), lobby.Request{Query: lobby.NewQuery("", "", "lesson-1"), Limit: 10}); !p.Incomplete || len(p.Rooms) != 1 {
			t.Errorf("during an outage: %d rooms, incomplete: %v; want the directory's one room", len(p.Rooms), p.Incomplete)
		}
		log.setAway(false)

		for _, step := range []struct {
			after time.Duration
			gone  rotunda.RoomID
			left  int
		}{{lobby.EndedFor, plain, 1}, {30 * 24 * time.Hour, replay, 0}} {
			skew.Store(int64(step.after))
			time.Sleep(2 * probeEvery)
			if _, found := n.Directory.Find(t.Context(), step.gone); found || replays() != step.left {
				t.Errorf("after %v: the expired room is found: %v; %d replays, want %d", step.after, found, replays(), step.left)
			}
			time.Sleep(4 * retainEvery)
			if bytes.Contains(archiveRows(t, log), []byte(step.gone)) {
				t.Errorf("after %v the archive still has rows of an expired room", step.after)
			}
		}
	})
}

func TestArchiveOfRestrictedRoomsIsSealed(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		regions, keys := new(eventlog.Memory), regionKeys{}
		in := startWith(t, Config{Log: log, Node: "in-1", Region: "in", Fence: keys.ring(t, regions, "in")})
		out := startWith(t, Config{Log: log, Node: "out-1", Region: "out", Fence: keys.ring(t, regions, "out")})
		host := room.Actor{User: "secret-host", Name: "Secret"}
		id, _, err := in.Create(t.Context(), host, room.Create{Title: "A secret", External: "secret-lesson", Fence: rotunda.Fence{"in"}})
		check(t, err)
		in.do(id, host, room.End{})
		time.Sleep(time.Second)
		in.endRooms(rand.New(rand.NewPCG(1, 1)), listedInTests)
		time.Sleep(finalizeAfter + 2*retainEvery)
		if rows := archiveRows(t, log); !bytes.Contains(rows, []byte(id)) || bytes.Contains(bytes.ToLower(rows), []byte("secret")) {
			t.Errorf("the archive lacks the room or reveals it: %q", rows)
		}
		mine := lobby.Request{Query: lobby.Query{}.Where(lobby.Filter{Mine: true}).For(lobby.Caller{User: host.User}), Limit: 10}
		inside, _ := in.allPages(mine, func() {})
		outside, _ := out.allPages(mine, func() {})
		if len(inside) != 1 || len(outside) != 0 {
			t.Errorf("the host's rooms are %v in the region and %v outside it", inside, outside)
		}
	})
}

func TestRestoredRoomIsErasedAgainByAnyNode(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		var erased atomic.Bool
		n := startWith(t, Config{Log: log, Node: "n1", Erased: func(rotunda.RoomID) bool { return erased.Load() }})
		synctest.Wait()
		id := n.create("Secret")
		erased.Store(true)
		time.Sleep(retainEvery + time.Second)
		if text := storedText(t, log, id); strings.Contains(text, "Secret") {
			t.Errorf("the log still has the room: %s", text)
		}
	})
}

// A list that is in steady use is refreshed in the background, so no request waits for the log.
func TestPopularListDoesNotWaitForTheLog(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		slow := &slowScans{Log: log}
		n := startWith(t, Config{Log: slow, Node: "n1"})
		synctest.Wait()
		n.endRooms(rand.New(rand.NewPCG(52, 2)), listedInTests+200)
		time.Sleep(finalizeAfter + retainEvery)
		slow.delay.Store(int64(50 * time.Millisecond))
		r := lobby.Request{Query: lobby.Query{}.For(lobby.Caller{Operator: true}), Phase: room.Ended, Limit: 8}
		for i := range 100 {
			began := time.Now()
			p := n.Directory.Page(t.Context(), r)
			if waited := time.Since(began) > 0; waited != (i == 0) || p.Total != listedInTests+200 {
				t.Fatalf("request %d took %v and counts %d rooms", i, time.Since(began), p.Total)
			}
			time.Sleep(time.Second)
		}
	})
}

// slowScans is a log that delays the scans of its tables.
type slowScans struct {
	eventlog.Log
	delay atomic.Int64
}

type slowTable struct {
	eventlog.Table
	delay time.Duration
}

func (l *slowScans) Table(stream rotunda.RoomID) eventlog.Table {
	return slowTable{l.Log.Table(stream), time.Duration(l.delay.Load())}
}

func (t slowTable) Scan(ctx context.Context, prefix, after string, limit int) ([]eventlog.Row, error) {
	time.Sleep(t.delay)
	return t.Table.Scan(ctx, prefix, after, limit)
}
