package push

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/room"
	"rotunda/node/feature/push/jobs"
)

func inBubble(t *testing.T, test func(*mesh, *node)) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		test(m, m.start("n1"))
	})
}

func users(prefix string, n int) (all []rotunda.UserID) {
	for i := range n {
		all = append(all, rotunda.UserID(fmt.Sprintf("%s%05d", prefix, i)))
	}
	return all
}

func TestScheduledRoom(t *testing.T) {
	inBubble(t, func(m *mesh, n *node) {
		t, second := m.t, m.start("n2")
		id, cancelled := n.create(12*time.Minute, room.Create{}), n.create(12*time.Minute, room.Create{})
		_, err := n.Subscribe(t.Context(), "ada", *m.subscription(fast, "ada"))
		must(t, err)
		second.follow(fast, "follower", "both", "left", "banned")
		second.follow(other, "elsewhere")
		for _, u := range []rotunda.UserID{"both", "reminded"} {
			n.remind(id, token.Claims{User: u}, room.Visitor{})
		}
		n.remind(cancelled, token.Claims{User: "unlucky"}, room.Visitor{})
		_, err = n.Unfollow(t.Context(), "left", "ada")
		must(t, err)
		n.do(id, room.Remove{User: "banned", Ban: true})
		n.do(cancelled, room.End{})
		time.Sleep(90 * time.Second)
		m.want("eleven minutes before")
		if got := m.want("ten minutes before", "ada")["ada"][0]; got.Kind != Soon || got.Room != id || got.StartsAt == nil {
			t.Errorf("the host got %+v", got)
		}
		n.do(id, room.OpenBackstage{})
		m.want("backstage")
		n.do(id, room.Start{})
		got := m.want("start", "follower", "both", "elsewhere", "reminded")["both"][0]
		if want := (Payload{Kind: Started, Room: id, Title: "Tides", Host: "ada", HostName: "Ada", Tag: "started-" + string(id)}); got.Payload != want {
			t.Errorf("got %+v, want %+v", got.Payload, want)
		}
		m.start("n3")
		m.want("a new node")
	})
}

func TestRecurringRoomNotifiesItsHostEachTime(t *testing.T) {
	inBubble(t, func(m *mesh, n *node) {
		_, err := n.Subscribe(m.t.Context(), "ada", *m.subscription(fast, "ada"))
		must(m.t, err)
		first := n.create(5*time.Minute, room.Create{Repeat: room.SetRepeat{Rule: "daily", TimeZone: "UTC", Seed: "the-seed-of-the-series"}})
		m.want("first occurrence", "ada")
		n.do(first, room.Start{})
		n.do(first, room.End{})
		if got := m.after(24 * time.Hour)["ada"]; len(got) != 1 || got[0].Kind != Soon || got[0].Room == first {
			m.t.Errorf("got %+v, want one message about the second occurrence", got)
		}
	})
}

func TestHiddenRooms(t *testing.T) {
	inBubble(t, func(m *mesh, n *node) {
		n.follow(fast, "follower")
		unlisted := n.create(time.Hour, room.Create{Admission: room.SetAdmission{Visibility: new(room.Unlisted)}})
		n.remind(unlisted, token.Claims{User: "knows"}, room.Visitor{})
		n.do(unlisted, room.Start{})
		m.want("unlisted", "knows")

		oldKey, newKey := "the-first-key-of-the-link", "the-second-key-of-the-link"
		id := n.create(time.Hour, room.Create{Admission: room.SetAdmission{Visibility: new(room.Private), Members: &[]rotunda.UserID{"member", "former"}, Key: &oldKey}})
		n.remind(id, token.Claims{User: "member"}, room.Visitor{})
		n.remind(id, token.Claims{User: "former"}, room.Visitor{})
		n.remind(id, token.Claims{User: "oldlink"}, room.Visitor{Proof: room.KeyProof(oldKey)})
		n.do(id, room.SetAdmission{Members: &[]rotunda.UserID{"member"}, Key: &newKey})
		n.remind(id, token.Claims{User: "newlink"}, room.Visitor{Proof: room.KeyProof(newKey)})
		for u, life := range map[rotunda.UserID]time.Duration{"ticket": time.Hour, "revoked": time.Hour, "expired": time.Second} {
			n.remind(id, token.Claims{User: u, ID: string(u), Expires: time.Now().Add(life)}, room.Visitor{Ticket: true})
		}
		must(m.t, n.cfg.People.Revoke(m.t.Context(), "operator", "revoked", time.Time{}))
		time.Sleep(time.Minute)
		n.do(id, room.Start{})
		m.want("private", "member", "newlink", "ticket")
	})
}

func TestRestrictedRoomsRevealNoContent(t *testing.T) {
	s := room.Summary{ID: rotunda.FencedID("abcdefabcdef"), Title: "Tides", Host: "ada", HostName: "Ada", StartsAt: new(time.Now())}
	for _, kind := range []Kind{Started, Soon} {
		if got := payloadOf(kind, s); got != (Payload{Kind: kind, Room: s.ID, Tag: string(kind) + "-" + string(s.ID)}) {
			t.Errorf("got %+v, want only the kind, room and tag", got)
		}
	}
	secrets := [][]byte{[]byte("old"), []byte("new")}
	inside, outside := Notifier{cfg: Config{RegionSecrets: func() [][]byte { return secrets }}}, Notifier{}
	if inside.ownerOf(s) == outside.ownerOf(s) {
		t.Error("a node outside the region can compute the host's pseudonym")
	}
	before := inside.ownerOf(s)
	slices.Reverse(secrets)
	if inside.ownerOf(s) == before || !slices.Contains(inside.pseudonyms(s), before) {
		t.Error("after a CA rotation, new jobs must have a new pseudonym, and running jobs must keep their host")
	}
}

func TestHostCannotFloodFollowers(t *testing.T) {
	inBubble(t, func(m *mesh, n *node) {
		n.follow(fast, "follower")
		for range 36 {
			id := n.create(0, room.Create{})
			time.Sleep(5 * time.Second)
			n.do(id, room.End{})
			time.Sleep(5 * time.Minute)
		}
		got := m.after(0)["follower"]
		if len(got) != jobs.AnnounceMax || got[1].at.Sub(got[0].at) < jobs.AnnounceEvery {
			m.t.Errorf("got %+v, want %d messages that are %v apart", got, jobs.AnnounceMax, jobs.AnnounceEvery)
		}
	})
}

func TestAnotherNodeResumesFromTheCursor(t *testing.T) {
	inBubble(t, func(m *mesh, n *node) {
		m.start("n2")
		all := users("u", 6*parallelMax)
		n.follow(fast, all...)
		m.setResponse(func(received, int) (int, time.Duration) { return http.StatusCreated, 2 * time.Second })
		n.create(0, room.Create{})
		time.Sleep(8 * time.Second)
		n.kill()
		got, repeats := m.after(time.Minute), 0
		for _, u := range all {
			if len(got[u]) == 0 {
				m.t.Fatalf("%s was not notified", u)
			}
			for _, again := range got[u][1:] {
				if repeats++; again.topic != got[u][0].topic || again.Tag != got[u][0].Tag {
					m.t.Fatalf("%+v does not replace %+v", again, got[u][0])
				}
			}
		}
		if repeats == 0 || repeats > 2*parallelMax {
			m.t.Errorf("%d messages were repeated, want 1 to %d", repeats, 2*parallelMax)
		}
	})
}

func TestSlowServiceDoesNotDelayOthers(t *testing.T) {
	inBubble(t, func(m *mesh, n *node) {
		all := users("u", 2400)
		for i, u := range all {
			n.follow([]string{fast, other}[i%2], u)
		}
		m.setResponse(func(r received, _ int) (int, time.Duration) {
			return http.StatusCreated, map[string]time.Duration{other: 15 * time.Second}[r.service]
		})
		began := time.Now()
		n.create(0, room.Create{})
		got := m.after(5 * time.Minute)
		for _, u := range all {
			if r := got[u]; len(r) != 1 || r[0].service == fast && r[0].at.Sub(began) > 2*time.Second {
				m.t.Fatalf("%s got %+v, want one message, and within 2 s from the fast service", u, r)
			}
		}
	})
}

func TestResponses(t *testing.T) {
	inBubble(t, func(m *mesh, n *node) {
		first := map[rotunda.UserID]int{"gone": 410, "unknown": 404, "throttled": 429, "flaky": 503, "refused": 403, "moved": 307, "zed": 201}
		for u := range first {
			n.follow(fast, u)
		}
		m.setResponse(func(r received, attempt int) (int, time.Duration) {
			if attempt > 0 {
				return http.StatusCreated, 0
			}
			return first[r.user], 0
		})
		n.create(0, room.Create{})
		got := m.after(3 * time.Minute)
		for u, status := range first {
			attempts, subscriptions := 1, 1
			switch status {
			case 429, 503:
				attempts = 2
			case 404, 410:
				subscriptions = 0
			}
			f, err := n.Following(m.t.Context(), u)
			if err != nil || len(got[u]) != attempts || f.Subscriptions != subscriptions || len(f.Hosts) != 1 {
				m.t.Fatalf("status %d: %d attempts, %+v, %v; want %d attempts and %d subscriptions", status, len(got[u]), f, err, attempts, subscriptions)
			}
		}
		if wait := got["throttled"][1].at.Sub(got["throttled"][0].at); wait < 90*time.Second {
			m.t.Errorf("retried after %v, despite Retry-After: 90", wait)
		}
	})
}

func TestThrottlingPausesTheServiceAndTheEndStopsTheJob(t *testing.T) {
	inBubble(t, func(m *mesh, n *node) {
		n.follow(fast, users("u", 2*parallelMax)...)
		m.setResponse(func(received, int) (int, time.Duration) { return http.StatusTooManyRequests, time.Second })
		id := n.create(0, room.Create{})
		if got := m.after(time.Minute); len(got) < parallelMax || len(got) >= parallelMax+pauseAfter {
			m.t.Errorf("%d requests in the first minute, want %d and at most %d before the pause begins", len(got), parallelMax, pauseAfter-1)
		}
		n.do(id, room.End{})
		if got := m.after(5 * time.Minute); len(got) > 0 {
			m.t.Errorf("%d requests after the room ended", len(got))
		}
	})
}
