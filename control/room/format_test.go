package room

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The files in testdata/formats hold data as nodes have stored it. Add to them, but never change what they contain.

func storedFormat(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile("testdata/formats/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// The file has each field that a release has written for each type of event. The entries do not form the log of a room.
func TestStoredEventsKeepTheirFormat(t *testing.T) {
	for entry := range bytes.Lines(storedFormat(t, "events.jsonl")) {
		entry = bytes.TrimSpace(entry)
		e, understood := DecodeEvent(entry)
		again, err := json.Marshal(e)
		if !understood || err != nil || !bytes.Equal(again, entry) {
			t.Errorf("understood = %v, error = %v\n got %s\nwant %s", understood, err, again, entry)
		}
	}
}

// The file has a value in every field. This test fails if a field is renamed without a snapshot tag that keeps its key.
func TestStoredSnapshotKeepsItsFormat(t *testing.T) {
	stored := storedFormat(t, "snapshot.json")
	s, err := Decode(stored)
	if err != nil {
		t.Fatal(err)
	}
	parse := func(data []byte) (object map[string]any) {
		err := json.Unmarshal(data, &object)
		if err != nil {
			t.Fatal(err)
		}
		return object
	}
	if diff := cmp.Diff(parse(stored), parse([]byte(encoded(t, s)))); diff != "" {
		t.Errorf("the snapshot changed when it was loaded and saved:\n%s", diff)
	}
}

// Release 0.1.0 had no limit on the wait for a host's arrival.
func TestSnapshotWithoutASettingGetsItsDefault(t *testing.T) {
	s, err := Decode(storedFormat(t, "snapshot.json"))
	if err != nil {
		t.Fatal(err)
	}
	s.Details.Policy.ArriveMax = 0
	s, err = Decode([]byte(encoded(t, s)))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := s.Details.Policy.ArriveMax, Discussion.usual().ArriveMax; got != want {
		t.Errorf("ArriveMax = %v, want %v", got, want)
	}
}
