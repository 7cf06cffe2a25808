package people_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/avatar"
	"rotunda/control/eventlog"
	"rotunda/control/logstate"
	"rotunda/control/people"
	"rotunda/control/report"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func setBio(ctx context.Context, s *people.Store, u rotunda.UserID, bio string) error {
	_, err := s.EditProfile(ctx, u, time.Time{}, func(p *people.Profile) { p.Bio = bio })
	return err
}

func allRows(t *testing.T, log eventlog.Log) (rows []eventlog.Row) {
	t.Helper()
	check(t, eventlog.ScanAll(t.Context(), log.Table(people.Chain), "", eventlog.ScanMax, func(page []eventlog.Row) error {
		rows = append(rows, page...)
		return nil
	}))
	return rows
}

// stored returns everything that a backup would contain of the user stream and its table, with the snapshots decompressed.
func stored(t *testing.T, log eventlog.Log) string {
	t.Helper()
	synctest.Wait() // a compaction that is due at this instant must not run between the reads
	var all bytes.Buffer
	var at eventlog.Position
	segments, err := log.Segments(t.Context(), people.Chain, 0)
	check(t, err)
	for _, s := range segments {
		for _, e := range s.Kept {
			all.Write(e.Data)
		}
		at, err = s.End(people.Chain)
		check(t, err)
	}
	for {
		entries, _, err := log.Read(t.Context(), people.Chain, at, 1)
		if check(t, err); len(entries) == 0 {
			break
		}
		all.Write(entries[0].Data)
		at, err = at.Next(people.Chain, entries[0])
		check(t, err)
	}
	snapshots, err := log.Snapshots(t.Context(), people.Chain)
	check(t, err)
	for _, s := range snapshots {
		var state any
		check(t, logstate.DecodeJSON(s.Data, &state))
		fmt.Fprint(&all, state)
	}
	for _, row := range allRows(t, log) {
		fmt.Fprintf(&all, "%s %s", row.Key, row.Value)
	}
	return all.String()
}

// slowLog delays each request and notification of its tables by up to 200 ms, and loses a tenth of the responses to updates.
type slowLog struct {
	eventlog.Log
	draws *atomic.Uint64 // seeds the next random choice
}

func (l slowLog) Table(id rotunda.RoomID) eventlog.Table { return slowTable{l.Log.Table(id), l.draws} }

type slowTable struct {
	eventlog.Table
	draws *atomic.Uint64
}

func (t slowTable) draw(n int) int { return rand.New(rand.NewPCG(t.draws.Add(1), 0)).IntN(n) }
func (t slowTable) delay()         { time.Sleep(time.Duration(t.draw(200)) * time.Millisecond) }

func (t slowTable) Get(ctx context.Context, keys ...string) ([]eventlog.Row, error) {
	t.delay()
	defer t.delay()
	return t.Table.Get(ctx, keys...)
}

func (t slowTable) Update(ctx context.Context, u eventlog.Update) error {
	t.delay()
	defer t.delay()
	if err := t.Table.Update(ctx, u); err != nil || t.draw(10) > 0 {
		return err
	}
	return eventlog.ErrUnknown
}

func (t slowTable) Watch(ctx context.Context, prefix string, fn func([]eventlog.RowChange)) error {
	return t.Table.Watch(ctx, prefix, func(c []eventlog.RowChange) { t.delay(); fn(c) })
}

// Users edit and delete their profiles at random nodes while all nodes migrate at once.
// No acknowledged edit is lost or applied twice, and deleted text leaves the log.
func TestProfilesDuringMigration(t *testing.T) {
	for seed := range uint64(6) {
		synctest.Test(t, func(t *testing.T) {
			log, random, began := new(eventlog.Memory), rand.New(rand.NewPCG(seed, 0)), time.Now()
			migrates := func() bool { return time.Since(began) > 30*time.Second }
			var draws atomic.Uint64
			draws.Store(seed << 32)
			var nodes []*people.Store
			for range 3 {
				nodes = append(nodes, run(t, people.Config{Log: slowLog{log, &draws}, Responsible: migrates}))
			}
			bios, deleted := map[rotunda.UserID]string{}, []string{}
			for i := range 12 {
				u := rotunda.UserID(fmt.Sprint("u", i))
				bios[u] = fmt.Sprintf("<old%d>", i)
				check(t, nodes[0].PutProfileInStream(t.Context(), u, people.Profile{Bio: bios[u]}))
			}
			for step := 0; time.Since(began) < 8*time.Minute; step++ {
				u, s, word := rotunda.UserID(fmt.Sprint("u", random.IntN(12))), nodes[random.IntN(3)], fmt.Sprintf("<%d>", step)
				if random.IntN(8) == 0 || len(bios[u]) > 200 {
					check(t, s.Forget(t.Context(), u, u))
					deleted, bios[u] = append(deleted, strings.SplitAfter(bios[u], ">")...), ""
					continue
				}
				p, err := s.EditProfile(t.Context(), u, time.Time{}, func(p *people.Profile) { p.Bio += word })
				if bios[u] += word; err != nil || p.Bio != bios[u] {
					t.Fatalf("seed %d, %v: %s has %q, want %q: %v", seed, time.Since(began), u, p.Bio, bios[u], err)
				}
				if p, _ := s.Profile(u); p.Bio != bios[u] {
					t.Fatalf("seed %d, %v: the writing node has %q, want %q", seed, time.Since(began), p.Bio, bios[u])
				}
			}
			time.Sleep(2 * time.Second)
			nodes = append(nodes, open(t, log))
			for u, want := range bios {
				for i, s := range nodes {
					if p, ok := loaded(t, s, u); p.Bio != want || ok != (want != "") {
						t.Errorf("seed %d: node %d has %q for %s, want %q", seed, i, p.Bio, u, want)
					}
				}
			}
			time.Sleep(5 * time.Hour)
			all := strings.NewReplacer(`\u003c`, "<", `\u003e`, ">").Replace(stored(t, log))
			for _, word := range deleted {
				if word != "" && strings.Contains(all, word) {
					t.Errorf("seed %d: the log still has the deleted text %s", seed, word)
				}
			}
		})
	}
}

// An earlier release has left more profiles in the stream than a snapshot can hold.
func TestMigrationOfAnOversizedStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const users = 6000
		log, random, avatar := new(eventlog.Memory), rand.NewChaCha8([32]byte{}), avatar.HashOf([]byte("avatar"))
		bios, at := make([]string, users), eventlog.Position{}
		for i := range bios {
			for range people.BioMax {
				bios[i] += string(rune('A' + random.Uint64()%26 + random.Uint64()%2*32))
			}
			entry := fmt.Sprintf(`{"id":"%d","at":"2000-01-01T00:00:00Z","type":"profile","user":"u%[1]d","profile":{"bio":%q,"avatar":%q,"origin":"n1"}}`, i, bios[i], avatar)
			var err error
			at, err = log.Append(t.Context(), people.Chain, eventlog.Batch{After: at, Records: []eventlog.Record{{ID: fmt.Sprint(i), Data: []byte(entry)}}})
			check(t, err)
		}
		if data, _ := logstate.EncodeJSON(bios); len(data) <= eventlog.SnapshotMax {
			t.Fatalf("the profiles take only %d bytes", len(data))
		}
		open(t, log)
		time.Sleep(3 * time.Minute)
		snapshots, err := log.Snapshots(t.Context(), people.Chain)
		if err != nil || len(snapshots) != 1 || len(snapshots[0].Data) > 1000 || len(allRows(t, log)) != 2*users {
			t.Fatalf("%d snapshots and %d rows, want one small snapshot and %d rows: %v", len(snapshots), len(allRows(t, log)), 2*users, err)
		}
		later := open(t, log)
		if origin, ok, err := later.Shown(t.Context(), avatar); !ok || origin != "n1" {
			t.Errorf("the avatar: shown %v, from %q: %v", ok, origin, err)
		}
		for i, want := range bios {
			if p, _ := loaded(t, later, rotunda.UserID(fmt.Sprint("u", i))); p.Bio != want {
				t.Fatalf("user %d has the bio %q, want %q", i, p.Bio, want)
			}
		}
	})
}

// A node lists nobody whose profile it does not know, and keeps using the profiles that it knows during an outage.
func TestUnknownProfilesAreHidden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := new(eventlog.Memory)
		check(t, setBio(t.Context(), open(t, log), "ada", "Sails."))
		var down atomic.Bool
		s := run(t, people.Config{Log: log, Available: func() bool { return !down.Load() }})
		for _, u := range []rotunda.UserID{"ada", "bob"} {
			if p, ok := s.Profile(u); ok || !p.Hidden {
				t.Errorf("before the read, %s has %+v, %v", u, p, ok)
			}
		}
		time.Sleep(time.Second)
		down.Store(true)
		s.NoteNew("g_new")
		for u, want := range map[rotunda.UserID]string{"ada": "Sails.", "bob": "", "g_new": ""} {
			if p, _ := loaded(t, s, u); p.Hidden || p.Bio != want {
				t.Errorf("%s has %+v", u, p)
			}
		}
		if err := s.Load(t.Context(), "cyd"); !errors.Is(err, people.ErrUnavailable) {
			t.Errorf("an unknown profile during an outage: %v, want ErrUnavailable", err)
		}
	})
}

// A backup brings back the rows of deleted profiles. They stay invisible, and are deleted again.
func TestRestoredRowsOfDeletedProfiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, ctx := new(eventlog.Memory), t.Context()
		s := open(t, log)
		check(t, errors.Join(setBio(ctx, s, "ada", "Sails."), setBio(ctx, s, "eve", "Spam."), setBio(ctx, s, "bob", "Rows.")))
		_, err := s.EditProfile(ctx, "g_idle", time.Now().Add(time.Hour), func(p *people.Profile) { p.Bio = "Expires." })
		backup := allRows(t, log)
		check(t, errors.Join(err, s.Forget(ctx, "ada", "ada"), s.Forget(ctx, "olga", "eve")))
		if n := len(allRows(t, log)); n != 2 {
			t.Errorf("%d rows after two deletions, want 2", n)
		}
		check(t, log.Table(people.Chain).Update(ctx, eventlog.Update{Put: backup}))
		synctest.Wait()
		for _, s := range []*people.Store{s, open(t, log)} {
			for u, want := range map[rotunda.UserID]bool{"ada": false, "eve": false, "bob": true} {
				if _, ok := loaded(t, s, u); ok != want {
					t.Errorf("%s has a profile: %v, want %v", u, ok, want)
				}
			}
		}
		time.Sleep(5 * time.Hour)
		if rows := allRows(t, log); len(rows) != 1 || !strings.HasSuffix(rows[0].Key, "/bob") {
			t.Errorf("the rows are %v, want only Bob's", rows)
		}
	})
}

// Reports and guests' sign-outs leave the log when they expire, even if nothing else is written.
func TestRetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, ctx, ahead := new(eventlog.Memory), t.Context(), new(atomic.Int64)
		s := run(t, people.Config{Log: log, Now: func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }})
		answered, err1 := s.Reports.File(ctx, report.Report{By: "bob", Room: "r1", Title: "Answered", Reason: "x"})
		_, err2 := s.Reports.File(ctx, report.Report{By: "bob", Room: "r2", Title: "Ignored", Reason: "x"})
		_, err3 := s.Reports.Answer(ctx, "olga", answered.ID, "Done.", nil)
		check(t, errors.Join(err1, err2, err3, s.SignOut(ctx, "g_cyd", "g_cyd"), s.SignOut(ctx, "dan", "dan"), s.Ban(ctx, "olga", "eve", "")))
		for _, step := range []struct {
			day  time.Duration
			want string
		}{{89, "Answered Ignored g_cyd dan eve"}, {90, "Ignored g_cyd dan eve"}, {179, "Ignored g_cyd dan eve"}, {180, "dan eve"}} {
			ahead.Store(int64(step.day * 24 * time.Hour))
			time.Sleep(5 * time.Hour) // a pass over all buckets of rows
			for text := range strings.FieldsSeq("Answered Ignored g_cyd dan eve") {
				if got := strings.Contains(stored(t, log), text); got != strings.Contains(step.want, text) {
					t.Errorf("day %d: the log contains %s: %v", int(step.day), text, got)
				}
			}
		}
	})
}
