package push

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/feature/push/jobs"
)

func TestThrottledBrowsersDoNotDelayOthers(t *testing.T) {
	inBubble(t, func(m *mesh, n *node) {
		for i, u := range users("guest", 2*parallelMax) {
			_, err := n.Follow(m.t.Context(), u, ada.User, m.subscription(fast, rotunda.UserID(fmt.Sprint("shared", i%2))))
			must(m.t, err)
		}
		n.follow(fast, "zed")
		m.setResponse(func(r received, _ int) (int, time.Duration) {
			if strings.HasPrefix(string(r.user), "shared") {
				return http.StatusTooManyRequests, 0
			}
			return http.StatusCreated, 0
		})
		n.create(0, room.Create{})
		if got := m.after(5 * time.Second)["zed"]; len(got) != 1 {
			m.t.Errorf("zed got %d messages within 5 s, want 1", len(got))
		}
		if got := m.after(2 * time.Minute)["shared0"]; len(got) != endpointRetryingMax {
			m.t.Errorf("%d retries to one endpoint, want %d", len(got), endpointRetryingMax)
		}
	})
}

func TestPauseIsCappedAndWaitingMessagesFreeTheirSlots(t *testing.T) {
	inBubble(t, func(m *mesh, n *node) {
		s, now := &service{retrying: map[string]int{}}, time.Now()
		for i := range retryingMax + 1 {
			v := s.observe(now, outcome{endpoint: fmt.Sprint(i), result: throttled, first: true, retryAt: now.Add(sendWindow)})
			if !v.retry || v.freeSlot != (i < retryingMax) {
				m.t.Fatalf("message %d: %+v", i, v)
			}
		}
		if got := s.pausedUntil().Sub(now); got != pauseMax {
			m.t.Errorf("the pause lasts %v, want %v", got, pauseMax)
		}

		n.follow(fast, append(users("u", parallelMax+10), "zed")...)
		m.setResponse(func(received, int) (int, time.Duration) { return http.StatusTooManyRequests, time.Second })
		n.create(0, room.Create{})
		if got := m.after(80 * time.Second)["zed"]; len(got) != 1 {
			m.t.Errorf("zed got %d messages before the others' retries, want 1", len(got))
		}
	})
}

func TestNotificationIsRetriedWhenJobsExpire(t *testing.T) {
	inBubble(t, func(m *mesh, n *node) {
		n.follow(fast, "follower")
		filler := jobs.Job{Owner: n.ownerOf(room.Summary{Host: ada.User}), Expires: time.Now().Add(2 * time.Minute), Done: true}
		var err error
		for i := 0; err == nil; i++ {
			err = n.store.Write(m.t.Context(), func(s *jobs.State, now time.Time) (jobs.Entry, error) {
				return s.Claim(now, fmt.Sprint("filler/", i), filler, nil)
			})
		}
		if !errors.Is(err, jobs.ErrFull) {
			m.t.Fatal(err)
		}
		n.create(0, room.Create{})
		m.want("while the host's quota is used up")
		if got := m.after(3 * time.Minute)["follower"]; len(got) != 1 {
			m.t.Errorf("got %d messages after the jobs expired, want 1", len(got))
		}
	})
}
