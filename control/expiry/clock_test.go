package expiry

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/control/atomicfile"
	"rotunda/control/room"
)

const day = 24 * time.Hour

// machine runs a Clock whose wall clock can be wrong.
type machine struct {
	*Clock
	t      *testing.T
	file   string
	offset atomic.Int64
	stop   func()
}

func (m *machine) start(period time.Duration) {
	m.Clock = Open(Config{
		Wall: func() time.Time { return time.Now().Add(time.Duration(m.offset.Load())) }, Retention: Retention{Replays: room.Retention{Period: period}},
		File: m.file, Disk: new(atomicfile.Disk), Logger: slog.New(slog.DiscardHandler),
	})
	ctx, cancel := context.WithCancel(m.t.Context())
	go func(c *Clock) { _ = c.Run(ctx) }(m.Clock)
	m.stop = func() { cancel(); synctest.Wait() }
}

func (m *machine) restart(period time.Duration) { m.stop(); m.start(period) }
func (m *machine) setError(d time.Duration)     { m.offset.Store(int64(d)) }

// Each story makes a recording expire, at the moment when the story returns or earlier. It is deleted when the rest of the grace has passed.
func TestGrace(t *testing.T) {
	const never, period = 0, 30 * day
	for name, c := range map[string]struct {
		story   func(*machine)
		left    time.Duration
		problem string
	}{
		"the period ends":      {story: func(m *machine) { m.restart(12 * day); time.Sleep(2*day - time.Second) }, left: Grace},
		"a shorter period":     {story: func(m *machine) { m.restart(day) }, left: Grace},
		"an undone setting":    {story: func(m *machine) { m.restart(day); time.Sleep(23 * time.Hour); m.restart(period) }, left: never},
		"a repeated setting":   {story: func(m *machine) { m.restart(day); time.Sleep(20 * time.Hour); m.restart(period); m.restart(day) }, left: Grace},
		"a leap":               {story: func(m *machine) { m.setError(60 * day) }, left: Grace, problem: "60 days ahead"},
		"a corrected leap":     {story: func(m *machine) { m.setError(60 * day); time.Sleep(23 * time.Hour); m.setError(0) }, left: never},
		"a leap back":          {story: func(m *machine) { m.setError(-60 * day) }, left: never},
		"a start after a leap": {story: func(m *machine) { m.stop(); m.setError(60 * day); m.start(period) }, left: Grace, problem: "60 days ahead"},
		"downtime":             {story: func(m *machine) { m.restart(day); m.stop(); time.Sleep(2 * day); m.start(day) }, left: Grace},
		"a restart in the grace": {
			story: func(m *machine) { m.restart(day); time.Sleep(20*time.Hour + time.Second); m.restart(day) }, left: 4 * time.Hour,
		},
		"a leap in the grace": {
			story: func(m *machine) { m.restart(day); time.Sleep(time.Hour); m.setError(5 * time.Hour) }, left: 23 * time.Hour, problem: "5 hours ahead",
		},
		"a start before the mesh's time is known": {left: never, story: func(m *machine) {
			m.stop()
			m.setError(-2 * time.Hour)
			m.start(period)
			m.setError(0)
			m.Resync()
		}},
		"a start with a clock that is behind": {left: never, story: func(m *machine) {
			m.stop()
			m.setError(-2 * time.Hour)
			m.start(period)
			m.setError(0)
		}},
		"a damaged key": {left: Grace, story: func(m *machine) {
			m.stop()
			if err := os.WriteFile(m.file, []byte(`[{"uptime":1,"tame":"2000-01-01T00:00:00Z"}]`), 0o600); err != nil {
				m.t.Fatal(err)
			}
			m.start(day)
		}},
		"a damaged file": {left: Grace, story: func(m *machine) {
			m.restart(day)
			time.Sleep(20 * time.Hour)
			m.stop()
			if err := os.WriteFile(m.file, []byte(`[{"uptime":1},{"uptime":"`), 0o600); err != nil {
				m.t.Fatal(err)
			}
			m.start(day)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				m := &machine{t: t, file: filepath.Join(t.TempDir(), "clock.json")}
				m.start(period)
				defer func() { m.stop() }()
				time.Sleep(Grace + time.Second)
				ended := &room.State{Phase: room.Ended, EndedAt: time.Now().Add(-10 * day)}
				c.story(m)
				if got := m.Problem(); !strings.Contains(got, c.problem) || c.problem == "" && got != "" {
					t.Errorf("the problem is %q, want %q", got, c.problem)
				}
				var waited time.Duration
				for ; waited < Grace+time.Hour && !m.Horizon().RecordingExpired(ended); waited += time.Minute {
					time.Sleep(time.Minute)
				}
				if deleted := waited < Grace+time.Hour; deleted != (c.left != never) || deleted && (waited < c.left || waited > c.left+2*sampleEvery) {
					t.Errorf("deleted: %v after %v; want it after %v (0 means never)", deleted, waited, c.left)
				}
			})
		})
	}
}
