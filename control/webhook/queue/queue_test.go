package queue

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rotunda"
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
		t.Fatalf("sends %v at %v, want a pause", j, now.Sub(start))
	}
}

func TestRoomsDoNotWaitForEachOther(t *testing.T) {
	q := NewQueue(0)
	q.Add(Job{Room: "a", Want: 3})
	q.Add(Job{Room: "b", After: 4, Want: 5})
	a, b := take(t, q, start), take(t, q, start)
	if a.Room != "a" || a.After != 0 || b.Room != "b" || b.After != 4 {
		t.Errorf("first %v and %v, want a after 0 and b after 4", a, b)
	}
	q.Add(Job{Room: "a", Want: 4})
	wantIdle(t, q, start) // a room has at most one job in flight
	q.Told(a, 3)
	q.Put(start, a, false)
	if again := take(t, q, start); again.Room != "a" || again.After != 3 || again.Want != 4 {
		t.Errorf("then %v, want a from 3 to 4", again)
	}
}

func TestAnEndpointThatIsAwayIsAskedNowAndThen(t *testing.T) {
	q := NewQueue(0)
	for _, room := range []rotunda.RoomID{"a", "b", "c"} {
		q.Add(Job{Room: room, Want: 1})
	}
	now, tries := start, 0
	for now.Before(at(time.Hour)) {
		j := take(t, q, now)
		if tries++; tries > 1 {
			wantIdle(t, q, now) // only one job at a time after a failure
		}
		q.Answered(now, 0, j, Answer{})
		q.Put(now, j, false)
		if q.Timeout().Sub(now) > endpointPauseMax {
			t.Fatalf("rests for %v, at most %v", q.Timeout().Sub(now), endpointPauseMax)
		}
		now = q.Timeout()
	}
	if tries < 120 || tries > 140 {
		t.Errorf("%d tries in an hour, want about 120", tries)
	}
	j := take(t, q, now)
	q.Answered(now, 0, j, Answer{Status: 204})
	take(t, q, now) // the other rooms' backoffs are cancelled too
	take(t, q, now)
}

func TestOneMessageThatIsNotTakenHoldsUpItsRoomOnly(t *testing.T) {
	for _, status := range []int{422, 500} {
		q := NewQueue(0)
		q.Add(Job{Room: "bad", Want: 1})
		now, tries, late := start, 0, time.Duration(0)
		for second := range 3600 {
			came := at(time.Duration(second) * time.Second)
			q.Add(Job{Room: "good", After: uint64(second), Want: uint64(second) + 1})
			for now = latest(now, came); now.Before(came.Add(time.Second)); {
				j, ok := q.Take(now)
				if !ok {
					if next := q.Timeout(); !next.IsZero() && next.Before(came.Add(time.Second)) {
						now = next
						continue
					}
					break
				}
				if j.Room == "bad" {
					tries++
					q.Answered(now, 0.5, j, Answer{Status: status})
				} else {
					late = max(late, now.Sub(came))
					q.Answered(now, 0.5, j, Answer{Status: 200})
					q.Told(j, j.Want)
				}
				q.Put(now, j, false)
			}
		}
		if tries < 10 || tries > 40 {
			t.Errorf("status %d: %d tries with the message that is not taken, want 10 to 40 in an hour", status, tries)
		}
		if late > 2*time.Second {
			t.Errorf("status %d: another room waited for %v", status, late)
		}
	}
}

func TestWhatAnEndpointAsksFor(t *testing.T) {
	for name, c := range map[string]struct {
		answer Answer
		rests  time.Duration
	}{
		"429 with a time":    {Answer{Status: 429, RetryAfter: 90 * time.Second}, 90 * time.Second},
		"503 without one":    {Answer{Status: 503}, slowPause},
		"429 for a week":     {Answer{Status: 429, RetryAfter: 7 * 24 * time.Hour}, askedPauseMax},
		"a redirect":         {Answer{Status: 307}, pauseMin},
		"no answer":          {Answer{}, pauseMin},
		"a refused message":  {Answer{Status: 400}, pauseMin},
		"wrong secret there": {Answer{Status: 401}, pauseMin},
	} {
		q := NewQueue(0)
		q.Add(Job{Room: "a", Want: 1})
		j := take(t, q, start)
		q.Answered(start, 0, j, c.answer)
		q.Put(start, j, false)
		if got := q.Timeout().Sub(start); got != c.rests {
			t.Errorf("%s: rests for %v, want %v", name, got, c.rests)
		}
		wantIdle(t, q, start.Add(c.rests-1))
		take(t, q, start.Add(c.rests))
	}
}

func TestGoneEndsUntilSomebodyHurries(t *testing.T) {
	q := NewQueue(0)
	q.Add(Job{Room: "a", Want: 1})
	j := take(t, q, start)
	if v := q.Answered(start, 0, j, Answer{Status: 410}); v != Ended {
		t.Errorf("410 is %s", v)
	}
	q.Put(start, j, false)
	wantIdle(t, q, at(1000*time.Hour))
	if !q.Timeout().IsZero() {
		t.Error("it still means to send")
	}
	q.Hurry()
	take(t, q, start)
}

// restore rebuilds a lane's queue as a new sender would. at returns a room's length at a revision.
func restore(l Lane, at func(rotunda.RoomID, uint64) uint64, now map[rotunda.RoomID]uint64, revision uint64) *Queue {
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
		s.Apply(Fact{Type: FactTaken, At: start, Lane: "e", Is: &Lane{Sender: "n1", Heard: start}})
		q, now, rooms := NewQueue(0), start, 1+rnd.IntN(2*wholeMax)
		mark := func() {
			m := q.Mark()
			s.Apply(Fact{Type: FactTold, At: now, Lane: "e", Is: &Lane{UpTo: m.UpTo, Rooms: m.Rooms}})
		}
		step := func(away bool) {
			j, ok := q.Take(now)
			if !ok {
				return
			}
			for seq := j.After + 1; seq <= j.Want; seq++ {
				arrived, answer := !away, Answer{Status: 200}
				if away || rnd.IntN(10) == 0 { // the message may have arrived despite the failure
					answer, arrived = Answer{}, !away && rnd.IntN(2) == 0
				}
				if arrived {
					got[j.Room] = append(got[j.Room], seq)
				}
				if q.Answered(now, rnd.Float64(), j, answer) != Accepted {
					break
				}
				q.Told(j, seq)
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
				q = restore(s.Lanes["e"], lengthAt, length, uint64(len(log)))
			}
		}
		for q.Waiting() > 0 {
			step(false)
			now = latest(now, q.Timeout())
		}
		for room, n := range length {
			var first []uint64 // duplicates removed
			for _, seq := range got[room] {
				if !slices.Contains(first, seq) {
					first = append(first, seq)
				}
			}
			if uint64(len(first)) != n || !slices.IsSorted(first) {
				t.Fatalf("seed %d: of %d events of room %q it got %v", seed, n, room, first)
			}
		}
	}
}

func TestWhoMaySend(t *testing.T) {
	up := func(n rotunda.NodeID) bool { return n != "dead" }
	for name, c := range map[string]struct {
		lane Lane
		now  time.Time
		may  bool
	}{
		"nobody does":            {Lane{Heard: start}, start, true},
		"it does already":        {Lane{Sender: "self", Heard: start}, start, false},
		"another node does":      {Lane{Sender: "other", Heard: start}, at(silentMax), false},
		"another says nothing":   {Lane{Sender: "other", Heard: start}, at(silentMax + 1), true},
		"the other node is dead": {Lane{Sender: "dead", Heard: start}, start, true},
	} {
		if got := c.lane.MayTake(c.now, "self", up); got != c.may {
			t.Errorf("%s: %v, want %v", name, got, c.may)
		}
	}
}

func TestLanesHaveTheirFenceInTheirName(t *testing.T) {
	f := rotunda.Fence{"eu-central", "eu-west"}
	if id := LaneOf("e1", f); id.Endpoint() != "e1" || !slices.Equal(id.Fence(), f) {
		t.Errorf("%s is of %s, for %v", id, id.Endpoint(), id.Fence())
	}
	if id := LaneOf("e1", nil); id.Endpoint() != "e1" || len(id.Fence()) != 0 {
		t.Errorf("%s is of %s, for %v", id, id.Endpoint(), id.Fence())
	}
}

func TestWhatIsAskedForAgainStaysUntilItIsTakenUp(t *testing.T) {
	s := NewState()
	s.Apply(Fact{Type: FactTaken, At: start, Lane: "e", Is: &Lane{Sender: "n1", Heard: start, UpTo: 5, Ended: true}})
	s.Apply(Fact{Type: FactAgain, At: start, Lane: "e", Is: &Lane{Again: map[rotunda.RoomID]uint64{"a": 3}}})
	if l := s.Lanes["e"]; l.Again["a"] != 3 || l.Ended || l.UpTo != 5 {
		t.Errorf("asked for a after 3: %+v", l)
	}
	s.Apply(Fact{Type: FactTold, At: start, Lane: "e", Is: &Lane{UpTo: 6}})
	if l := s.Lanes["e"]; l.Again["a"] != 3 {
		t.Errorf("forgotten before it was taken up: %+v", l)
	}
	s.Apply(Fact{Type: FactTold, At: start, Lane: "e", Is: &Lane{UpTo: 7}, Done: map[rotunda.RoomID]uint64{"a": 3}})
	if l := s.Lanes["e"]; len(l.Again) != 0 || l.UpTo != 7 {
		t.Errorf("taken up: %+v", l)
	}
	s.Apply(Fact{Type: FactRemoved, At: start, Endpoint: &Endpoint{ID: "e"}})
	if len(s.Lanes) != 0 {
		t.Errorf("a removed endpoint has %v", s.Lanes)
	}
}
