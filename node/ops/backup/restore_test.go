package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
	"rotunda/control/eventlog/eventlogtest"
	"rotunda/node/config"
)

// site is a stopped or running node with a real log. Its clock advances by a minute with each backup and each file.
type site struct {
	*machine
	log        *etcd.Log
	now        time.Time
	recipients []string
}

func newSite(t *testing.T, mesh string) *site {
	s := &site{machine: &machine{t: t, data: t.TempDir()}, now: time.Now().Add(-time.Hour)}
	for _, name := range []string{generatedCA, generatedKey} {
		s.write(name, mesh)
	}
	s.log = must(s.start())
	t.Cleanup(func() { s.log.Close() })
	return s
}

func (s *site) start() (*etcd.Log, error) {
	return OpenLog(s.t.Context(), About{Node: "a", Data: s.data}, slog.New(slog.DiscardHandler), func() (*etcd.Log, error) {
		log, err := etcd.Open(s.t.Context(), etcd.Config{Name: "a", DataDir: logDir(s.data)})
		if err == nil {
			must(log.Ping(s.t.Context()))
		}
		return log, err
	})
}

func (s *site) write(name, text string) {
	s.now = s.now.Add(time.Minute)
	must(0, file{[]byte(text), s.now}.write(filepath.Join(s.data, name)))
}

func (s *site) remove(names ...string) {
	for _, name := range names {
		must(0, os.RemoveAll(filepath.Join(s.data, name)))
	}
}

func (s *site) service() *Service {
	s.now = s.now.Add(time.Minute)
	service := s.local("1", s.log)
	service.Describe = func() About {
		return Describe(config.Config{ID: "a", Data: s.data, Backup: config.Backup{Recipients: s.recipients}}, "", "1", s.now)
	}
	service.Data = func(ctx context.Context, w *Writer) error {
		stream := w.Stream(LogEntry)
		return errors.Join(s.log.Backup(ctx, stream), stream.Flush(), w.Add("recordings/live/1/a", []byte("half")), w.Add("recordings/ended/1/a", []byte("whole")))
	}
	return service
}

func (s *site) backUp(to string, of series) string {
	dir := directory{to, func(int64) error { return nil }}
	b, _, err := s.service().write(s.t.Context(), dir, of)
	must(0, err)
	return dir.pathOf(b)
}

func (s *site) backUpLocally() {
	ctx, cancel := context.WithCancel(s.t.Context())
	s.service().RunLocal(ctx, func([]string) { cancel() })
}

// use stores data, takes a whole backup, and then takes things back.
func (s *site) use() (backup string) {
	ctx, table := s.t.Context(), s.log.Table("_added-later")
	end := eventlogtest.MustAppend(s.t, s.log, "room", eventlog.Position{}, "created")
	must(0, table.Update(ctx, eventlog.Update{Put: []eventlog.Row{{Key: "deleted"}, {Key: "kept"}}}))
	s.write("mesh/token.key", "stolen")
	s.write("mesh/settings.json", "{}")
	s.write("acme/account", "account")
	s.write("recordings/ended/1/a", "wh0le")
	backup = s.backUp(s.t.TempDir(), series{whole: true})
	s.backUpLocally()
	must(s.log.Append(ctx, "room", eventlog.Batch{After: end, Records: []eventlog.Record{{ID: "2", Data: []byte(`P1 {"type":"banned"}`)}}})) // as in a private room
	eventlogtest.MustAppend(s.t, s.log, "later", eventlog.Position{}, "created")
	must(0, table.Update(ctx, eventlog.Update{Delete: []string{"deleted"}}))
	s.write("mesh/token.key", "rotated")
	s.write("recordings/live/1/a", "half and more")
	s.write("recordings/later/1/a", "later")
	return backup
}

func (s *site) restore(backup string, r Restore) *Staged {
	s.t.Helper()
	in := must(OpenFile(backup))
	defer in.Close()
	r.Data, r.Origin = s.data, in
	return must(restore(s.t, r, must(io.ReadAll(in))))
}

const (
	earlier = "room: 1, later: 0, rows: [deleted kept]"
	newest  = "room: 2, later: 1, rows: [kept]"
)

// want starts the node, checks its log and pairs of a file and its content, and stops it.
func (s *site) want(log string, files ...string) {
	s.t.Helper()
	s.log = must(s.start())
	defer s.log.Close()
	var keys []string
	for _, row := range must(s.log.Table("_added-later").Scan(s.t.Context(), "", "", 9)) {
		keys = append(keys, row.Key)
	}
	length := func(id rotunda.RoomID) uint64 { return must(s.log.Head(s.t.Context(), id)).Seq }
	if got := fmt.Sprintf("room: %d, later: %d, rows: %v", length("room"), length("later"), keys); got != log {
		s.t.Errorf("the log has %q, want %q", got, log)
	}
	for i := 0; i < len(files); i += 2 {
		if got, _ := os.ReadFile(filepath.Join(s.data, files[i])); string(got) != files[i+1] {
			s.t.Errorf("%s has %q, want %q", files[i], got, files[i+1])
		}
	}
}

func TestRestoreTakesTheNewestOfAllCopies(t *testing.T) {
	t.Run("disk", func(t *testing.T) {
		s := newSite(t, "mesh")
		backup := s.use()
		s.write("mesh/settings.json", "{") // damaged
		s.remove("acme")
		must(0, s.log.Close())
		s.restore(backup, Restore{})
		s.want(newest, "mesh/token.key", "rotated", "mesh/settings.json", "{}", "acme/account", "account",
			"recordings/live/1/a", "half and more", "recordings/later/1/a", "later", "recordings/ended/1/a", "whole")
	})
	t.Run("local backup", func(t *testing.T) {
		s := newSite(t, "mesh")
		backup := s.use()
		s.backUpLocally()
		must(0, s.log.Close())
		s.remove("log", "mesh")
		s.restore(backup, Restore{})
		s.want(newest, "mesh/token.key", "rotated", "recordings/later/1/a", "later")
	})
	t.Run("update, on a machine of another mesh", func(t *testing.T) {
		s, other := newSite(t, "mesh"), newSite(t, "other")
		backup := s.use()
		s.backUp(filepath.Dir(backup), series{kind: update})
		other.now = s.now
		other.write("mesh/token.key", "foreign")
		eventlogtest.MustAppend(t, other.log, "later", eventlog.Position{}, "a", "foreign", "room")
		other.backUpLocally()
		foreign := other.backUp(t.TempDir(), series{})
		must(0, os.Rename(foreign, filepath.Join(filepath.Dir(backup), "b"+strings.TrimPrefix(filepath.Base(foreign), "a"))))
		must(0, other.log.Close())
		if report := other.restore(backup, Restore{}); len(report.Missing) > 0 {
			t.Errorf("missing: %v", report.Missing)
		}
		other.want(newest, "mesh/token.key", "rotated", generatedCA, "mesh")
	})
}

// The keys on the disk are older than those of the backup.
func TestRestoreReplacesOlderFiles(t *testing.T) {
	s := newSite(t, "mesh")
	s.use()
	backup := s.backUp(t.TempDir(), series{})
	must(0, errors.Join(s.log.Close(), file{[]byte("stolen"), time.Unix(1, 0)}.write(filepath.Join(s.data, "mesh", "token.key"))))
	s.restore(backup, Restore{})
	s.want(newest, "mesh/token.key", "rotated")
}

// A setting was changed and then changed back, so its newest version has the same content as the backup's.
func TestRestoreKeepsARevertedFile(t *testing.T) {
	s := newSite(t, "mesh")
	backup := s.use()
	for _, text := range []string{`{"guest": true}`, "{}"} {
		s.write("mesh/settings.json", text)
		s.backUp(localOf(s.data).path, series{})
	}
	must(0, s.log.Close())
	s.remove("mesh")
	s.restore(backup, Restore{})
	s.want(newest, "mesh/settings.json", "{}")
}

// Neither file is damaged, although only its earlier version is valid JSON.
func TestNewerFileNeedNotBeJSON(t *testing.T) {
	for _, c := range []struct{ name, old, next string }{{"/etc/node.yaml", "{}", "region: eu"}, {"/etc/secret", "1234", "rotated"}} {
		s := &Staged{archive: new(Reader), files: map[string]file{c.name: {[]byte(c.old), time.Unix(1, 0)}}}
		if s.takeNewer(c.name, file{[]byte(c.next), time.Unix(2, 0)}); string(s.files[c.name].data) != c.next {
			t.Errorf("%s has %q, want %q", c.name, s.files[c.name].data, c.next)
		}
	}
}

func TestRollback(t *testing.T) {
	s := newSite(t, "mesh")
	backup := s.use()
	s.backUpLocally()
	must(0, s.log.Close())
	notes := strings.Join(s.restore(backup, Restore{Rollback: true}).Notes, "\n")
	wantError(t, errors.New(notes), "room: 1 banned event", "later: 1 encrypted event", "_added-later: 1 row", "token.key")
	s.want(earlier, "mesh/token.key", "stolen", "recordings/later/1/a", "")
	s.restore(backup, Restore{}) // the local backup still has what was undone
	s.want(earlier, "mesh/token.key", "stolen")
}

func TestSoleNodeRecovers(t *testing.T) {
	s := newSite(t, "mesh")
	stale := filepath.Join(t.TempDir(), "log")
	must(0, errors.Join(s.log.Close(), os.Rename(logDir(s.data), stale), os.CopyFS(logDir(s.data), os.DirFS(stale))))
	s.log = must(s.start())
	s.use()
	s.backUpLocally()
	must(0, s.log.Close())
	s.remove("log")
	must(0, os.Rename(stale, logDir(s.data)))
	s.want(newest)
	s.remove("log")
	s.want(newest)
	s.write("log/etcd/member/snap/db", "damaged")
	s.want(newest)
	wantError(t, errors.New(string(must(os.ReadFile(filepath.Join(s.data, localDir, recoveredFile))))), "newest data of a_")

	// The node does not serve without what it cannot read.
	key, public, err := NewKey()
	s.log, s.recipients = must(s.start()), []string{must(public, err)}
	s.backUpLocally()
	must(0, s.log.Close())
	s.remove("log")
	_, err = s.start()
	wantError(t, err, "rotunda restore", "--key")
	in := must(OpenLocal(t.Context(), s.data, key))
	defer in.Close()
	must(restore(t, Restore{Data: s.data, Keys: key, Origin: in}, must(io.ReadAll(in))))
	s.want(newest)
}

func TestDamagedLocalBackupIsReported(t *testing.T) {
	s := newSite(t, "mesh")
	s.use()
	s.backUpLocally()
	must(0, s.log.Close())
	s.remove("log")
	dir := localOf(s.data)
	last := dir.pathOf(historyOf(must(dir.list(t.Context())), everything).newest())
	write(t, last, string(bytes.Replace(must(os.ReadFile(last)), []byte("rotated"), []byte("r0tated"), 1)))
	_, err := s.start()
	wantError(t, err, "checksum")
	in := must(OpenLocal(t.Context(), s.data, ""))
	in.Close()
	wantError(t, errors.New(strings.Join(s.restore(in.Name, Restore{}).Missing, "")), "newest local backup")
	s.want(earlier, "mesh/token.key", "rotated")
}

func TestRestoreMergesLaterBackupsOfAnyName(t *testing.T) {
	s, other, dir := newSite(t, "mesh"), newSite(t, "other"), t.TempDir()
	monday, tuesday := filepath.Join(dir, "monday.backup"), filepath.Join(dir, "tuesday")
	must(0, errors.Join(os.Rename(s.use(), monday), os.Rename(s.backUp(t.TempDir(), series{whole: true}), tuesday)))
	other.now = s.now // another mesh has a node of the same name, and a later backup
	other.write("mesh/token.key", "foreign")
	must(0, errors.Join(os.Rename(other.backUp(t.TempDir(), series{}), filepath.Join(dir, "other.backup")), s.log.Close()))
	write(t, filepath.Join(dir, "notes.txt"), "not a backup")
	restoreMonday := func() string {
		s.remove("log", "mesh", localDir)
		return strings.Join(s.restore(monday, Restore{}).Notes, "\n")
	}
	if notes := restoreMonday(); !strings.Contains(notes, "monday.backup and tuesday") || strings.Contains(notes, "Could not") {
		t.Errorf("the notes are %q", notes)
	}
	s.want(newest, "mesh/token.key", "rotated")
	for _, writable := range []string{dir, tuesday} {
		must(0, os.Chmod(writable, 0o777))
		wantError(t, errors.New(restoreMonday()), "tuesday: skipped, because any user can write to "+writable+";")
		s.want(earlier, "mesh/token.key", "stolen")
		must(0, os.Chmod(writable, 0o700))
	}
}

func TestSharedLogRecovers(t *testing.T) {
	// backUp writes the only local backup of a node that shares its log.
	backUp := func(data string, from *site) {
		service := from.service()
		about := service.Describe()
		about.Mesh, about.Control = "mesh", []config.ControlNode{{ID: "a"}, {ID: "b"}}
		service.Describe = func() About { return about }
		_, _, err := service.write(t.Context(), directory{localOf(data).path, func(int64) error { return nil }}, series{})
		write(t, filepath.Join(data, localDir, sourceFile), string(must(json.Marshal(source{Seen: must(from.log.Seen(t.Context()))}))))
		must(0, err)
	}
	old, s, older, newer, encrypted := newSite(t, "mesh"), newSite(t, "mesh"), t.TempDir(), t.TempDir(), t.TempDir()
	start := func(data, mesh string) error {
		return RecoverShared(t.Context(), About{Data: data, Mesh: mesh}, slog.New(slog.DiscardHandler), s.log, true, nil)
	}
	must(0, old.log.Table("_added-later").Update(t.Context(), eventlog.Update{Put: []eventlog.Row{{Key: "deleted"}}}))
	backUp(older, old)
	old.use()
	backUp(newer, old)
	_, public, err := NewKey()
	old.recipients = []string{must(public, err)}
	backUp(encrypted, old)

	wantError(t, start(encrypted, "mesh"), "--new-log", "--key")
	if must(0, start(newer, "another mesh")); must(s.log.Head(t.Context(), "room")).Seq != 0 {
		t.Fatal("the log of another mesh was imported")
	}
	done := make(chan error)
	for _, data := range []string{older, newer} {
		go func() { done <- start(data, "mesh") }()
	}
	must(0, errors.Join(<-done, <-done))
	must(0, errors.Join(start(encrypted, "mesh"), s.log.Close())) // the log now has its data
	s.want(newest)
}
