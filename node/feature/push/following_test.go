package push

import (
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/control"
	"rotunda/control/auth/token"
	"rotunda/control/delivery"
	"rotunda/control/delivery/webpush"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// wantEmpty checks that the table holds only usage counters, and that they are zero.
func (m *mesh) wantEmpty(step string) {
	m.t.Helper()
	rows, err := m.table.Scan(m.t.Context(), "", "", eventlog.ScanMax)
	must(m.t, err)
	for _, r := range rows {
		if string(r.Value) != "0" {
			m.t.Fatalf("%s: the table has %s = %q", step, r.Key, r.Value)
		}
	}
}

func TestChurnLeavesNothing(t *testing.T) {
	inBubble(t, func(m *mesh, n *node) {
		for _, u := range users("u", 500) {
			n.follow(fast, u)
			_, err := n.Unfollow(m.t.Context(), u, "ada")
			must(m.t, err)
			_, err = n.Unsubscribe(m.t.Context(), u, m.subscription(fast, u).Endpoint)
			must(m.t, err)
		}
		m.wantEmpty("after unfollowing")
		if streams, err := m.log.Rooms(m.t.Context(), ""); err != nil || len(streams) != 1 || streams[0] != KeyStream {
			m.t.Errorf("the log has the streams %v (%v), want only the key", streams, err)
		}
	})
}

func TestRefusedServiceKeepsTheFollow(t *testing.T) {
	inBubble(t, func(m *mesh, _ *node) {
		var log strings.Builder
		m.adjust = func(_ *control.Config, c *Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) }
		n := m.start("n2")
		for _, u := range users("u", 3) {
			if f, err := n.Follow(m.t.Context(), u, "ada", m.subscription("https://unlisted.invalid", u)); err != nil || len(f.Hosts) != 1 || f.Subscriptions != 0 {
				m.t.Errorf("got %+v, %v; want the follow without the subscription", f, err)
			}
		}
		if got := log.String(); strings.Count(got, "https://unlisted.invalid ") != 1 || strings.Contains(got, "u0000") {
			m.t.Errorf("the log must name the origin once, and no subscription:\n%s", got)
		}
	})
}

func TestLimits(t *testing.T) {
	inBubble(t, func(m *mesh, n *node) {
		t, ctx := m.t, m.t.Context()
		for _, host := range users("h", HostsMax) {
			_, err := n.Follow(ctx, "bob", host, m.subscription(fast, host))
			must(t, err)
		}
		if _, err := n.Follow(ctx, "bob", "ada", nil); !errors.Is(err, ErrLimit) {
			t.Errorf("one host too many: got %v, want ErrLimit", err)
		}
		if f, err := n.Following(ctx, "bob"); err != nil || len(f.Hosts) != HostsMax || f.Subscriptions != SubscriptionsMax {
			t.Errorf("got %+v, %v", f, err)
		}
		if _, err := n.Subscribe(ctx, "bob", *m.subscription("https://unlisted.invalid", "bob")); !errors.Is(err, webpush.ErrService) {
			t.Errorf("an unlisted service: got %v, want ErrService", err)
		}
		if _, err := n.Follow(ctx, "bob", "a/b", nil); !errors.Is(err, room.ErrInvalid) {
			t.Errorf("a malformed host: got %v, want ErrInvalid", err)
		}
		m.adjust = func(_ *control.Config, c *Config) { c.StorageMax = buckets * 1000 }
		small := m.start("n2")
		_, err := small.Unfollow(ctx, "bob", "h00000")
		must(t, err)
		if _, err := small.Follow(ctx, "bob", "ada", nil); !errors.Is(err, ErrLimit) {
			t.Errorf("full storage: got %v, want ErrLimit", err)
		}
		must(t, n.cfg.People.Forget(ctx, "bob", "bob"))
		time.Sleep(20 * time.Second)
		m.wantEmpty("after deleting a record with more rows than one update holds")
	})
}

func TestDeletionBanAndSignOut(t *testing.T) {
	inBubble(t, func(m *mesh, n *node) {
		t, ctx, store := m.t, m.t.Context(), n.cfg.People
		n.follow(fast, "deleted", "banned", "signedout", "stays")
		must(t, store.Forget(ctx, "deleted", "deleted"))
		must(t, store.Ban(ctx, "operator", "banned", "Spam"))
		must(t, store.SignOut(ctx, "signedout", "signedout"))
		n.create(0, room.Create{})
		m.want("start", "stays")
		if records, followers := m.rows(recordPrefix), m.rows(followerPrefix("ada")); records != 2 || followers != 2 {
			t.Errorf("%d records and %d followers, want 2 each", records, followers)
		}
		must(t, store.Forget(ctx, "ada", "ada"))
		time.Sleep(5 * time.Second)
		if left := m.rows(followerPrefix("ada")); left > 0 {
			t.Errorf("a deleted host has %d followers", left)
		}
		n.follow(fast, "deleted")
		if f, err := n.Following(ctx, "deleted"); err != nil || len(f.Hosts) != 1 {
			t.Errorf("following again after both profiles were deleted: got %+v, %v", f, err)
		}
	})
}

func TestSweepDeletesObsoleteRows(t *testing.T) {
	inBubble(t, func(m *mesh, n *node) {
		id := n.create(time.Hour, room.Create{})
		n.remind(id, token.Claims{User: "bob"}, room.Visitor{})
		n.follow(fast, "cy")
		n.do(id, room.End{})
		n.kill()
		time.Sleep(24 * time.Hour)
		n = m.start("n2")
		if reminders, followers := m.rows(reminderPrefix(id)), m.rows(followerPrefix("ada")); reminders != 0 || followers != 1 {
			m.t.Errorf("the next day there are %d reminders and %d followers, want 0 and 1", reminders, followers)
		}
		n.kill()
		time.Sleep(idleMax)
		m.start("n3")
		m.wantEmpty("after 400 days")
	})
}

func TestKeyIsSharedAndAwaitsARestore(t *testing.T) {
	file := filepath.Join(t.TempDir(), "checkpoints")
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		m.log.ID = "first"
		second := m.start("n2")
		m.adjust = func(c *control.Config, _ *Config) { c.CheckpointFile = file }
		n := m.start("n1")
		time.Sleep(time.Minute)
		if streams, err := m.log.Rooms(t.Context(), ""); err != nil || len(streams) > 0 {
			t.Errorf("idle nodes wrote the streams %v (%v)", streams, err)
		}
		a, err := n.PublicKey(t.Context())
		must(t, err)
		if b, err := second.PublicKey(t.Context()); err != nil || a != b {
			t.Errorf("the nodes have the keys %q and %q (%v)", a, b, err)
		}
		n.kill()
		second.kill()
		m.log = &eventlog.Memory{ID: "second"}
		n = m.start("n1")
		if _, err := n.Follow(t.Context(), "bob", "ada", nil); !errors.Is(err, delivery.ErrUnavailable) {
			t.Errorf("following in a replaced log: got %v, want ErrUnavailable", err)
		}
		time.Sleep(restoreWait)
		n.follow(fast, "bob")
	})
}
