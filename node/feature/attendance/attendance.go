// Package attendance keeps track of which signed-in users listened to a room, and for how long.
//
// Each node samples its own listeners into a ledger, and saves the changes in the room's table in the control log's
// store. Nodes never write the same row, so they need no coordination. A report is computed on demand from the rows of
// all nodes. The room's log gets a single event, when the report is ready. The rows have this format:
//
//	attendance/LEDGER/head     ledger.Head, as JSON
//	attendance/LEDGER/pageNNN  []ledger.Entry, as JSON
//
// LEDGER is a random ID. Values are sealed like the room's events, so only nodes in the room's regions can read them.
//
// A Service is safe for concurrent use.
package attendance

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/eventlog"
	"rotunda/control/expiry"
	"rotunda/control/room"
	"rotunda/control/roomtable"
	"rotunda/internal/wait"
)

const (
	// Retention is how long after the end of a room its report is kept.
	Retention = 30 * 24 * time.Hour
	// sampleEvery is how often a node looks at who is connected.
	sampleEvery = time.Second
	// saveEvery is how often a node saves a ledger. If the node dies, at most this much and two samples are lost.
	saveEvery = 8 * time.Second
	// idleMax is how long a node keeps a saved ledger in memory while none of its users is connected.
	idleMax = 10 * time.Minute
	// readyMin is the time between the end of a room and the first attempt to announce its report. It lets every node
	// write its ledger at least once.
	readyMin = 3 * time.Second
	// readyMax limits the home's wait for nodes that have not saved the end of their intervals. Any node
	// announces the report after twice this time, in case the home has failed.
	readyMax = 15 * time.Second
)

var (
	// ErrNotKept means that the room keeps no attendance, or that its report has expired.
	ErrNotKept = errors.New("no attendance report")
	// ErrNotOver means that the room has not ended.
	ErrNotOver = errors.New("the room has not ended")
)

// Config configures a Service. All fields up to Forgotten are required.
type Config struct {
	Node  rotunda.NodeID
	Rooms *control.Control
	// Table returns a room's table.
	Table func(rotunda.RoomID) eventlog.Table
	// Connected returns the users who receive or send audio on this node, with their names, for each live room that
	// keeps attendance.
	Connected func() map[rotunda.RoomID]map[rotunda.UserID]string
	// Forgotten returns when the user deleted their profile, and the time of the latest deletion by any user.
	Forgotten func(rotunda.UserID) (at, latest time.Time)
	// Horizon says when an expired report is deleted.
	Horizon func() expiry.Horizon

	Now    func() time.Time // nil: time.Now
	Logger *slog.Logger     // nil disables logging
}

// Service records attendance on this node and reads the reports of all rooms.
type Service struct {
	cfg Config

	mu    sync.Mutex // guards books and their ledgers; never held during I/O
	books map[rotunda.RoomID]*book
}

// New returns a Service. It records nothing until Run is called.
func New(cfg Config) *Service {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	return &Service{cfg: cfg, books: map[rotunda.RoomID]*book{}}
}

func (s *Service) table(id rotunda.RoomID) roomtable.Table {
	return roomtable.Table{Room: id, Rooms: s.cfg.Rooms, Rows: s.cfg.Table(id)}
}

// Run samples and saves this node's listeners and announces finished reports, until ctx ends. It then tries to save the
// ledgers once more.
func (s *Service) Run(ctx context.Context) error {
	var loops sync.WaitGroup
	for _, step := range []func(){ // separate loops, so that a slow log does not delay sampling
		func() { s.observe(s.cfg.Connected()) },
		func() { s.saveDue(ctx) },
		func() { s.announceDue(ctx) },
	} {
		loops.Go(func() { _ = wait.Every(ctx, sampleEvery, step) }) // it fails only when ctx ends
	}
	loops.Wait()
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	s.observe(nil)
	for _, b := range s.openBooks() {
		if err := s.save(last, b); err != nil {
			s.cfg.Logger.Warn("failed to save attendance before stopping", "room", b.room, "error", err)
		}
	}
	return nil
}

// announceDue appends attendance_ready to the ended rooms whose report is ready. The work is derived from the room
// directory, so it survives the failure of any node.
func (s *Service) announceDue(ctx context.Context) {
	if !s.cfg.Rooms.Available() {
		return
	}
	ended := s.cfg.Rooms.Directory.List(room.Ended)
	for _, e := range ended.Entries() {
		if !e.AttendancePending || e.EndedAt == nil {
			continue
		}
		since, home := s.cfg.Now().Sub(*e.EndedAt), e.Home == s.cfg.Node
		if since < readyMin || !home && since < 2*readyMax || since < readyMax && !s.settled(ctx, e.ID) {
			continue
		}
		if _, err := s.cfg.Rooms.Do(ctx, e.ID, room.Actor{System: true}, room.MarkAttendanceReady{}); err != nil && ctx.Err() == nil {
			s.cfg.Logger.Warn("failed to announce an attendance report; will retry", "room", e.ID, "error", err)
		}
	}
}
