package webhook

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rotunda"
	"rotunda/control/delivery"
	"rotunda/control/eventlog"
	"rotunda/node/feature/webhook/queue"
)

// The stream format of the first release must remain readable, both as log entries and as a snapshot.
func TestFirstStreamFormatIsReadable(t *testing.T) {
	lines, err := os.ReadFile("testdata/chain.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	snapshot, err := os.ReadFile("testdata/snapshot.gz")
	if err != nil {
		t.Fatal(err)
	}
	day := time.Date(2026, 12, 22, 15, 0, 0, 0, time.UTC)
	want := &queue.State{
		Endpoints: map[string]queue.Endpoint{"a7h2k9m4p3v8": {
			ID: "a7h2k9m4p3v8", URL: "https://example.org/hooks", Events: []string{"started", "ended"}, Secrets: []string{"whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"}, By: "olga", At: day,
		}},
		Shards: map[queue.ShardID]queue.Shard{
			"a7h2k9m4p3v8": {
				Sender: "lhr-1", Began: 40, ReportedAt: day.Add(3 * time.Minute), Log: "7f3a", UpTo: 52, Rooms: map[rotunda.RoomID]uint64{"k3v9q7m2x4ab": 7},
				Replays: map[rotunda.RoomID]uint64{"k3v9q7m2x4ab": 3}, Failing: day.Add(30 * time.Second), Reason: "it answers 500: its own log says why", Waiting: 1,
			},
			"c0a1b2c3d4e5+eu-central+eu-west": {Sender: "fra-1", Began: 40, ReportedAt: day.Add(time.Second), Log: "7f3a", UpTo: 40},
		},
	}
	for name, fill := range map[string]func(*eventlog.Memory) eventlog.Position{
		"facts": func(log *eventlog.Memory) (at eventlog.Position) {
			for line := range bytes.Lines(lines) {
				at = appendEntry(t, log, at, bytes.TrimSpace(line))
			}
			return at
		},
		"snapshot": func(log *eventlog.Memory) eventlog.Position {
			at := appendEntry(t, log, eventlog.Position{}, []byte("{}"))
			if err := log.PutSnapshot(t.Context(), Stream, eventlog.NewSnapshot(Stream, at, snapshot)); err != nil {
				t.Fatal(err)
			}
			if err := log.Finalize(t.Context(), Stream, at, func(eventlog.Entry) bool { return false }); err != nil {
				t.Fatal(err)
			}
			return at
		},
	} {
		log := new(eventlog.Memory)
		fill(log)
		if d := cmp.Diff(want, loadState(t, log)); d != "" {
			t.Errorf("%s (-want +got):\n%s", name, d)
		}
	}
}

func appendEntry(t *testing.T, log eventlog.Log, at eventlog.Position, data []byte) eventlog.Position {
	t.Helper()
	at, err := log.Append(t.Context(), Stream, eventlog.Batch{After: at, Records: []eventlog.Record{{ID: fmt.Sprint(at.Seq), Data: data}}})
	if err != nil {
		t.Fatal(err)
	}
	return at
}

// loadState returns the state that a node loads from log.
func loadState(t *testing.T, log eventlog.Log) (state *queue.State) {
	t.Helper()
	s := newStore(log, time.Now, nil, func(err error) { t.Error(err) })
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx) })
	<-s.Ready()
	s.View(func(now *queue.State) {
		b, err := json.Marshal(now)
		state = queue.NewState()
		if err != nil || json.Unmarshal(b, state) != nil {
			t.Errorf("%v: %s", err, b)
		}
	})
	cancel()
	running.Wait()
	return state
}

// The stream does not grow with deliveries. After delivery.CompactEvery entries it is compacted to a snapshot, and its readers
// continue.
func TestStreamIsCompacted(t *testing.T) {
	log := new(eventlog.Memory)
	writer := newStore(log, time.Now, nil, func(err error) { t.Error(err) })
	reader := newStore(log, time.Now, nil, func(err error) { t.Error(err) })
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { writer.Run(ctx) })
	running.Go(func() { reader.Run(ctx) })
	<-writer.Ready()
	<-reader.Ready()
	for i := range 2*delivery.CompactEvery + 10 {
		by := []*store{writer, reader}[i%2]
		if err := by.Write(t.Context(), func(*queue.State, time.Time) (queue.Entry, error) {
			return queue.Entry{Type: queue.EntryClaimed, Shard: "e", Update: &queue.Shard{ReportedAt: time.Now(), UpTo: uint64(i + 1), Sender: rotunda.NodeID(fmt.Sprint("n", i))}}, nil
		}); err != nil {
			t.Fatal(err)
		}
	}
	segments, err := log.Segments(t.Context(), Stream, 0)
	if err != nil || len(segments) != 1 || len(segments[0].Digests)+len(segments[0].Kept) > 0 {
		t.Errorf("got %d segments, %v; want one without digests or kept entries", len(segments), err)
	}
	if names, err := writer.Repair(t.Context()); err != nil || len(names) > 0 {
		t.Errorf("repaired %v, %v; want no repairs", names, err)
	}
	if got := loadState(t, log).Shards["e"]; got.Sender != rotunda.NodeID(fmt.Sprint("n", 2*delivery.CompactEvery+9)) {
		t.Errorf("got sender %s, want the last one written", got.Sender)
	}
}
