package evidence

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/atomicfile"
)

var start = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

func newStore(t *testing.T, dir string, hasSpace bool) *store {
	s, err := openStore(dir, new(atomicfile.Disk), func() bool { return hasSpace })
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// reportAt returns the capture of a speaker who talks without a pause.
func reportAt(report string, user rotunda.UserID, after time.Duration) capture {
	at := start.Add(after)
	return capture{
		Report: report, Room: "tides", User: user, At: at, snapshot: []byte(user), ogg: fmt.Append(nil, report, at),
		clip: clip{At: at, From: at.Add(-time.Minute), Until: at},
	}
}

func add(t *testing.T, s *store, c capture) record {
	t.Helper()
	if err := s.add(c); err != nil {
		t.Fatal(err)
	}
	r, _ := s.get(c.Report)
	return r
}

func TestReportsCannotRecordARoom(t *testing.T) {
	for speakers, want := range map[int]int{1: speakerClipsMax, 6: roomClipsMax} {
		dir, clips := t.TempDir(), map[blobID]bool{}
		for minute := range 14 {
			s := newStore(t, dir, true) // a restart does not reset the limits
			r := add(t, s, reportAt(fmt.Sprint(minute), rotunda.UserID(fmt.Sprint(minute%speakers)), time.Duration(minute)*time.Minute))
			if len(r.Clips) > 0 {
				clips[r.Clips[0].Blob] = true
			} else if !r.Limited {
				t.Errorf("report %d has no audio, and does not say why", minute)
			}
		}
		if len(clips) != want {
			t.Errorf("%d speakers: got %d clips, want %d", speakers, len(clips), want)
		}
		s, hosts := newStore(t, dir, true), reportAt("host", "0", 20*time.Minute)
		hosts.clip.Moderator = true
		if len(add(t, s, hosts).Clips) != 1 || len(add(t, s, reportAt("later", "0", 2*time.Hour)).Clips) != 1 {
			t.Errorf("%d speakers: the host's report, or one after the hour, has no audio", speakers)
		}
	}
}

func TestASharedClipLastsAsLongAsItsLastReport(t *testing.T) {
	dir := t.TempDir()
	s := newStore(t, dir, true)
	first, second := add(t, s, reportAt("A", "eve", 0)), add(t, s, reportAt("B", "eve", time.Second))
	if first.Clips[0].Blob != second.Clips[0].Blob {
		t.Fatal("two reports of the same moment have different clips")
	}
	if err := s.sweep(func(r record) (record, bool) { return r, r.Report == "B" }); err != nil || s.read(second.Clips[0].Blob) == nil {
		t.Fatalf("the clip was deleted with the first report (error: %v)", err)
	}
	err := s.sweep(func(r record) (record, bool) { return r, false })
	if files, _ := os.ReadDir(dir); err != nil || len(files) > 0 || s.used.Load() != 0 {
		t.Errorf("%v and %d bytes remain (error: %v)", files, s.used.Load(), err)
	}
}

func TestReportsCannotFillTheDisk(t *testing.T) {
	s := newStore(t, t.TempDir(), true)
	s.used.Store(audioBytesMax)
	if r := add(t, s, reportAt("A", "eve", 0)); len(r.Clips) > 0 || !r.Limited || r.Snapshot == "" {
		t.Errorf("above the limit for audio, got %+v, want only a snapshot", r)
	}
	s.used.Store(bytesMax)
	for _, s := range []*store{s, newStore(t, t.TempDir(), false)} {
		if err := s.add(reportAt("B", "eve", 0)); !errors.Is(err, errFull) {
			t.Errorf("without space, got %v, want errFull", err)
		}
	}
}

func TestOthersCannotUseUpAReportOfDanger(t *testing.T) {
	s := newStore(t, t.TempDir(), true)
	report := func(by, minute int) int {
		c := reportAt("merged", "eve", time.Duration(minute)*time.Minute)
		c.clip.By, c.clip.Danger = rotunda.UserID(fmt.Sprint(by)), true
		return len(add(t, s, c).Clips)
	}
	for i := range roomClipsMax {
		report(i, i)
	}
	s.used.Store(audioBytesMax)
	if first, second := report(99, 20), report(99, 200); first != roomClipsMax+1 || second != first {
		t.Errorf("got %d and then %d clips, want %d both times", first, second, roomClipsMax+1)
	}
}

func TestWordsJustAfterAClipAreKept(t *testing.T) {
	s := newStore(t, t.TempDir(), true)
	add(t, s, reportAt("A", "eve", 0))
	c := reportAt("B", "eve", 2*time.Second)
	c.clip.At = start.Add(time.Minute)
	if r := add(t, s, c); !r.Clips[0].Until.Equal(c.clip.Until) {
		t.Errorf("the clip ends at %v, want %v", r.Clips[0].Until, c.clip.Until)
	}
}

func TestAClipOfRelease070KeepsItsDate(t *testing.T) {
	const stored = `{"report":"A","room":"tides","user":"eve","at":"2026-11-23T12:00:00Z","snapshot":"aa",
		"clips":[{"blob":"bb","at":"2026-11-23T12:00:00Z","from":"2026-11-23T11:59:00Z","until":"2026-11-23T12:00:00Z"}]}`
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, recordName("A")), []byte(stored), 0o600); err != nil {
		t.Fatal(err)
	}
	if r, _ := newStore(t, dir, true).get("A"); len(r.erased().unexpired(start.AddDate(0, 0, 179)).blobs()) != 2 {
		t.Errorf("the record %+v has lost evidence", r)
	}
}
