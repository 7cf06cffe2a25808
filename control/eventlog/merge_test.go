package eventlog_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/eventlogtest"
)

// content returns the rows and the ends of the streams.
func content(im *eventlog.Image) map[string]string {
	all := map[string]string{}
	for id, s := range im.Streams {
		if s.History != nil {
			all[string(id)] = s.End().String()
		}
		for key, row := range s.Rows {
			all[string(id)+"/"+key] = string(row.Data)
		}
	}
	return all
}

// store is a log in a test of merges.
type store struct {
	eventlog.Memory
	t *testing.T
}

func newStore(t *testing.T, id string, from ...*eventlog.Image) *store {
	s := &store{eventlog.Memory{ID: id}, t}
	for _, im := range from {
		s.restore(im)
	}
	return s
}

func (s *store) restore(im *eventlog.Image) *eventlog.Image {
	merged, err := s.Restore(s.t.Context(), im)
	if err != nil {
		s.t.Fatal(err)
	}
	return merged
}

func (s *store) add(id rotunda.RoomID, texts ...string) *store {
	head, _ := s.Head(s.t.Context(), id)
	eventlogtest.MustAppend(s.t, s, id, head, texts...)
	return s
}

// set writes a row, or deletes it if value is empty.
func (s *store) set(id rotunda.RoomID, key, value string) *store {
	u := eventlog.Update{Put: []eventlog.Row{{Key: key, Value: []byte(value)}}}
	if value == "" {
		u = eventlog.Update{Delete: []string{key}}
	}
	if err := s.Table(id).Update(s.t.Context(), u); err != nil {
		s.t.Fatal(err)
	}
	return s
}

// wantMerge merges two images in both orders.
func wantMerge(t *testing.T, a, b *eventlog.Image, want map[string]string) (m *eventlog.Image) {
	t.Helper()
	for range 2 {
		m, a, b = eventlog.Merge(t.Context(), a, b), b, a
		if diff := cmp.Diff(want, content(m)); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
	return m
}

// A log is written, backed up, lost and restored at random. Any of its copies, in any order and with any clocks, merge to the newest of them.
func TestMergeOfOneLineage(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		log := newStore(t, "0")
		copies := []*eventlog.Image{log.Image()}
		for i := range rapid.IntRange(1, 40).Draw(r, "steps") {
			id := rapid.SampledFrom([]rotunda.RoomID{"room", "_table"}).Draw(r, "stream")
			switch key := rapid.SampledFrom([]string{"a", "b"}).Draw(r, "key"); rapid.IntRange(0, 7).Draw(r, "step") {
			case 0:
				log.add(id, fmt.Sprint(i))
			case 1, 2:
				log.set(id, key, fmt.Sprint(i))
			case 3, 4:
				log.set(id, key, "")
			case 5:
				log = newStore(t, fmt.Sprint(i+1), log.Image())
			case 6:
				old := rapid.SampledFrom(copies).Draw(r, "rollback")
				log = newStore(t, fmt.Sprint(i+1), old.RolledBack(log.Image()))
			case 7:
				before := content(log.Image())
				if log.restore(rapid.SampledFrom(copies).Draw(r, "restored")); !maps.Equal(before, content(log.Image())) {
					r.Fatalf("an older copy has changed the log from %v to %v", before, content(log.Image()))
				}
			}
			copies = append(copies, log.Image())
			copies[i+1].Taken = time.Unix(rapid.Int64Range(0, 9).Draw(r, "time"), 0)
		}
		chosen := rapid.SliceOfN(rapid.IntRange(0, len(copies)-1), 1, 5).Draw(r, "copies")
		merged := copies[chosen[0]]
		for _, i := range chosen[1:] {
			merged = eventlog.Merge(t.Context(), merged, copies[i])
		}
		if diff := cmp.Diff(content(copies[slices.Max(chosen)]), content(merged)); diff != "" {
			r.Fatalf("(-want +got):\n%s", diff)
		}
	})
}

// An old backup was restored and used before a newer one was found. The changes and the deletions of both sides hold.
func TestMergeOfTwoBranches(t *testing.T) {
	first := newStore(t, "first").add("room", "a").set("_t", "gone here", "1").set("_t", "gone there", "1").set("_t", "changed", "1").set("_t", "kept", "1")
	second := newStore(t, "second", first.Image()).add("new", "a").set("_t", "gone here", "").set("_t", "added here", "2")
	first.add("room", "cut").set("_t", "gone there", "").set("_t", "changed", "3").set("_t", "added there", "3")
	want := map[string]string{
		"room": content(first.Image())["room"], "new": content(second.Image())["new"],
		"_t/changed": "3", "_t/kept": "1", "_t/added here": "2", "_t/added there": "3",
	}
	wantMerge(t, first.Image(), second.Image(), want)
	if second.restore(first.Image()); !maps.Equal(content(second.Image()), want) {
		t.Errorf("the log has %v, want %v", content(second.Image()), want)
	}
}

func TestMergeSkipsDamage(t *testing.T) {
	log := newStore(t, "log").add("room", "a").add("other", "a")
	old := log.Image()
	log.add("room", "b", "c").add("other", "b").Damage("room", func(s *eventlog.Stored) { s.Entries[1].Entry.Data = []byte("x") })
	m := wantMerge(t, old, log.Image(), map[string]string{"room": content(old)["room"], "other": content(log.Image())["other"]})
	if !slices.Equal(m.Damaged, []rotunda.RoomID{"room"}) {
		t.Errorf("the damaged streams are %v", m.Damaged)
	}
}

// A new log has begun a stream again. The longer history wins with its table, unless nodes are using the other.
func TestMergeOfForkedStreams(t *testing.T) {
	lost, fresh := newStore(t, "lost").add("_s", "a", "b").set("_s", "old", "1"), newStore(t, "fresh").add("_s", "c").set("_s", "new", "1")
	wantMerge(t, lost.Image(), fresh.Image(), content(lost.Image()))
	before := content(fresh.Image())
	if m := fresh.restore(lost.Image()); !maps.Equal(content(fresh.Image()), before) || !slices.Equal(m.Forked, []rotunda.RoomID{"_s"}) {
		t.Errorf("the live log has %v, and the forked streams are %v", content(fresh.Image()), m.Forked)
	}
}

// The backups of earlier releases have no revisions, and the oldest do not name their log.
func TestMergeOfUndatedBackups(t *testing.T) {
	undated := func(s *store, name string, taken int64) *eventlog.Image {
		im := s.Image()
		im.Log, im.Undated, im.Lineage, im.Taken = name, true, eventlog.Lineage{Seen: eventlog.Clock{name: 1}}, time.Unix(taken, 0)
		return im
	}
	for _, name := range []string{"log", ""} {
		log := newStore(t, "log").add("room", "a").set("_t", "deleted", "1")
		old, stale := undated(log, name, 1), log.Image()
		log.set("_t", "deleted", "").set("_t", "added", "2")
		wantMerge(t, old, log.Image(), content(log.Image()))
		wantMerge(t, old, undated(log, name, 2), content(log.Image()))
		wantMerge(t, old, newStore(t, "empty").Image(), content(old))
		restored := newStore(t, "restored", old).set("_t", "deleted", "")
		wantMerge(t, old, restored.Image(), content(restored.Image()))
		if log.add("room", "b"); name != "" {
			wantMerge(t, undated(log, name, 0), stale, content(log.Image()))
		}
	}
}
