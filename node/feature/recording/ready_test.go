package recording

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/room"
)

func TestShouldAnnounce(t *testing.T) {
	ended := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	s := room.Summary{ID: "room", Home: "a", Standby: "b", EndedAt: &ended}
	announcers := func(after time.Duration, dead ...rotunda.NodeID) (all []rotunda.NodeID) {
		var members []rotunda.Member
		for _, id := range []rotunda.NodeID{"a", "b", "c", "d", "e"} {
			if members = append(members, rotunda.Member{ID: id, State: rotunda.Alive}); slices.Contains(dead, id) {
				members[len(members)-1].State = rotunda.Dead
			}
		}
		for _, m := range members {
			if shouldAnnounce(m.ID, s, members, ended.Add(after)) {
				all = append(all, m.ID)
			}
		}
		return all
	}
	if first, second := announcers(0), announcers(0, "a"); !slices.Equal(first, []rotunda.NodeID{"a"}) || !slices.Equal(second, []rotunda.NodeID{"b"}) {
		t.Errorf("got %v, and %v without the home; want the home, and then the standby", first, second)
	}
	if others, later := announcers(0, "a", "b"), announcers(time.Hour); len(others) != 1 || len(later) != readyNodesMax {
		t.Errorf("got %v without both holders and %v after an hour, want 1 and %d nodes", others, later, readyNodesMax)
	}
}

func TestAgeGrowsAfterAnEndInTheFuture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, s := readyWork{ended: map[rotunda.RoomID]time.Time{}}, room.Summary{EndedAt: new(time.Now().Add(2 * time.Hour))}
		first := w.age(time.Now(), s)
		time.Sleep(time.Minute) // simulated time
		if later := w.age(time.Now(), s); first != 0 || later != time.Minute {
			t.Errorf("the ages are %v and %v, want 0 and a minute", first, later)
		}
	})
}
