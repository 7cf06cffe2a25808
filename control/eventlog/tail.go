package eventlog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"rotunda"
)

// Bounds of what a Tail keeps.
const (
	TailMax      = 1000    // entries
	TailBytesMax = 1 << 20 // bytes of their data, but for one that is larger by itself
)

// Tail is a node's copy of the most recent entries of a stream that it follows. It is used to repair the log and to
// check whether a record was already appended. An empty Tail starts at At. A copy of a Tail value is unaffected by
// later entries.
type Tail struct {
	Stream rotunda.RoomID
	At     Position // after the last entry that was taken

	from    Position // before the first of entries
	entries []Entry  // never changed, only appended to and cut
	bytes   int
}

// Take takes the next entry. The error wraps ErrBroken where it does not follow, and then nothing has changed.
func (t *Tail) Take(e Entry) error {
	next, err := t.At.Next(t.Stream, e)
	if err != nil {
		return err
	}
	if len(t.entries) == 0 {
		t.from = t.At
	}
	t.At, t.entries, t.bytes = next, append(t.entries, e), t.bytes+len(e.Data)
	for len(t.entries) > TailMax || t.bytes > TailBytesMax && len(t.entries) > 1 {
		t.bytes -= len(t.entries[0].Data)
		t.from = Position{Seq: t.entries[0].Seq, Hash: t.entries[1].Prev}
		t.entries = t.entries[1:]
	}
	return nil
}

// Has reports whether an entry that is kept has that id.
func (t Tail) Has(id string) bool {
	return slices.ContainsFunc(t.entries, func(e Entry) bool { return e.ID == id })
}

// Copy returns the tail in the form that Log.Repair takes.
func (t Tail) Copy() Copy {
	if len(t.entries) == 0 {
		return Copy{From: t.At}
	}
	return Copy{From: t.from, Entries: t.entries}
}

// Upkeep is the information about a stream that a repair needs and the log cannot derive itself.
type Upkeep struct {
	Keep     func(Entry) bool         // selects the entries that survive compaction; see Log.Prune
	Summary  []byte                   // of the state at the Tail's end
	Snapshot func() (Snapshot, error) // of that state or a later one; nil: none is to be made
}

// Repair compares the stream in the log with the tail. It repairs damaged data, restores entries lost from the end, and
// replaces a damaged snapshot. It returns descriptions of what it repaired. Each step is conditional: if another node
// changes the stream first, the step does nothing.
//
// The error wraps ErrBroken if the log has a different history, which an operator must resolve, or if the tail does not
// contain the damaged entries.
func (t Tail) Repair(ctx context.Context, log Log, u Upkeep) (names []string, err error) {
	if t.At.Seq == 0 {
		return nil, nil // nothing of the chain is known: others look after it
	}
	r, err := log.Repair(ctx, t.Stream, t.Copy(), u.Keep)
	if err != nil {
		return nil, err
	}
	names = r.Names()
	n, err := t.putBack(ctx, log, u.Summary)
	if n > 0 {
		names = append(names, fmt.Sprintf("the last %d entries", n))
	}
	if err != nil || u.Snapshot == nil {
		return names, err
	}
	fresh, err := t.freshSnapshot(ctx, log, u.Snapshot)
	if fresh {
		names = append(names, "a snapshot")
	}
	return names, err
}

// putBack appends what the log has lost of its end, and returns how many entries that were. It is an ordinary append after the
// place where the log ends.
func (t Tail) putBack(ctx context.Context, log Log, summary []byte) (n int, err error) {
	head, err := log.Head(ctx, t.Stream)
	if err != nil || head.Seq >= t.At.Seq {
		return 0, err
	}
	first := slices.IndexFunc(t.entries, func(e Entry) bool { return e.Seq == head.Seq+1 && e.Prev == head.Hash })
	if first < 0 {
		return 0, fmt.Errorf("room %s: the log ends at %v, which is not in this node's copy: %w", t.Stream, head, ErrBroken)
	}
	missing := t.entries[first:]
	if entries, _, err := log.Read(ctx, t.Stream, head, 1); err != nil || len(entries) > 0 {
		return 0, errors.Join(fmt.Errorf("room %s: the log is inconsistent before its end at %v", t.Stream, head), err)
	}
	b := Batch{After: head, Summary: summary}
	for len(missing) > 0 {
		b.Records = nil
		for bytes := 0; len(b.Records) < min(len(missing), BatchMax); {
			e := missing[len(b.Records)]
			if bytes += len(e.Data); bytes > BytesMax {
				break
			}
			b.Records = append(b.Records, e.Record)
		}
		if b.After, err = log.Append(ctx, t.Stream, b); err != nil {
			return n, err
		}
		n, missing = n+len(b.Records), missing[len(b.Records):]
	}
	return n, nil
}

// freshSnapshot makes a snapshot in the place of one that is damaged, if anything has happened since the latest sound one.
func (t Tail) freshSnapshot(ctx context.Context, log Log, make func() (Snapshot, error)) (bool, error) {
	kept, err := log.Snapshots(ctx, t.Stream)
	if err != nil {
		return false, err
	}
	damaged := false
	for _, s := range kept {
		if !s.Valid(t.Stream) {
			damaged = true
		} else if s.At.Seq >= t.At.Seq {
			return false, nil
		}
	}
	if !damaged {
		return false, nil
	}
	s, err := make()
	if err != nil {
		return false, err
	}
	return true, log.PutSnapshot(ctx, t.Stream, s)
}
