package etcd

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"rotunda/control/eventlog"
	"rotunda/control/eventlog/eventlogtest"
)

// filesWith returns the files below dir that contain text.
func filesWith(t *testing.T, dir, text string) (found []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if data, _ := os.ReadFile(path); bytes.Contains(data, []byte(text)) { // etcd may rename a file meanwhile
			found = append(found, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// putAndDelete writes a row, and deletes it.
func putAndDelete(t *testing.T, l *Log, text string) {
	t.Helper()
	for _, u := range []eventlog.Update{{Put: []eventlog.Row{{Key: "bio", Value: []byte(text)}}}, {Delete: []string{"bio"}}} {
		if err := l.Table("_people").Update(t.Context(), u); err != nil {
			t.Fatal(err)
		}
	}
}

func TestScrubRemovesDeletedValuesFromAllFiles(t *testing.T) {
	t.Parallel()
	cfg := Config{Name: "one", DataDir: t.TempDir()}
	l := open(t, cfg)
	kept := eventlogtest.MustAppend(t, l, "room", eventlog.Position{}, "kept")
	for _, step := range []struct {
		secret  string
		after   time.Duration
		removed bool
	}{{"first secret", 0, true}, {"second secret", scrubEvery - time.Hour, false}, {"second secret", scrubEvery, true}} {
		putAndDelete(t, l, step.secret)
		if err := l.Scrub(t.Context(), time.Now().Add(step.after)); err != nil {
			t.Fatal(err)
		}
		if found := filesWith(t, cfg.DataDir, step.secret); (len(found) == 0) != step.removed {
			t.Errorf("%+v: the text is in %v", step, found)
		}
	}
	kept = eventlogtest.MustAppend(t, l, "room", kept, "later")
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if head, err := open(t, cfg).Head(t.Context(), "room"); head != kept || err != nil {
		t.Errorf("after a restart, the room ends at %v (%v), want %v", head, err, kept)
	}
}

func TestScrubbedMemberRejoins(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	logs := c.open(t)
	at := appendUntilKept(t, logs[0], "room", eventlog.Position{}, "kept")
	putAndDelete(t, logs[0], "a secret")
	if err := logs[1].Scrub(t.Context(), time.Now()); err != nil {
		t.Fatal(err)
	}
	if found := filesWith(t, c.configs[1].DataDir, "a secret"); len(found) > 0 {
		t.Errorf("the deleted text is in %v", found)
	}
	if err := logs[1].Close(); err != nil {
		t.Fatal(err)
	}
	at = appendUntilKept(t, logs[0], "room", at, "meanwhile")
	appendUntilKept(t, open(t, c.configs[1]), "room", at, "afterwards")
}
