package questions

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"rotunda"
	"rotunda/control"
	"rotunda/control/budget"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/control/roomtable"
	"rotunda/node/feature/questions/board"
)

// The keys of the rows. docs/adr/0037-votes-are-batched-rows.md describes their values.
const (
	prefix         = "questions/"
	questionPrefix = prefix + "question/" // + ID: a board.Question
	votesPrefix    = prefix + "votes/"    // + POLL/STAMP-NODE: a board.Batch; POLL is 0 for the votes for questions
	secretKey      = prefix + "secret"    // a random string; see questionID
	sealPrefix     = prefix + "sealed/"   // + POLL: while this row exists, no batch of the poll can be written
)

const (
	// batchVotesMax is the most votes in one row, which then has at most 100 kB.
	batchVotesMax = 1500
	// pageRows is the number of rows in one read.
	pageRows = 250
)

func questionKey(id room.QuestionID) string { return questionPrefix + string(id) }
func pollPrefix(id room.PollID) string      { return votesPrefix + strconv.Itoa(int(id)) + "/" }
func sealKey(id room.PollID) string         { return sealPrefix + strconv.Itoa(int(id)) }

// store reads and writes one room's rows.
type store struct {
	roomtable.Table
	node rotunda.NodeID
}

func (sv *service) store(id rotunda.RoomID) store {
	return store{roomtable.Table{Room: id, Rooms: sv.host.Control, Rows: sv.host.Log.Table(id), PageRows: pageRows}, sv.host.Config.ID}
}

// apply adds a row to a board.
func (st store) apply(b *board.Board, row eventlog.Row) (err error) {
	switch {
	case row.Version == 0: // it has been deleted
	case strings.HasPrefix(row.Key, questionPrefix):
		var q board.Question
		if err = st.Decode(row, &q); err == nil {
			b.Put(q, row.Version)
		}
	case strings.HasPrefix(row.Key, votesPrefix):
		var batch board.Batch
		if err = st.Decode(row, &batch); err == nil {
			b.AddVotes(batch)
		}
	case strings.HasPrefix(row.Key, sealPrefix):
		var id room.PollID
		if err = st.Decode(row, &id); err == nil {
			b.Seal(id)
		}
	}
	return err
}

// read returns a board with the rows whose keys have a prefix. It includes every row that was written before the call.
// A row that cannot be decoded is skipped and reported to damaged, so that it does not block the others.
func (st store) read(ctx context.Context, prefix string, damaged func(error)) (*board.Board, error) {
	b := board.New()
	return b, st.Scan(ctx, prefix, func(row eventlog.Row) error {
		if err := st.apply(b, row); err != nil {
			damaged(err)
		}
		return nil
	})
}

// update is like Table.Update, but tells the caller if the change may have been stored despite the error.
func (st store) update(ctx context.Context, u eventlog.Update) error {
	err := st.Update(ctx, u)
	if err == nil {
		budget.Stored(ctx, budget.RowBytes(u))
	}
	if errors.Is(err, eventlog.ErrUnknown) {
		return fmt.Errorf("%w: %v", control.ErrUnknownOutcome, err)
	}
	return err
}

// putVotes stores a batch. It returns room.ErrPollClosed if its poll is sealed.
func (st store) putVotes(ctx context.Context, batch board.Batch) error {
	row, err := st.Encode(fmt.Sprintf("%s%016x-%s", pollPrefix(batch.Poll), batch.Stamp, st.node), batch)
	if err != nil {
		return err
	}
	err = st.update(ctx, eventlog.Update{If: []eventlog.Row{{Key: sealKey(batch.Poll)}}, Put: []eventlog.Row{row}})
	if errors.Is(err, eventlog.ErrConflict) {
		return room.ErrPollClosed
	}
	return err
}

// seal makes every later putVotes of a poll fail.
func (st store) seal(ctx context.Context, id room.PollID) error {
	row, err := st.Encode(sealKey(id), id)
	if err != nil {
		return err
	}
	return st.update(ctx, eventlog.Update{Put: []eventlog.Row{row}})
}

// An edit changes one question.
type edit struct {
	id room.QuestionID
	// change receives the stored question, or the zero value, and the new questions that precede it in the same update. It
	// may be called several times.
	change func(stored board.Question, unsaved []board.Question) (board.Question, error)

	result board.Question // set by editQuestions
	err    error
}

// editQuestions applies up to eventlog.RowsMax edits in one update, and returns their rows as they are afterwards.
func (st store) editQuestions(ctx context.Context, edits []*edit) ([]eventlog.Row, error) {
	keys := make([]string, len(edits))
	for i, e := range edits {
		keys[i] = questionKey(e.id)
	}
	for {
		rows, err := st.GetAll(ctx, keys...)
		if err != nil {
			return nil, err
		}
		u, err := st.plan(edits, rows)
		if err != nil || len(u.Put) == 0 {
			return rows, err
		}
		if err = st.update(ctx, u); errors.Is(err, eventlog.ErrConflict) {
			continue
		} else if err != nil {
			return nil, err
		}
		rows, _ = st.GetAll(ctx, keys...) // if this read fails, the watch delivers the rows
		return rows, nil
	}
}

// plan sets the results of the edits, given the row of each, and returns the update that stores them.
func (st store) plan(edits []*edit, rows []eventlog.Row) (u eventlog.Update, err error) {
	stored, current := map[room.QuestionID]board.Question{}, map[room.QuestionID]board.Question{}
	var unsaved []board.Question
	for i, e := range edits {
		q, seen := current[e.id]
		if !seen && rows[i].Version != 0 {
			if e.err = st.Decode(rows[i], &q); e.err != nil {
				continue
			}
			stored[e.id] = q
		}
		if e.result, e.err = e.change(q, unsaved); e.err != nil {
			continue
		}
		if current[e.id] = e.result; q.ID == "" && e.result.ID != "" {
			unsaved = append(unsaved, e.result)
		}
	}
	for i, e := range edits {
		if q, ok := current[e.id]; ok && q != stored[e.id] {
			row, err := st.Encode(rows[i].Key, q)
			if err != nil {
				return u, err
			}
			u.If, u.Put = append(u.If, eventlog.Row{Key: row.Key, Version: rows[i].Version}), append(u.Put, row)
			delete(current, e.id)
		}
	}
	return u, nil
}
