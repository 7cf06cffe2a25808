package queue

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/lease"
	"rotunda/internal/instant"
)

var start = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func at(d time.Duration) time.Time { return start.Add(d) }

func take(t *testing.T, q *Queue, now time.Time) Job {
	t.Helper()
	j, ok := q.Take(now)
	if !ok {
		t.Fatalf("nothing to send at %v; next at %v", now.Sub(start), q.Timeout().Sub(start))
	}
	return j
}

func wantIdle(t *testing.T, q *Queue, now time.Time) {
	t.Helper()
	if j, ok := q.Take(now); ok {
		t.Fatalf("got job %v at %v, want none", j, now.Sub(start))
	}
}

func TestRoomsDoNotWaitForEachOther(t *testing.T) {
	q := NewQueue(0)
	q.Add(Job{Room: "a", Want: 3})
	q.Add(Job{Room: "b", After: 4, Want: 5})
	a, b := take(t, q, start), take(t, q, start)
	if a.Room != "a" || a.After != 0 || b.Room != "b" || b.After != 4 {
		t.Errorf("got jobs %v and %v, want a after 0 and b after 4", a, b)
	}
	q.Add(Job{Room: "a", Want: 4})
	wantIdle(t, q, start) // a room has at most one job in flight
	q.Delivered(a, 3)
	q.Put(start, a, false)
	if again := take(t, q, start); again.Room != "a" || again.After != 3 || again.Want != 4 {
		t.Errorf("next job = %v, want a from 3 to 4", again)
	}
}

func TestUnavailableEndpointIsProbed(t *testing.T) {
	q := NewQueue(0)
	for _, room := range []rotunda.RoomID{"a", "b", "c"} {
		q.Add(Job{Room: room, Want: 1})
	}
	now, tries := start, 0
	for now.Before(at(time.Hour)) {
		j := take(t, q, now)
		if tries++; tries > downAfter {
			wantIdle(t, q, now) // only one job at a time while the endpoint is down
		}
		q.RecordResponse(now, 0, j, Response{})
		q.Put(now, j, false)
		if q.Timeout().Sub(now) > endpointBackoffMax {
			t.Fatalf("backoff = %v, want at most %v", q.Timeout().Sub(now), endpointBackoffMax)
		}
		now = instant.Later(now, q.Timeout())
	}
	if tries < 120 || tries > 140 {
		t.Errorf("%d tries in an hour, want about 120", tries)
	}
	j := take(t, q, now)
	q.RecordResponse(now, 0, j, Response{Status: 204})
	take(t, q, now) // the other rooms are due at once
	take(t, q, now)
}

func TestRejectedMessageBlocksOnlyItsRoom(t *testing.T) {
	for _, status := range []int{422, 500} {
		q := NewQueue(0)
		q.Add(Job{Room: "bad", Want: 1})
		now, tries, late := start, 0, time.Duration(0)
		for second := range 3600 {
			arrived := at(time.Duration(second) * time.Second)
			q.Add(Job{Room: "good", After: uint64(second), Want: uint64(second) + 1})
			for now = instant.Later(now, arrived); now.Before(arrived.Add(time.Second)); {
				j, ok := q.Take(now)
				if !ok {
					if next := q.Timeout(); !next.IsZero() && next.Before(arrived.Add(time.Second)) {
						now = next
						continue
					}
					break
				}
				if j.Room == "bad" {
					tries++
					q.RecordResponse(now, 0.5, j, Response{Status: status})
				} else {
					late = max(late, now.Sub(arrived))
					q.RecordResponse(now, 0.5, j, Response{Status: 200})
					q.Delivered(j, j.Want)
				}
				q.Put(now, j, false)
			}
		}
		if tries < 10 || tries > 40 {
			t.Errorf("status %d: %d attempts for the rejected message, want 10 to 40 in an hour", status, tries)
		}
		if late > 2*time.Second {
			t.Errorf("status %d: another room waited for %v", status, late)
		}
	}
}

func TestBackoffByResponse(t *testing.T) {
	for name, c := range map[string]struct {
		answer Response
		rests  time.Duration
	}{
		"429 with Retry-After":    {Response{Status: 429, RetryAfter: 90 * time.Second}, 90 * time.Second},
		"503 without Retry-After": {Response{Status: 503}, throttleBackoff},
		"429 for a week":          {Response{Status: 429, RetryAfter: 7 * 24 * time.Hour}, retryAfterMax},
		"a redirect":              {Response{Status: 307}, backoffMin},
		"no answer":               {Response{}, backoffMin},
		"a refused message":       {Response{Status: 400}, backoffMin},
		"wrong secret there":      {Response{Status: 401}, backoffMin},
	} {
		q := NewQueue(0)
		q.Add(Job{Room: "a", Want: 1})
		j := take(t, q, start)
		q.RecordResponse(start, 0, j, c.answer)
		q.Put(start, j, false)
		if got := q.Timeout().Sub(start); got != c.rests {
			t.Errorf("%s: backoff = %v, want %v", name, got, c.rests)
		}
		wantIdle(t, q, start.Add(c.rests-1))
		take(t, q, start.Add(c.rests))
	}
}

func TestGoneStopsDeliveriesUntilReset(t *testing.T) {
	q := NewQueue(0)
	q.Add(Job{Room: "a", Want: 1})
	j := take(t, q, start)
	if v := q.RecordResponse(start, 0, j, Response{Status: 410}); v != Ended {
		t.Errorf("verdict for 410 = %s, want ended", v)
	}
	q.Put(start, j, false)
	wantIdle(t, q, at(1000*time.Hour))
	if !q.Timeout().IsZero() {
		t.Error("a retry is scheduled after 410, want none")
	}
	q.ResetBackoff()
	take(t, q, start)
}

// restore rebuilds a shard's queue as a new sender would. at returns a room's length at a revision.
func restore(l Shard, at func(rotunda.RoomID, uint64) uint64, now map[rotunda.RoomID]uint64, revision uint64) *Queue {
	q := NewQueue(l.UpTo)
	for room, want := range now {
		after, exact := l.Rooms[room]
		if !exact {
			after = at(room, l.UpTo)
		}
		q.Add(Job{Room: room, After: after, Want: want})
	}
	q.Reached(revision)
	return q
}

// Senders die at random and the endpoint is intermittently down. Every event arrives, and first deliveries are in
// order.
func TestNothingIsLostWhenSendersDie(t *testing.T) {
	for seed := range uint64(300) {
		rnd := rand.New(rand.NewPCG(seed, 7))
		type appended struct {
			room rotunda.RoomID
			seq  uint64
		}
		var log []appended // indexed by revision minus one
		length := map[rotunda.RoomID]uint64{}
		lengthAt := func(room rotunda.RoomID, revision uint64) (n uint64) {
			for _, a := range log[:revision] {
				if a.room == room {
					n = a.seq
				}
			}
			return n
		}
		s, got := NewState(), map[rotunda.RoomID][]uint64{}
		s.Apply(Entry{Type: EntryClaimed, At: start, Shard: "e", Update: &Shard{Sender: "n1", ReportedAt: start}})
		q, now, rooms := NewQueue(0), start, 1+rnd.IntN(2*fullMax)
		mark := func() {
			m := q.Checkpoint()
			s.Apply(Entry{Type: EntryProgress, At: now, Shard: "e", Update: &Shard{UpTo: m.UpTo, Rooms: m.Rooms}})
		}
		step := func(down bool) {
			j, ok := q.Take(now)
			if !ok {
				return
			}
			for seq := j.After + 1; seq <= j.Want; seq++ {
				arrived, answer := !down, Response{Status: 200}
				if down || rnd.IntN(10) == 0 { // the message may have arrived despite the failure
					answer, arrived = Response{}, !down && rnd.IntN(2) == 0
				}
				if arrived {
					got[j.Room] = append(got[j.Room], seq)
				}
				if q.RecordResponse(now, rnd.Float64(), j, answer) != Accepted {
					break
				}
				q.Delivered(j, seq)
			}
			q.Put(now, j, false)
		}
		for range 600 {
			now = now.Add(time.Duration(rnd.IntN(3000)) * time.Millisecond)
			switch n := rnd.IntN(20); {
			case n < 8:
				room := rotunda.RoomID(rune('a' + rnd.IntN(rooms)))
				length[room]++
				log = append(log, appended{room, length[room]})
				q.Add(Job{Room: room, After: length[room] - 1, Want: length[room]})
				q.Reached(uint64(len(log)))
			case n < 16:
				step(seed%3 == 0 && now.Before(at(5*time.Minute)))
			case n < 19:
				mark()
			default: // the sender dies
				q = restore(s.Shards["e"], lengthAt, length, uint64(len(log)))
			}
		}
		for q.Waiting() > 0 {
			step(false)
			now = instant.Later(now, q.Timeout())
		}
		for room, n := range length {
			var first []uint64 // duplicates removed
			for _, seq := range got[room] {
				if !slices.Contains(first, seq) {
					first = append(first, seq)
				}
			}
			if uint64(len(first)) != n || !slices.IsSorted(first) {
				t.Fatalf("seed %d: want %d events of room %q in order, got %v", seed, n, room, first)
			}
		}
	}
}

func TestCanClaim(t *testing.T) {
	up := func(n rotunda.NodeID) bool { return n != "dead" }
	for name, c := range map[string]struct {
		shard Shard
		now   time.Time
		may   bool
	}{
		"no sender":                    {Shard{ReportedAt: start}, start, true},
		"already the sender":           {Shard{Sender: "self", ReportedAt: start}, start, false},
		"another node is the sender":   {Shard{Sender: "other", ReportedAt: start}, at(lease.DeliveryTimeout - 1), false},
		"the sender stopped reporting": {Shard{Sender: "other", ReportedAt: start}, at(lease.DeliveryTimeout), true},
		"the other node is dead":       {Shard{Sender: "dead", ReportedAt: start}, start, true},
	} {
		if got := c.shard.CanClaim(c.now, "self", up); got != c.may {
			t.Errorf("%s: %v, want %v", name, got, c.may)
		}
	}
}

func TestShardIDContainsResidency(t *testing.T) {
	f := rotunda.Fence{"eu-central", "eu-west"}
	if id := ShardOf("e1", f); id.Endpoint() != "e1" || !slices.Equal(id.Residency(), f) {
		t.Errorf("shard %s has the wrong endpoint %s or residency %v", id, id.Endpoint(), id.Residency())
	}
	if id := ShardOf("e1", nil); id.Endpoint() != "e1" || len(id.Residency()) != 0 {
		t.Errorf("shard %s has the wrong endpoint %s or residency %v", id, id.Endpoint(), id.Residency())
	}
}

func TestReplayRequestIsKeptUntilStarted(t *testing.T) {
	s := NewState()
	s.Apply(Entry{Type: EntryClaimed, At: start, Shard: "e", Update: &Shard{Sender: "n1", ReportedAt: start, UpTo: 5, Ended: true}})
	s.Apply(Entry{Type: EntryReplay, At: start, Shard: "e", Update: &Shard{Replays: map[rotunda.RoomID]uint64{"a": 3}}})
	if l := s.Shards["e"]; l.Replays["a"] != 3 || l.Ended || l.UpTo != 5 {
		t.Errorf("after a replay request: got %+v, want a pending replay of a after 3", l)
	}
	s.Apply(Entry{Type: EntryProgress, At: start, Shard: "e", Update: &Shard{UpTo: 6}})
	if l := s.Shards["e"]; l.Replays["a"] != 3 {
		t.Errorf("the replay request was dropped before it started: %+v", l)
	}
	s.Apply(Entry{Type: EntryProgress, At: start, Shard: "e", Update: &Shard{UpTo: 7}, Done: map[rotunda.RoomID]uint64{"a": 3}})
	if l := s.Shards["e"]; len(l.Replays) != 0 || l.UpTo != 7 {
		t.Errorf("after the replay started: got %+v, want no pending replay", l)
	}
	s.Apply(Entry{Type: EntryRemoved, At: start, Endpoint: &Endpoint{ID: "e"}})
	if len(s.Shards) != 0 {
		t.Errorf("a removed endpoint still has shards: %v", s.Shards)
	}
}
