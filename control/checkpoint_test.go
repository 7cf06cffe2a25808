package control

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"rotunda"
	"rotunda/control/atomicfile"
	"rotunda/control/eventlog"
)

func position(seq uint64) eventlog.Position {
	return eventlog.Position{Seq: seq, Hash: eventlog.Hash{byte(seq), byte(seq >> 8), 7}}
}

func TestCheckpointFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "folder", "witness")
	w := newCheckpoints(new(atomicfile.Disk), path, slog.New(slog.DiscardHandler))
	w.load() // there is none
	w.note("a", position(5))
	w.note("b", position(300))
	w.note("a", position(4)) // late
	if w.meet("LOG") {
		t.Error("the first log is another one")
	}
	for range 2 {
		if err := w.save(); err != nil {
			t.Fatal(err)
		}
	}
	again := newCheckpoints(new(atomicfile.Disk), path, w.logger)
	again.load()
	for id, want := range map[rotunda.RoomID]eventlog.Position{"a": position(5), "b": position(300)} {
		if got, ok := again.position(id); !ok || got != want {
			t.Errorf("room %s: %v, %v; want %v", id, got, ok, want)
		}
	}
	if _, ok := again.position("c"); ok {
		t.Error("it knows a room that it has never seen")
	}
	if again.meet("LOG") || again.met() != 0 {
		t.Error("the same log is another one after a restart")
	}
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for i := range whole { // every byte counts
		if err := newCheckpoints(new(atomicfile.Disk), "", w.logger).parse(flipped(whole, i)); !errors.Is(err, errCheckpointFile) {
			t.Errorf("byte %d flipped: %v", i, err)
		}
		if err := newCheckpoints(new(atomicfile.Disk), "", w.logger).parse(whole[:i]); !errors.Is(err, errCheckpointFile) {
			t.Errorf("cut to %d bytes: %v", i, err)
		}
	}
	if err := os.WriteFile(path, whole[1:], 0o600); err != nil {
		t.Fatal(err)
	}
	var said bytes.Buffer
	damaged := newCheckpoints(new(atomicfile.Disk), path, slog.New(slog.NewTextHandler(&said, nil)))
	damaged.load()
	if _, ok := damaged.position("a"); ok || !bytes.Contains(said.Bytes(), []byte("level=ERROR")) {
		t.Errorf("a damaged file vouches for something, or nothing is said: %s", said.String())
	}
	if _, err := os.Stat(path + ".damaged"); err != nil {
		t.Error(err)
	}
}

func flipped(b []byte, at int) []byte {
	out := bytes.Clone(b)
	out[at] ^= 1
	return out
}

// A node that has seen more rooms than it may remember forgets those that it has had nothing to do with for longest.
func TestCheckpointsAreBounded(t *testing.T) {
	w := newCheckpoints(new(atomicfile.Disk), filepath.Join(t.TempDir(), "witness"), slog.New(slog.DiscardHandler))
	w.note("first", position(1))
	for i := range checkpointsMax + 3000 {
		w.note(rotunda.RoomID(fmt.Sprintf("%064d", i)), eventlog.Position{Seq: ^uint64(0)})
		if i == checkpointsMax/2 {
			w.note("first", position(2))
		}
	}
	if len(w.seen) > checkpointsMax {
		t.Errorf("%d rooms, at most %d", len(w.seen), checkpointsMax)
	}
	if _, ok := w.position(rotunda.RoomID(fmt.Sprintf("%064d", checkpointsMax+2999))); !ok {
		t.Error("the latest room is forgotten")
	}
	if _, ok := w.position("0"); ok {
		t.Error("it knows a room that it has never seen")
	}
	if err := w.save(); err != nil {
		t.Fatal(err)
	}
	again := newCheckpoints(new(atomicfile.Disk), w.path, w.logger)
	again.load()
	if len(again.seen) != len(w.seen) {
		t.Errorf("%d rooms come back of %d", len(again.seen), len(w.seen))
	}
}

// A file of the first release does not say which log it is of: that is the one that answers.
func TestCheckpointFromFirstRelease(t *testing.T) {
	path := filepath.Join(t.TempDir(), "witness")
	line := fmt.Sprintf("%d %x %s\n", position(5).Seq, [32]byte(position(5).Hash), "a")
	if err := os.WriteFile(path, []byte(line+checkpointSum([]byte(line))), 0o600); err != nil {
		t.Fatal(err)
	}
	w := newCheckpoints(new(atomicfile.Disk), path, slog.New(slog.DiscardHandler))
	w.load()
	w.meet("LOG")
	if at, ok := w.position("a"); !ok || at != position(5) {
		t.Errorf("room a: %v, %v", at, ok)
	}
}

// What was seen of one log says nothing of another.
func TestCheckpointFromAnotherLog(t *testing.T) {
	w := newCheckpoints(new(atomicfile.Disk), "", slog.New(slog.DiscardHandler))
	w.meet("ONE")
	w.note("a", position(5))
	if !w.meet("TWO") || w.met() != 1 {
		t.Error("another log is not noticed")
	}
	if at, ok := w.position("a"); ok {
		t.Errorf("room a is still at %v", at)
	}
	w.note("a", position(3))
	if at, _ := w.position("a"); at != position(3) {
		t.Errorf("room a: %v", at)
	}
}
