package logstate

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/internal/jobstatus"
)

// counter returns the configuration of a stream in which each entry holds the next value of a counter.
func counter(t *testing.T, log eventlog.Log) Config[int] {
	return Config[int]{
		Log: log, Stream: "_counter", New: func() *int { return new(int) },
		Apply: func(n *int, e eventlog.Entry) { *n, _ = strconv.Atoi(string(e.Data)) },
		Compaction: &Compaction[int]{
			Every: 4, Encode: EncodeJSON[*int], Report: func(err error) { t.Error(err) },
			Decode: func(data []byte) (*int, error) {
				n := new(int)
				return n, DecodeJSON(data, n)
			},
		},
	}
}

func increment(r Replica[int]) ([]eventlog.Record, error) {
	return []eventlog.Record{{ID: rand.Text(), Data: []byte(strconv.Itoa(*r.State + 1))}}, nil
}

func value(s *Store[int]) (n int) {
	s.View(func(state *int) { n = *state })
	return n
}

// Neither writer follows the stream, so every write conflicts and is decided again.
func TestWritesAreDecidedOnTheLatestState(t *testing.T) {
	for _, finalize := range []bool{false, true} {
		log := new(eventlog.Memory)
		cfg := counter(t, log)
		cfg.Compaction.Finalize = finalize
		writers := []*Store[int]{New(cfg), New(cfg)}
		for i := range 21 {
			if err := writers[i%2].Write(t.Context(), increment); err != nil {
				t.Fatal(err)
			}
		}
		if _, _, err := log.Read(t.Context(), cfg.Stream, eventlog.Position{}, 1); !errors.Is(err, eventlog.ErrPruned) {
			t.Errorf("finalize %t: Read from the start = %v, want ErrPruned", finalize, err)
		}
		late := New(cfg)
		if err := late.CatchUp(t.Context()); err != nil || value(late) != 21 {
			t.Errorf("finalize %t: a new replica has %d, %v, want 21", finalize, value(late), err)
		}
	}
}

// failingLog fails every append.
type failingLog struct {
	eventlog.Log
	err error
}

func (l failingLog) Append(context.Context, rotunda.RoomID, eventlog.Batch) (eventlog.Position, error) {
	return eventlog.Position{}, l.err
}

func TestWriteErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for cause, want := range map[error]error{
			eventlog.ErrUnavailable: ErrUnavailable,
			eventlog.ErrConflict:    ErrUnavailable,
			eventlog.ErrTooLarge:    eventlog.ErrTooLarge,
			eventlog.ErrUnknown:     ErrUnknownOutcome,
		} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			s := New(counter(t, failingLog{new(eventlog.Memory), cause}))
			if err := s.Write(ctx, increment); !errors.Is(err, want) || value(s) != 0 {
				t.Errorf("after %q: Write = %v with the value %d, want %q and 0", cause, err, value(s), want)
			}
			cancel()
		}
	})
}

func TestRefreshStartsOverInAReplacedLog(t *testing.T) {
	log := &struct{ eventlog.Log }{new(eventlog.Memory)}
	discarded := 0
	s := NewOnDemand(counter(t, log), func(r Replica[int]) { discarded += *r.State })
	if err := errors.Join(s.Refresh(t.Context()), s.Write(t.Context(), increment)); err != nil {
		t.Fatal(err)
	}
	log.Log = new(eventlog.Memory) // the same ID, so the log has lost an entry
	if err := s.Refresh(t.Context()); !errors.Is(err, eventlog.ErrBroken) || value(s.Store) != 1 {
		t.Errorf("in a damaged log: Refresh = %v with the value %d, want ErrBroken and 1", err, value(s.Store))
	}
	log.Log = &eventlog.Memory{ID: "restored"}
	if err := s.Refresh(t.Context()); err != nil || value(s.Store) != 0 || discarded != 1 {
		t.Errorf("in another log: Refresh = %v with the value %d and %d discarded, want nil, 0 and 1", err, value(s.Store), discarded)
	}
}

// blob returns the configuration of a stream whose state is the concatenation of its entries. It does not compress.
func blob(log eventlog.Log, paged bool, jobs *jobstatus.Board, failures *int) Config[[]byte] {
	return Config[[]byte]{
		Log: log, Stream: "_blob", New: func() *[]byte { return new([]byte) },
		Apply: func(b *[]byte, e eventlog.Entry) { *b = append(*b, e.Data...) },
		Compaction: &Compaction[[]byte]{
			Every: 16, Paged: paged, Jobs: jobs, Report: func(error) { *failures++ },
			Encode: func(b *[]byte) ([]byte, error) { return slices.Clone(*b), nil },
			Decode: func(data []byte) (*[]byte, error) { return new(slices.Clone(data)), nil },
		},
	}
}

func grow(t *testing.T, s *Store[[]byte], entries int) {
	t.Helper()
	for range entries {
		data := make([]byte, eventlog.DataMax)
		rand.Read(data)
		if err := s.Write(t.Context(), func(Replica[[]byte]) ([]eventlog.Record, error) {
			return []eventlog.Record{{ID: rand.Text(), Data: data}}, nil
		}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
	}
}

// A state of several megabytes is compacted, only the pages of the stored snapshots remain, and a damaged page makes a node
// use the older snapshot.
func TestPagedSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, failures := new(eventlog.Memory), 0
		writer, table := New(blob(log, true, nil, &failures)), log.Table("_blob")
		read := func() {
			t.Helper()
			reader := New(blob(log, true, nil, &failures))
			if err := reader.CatchUp(t.Context()); err != nil || !bytes.Equal(*reader.replica.State, *writer.replica.State) {
				t.Fatalf("a new node has %d of %d bytes: %v", len(*reader.replica.State), len(*writer.replica.State), err)
			}
		}
		pages := func(want int) []eventlog.Row {
			t.Helper()
			rows, err := table.Scan(t.Context(), "", "", eventlog.ScanMax)
			if err != nil || len(rows) != want {
				t.Fatalf("%d pages, want %d: %v", len(rows), want, err)
			}
			return rows
		}
		grow(t, writer, 64)
		if read(); failures != 0 {
			t.Fatalf("%d failures", failures)
		}
		last := pages(6 + 8)[13] // of the snapshots with 3 and 4 MiB
		if err := table.Update(t.Context(), eventlog.Update{Put: []eventlog.Row{{Key: last.Key, Value: []byte("damaged")}}}); err != nil {
			t.Fatal(err)
		}
		if read(); failures != 1 {
			t.Errorf("a damaged page was reported %d times, want once", failures)
		}
		grow(t, writer, 1)
		if err := writer.Finalize(t.Context()); err != nil {
			t.Fatal(err)
		}
		pages(9)
		read()
	})
}

// A compaction that cannot succeed is not repeated for every write, and operators learn of it.
func TestFailingCompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		jobs, failures := jobstatus.New(func() bool { return true }), 0
		grow(t, New(blob(new(eventlog.Memory), false, jobs, &failures)), 47)
		if failures != 4 { // at the entries 32, 36, 40 and 44
			t.Errorf("%d attempts failed, want 4", failures)
		}
		if f := jobs.Failing(); len(f) != 1 || f[0].Subject != "_blob" || !errors.Is(f[0].Err, eventlog.ErrTooLarge) {
			t.Errorf("failing jobs: %v", f)
		}
	})
}
