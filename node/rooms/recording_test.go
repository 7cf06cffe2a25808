package rooms

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/recording"
)

// withRecordings enables recording into dir.
func (a *testNode) withRecordings(dir string) *recording.Store {
	a.t.Helper()
	store, err := recording.New(recording.Config{
		Dir: dir, Max: 1 << 30, Codecs: opus.Codecs(), Used: func(int64) {}, Failed: func(id rotunda.RoomID, _ error) { a.StopRecording(id) }, Logger: slog.New(slog.DiscardHandler),
		RestoreWithdrawal: a.Withdraw, Replacement: func(rotunda.RoomID, recording.Room) rotunda.NodeID { return "" },
		Peers: func(rotunda.RoomID, recording.Room) []rotunda.NodeID { return nil }, Copied: func(context.Context, rotunda.RoomID) error { return nil },
		Version: func(id rotunda.RoomID) string { s, _ := a.cfg.Control.Room(id); return fmt.Sprint(s.Seq) },
		Room: func(ctx context.Context, id rotunda.RoomID) (recording.Room, error) {
			r, _, err := a.Recordable(ctx, id)
			return r, err
		},
	})
	must(a.t, err)
	a.cfg.Recordings = store
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- store.Run(ctx) }()
	a.t.Cleanup(func() { cancel(); must(a.t, <-done) })
	return store
}

// recordedBytes returns the size of a room's recorded segments on disk.
func recordedBytes(dir string, id rotunda.RoomID) (n int64) {
	files, _ := filepath.Glob(filepath.Join(dir, string(id), "*", "*.voice"))
	for _, f := range files {
		if info, err := os.Stat(f); err == nil {
			n += info.Size()
		}
	}
	return n
}

// Only users who consent are recorded, even without listeners. A withdrawal or the deletion of a profile removes the
// user's audio from disk.
func TestARoomIsRecorded(t *testing.T) {
	t.Parallel()
	a := startNode(t)
	dir := t.TempDir()
	store := a.withRecordings(dir)
	r := a.open("Recorded", "bob", "cyd")
	a.do(r, "ada", room.Record{})
	a.do(r, "cyd", room.GiveConsent{})
	for i, u := range []rotunda.UserID{"ada", "bob", "cyd"} {
		a.speak(r, u, 440+260*float64(i))
	}
	a.eventually("two tracks are on disk", func() bool { return recordedBytes(dir, r.id) > 15_000 })
	mixes := func() bool { kept, _, err := a.Recordable(t.Context(), r.id); must(t, err); return kept.Premix }
	if !mixes() {
		t.Error("the home of a live room does not premix")
	}
	a.do(r, "ada", room.End{})
	if mixes() {
		t.Error("an ended room is premixed")
	}
	heard := func() map[rotunda.UserID]bool {
		t.Helper()
		f, err := store.File(t.Context(), r.id, "")
		if errors.Is(err, recording.ErrNone) {
			return nil
		}
		must(t, err)
		defer f.Close()
		audio, err := opus.DecodeFile(f, 60*pcm.Rate)
		must(t, err)
		if len(audio) < pcm.Rate {
			t.Fatalf("got %d samples, want at least one second", len(audio))
		}
		loud := map[rotunda.UserID]bool{}
		for i, u := range []rotunda.UserID{"ada", "bob", "cyd"} {
			for chunk := range slices.Chunk(audio, pcm.Rate/10) { // the tones have gaps where the machine stalled
				loud[u] = loud[u] || pcm.ToneAmplitude(chunk, 440+260*float64(i)) > .2
			}
			if !loud[u] {
				delete(loud, u)
			}
		}
		return loud
	}
	check := func(want ...rotunda.UserID) {
		t.Helper()
		store.Compare(t.Context())
		got := heard()
		for _, u := range want {
			if !got[u] {
				t.Errorf("%s is missing from the recording, which has %v", u, got)
			}
		}
		if len(got) != len(want) {
			t.Errorf("the recording has %v, want %v", got, want)
		}
	}
	check("ada", "cyd")
	a.do(r, "cyd", room.WithdrawConsent{})
	check("ada")
	a.forgotten.Store(rotunda.UserID("ada"), time.Now())
	check()
	a.eventually("the log has the withdrawal of the deleted profile", func() bool {
		s, err := a.cfg.Control.Get(t.Context(), r.id)
		return err == nil && len(s.Consents()) == 0
	})
	a.do(r, "ada", room.Erase{})
	check()
	if left, _ := os.ReadDir(filepath.Join(dir, string(r.id))); len(left) > 0 {
		t.Errorf("files %v remain after the room was erased", left)
	}
}

// Bob withdraws his consent, and then the log is restored from a backup that still has it. The node writes the
// withdrawal again.
func TestWithdrawalSurvivesLogRestore(t *testing.T) {
	t.Parallel()
	dir, old := t.TempDir(), new(eventlog.Memory)
	before := startNode(t)
	store := before.withRecordings(dir)
	r := before.open("Restored", "bob")
	before.do(r, "ada", room.Record{})
	before.do(r, "bob", room.GiveConsent{})
	before.speak(r, "ada", 440)
	before.speak(r, "bob", 700)
	voices := func() int {
		all, err := filepath.Glob(filepath.Join(dir, string(r.id), "*", "*.voice"))
		must(t, err)
		return len(all)
	}
	before.eventually("both tracks are on disk", func() bool { return voices() == 2 })
	before.do(r, "ada", room.End{})
	copyRoom(t, old, before.log, r.id)
	before.do(r, "bob", room.WithdrawConsent{})
	store.Compare(t.Context())
	if voices() != 1 {
		t.Fatalf("%d tracks are on disk, want only Ada's", voices())
	}

	after := startNodeOn(t, old)
	store = after.withRecordings(dir)
	agreed := func() map[rotunda.UserID]room.Consent {
		s, err := after.cfg.Control.Get(t.Context(), r.id)
		must(t, err)
		return s.Consents()
	}
	if len(agreed()) != 2 {
		t.Fatalf("the old log has the consent of %v, want that of both", agreed())
	}
	after.eventually("Bob's consent is gone", func() bool { store.Compare(t.Context()); return len(agreed()) == 1 })
	if _, ada := agreed()["ada"]; !ada {
		t.Error("Ada's consent is gone too")
	}
}

// copyRoom restores a room's log as it is now.
func copyRoom(t *testing.T, to, from *eventlog.Memory, id rotunda.RoomID) {
	t.Helper()
	var after eventlog.Position
	for {
		entries, end, err := from.Read(t.Context(), id, after, eventlog.ReadMax)
		must(t, err)
		if len(entries) == 0 {
			return
		}
		for _, e := range entries {
			after, err = to.Append(t.Context(), id, eventlog.Batch{After: after, Records: []eventlog.Record{e.Record}})
			must(t, err)
		}
		if after == end {
			return
		}
	}
}
