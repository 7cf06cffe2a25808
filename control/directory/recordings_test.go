package directory

import (
	"errors"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/lobby"
	"rotunda/control/room"
)

// The index follows the archive, and a scan repairs it after an older release has archived one recording and erased another.
func TestIndexOfRecordings(t *testing.T) {
	d, ctx := newDirectory(), t.Context()
	always := func(*lobby.Entry) bool { return true }
	archive := func(i int, recorded bool) error {
		s := room.Summary{ID: idOf(i), State: room.Ended, EndedAt: new(time.Now()), Recorded: recorded}
		return d.ReplaceArchived(ctx, s.ID, lobby.NewEntry(s, nil), always)
	}
	expect := func(step string, failure error, want ...rotunda.RoomID) {
		t.Helper()
		got, err := d.Recordings(ctx)
		if errors.Join(failure, err) != nil || !slices.Equal(got, want) {
			t.Fatalf("%s: the recordings are %v, want %v: %v", step, got, want, errors.Join(failure, err))
		}
	}
	expect("archived", errors.Join(archive(0, false), archive(1, true), archive(2, true), archive(3, true)), idOf(1), idOf(2), idOf(3))
	expect("recording deleted", archive(2, false), idOf(1), idOf(3))
	expect("room erased", d.ReplaceArchived(ctx, idOf(3), nil, always), idOf(1))

	older := eventlog.Update{Delete: []string{recordedKey(idOf(1))}, Put: []eventlog.Row{{Key: recordedKey(idOf(3))}}}
	expect("left by an older release", d.cfg.Log.Table(ArchiveStream).Update(ctx, older), idOf(3))
	scanned, err := d.ScanRecordings(ctx)
	expect("repaired", err, idOf(1))
	if len(scanned) != 1 || scanned[0].ID != idOf(1) {
		t.Errorf("the scan returns %v, want only %s", scanned, idOf(1))
	}
}

// The list of recordings would otherwise load the state of every ended room.
func TestRecordingsOmitOtherListedRooms(t *testing.T) {
	d := crowdedDirectory(t, 10)
	d.Note(room.Summary{ID: idOf(1), Seq: 2, State: room.Ended, EndedAt: new(time.Now()), Recorded: true})
	got, err := d.Recordings(t.Context())
	if err != nil || !slices.Equal(got, []rotunda.RoomID{idOf(1)}) {
		t.Errorf("the recordings are %v, want only %s: %v", got, idOf(1), err)
	}
}
