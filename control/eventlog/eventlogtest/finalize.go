package eventlogtest

import (
	"errors"
	"testing"

	"rotunda/control/eventlog"
)

// finalize checks that a finished room keeps its last snapshot and the selected entries, and still accepts appends.
func finalize(t *testing.T, log eventlog.Log) {
	const n = 700
	room := Room()
	at := Compacted(t, log, room, n, 300, 600)
	if err := log.Finalize(t.Context(), room, at[n], Tens); !errors.Is(err, eventlog.ErrConflict) {
		t.Errorf("without a snapshot of the end: %v, want ErrConflict", err)
	}
	MustPutSnapshot(t, log, room, at[n])
	if err := log.Finalize(t.Context(), room, at[n-1], Tens); !errors.Is(err, eventlog.ErrConflict) {
		t.Errorf("with the wrong end position: %v, want ErrConflict", err)
	}
	wantVerified := func(end eventlog.Position, compacted uint64, kept int) {
		t.Helper()
		r, err := eventlog.Verify(t.Context(), log, room)
		if err != nil || r.Err != nil || r.End != end || r.Compacted != compacted || r.Kept != kept || r.Snapshots == 0 {
			t.Errorf("verify: %+v, %v; want end %v, %d compacted, %d kept", r, err, end, compacted, kept)
		}
	}
	for range 2 {
		if err := log.Finalize(t.Context(), room, at[n], Tens); err != nil {
			t.Fatal(err)
		}
		wantVerified(at[n], n, n/10)
	}
	snapshots, err := log.Snapshots(t.Context(), room)
	if err != nil || len(snapshots) != 1 || snapshots[0].At != at[n] {
		t.Errorf("snapshots %v, %v", snapshots, err)
	}
	segments, err := log.Segments(t.Context(), room, 0)
	if err != nil || len(segments) != 1 || string(segments[0].Kept[1].Data) != "20" || len(segments[0].Digests) != 0 {
		t.Errorf("%d segments, %v", len(segments), err)
	}
	for _, p := range []eventlog.Position{{}, at[5], at[10], at[n-1]} {
		if _, _, err := log.Read(t.Context(), room, p, 1); !errors.Is(err, eventlog.ErrPruned) {
			t.Errorf("read after %v: %v, want ErrPruned", p, err)
		}
	}
	other := at[n]
	other.Hash[7] ^= 1
	if _, _, err := log.Read(t.Context(), room, other, 1); !errors.Is(err, eventlog.ErrBroken) {
		t.Errorf("read after %v, which is not in the stream: %v, want ErrBroken", other, err)
	}
	end := MustAppend(t, log, room, at[n], "one more", "10")
	WantRead(t, log, room, at[n], "one more", "10")
	wantVerified(end, n, n/10)
	MustPutSnapshot(t, log, room, end)
	nothing := func(eventlog.Entry) bool { return false }
	if err := log.Finalize(t.Context(), room, end, nothing); err != nil {
		t.Fatal(err)
	}
	wantVerified(end, n+2, 0)
	if segments, err := log.Segments(t.Context(), room, 0); err != nil || len(segments) != 1 || len(segments[0].Kept) != 0 {
		t.Errorf("%+v, %v", segments, err)
	}
}
