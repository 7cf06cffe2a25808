package queue

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"rotunda"
)

// drive runs the queue from one time to another against an endpoint that responds instantly.
func drive(t *testing.T, q *Queue, now, until time.Time, random *rand.Rand, respond func(time.Time, Job) Response) {
	t.Helper()
	for now.Before(until) {
		j, ok := q.Take(now)
		if !ok {
			next := q.Timeout()
			if next.IsZero() {
				return
			}
			if !next.After(now) {
				t.Fatalf("Timeout = %v, but there is no job at %v", next.Sub(start), now.Sub(start))
			}
			now = next
			continue
		}
		if q.RecordResponse(now, random.Float64(), j, respond(now, j)) == Accepted {
			q.Delivered(j, j.Want)
		}
		q.Put(now, j, false)
	}
}

func TestSuccessDoesNotCancelRetryAfter(t *testing.T) {
	for _, status := range []int{429, 503, 500, 400} {
		q := NewQueue(0)
		q.Add(Job{Room: "a", Want: 1})
		q.Add(Job{Room: "b", Want: 1})
		a, b := take(t, q, start), take(t, q, start)
		q.RecordResponse(start, 0, a, Response{Status: status, RetryAfter: time.Minute})
		q.Put(start, a, false)
		q.RecordResponse(start, 0, b, Response{Status: 204})
		q.Delivered(b, 1)
		q.Put(start, b, false)

		next := NewQueue(0) // the queue of another sender
		next.RestoreHolds(q.Checkpoint().Holds)
		next.Add(Job{Room: "a", Want: 1})
		for _, q := range []*Queue{q, next} {
			wantIdle(t, q, at(time.Minute-1))
			take(t, q, at(time.Minute))
		}
	}
}

func TestRetryAfterOfSeveralRoomsPausesTheEndpoint(t *testing.T) {
	q, tries := NewQueue(0), 0
	for i := range 100 {
		q.Add(Job{Room: rotunda.RoomID(fmt.Sprint(i)), Want: 1})
	}
	drive(t, q, start, at(time.Minute), rand.New(rand.NewPCG(1, 1)), func(time.Time, Job) Response {
		tries++
		return Response{Status: 429, RetryAfter: time.Minute}
	})
	if tries != downAfter {
		t.Errorf("%d requests in the first minute, want %d", tries, downAfter)
	}
	q.ResetBackoff()
	take(t, q, start)
}

// Some rooms fail for an hour. The events of other rooms are sent at once, however rare they are.
func TestFailingRoomsDoNotDelayOthers(t *testing.T) {
	for _, bad := range []Response{{Status: 503}, {Status: 429}, {Status: 500}, {}, {Status: 503, RetryAfter: time.Hour}} {
		for _, every := range []time.Duration{time.Second, 5 * time.Minute} {
			q, random := NewQueue(0), rand.New(rand.NewPCG(2, 2))
			for i := 0; time.Duration(i)*every < time.Hour; i++ {
				now, sent := at(time.Duration(i)*every), time.Time{}
				if i < 10 {
					q.Add(Job{Room: rotunda.RoomID(fmt.Sprint("bad", i)), Want: 1})
				}
				q.Add(Job{Room: "good", After: uint64(i), Want: uint64(i + 1)})
				drive(t, q, now, now.Add(every), random, func(now time.Time, j Job) Response {
					if strings.HasPrefix(string(j.Room), "bad") {
						return bad
					}
					sent = now
					return Response{Status: 204}
				})
				if !sent.Equal(now) {
					t.Fatalf("%+v: an event of %v was sent at %v", bad, now.Sub(start), sent.Sub(start))
				}
			}
		}
	}
}

func TestHangingRetriesLeaveConnectionsFree(t *testing.T) {
	q := NewQueue(0)
	for i := range 20 {
		q.Add(Job{Room: rotunda.RoomID(fmt.Sprint(i)), Want: 1})
		j := take(t, q, start)
		q.RecordResponse(start, 0, j, Response{Status: 400})
		q.Put(start, j, false)
	}
	for range retriesMax {
		take(t, q, at(time.Minute))
	}
	wantIdle(t, q, at(time.Minute))
	q.Add(Job{Room: "good", Want: 1})
	take(t, q, at(time.Minute))
}

// A new room arrives every two seconds while the endpoint is dead.
func TestDeadEndpointGetsFewRequests(t *testing.T) {
	for _, dead := range []Response{{}, {Status: 503}, {Status: 401}, {Status: 429, RetryAfter: time.Second}} {
		q, random, tries := NewQueue(0), rand.New(rand.NewPCG(3, 3)), 0
		for now := start; now.Before(at(time.Hour)); now = now.Add(2 * time.Second) {
			q.Add(Job{Room: rotunda.RoomID(now.Format(time.TimeOnly)), Want: 1})
			drive(t, q, now, now.Add(2*time.Second), random, func(time.Time, Job) Response { tries++; return dead })
		}
		if most := 2*int(time.Hour/(endpointBackoffMax/2)) + 10; tries > most { // two lanes, with the most jitter
			t.Errorf("%+v: %d requests in an hour, want at most %d", dead, tries, most)
		}
		t.Logf("%+v: %d requests in an hour", dead, tries)
		drive(t, q, at(time.Hour), at(time.Hour+endpointBackoffMax+1), random, func(time.Time, Job) Response { return Response{Status: 204} })
		if q.Waiting() > 0 {
			t.Errorf("%+v: %d rooms wait %v after the recovery, want none", dead, q.Waiting(), endpointBackoffMax)
		}
	}
}

func TestCheckpointLimitsHolds(t *testing.T) {
	q := NewQueue(0)
	q.RestoreHolds(map[rotunda.RoomID]time.Time{allRooms: start})
	for i := range 1000 {
		q.RestoreHolds(map[rotunda.RoomID]time.Time{rotunda.RoomID(fmt.Sprintf("%032d", i)): at(time.Duration(i))})
	}
	holds := q.Checkpoint().Holds
	data, err := json.Marshal(holds)
	if len(holds) != holdsMax || holds[allRooms].IsZero() || err != nil || len(data) > 16<<10 {
		t.Errorf("got %d holds in %d bytes (%v), want %d with the endpoint's", len(holds), len(data), err, holdsMax)
	}
}

func TestNextUniqueFrom(t *testing.T) {
	now := at(time.Hour)
	for name, c := range map[string]struct {
		stored time.Time
		log    string
		want   time.Time
	}{
		"after an upgrade":                      {log: "log", want: now.Add(uniqueDelay)},
		"already set":                           {stored: Always, log: "log", want: Always},
		"restored":                              {stored: Always, log: "other", want: Always},
		"restored from an old version's backup": {log: "other", want: start},
		"restored just after the upgrade":       {stored: at(time.Second), log: "other", want: start},
	} {
		shard := Shard{Log: "log", ReportedAt: start, UniqueFrom: c.stored}
		if got := shard.NextUniqueFrom(now, c.log); !got.Equal(c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
