package backup

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"rotunda/control/eventlog/etcd"
	"rotunda/metrics"
	"rotunda/node/bucket"
	"rotunda/node/config"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func write(t *testing.T, path, text string) {
	t.Helper()
	must(0, writeFile(path, strings.NewReader(text), os.O_TRUNC))
}

// sample returns the encrypted backup of a node with one file in its data directory and one outside, and its key.
func sample(t *testing.T, control ...config.ControlNode) (archive []byte, about About, key string) {
	root := t.TempDir()
	about = About{Format: format, Node: "a", Data: filepath.Join(root, "data"), Files: []string{filepath.Join(root, "etc", "token.key")}, Control: control}
	write(t, filepath.Join(about.Data, "mesh", "ca.key"), "secret")
	write(t, about.Files[0], "outside")
	key, public, err := NewKey()
	must(0, err)
	var b bytes.Buffer
	w := must(NewWriter(&b, about, []string{public}))
	log, stream := must(etcd.Open(t.Context(), etcd.Config{Name: "a", DataDir: t.TempDir()})), w.Stream(LogEntry)
	must(0, errors.Join(w.addFiles(about), log.Backup(t.Context(), stream), stream.Flush(), log.Close()))
	w.Omit("a recording")
	must(0, errors.Join(w.Close(), os.RemoveAll(root)))
	return b.Bytes(), about, key
}

func TestRestoreMovesAsideWhatIsInTheWay(t *testing.T) {
	archive, about, key := sample(t)
	elsewhere := t.TempDir()
	write(t, filepath.Join(about.Data, "mesh", "ca.key"), "of a fresh node")
	write(t, filepath.Join(elsewhere, "room", "file"), "on another disk")
	write(t, about.Files[0], "newer")
	must(0, os.Symlink(elsewhere, filepath.Join(about.Data, "recordings")))
	report := must(Restore{Keys: key + "\r\n"}.Run(t.Context(), bytes.NewReader(archive)))
	aside := must(filepath.Glob(filepath.Join(about.Data, asidePrefix+"*")))[0]
	for path, want := range map[string]string{
		filepath.Join(about.Data, "mesh", "ca.key"): "secret", about.Files[0]: "outside", filepath.Join(aside, "mesh", "ca.key"): "of a fresh node",
		filepath.Join(aside, "files", about.Files[0]): "newer", filepath.Join(aside, "recordings", "room", "file"): "on another disk",
	} {
		if got := string(must(os.ReadFile(path))); got != want {
			t.Errorf("%s has %q, want %q", path, got, want)
		}
	}
	if must(os.Readlink(filepath.Join(about.Data, "recordings"))) != elsewhere || !slices.Equal(report.Missing, []string{"a recording"}) {
		t.Errorf("the link has moved, or the report is wrong: %+v", report)
	}
}

func TestBadRestoreChangesNothing(t *testing.T) {
	archive, about, key := sample(t)
	shared, _, sharedKey := sample(t, config.ControlNode{ID: "a"}, config.ControlNode{ID: "b", Client: "127.0.0.1:1"})
	other, _, err := NewKey()
	must(0, err)
	plain := must(io.ReadAll(must(decrypt(bytes.NewReader(archive), key))))
	write(t, filepath.Join(about.Data, "mesh", "ca.key"), "in use")
	for _, c := range []struct {
		archive   []byte
		key, want string
	}{
		{archive, "", "--key"}, {archive, other, "another key"}, {archive[:len(archive)-1], key, "incomplete"}, {[]byte("text"), "", "not a backup"},
		{plain[:len(plain)-2048], "", "incomplete"}, {bytes.Replace(plain, []byte("secret"), []byte("Secret"), 1), "", "checksum"}, {shared, sharedKey, "--new-log"},
	} {
		_, err := Restore{Keys: c.key, Data: about.Data}.Run(t.Context(), bytes.NewReader(c.archive))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
		if entries := must(os.ReadDir(about.Data)); len(entries) != 1 || string(must(os.ReadFile(filepath.Join(about.Data, "mesh", "ca.key")))) != "in use" {
			t.Fatalf("%s: the data directory now has %v", c.want, entries)
		}
	}
}

func FuzzReader(f *testing.F) {
	var b bytes.Buffer
	w := must(NewWriter(&b, About{Format: format}, nil))
	must(0, errors.Join(w.Add("a", []byte("b")), w.Close()))
	f.Add(b.Bytes())
	f.Fuzz(func(t *testing.T, data []byte) {
		if r, err := NewReader(bytes.NewReader(data)); err == nil {
			if s, err := r.Each(func(string, []byte) error { return nil }); err == nil && len(s.SHA256) != 64 {
				t.Errorf("accepted the summary %+v", s)
			}
		}
	})
}

func TestSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, public, err := NewKey()
		must(0, err)
		cfg := config.Config{ID: "a", Data: t.TempDir(), Backup: config.Backup{To: t.TempDir(), Recipients: []string{public}, Keep: 2}}
		write(t, filepath.Join(cfg.Backup.To, "b_19990101T000000Z.backup"), "another node's")
		var failure error
		var warnings []string
		run := func(d time.Duration, want ...string) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), d)
			defer cancel()
			must(0, Schedule{
				Config: cfg, Describe: func() About { return Describe(cfg, "", "test", time.Now()) }, Data: func(context.Context, *Writer) error { return failure },
				Report: func(w []string) { warnings = w }, Metrics: metrics.New("", ""), Logger: slog.New(slog.DiscardHandler),
			}.Run(ctx))
			if got := must(directory(cfg.Backup.To).list(ctx)); !slices.Equal(got, append(want, "b_19990101T000000Z.backup")) || len(warnings) > 0 != (failure != nil) {
				t.Errorf("got %v and the warnings %q, want %v", got, warnings, want)
			}
		}
		run(50*time.Hour, "a_20000102T000000Z.backup", "a_20000103T000000Z.backup")
		run(time.Hour, "a_20000102T000000Z.backup", "a_20000103T000000Z.backup") // a restart does not write one early
		failure = errors.New("the log is unavailable")
		run(48*time.Hour+time.Minute, "a_20000102T000000Z.backup", "a_20000103T000000Z.backup")
		failure = nil
		run(time.Hour, "a_20000103T000000Z.backup", "a_20000105T030100Z.backup")
	})
}

func TestBucket(t *testing.T) {
	backend := s3mem.New()
	must(0, backend.CreateBucket("bucket"))
	server := httptest.NewServer(gofakes3.New(backend).Server())
	defer server.Close()
	b := must(bucket.New(bucket.Config{URL: server.URL + "/bucket/mesh", AccessKey: "id", SecretKey: "secret"}))
	defer b.Close()
	content := make([]byte, partSize+100)
	rand.Read(content)
	for i, name := range []string{"a_20000101T000000Z.backup", "a_20000102T000000Z.backup", "a_20000103T000000Z.backup", "b_20000104T000000Z.backup"} {
		err := inBucket{b}.put(t.Context(), name, func(w io.Writer) error {
			for chunk := range slices.Chunk(content[:[]int{1, len(content), 1, 1}[i]], 1<<16) {
				must(w.Write(chunk))
			}
			return []error{nil, nil, errors.New("interrupted"), nil}[i]
		})
		if (err != nil) != (i == 2) {
			t.Fatalf("%s: %v", name, err)
		}
	}
	if _, _, err := Newest(t.Context(), b, ""); err == nil || !strings.Contains(err.Error(), "--node") {
		t.Errorf("with two nodes: got %v", err)
	}
	must(0, inBucket{b}.prune(t.Context(), func(name string) bool { return name[0] == 'b' }))
	if name, r, err := Newest(t.Context(), b, ""); err != nil || !bytes.Equal(must(io.ReadAll(r)), content) {
		t.Errorf("Newest = %s, %v, want the second backup whole", name, err)
	}
}
