package attendance

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/control/roomtable"
	"rotunda/node/feature/attendance/ledger"
)

// Parts of a row's key. A ledger's head sorts before its pages.
const (
	keyPrefix = "attendance/"
	headName  = "head"
)

// book is this node's ledger of one room and the state of its stored copy.
type book struct {
	room   rotunda.RoomID
	prefix string        // of its keys
	ledger ledger.Ledger // guarded by Service.mu
	active time.Time     // when a user was last connected; guarded by Service.mu

	// The fields below are owned by the goroutine that saves.
	stored  ledger.Head // the head that was last written
	triedAt time.Time
	failing bool
}

// observe adds a sample to the ledgers. Rooms that are not in connected have no users on this node.
func (s *Service) observe(connected map[rotunda.RoomID]map[rotunda.UserID]string) {
	now := s.cfg.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, users := range connected {
		maps.DeleteFunc(users, func(u rotunda.UserID, _ string) bool {
			return u == "" || strings.HasPrefix(string(u), token.GuestPrefix)
		})
		if len(users) > 0 && s.books[id] == nil {
			s.books[id] = &book{room: id, prefix: keyPrefix + rand.Text()[:12] + "/"}
		}
	}
	for id, b := range s.books {
		if len(connected[id]) > 0 || b.ledger.Head().Connected > 0 {
			b.ledger.Observe(now.Unix(), connected[id])
			b.active = now
		}
	}
}

func (s *Service) openBooks() []*book {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.books))
}

// saveDue saves the ledgers that are due. A ledger that cannot be saved stays in memory until the log is available again.
func (s *Service) saveDue(ctx context.Context) {
	for _, b := range s.openBooks() {
		if !s.due(b) {
			continue
		}
		b.triedAt = s.cfg.Now()
		state, err := s.cfg.Rooms.Get(ctx, b.room)
		if err == nil && !state.KeepsAttendance() { // the room was erased
			s.mu.Lock()
			delete(s.books, b.room)
			s.mu.Unlock()
			continue
		}
		if err == nil {
			err = s.save(ctx, b)
		}
		if err != nil && !b.failing && ctx.Err() == nil {
			s.cfg.Logger.Warn("failed to save attendance; will retry", "room", b.room, "error", err)
		}
		b.failing = err != nil
	}
}

// due reports whether b should be saved now. A ledger is saved at once when its last user leaves, which includes the end
// of the room. due also drops b from memory once it is idle.
func (s *Service) due(b *book) bool {
	now := s.cfg.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	head, idle := b.ledger.Head(), now.Sub(b.active)
	saved := head == b.stored && len(b.ledger.Dirty()) == 0
	if saved && idle > idleMax || idle > Retention {
		delete(s.books, b.room)
		return false
	}
	return !saved && (now.Sub(b.triedAt) >= saveEvery || head.Connected == 0 && !b.failing)
}

// save writes the dirty pages of b, and then its head.
func (s *Service) save(ctx context.Context, b *book) error {
	lost, err := s.lost(ctx, b)
	if err != nil {
		return err
	}
	rows, head, err := s.takeChanges(b, lost)
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(rows, roomtable.BatchRows) {
		if err := s.table(b.room).Update(ctx, eventlog.Update{Put: batch}); err != nil {
			s.mu.Lock()
			defer s.mu.Unlock()
			b.ledger.Lost()
			return err
		}
	}
	b.stored = head
	return nil
}

// lost reports whether the table lacks the last head that was written, as it does after a restore from a backup.
func (s *Service) lost(ctx context.Context, b *book) (bool, error) {
	row, err := s.table(b.room).Get(ctx, b.prefix+headName)
	if err != nil {
		return false, err
	}
	var head ledger.Head
	return row.Version == 0 || s.table(b.room).Decode(row, &head) != nil || head != b.stored, nil
}

// takeChanges returns the rows to write for b, with the head last, and marks their pages as saved.
func (s *Service) takeChanges(b *book, all bool) (rows []eventlog.Row, head ledger.Head, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if all {
		b.ledger.Lost()
	}
	head, pages := b.ledger.Head(), b.ledger.Dirty()
	for _, n := range pages {
		row, err := s.table(b.room).Encode(fmt.Sprintf("%spage%03d", b.prefix, n), b.ledger.Page(n))
		if err != nil {
			return nil, head, err
		}
		rows = append(rows, row)
	}
	row, err := s.table(b.room).Encode(b.prefix+headName, head)
	if err != nil {
		return nil, head, err
	}
	b.ledger.Saved(pages)
	return append(rows, row), head, nil
}
