package attendance

import (
	"context"
	"errors"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/eventlog"
	"rotunda/control/expiry"
	"rotunda/control/room"
)

// mesh is nodes that share a log and the table of one room. It runs in virtual time.
type mesh struct {
	t     *testing.T
	log   eventlog.Memory
	table eventlog.MemoryTable
	room  rotunda.RoomID

	mu        sync.Mutex
	forgotten map[rotunda.UserID]time.Time
}

type node struct {
	*Service
	eventlog.Table
	cut   atomic.Bool // the table is unreachable
	users atomic.Pointer[map[rotunda.UserID]string]
	stop  func()
}

func (n *node) Update(ctx context.Context, u eventlog.Update) error {
	if n.cut.Load() {
		return eventlog.ErrUnavailable
	}
	return n.Table.Update(ctx, u)
}

func (n *node) serve(users ...rotunda.UserID) {
	named := map[rotunda.UserID]string{}
	for _, u := range users {
		named[u] = strings.ToUpper(string(u))
	}
	n.users.Store(&named)
}

// kill stops the node without letting it save.
func (n *node) kill() {
	n.cut.Store(true)
	n.stop()
}

// start starts nodes, and creates a room with attendance whose home is the first one.
func start(t *testing.T, ids ...rotunda.NodeID) (*mesh, []*node) {
	m := &mesh{t: t, forgotten: map[rotunda.UserID]time.Time{}}
	var nodes []*node
	for _, id := range ids {
		n := &node{Table: &m.table}
		n.serve()
		rooms := control.New(control.Config{Log: &m.log, Node: id, PruneRows: func(ctx context.Context, s *room.State) error { return n.Prune(ctx, s) }})
		n.Service = New(Config{
			Horizon: func() expiry.Horizon { return expiry.Horizon{Time: time.Now()} },
			Node:    id, Rooms: rooms, Table: func(rotunda.RoomID) eventlog.Table { return n },
			Connected: func() map[rotunda.RoomID]map[rotunda.UserID]string {
				m.mu.Lock()
				defer m.mu.Unlock()
				return map[rotunda.RoomID]map[rotunda.UserID]string{m.room: maps.Clone(*n.users.Load())}
			},
			Forgotten: func(u rotunda.UserID) (at, latest time.Time) {
				m.mu.Lock()
				defer m.mu.Unlock()
				return m.forgotten[u], m.forgotten[""]
			},
		})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = rooms.Run(ctx) })
		running.Go(func() { _ = n.Run(ctx) })
		n.stop = func() { cancel(); running.Wait() }
		t.Cleanup(n.stop)
		nodes = append(nodes, n)
	}
	time.Sleep(time.Second / 2) // tests act between two samples
	id, _, err := nodes[0].cfg.Rooms.Create(t.Context(), room.Actor{User: "ada"}, room.Create{Title: "Lesson", Attendance: true})
	if err != nil {
		t.Fatal(err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.room = id
	return m, nodes
}

func (m *mesh) do(n *node, cmd room.Command) {
	m.t.Helper()
	if _, err := n.cfg.Rooms.Do(m.t.Context(), m.room, room.Manager(), cmd); err != nil {
		m.t.Fatal(err)
	}
}

func (m *mesh) state(n *node) *room.State {
	m.t.Helper()
	s, err := n.cfg.Rooms.Sync(m.t.Context(), m.room)
	if err != nil {
		m.t.Fatal(err)
	}
	return s
}

// want checks the report. It allows for the sampling interval and for loss seconds that are missing.
func (m *mesh) want(n *node, loss int64, seconds map[rotunda.UserID]int64) {
	m.t.Helper()
	r, err := n.Report(m.t.Context(), m.state(n))
	if err != nil || len(r.Attendees) != len(seconds) {
		m.t.Fatalf("Report = %+v, %v; want the seconds %v", r, err, seconds)
	}
	for _, a := range r.Attendees {
		if want := seconds[a.User]; a.Seconds > want || a.Seconds < want-1-loss || a.Name != strings.ToUpper(string(a.User)) {
			m.t.Errorf("attendee %+v, want %d seconds, less at most %d", a, want, 1+loss)
		}
	}
}

func (m *mesh) stored() string {
	rows, _ := m.table.Scan(m.t.Context(), "", "", eventlog.ScanMax)
	var all strings.Builder
	for _, r := range rows {
		all.Write(r.Value)
	}
	return all.String()
}

func TestTabsReconnectsAndMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n := start(t, "n1", "n2")
		n[0].serve("tabs", "moves", "returns", "g_guest", "")
		n[1].serve("tabs")
		time.Sleep(time.Minute)
		n[0].serve("tabs")
		n[1].serve("tabs", "moves")
		time.Sleep(20 * time.Minute)
		n[0].serve("returns")
		if _, err := n[0].Report(t.Context(), m.state(n[0])); !errors.Is(err, ErrNotOver) {
			t.Errorf("Report of a live room: %v, want ErrNotOver", err)
		}
		time.Sleep(time.Minute)
		m.do(n[1], room.End{})
		n[0].serve()
		n[1].serve()
		time.Sleep(readyMin + sampleEvery)
		if s := m.state(n[1]); !s.Attendance.Ready || s.Seq != 3 {
			t.Errorf("ready = %v after %d events, want true after created, ended and attendance_ready", s.Attendance.Ready, s.Seq)
		}
		m.want(n[1], 0, map[rotunda.UserID]int64{"tabs": 22 * 60, "moves": 22 * 60, "returns": 2 * 60})
	})
}

func TestHomeDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n := start(t, "n1", "n2")
		n[0].serve("gone", "back")
		time.Sleep(time.Minute)
		n[0].kill()
		n[1].serve("back")
		time.Sleep(time.Minute)
		m.do(n[1], room.End{})
		n[1].serve()
		time.Sleep(2*readyMax + sampleEvery)
		if !m.state(n[1]).Attendance.Ready {
			t.Error("no other node announced the report")
		}
		m.want(n[1], 9, map[rotunda.UserID]int64{"gone": 60, "back": 120})
	})
}

func TestStoreOutageRestoreAndShutdownLoseNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n := start(t, "n1", "n2")
		n[1].cut.Store(true)
		n[1].serve("early")
		time.Sleep(time.Minute)
		n[1].serve()
		time.Sleep(2 * idleMax)
		n[1].cut.Store(false)
		n[1].serve("late")
		time.Sleep(time.Minute)
		rows, _ := m.table.Scan(t.Context(), "", "", eventlog.ScanMax)
		for _, r := range rows { // as after a restore from an older backup
			_ = m.table.Update(t.Context(), eventlog.Update{Delete: []string{r.Key}})
		}
		time.Sleep(17 * time.Second)
		n[1].stop()
		m.do(n[0], room.End{})
		m.want(n[0], 0, map[rotunda.UserID]int64{"early": 60, "late": 77})
	})
}

func TestDeletion(t *testing.T) {
	ended := func(t *testing.T) (*mesh, *node) {
		m, n := start(t, "n1")
		n[0].serve("bob", "cyd")
		time.Sleep(time.Minute)
		m.do(n[0], room.End{})
		n[0].serve()
		time.Sleep(readyMax)
		m.want(n[0], 0, map[rotunda.UserID]int64{"bob": 60, "cyd": 60})
		return m, n[0]
	}
	t.Run("profile", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m, n := ended(t)
			m.mu.Lock()
			m.forgotten["bob"], m.forgotten[""] = time.Now(), time.Now()
			m.mu.Unlock()
			m.want(n, 0, map[rotunda.UserID]int64{"cyd": 60})
			time.Sleep(6*time.Hour + 5*time.Minute)
			if rows := m.stored(); strings.Contains(rows, "bob") || !strings.Contains(rows, "cyd") {
				t.Errorf("rows after a retention pass: %s", rows)
			}
		})
	})
	t.Run("room", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m, n := ended(t)
			if err := n.cfg.Rooms.Erase(t.Context(), m.room, room.Manager()); err != nil || m.stored() != "" {
				t.Errorf("Erase: %v; rows: %s", err, m.stored())
			}
		})
	})
	t.Run("expiry", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m, n := ended(t)
			old := m.state(n).Clone()
			old.CreatedAt, old.StartedAt, old.EndedAt = old.CreatedAt.Add(-Retention), old.StartedAt.Add(-Retention), old.EndedAt.Add(-Retention)
			if _, err := n.Report(t.Context(), old); !errors.Is(err, ErrNotKept) {
				t.Errorf("Report: %v, want ErrNotKept", err)
			}
			if err := n.Prune(t.Context(), old); err != nil || m.stored() != "" {
				t.Errorf("Prune: %v; rows: %s", err, m.stored())
			}
		})
	})
}
