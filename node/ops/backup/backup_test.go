package backup

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rotunda/control/eventlog/etcd"
	"rotunda/internal/network/memnet"
	"rotunda/node/config"
	"rotunda/node/ops/join"
	"rotunda/node/ops/pki"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func write(t *testing.T, path, text string) {
	t.Helper()
	must(0, files.Replace(path, []byte(text)))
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
	w := must(NewWriter(&b, about, []string{public + "  "}))
	log, stream := must(etcd.Open(t.Context(), etcd.Config{Name: "a", DataDir: t.TempDir()})), w.Stream(LogEntry)
	must(0, errors.Join(eachFile(about, w.addFile), log.Backup(t.Context(), stream), stream.Flush(), log.Close()))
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
	report := must(restore(t, Restore{Keys: " # a comment\n\t" + key + " \u00a0\r\n \n", Confirmed: true}, archive))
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
	plain := must(io.ReadAll(must(decrypt(bytes.NewReader(archive), key, false))))
	write(t, filepath.Join(about.Data, "mesh", "ca.key"), "in use")
	for _, c := range []struct {
		archive   []byte
		key, want string
	}{
		{archive, "", "--key"}, {archive, other, "another key"}, {archive[:len(archive)-1], key, "incomplete"}, {[]byte("text"), "", "not a backup"},
		{plain[:len(plain)-2048], "", "incomplete"}, {bytes.Replace(plain, []byte("secret"), []byte("Secret"), 1), "", "checksum"}, {shared, sharedKey, "--new-log"},
		{plain, key, "not encrypted"},
	} {
		_, err := restore(t, Restore{Keys: c.key, Data: about.Data, Confirmed: true}, c.archive)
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
			if s, err := r.each(func(string, file) error { return nil }); err == nil && len(s.SHA256) != 64 {
				t.Errorf("accepted the summary %+v", s)
			}
		}
	})
}

func restore(t *testing.T, r Restore, archive []byte) (*Staged, error) {
	s, err := r.Stage(t.Context(), bytes.NewReader(archive))
	if err != nil {
		return nil, err
	}
	defer s.Discard()
	err = s.Install(t.Context())
	return s, err
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("got %v, want %q", err, part)
		}
	}
}

// emptyLog returns the backup of an empty log.
func emptyLog() []byte {
	content := []byte("rotunda log backup 1\n\x00\x00\x00\x00\x00")
	sum := sha256.Sum256(content)
	return append(content, sum[:]...)
}

// archiveOf returns a backup with an empty log. entries lists further names and contents in turn.
func archiveOf(about About, entries ...string) []byte {
	var b bytes.Buffer
	about.Format, about.Node = format, "a"
	w := must(NewWriter(&b, about, nil))
	for e := range slices.Chunk(entries, 2) {
		must(0, w.add(e[0], []byte(e[1])))
	}
	must(0, errors.Join(w.add(LogEntry, emptyLog()), w.Close()))
	return b.Bytes()
}

func TestCheckLeavesNothingBehind(t *testing.T) {
	root := t.TempDir()
	t.Setenv("TMPDIR", root)
	about := About{Data: filepath.Join(root, "data")}
	report := must(Restore{}.Check(t.Context(), bytes.NewReader(archiveOf(about, "data/recordings/r/1", "", "data/recordings/r/2", ""))))
	_, err := Restore{}.Check(t.Context(), bytes.NewReader(archiveOf(about, LogEntry, "damaged")))
	if left := must(os.ReadDir(root)); len(left) > 0 || report.Recordings != 1 || !errors.Is(err, etcd.ErrBackup) {
		t.Errorf("left %v, counted %d recordings, and got %v for a damaged log", left, report.Recordings, err)
	}
}

func TestForeignPathsAndCommandsNeedConfirmation(t *testing.T) {
	root := t.TempDir()
	data, other, own := filepath.Join(root, "data"), filepath.Join(root, "other"), filepath.Join(root, "etc", "node.yaml")
	r := Restore{LocalData: data, DefaultConfig: own}
	const command = "captions: {command: [recognize, now]}"
	for _, c := range []struct {
		archive []byte
		want    []string
	}{
		{archiveOf(About{Data: other}, "data/mesh/node.yaml", command), []string{other, "recognize", "--yes"}},
		{archiveOf(About{Data: data, Files: []string{other}}, "file/0", ""), []string{other, "--yes"}},
		{archiveOf(About{Data: data, Files: []string{own}}, "file/0", command), []string{"recognize", "--yes"}},
		{archiveOf(About{Data: data, Files: []string{data + "/../other"}}, "file/0", ""), []string{"invalid path"}},
		{archiveOf(About{Data: data, Files: []string{own}}), []string{"lacks"}},
		{archiveOf(About{Data: data}, "data/mesh/settings.json", `{"values": {"captions.command": "[recognize]"}}`), []string{"recognize", "--yes"}},
		{archiveOf(About{Data: data}, "data/../log", ""), []string{"invalid name"}},
		{archiveOf(About{Data: data}, "../../other", ""), []string{"invalid name"}},
		{archiveOf(About{Data: data}, "data/backups/x", ""), []string{"invalid name"}},
	} {
		_, err := restore(t, r, c.archive)
		wantError(t, err, c.want...)
		if _ = os.Remove(data); len(must(os.ReadDir(root))) > 0 {
			t.Fatalf("%q: the refused restore wrote %v", c.want, must(os.ReadDir(root)))
		}
	}
	must(restore(t, r, archiveOf(About{Data: data, Files: []string{own}, External: true}, "file/0", "recording: {allowed: true}")))
}

func TestCopyWaitsForTheOriginalToStop(t *testing.T) {
	var answering atomic.Value
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"self": {"node": %q}}`, answering.Load())
	}))
	defer server.Close()
	r := Restore{Data: t.TempDir()}
	archive := archiveOf(About{Data: r.Data, URL: server.URL, External: true})
	start := func() error { return CheckFirstStart(t.Context(), nil, r.Data, func() error { return nil }) }
	answering.Store("a")
	_, err := restore(t, r, archive)
	wantError(t, err, "still running", "--check")
	moved := About{Node: "a", Host: "127.0.0.1", URL: strings.Replace(server.URL, "127.0.0.1", "127.0.0.2", 1)}
	wantError(t, checkOriginal(t.Context(), nil, moved), "still running at 127.0.0.1")
	answering.Store("b") // a load balancer leads to another node
	must(restore(t, r, archive))
	answering.Store("a")
	wantError(t, start(), "still running")
	answering.Store("b")
	must(0, start())
	answering.Store("a")
	must(0, start()) // later starts do not ask
}

func TestRestoreAtAnotherAddress(t *testing.T) {
	data, world := t.TempDir(), memnet.New(memnet.Config{})
	defer world.Close()
	must(0, join.Source{Flags: map[string]string{"data": data, "host": "192.0.2.1"}}.First("a.example.org", time.Now()))
	for _, name := range []string{inviterFile, "settings.json", "file-1"} {
		write(t, filepath.Join(data, join.Dir, name), "{}")
	}
	source := join.Source{Flags: map[string]string{"data": data}}
	about, files := Describe(must(source.Load()), "", "test", time.Now()), len(must(os.ReadDir(source.Dir())))
	about.Host, about.URL = "", "" // as in earlier versions
	var b bytes.Buffer
	w := must(NewWriter(&b, about, nil))
	must(0, errors.Join(eachFile(about, w.addFile), w.add(LogEntry, emptyLog()), w.Close()))
	world.AddHost("old", netip.MustParseAddr("192.0.2.1"))
	r := Restore{Data: data, Network: world.AddHost("a.example.org", netip.MustParseAddr("192.0.2.2"))}
	_, err := restore(t, r, b.Bytes())
	wantError(t, err, "192.0.2.1", "--host")
	r.Host = "192.0.2.2:443"
	_, err = restore(t, r, b.Bytes())
	wantError(t, err, "neither an IP address")
	r.Host = "192.0.2.2"
	must(restore(t, r, b.Bytes()))
	cfg := must(source.Load())
	must(0, must(pki.FilesOf(cfg).Load(time.Now())).Certificate.Leaf.VerifyHostname(r.Host))
	if inviter := string(must(os.ReadFile(filepath.Join(source.Dir(), inviterFile)))); inviter != `{"host":"192.0.2.2"}` {
		t.Errorf("%s has %s", inviterFile, inviter)
	}
	members, left := string(must(os.ReadFile(filepath.Join(data, MembersFile)))), must(os.ReadDir(source.Dir()))
	if cfg.Host != r.Host || cfg.HTTP.URL != "https://a.example.org" || strings.Contains(members, "192.0.2.1") || len(left) != files {
		t.Errorf("got the host %s, the URL %s, the members %s and the files %v", cfg.Host, cfg.HTTP.URL, members, left)
	}
}
