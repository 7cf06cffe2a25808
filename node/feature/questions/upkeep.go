package questions

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/node/feature/questions/board"
)

const (
	// countEvery is how often a replica compares an open poll's votes with the totals in the log.
	countEvery = 100 * time.Millisecond
	// countFallback is how long the totals may lag before a node other than the room's home updates them. Each node adds up to
	// countJitter, so that few try at once.
	countFallback, countJitter = 700 * time.Millisecond, 300 * time.Millisecond
	// sealedTimeout is the time after which other nodes record the result of a sealed poll, if the closing node has not.
	sealedTimeout = 3 * time.Second
	// tendEvery is how often a replica looks for questions to remove, and for a poll to count.
	tendEvery = 500 * time.Millisecond
)

// count keeps the totals of open polls in the log up to date, until ctx ends. Failed commands are tried again.
func (r *replica) count(ctx context.Context) {
	var previous room.Poll
	var lagging, sealed time.Time // since when the board has had more votes than the log, and the seal; zero: it has not
	fallback := countFallback + rand.N(countJitter)
	for pause := countEvery; wait.Sleep(ctx, pause); {
		s, err := r.sv.host.Control.Get(ctx, r.store.Room)
		if pause = tendEvery; err != nil || !s.Polls.Current().Open() {
			continue
		}
		p, now := s.Polls.Current(), time.Now()
		if p.ID != previous.ID || p.Votes != previous.Votes {
			lagging, sealed = time.Time{}, time.Time{}
		}
		pause, previous = countEvery, p
		var counts []int
		r.with(func(b *board.Board) {
			if counts = b.Counts(p); sealed.IsZero() && b.Sealed(p.ID) {
				sealed = now
			}
		})
		if lagging.IsZero() && sum(counts) > p.Votes {
			lagging = now
		}
		home := s.Home == r.store.node
		switch {
		case s.Phase == room.Ended, !sealed.IsZero() && now.Sub(sealed) >= sealedTimeout:
			_, pause = r.sv.closePoll(ctx, s), tendEvery
		case lagging.IsZero(), r.sv.host.Mesh.Now().Sub(s.Polls.CountedAt) < room.PollCountInterval:
		case home, now.Sub(lagging) >= fallback:
			_ = r.sv.do(ctx, s.ID, room.CountPoll{ID: p.ID, Counts: counts})
		}
	}
}

func sum(counts []int) (n int) {
	for _, c := range counts {
		n += c
	}
	return n
}

// tend reports the number of questions and removes those of banned and deleted users, until the replica is idle or ctx ends.
func (r *replica) tend(ctx context.Context) {
	var swept sweepInputs
	for wait.Sleep(ctx, tendEvery) {
		s, err := r.sv.host.Control.Get(ctx, r.store.Room)
		unanswered := 0
		if err == nil && r.sv.reportsCount(s) {
			r.with(func(b *board.Board) { unanswered = b.Count(board.Approved) })
		}
		r.sv.host.Rooms.SetQuestionCount(r.store.Room, unanswered)
		if (err != nil || !r.sv.tends(s)) && r.sv.closeIfIdle(r) {
			return
		}
		if err != nil || !s.Erased.At.IsZero() {
			continue
		}
		inputs := sweepInputs{seq: s.Seq, refusals: r.sv.host.People.RefusalsVersion(), hostBans: len(r.sv.host.Control.Directory.BarredBy(s.Owner()))}
		var work sweep
		r.with(func(b *board.Board) {
			if inputs.changes = b.Changes(); inputs != swept {
				work = r.sv.planSweep(s, b)
			}
		})
		if r.sv.sweep(ctx, s, work) == nil { // otherwise it is tried again
			swept = inputs
		}
	}
}

// sweepInputs changes whenever planSweep may have a new result.
type sweepInputs struct {
	seq      uint64
	refusals [2]uint64
	hostBans int
	changes  int
}

// sweep lists the questions to remove from the table, and those to remove from the room's log.
type sweep struct {
	rows   []*edit
	logged []room.QuestionID
	purge  []room.QuestionID // removed, but still in earlier entries of the log
}

func (sv *service) planSweep(s *room.State, b *board.Board) (work sweep) {
	for q := range b.All() {
		if sv.withdrawn(s, q) {
			work.rows = append(work.rows, statusEdit(q.ID, board.Removed, time.Time{}))
		}
	}
	for _, id := range s.Questions.IDs() {
		if q := b.Get(id); q.Status == board.Removed || q.Exists() && sv.withdrawn(s, q) {
			work.logged = append(work.logged, id)
		}
	}
	if s.Phase == room.Live { // the log of an ended room is compacted anyway
		work.purge = b.Unpurged()
	}
	return work
}

func (sv *service) sweep(ctx context.Context, s *room.State, work sweep) error {
	for _, id := range work.logged {
		if err := sv.do(ctx, s.ID, room.RemoveQuestion{ID: id}); err != nil {
			return err
		}
	}
	if err := sv.editAll(ctx, s, work.rows); err != nil || len(work.purge) == 0 {
		return err
	}
	return sv.purge(ctx, s, work.purge)
}

// errPurged means that another node is purging the same questions.
var errPurged = errors.New("already purged")

// purge deletes the text of removed questions from earlier entries of the room's log. The node that clears Question.Logged does the work.
func (sv *service) purge(ctx context.Context, s *room.State, ids []room.QuestionID) error {
	claimed := false
	mark := func(logged bool) error {
		var edits []*edit
		for _, id := range ids {
			edits = append(edits, &edit{id: id, change: func(q board.Question, _ []board.Question) (board.Question, error) {
				claimed, q.Logged = claimed || q.Logged, logged && q.ID != ""
				return q, nil
			}})
		}
		return sv.editAll(ctx, s, edits)
	}
	err := sv.host.Control.Purge(ctx, s.ID, func() error {
		if err := mark(false); err != nil || !claimed {
			return cmp.Or(err, errPurged)
		}
		return sv.do(ctx, s.ID, room.RemoveQuestion{ID: ids[0], Always: true})
	})
	if err != nil && claimed {
		err = errors.Join(err, mark(true))
	}
	return err
}

func (sv *service) editAll(ctx context.Context, s *room.State, edits []*edit) error {
	for edits := range slices.Chunk(edits, eventlog.RowsMax) {
		if _, err := sv.store(s.ID).editQuestions(ctx, edits); err != nil {
			return err
		}
	}
	return nil
}

// statusEdit returns the edit that sets a question's status.
func statusEdit(id room.QuestionID, to board.Status, now time.Time) *edit {
	return &edit{id: id, change: func(q board.Question, _ []board.Question) (board.Question, error) {
		return q.WithStatus(to, now), nil
	}}
}

// prune implements feature.Feature.Prune. It records the final counts of an ended room and deletes the single votes. It
// deletes everything of an erased room.
func (sv *service) prune(ctx context.Context, s *room.State) error {
	st := sv.store(s.ID)
	if !s.Erased.At.IsZero() {
		return st.DeleteAll(ctx, prefix)
	}
	if s.Polls.Current().Open() {
		if err := sv.closePoll(ctx, s); err != nil {
			return err
		}
	}
	b, err := st.read(ctx, prefix, sv.damaged)
	if err != nil || !b.HasVotes() && b.Changes() == 0 {
		return err
	}
	swept := sv.sweep(ctx, s, sv.planSweep(s, b))
	if !b.HasVotes() {
		return swept
	}
	var edits []*edit
	for counted := range b.All() {
		edits = append(edits, &edit{id: counted.ID, change: func(q board.Question, _ []board.Question) (board.Question, error) {
			if q.Exists() {
				q.Votes = max(q.Votes, counted.Votes)
			}
			return q, nil
		}})
	}
	if err := errors.Join(swept, sv.editAll(ctx, s, edits)); err != nil {
		return err
	}
	return st.DeleteAll(ctx, votesPrefix) // oldest first, so an interruption cannot raise a count
}
