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
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/metrics"
	"rotunda/node/config"
)

// testNode runs hourly backups, of which it keeps two.
type testNode struct {
	*Service
	t                      *testing.T
	cfg                    config.Config
	failing, lacking, full atomic.Bool

	mu       sync.Mutex // guards problems
	problems string
}

func newTestNode(t *testing.T, id rotunda.NodeID, to string, table eventlog.Table) *testNode {
	_, public, err := NewKey()
	must(0, err)
	n := &testNode{t: t, cfg: config.Config{ID: id, Data: t.TempDir(), Backup: config.Backup{To: to, Recipients: []string{public}, Every: "1h", Keep: 2}}}
	n.Service = &Service{
		Config: func() config.Config { return n.cfg }, Describe: func() About { return Describe(n.cfg, "", "test", time.Now()) }, Data: n.data,
		Duty: table, Disks: n, Metrics: metrics.New("", ""), Logger: slog.New(slog.DiscardHandler),
		KeysChanged: func() time.Time { return time.Time{} },
	}
	return n
}

func (n *testNode) Run(ctx context.Context) {
	n.RunScheduled(ctx, func(problems []string) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.problems = strings.Join(problems, "; ")
	})
}

func (n *testNode) data(_ context.Context, w *Writer) error {
	if n.lacking.Load() {
		w.Omit("a recording")
	}
	if n.failing.Load() {
		return errors.New("no log")
	}
	return w.Add("audio", make([]byte, 200<<10))
}

func (n *testNode) TryWrite(string) error { return nil }

func (n *testNode) Space(string) (free, total int64) {
	if n.full.Load() {
		return 2<<30 + 1000, 1 << 40 // enough to begin
	}
	return 1 << 40, 1 << 40
}

// want checks the node's problems and the files in its directory, whose names are shortened as in "a_0130".
func (n *testNode) want(problem string, files ...string) {
	n.t.Helper()
	synctest.Wait()
	var got []string
	for _, e := range must(os.ReadDir(n.cfg.Backup.To)) {
		got = append(got, strings.NewReplacer("20000101T", "", "00Z", "", "15Z", "", "30Z", "", "45Z", "", nameSuffix, "").Replace(e.Name()))
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !slices.Equal(got, files) || !strings.Contains(n.problems, problem) || problem == "" && n.problems != "" {
		n.t.Errorf("%s has %v and the problems %q, want %v and %q", n.cfg.ID, got, n.problems, files, problem)
	}
}

func TestSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTestNode(t, "a", t.TempDir(), nil)
		write(t, filepath.Join(a.cfg.Backup.To, "b_20000101T000000Z.backup"), "another node's")
		write(t, filepath.Join(a.cfg.Backup.To, "a_19990101T000000Z.backup.partial"), "left by a crash")
		stop := start(t.Context(), a.Run)
		time.Sleep(125 * time.Minute)
		stop()
		defer start(t.Context(), a.Run)() // a restart does not write one early
		a.want("", "a_0100", "a_0200", "b_0000")
		a.full.Store(true)
		time.Sleep(time.Hour)
		a.want("nearly full", "a_0100", "a_0200", "b_0000")
		a.full.Store(false)
		time.Sleep(time.Hour)
		a.want("", "a_0200", "a_0310", "b_0000")
		a.lacking.Store(true)
		time.Sleep(time.Hour)
		a.want("lacks a recording", "a_0310", "a_0410.incomplete", "a_0420.incomplete", "b_0000")
		time.Sleep(time.Hour)
		a.want("overdue", "a_0310", "a_0420.incomplete", "a_0520.incomplete", "b_0000")
		a.lacking.Store(false)
		time.Sleep(time.Hour)
		a.want("", "a_0520.incomplete", "a_0620", "b_0000")
	})
}

func TestBackupFollowsARotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTestNode(t, "a", t.TempDir(), new(eventlog.MemoryTable))
		rotated := time.Now().Add(20 * time.Minute)
		a.KeysChanged = func() (at time.Time) {
			if time.Now().After(rotated) {
				return rotated
			}
			return at
		}
		defer start(t.Context(), a.Run)()
		time.Sleep(time.Hour)
		a.want("", "a_0000", "a_002010Z")
	})
}

func TestNodesShareTheDuty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, table := t.TempDir(), new(eventlog.MemoryTable)
		a, b, apart := newTestNode(t, "a", dir, table), newTestNode(t, "b", dir, table), newTestNode(t, "c", t.TempDir(), table)
		stop := start(t.Context(), a.Run)
		synctest.Wait()
		defer start(t.Context(), b.Run)()
		defer start(t.Context(), apart.Run)()
		time.Sleep(185 * time.Minute)
		b.want("", "a_0200", "a_0300")
		apart.want("", "c_0200", "c_0300")
		stop()
		time.Sleep(time.Hour)
		b.want("", "a_0300", "b_0400")
		defer start(t.Context(), a.Run)()
		b.failing.Store(true)
		time.Sleep(time.Hour)
		b.want("", "a_0500", "b_0400")
		a.failing.Store(true)
		time.Sleep(2 * time.Hour)
		a.want("no log; the backup is overdue", "a_0500", "b_0400")
		b.want("no log; the backup is overdue", "a_0500", "b_0400")
	})
}

func TestFormerWriterKeepsItsBackupsUntilTheyAreReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTestNode(t, "a", t.TempDir(), nil)
		write(t, filepath.Join(a.cfg.Backup.To, stored{node: "a", at: time.Now()}.name()), "")
		complete, incomplete := stored{node: "b", at: time.Now().Add(time.Hour)}, stored{node: "b", at: time.Now().Add(2 * time.Hour), incomplete: true}
		d := duty{Service: a.Service, cfg: a.cfg}
		for _, h := range []history{{complete}, {incomplete, incomplete}, {incomplete, complete}} {
			a.want("", "a_0000")
			d.status.Cutoff = h.cutoff(2)
			d.pruneOwn(t.Context())
		}
		a.want("")
	})
}

func FuzzParseName(f *testing.F) {
	f.Add("a_20000101T000000Z.backup")
	f.Add("a_20000101T000000.5Z.incomplete.backup")
	f.Fuzz(func(t *testing.T, name string) {
		if b, ok := parseName(name); ok && b.name() != name && strings.TrimSuffix(b.name(), nameSuffix)+incompleteSuffix != name {
			t.Errorf("%q parses as %q", name, b.name())
		}
	})
}

func TestBucket(t *testing.T) {
	backend := s3mem.New()
	must(0, backend.CreateBucket("bucket"))
	server := httptest.NewServer(gofakes3.New(backend).Server())
	defer server.Close()
	n := newTestNode(t, "c", config.BackupToBucket, new(eventlog.MemoryTable))
	n.cfg.Recording = config.Recording{Store: server.URL + "/bucket/mesh", StoreKeyID: "id", StoreSecretFile: filepath.Join(n.cfg.Data, "secret")}
	write(t, n.cfg.Recording.StoreSecretFile, "secret")
	b := must(n.cfg.Recording.OpenBucket(nil))
	defer b.Close()
	content := make([]byte, partSize+100)
	rand.Read(content)
	names := []string{"b_20000101T000000Z.backup", "a_20000102T000000Z.backup", "a_20000103T000000Z.backup", "a_20000104T000000Z.backup"}
	for i, name := range names {
		err := inBucket{b}.put(t.Context(), name, func(w io.Writer) (bool, error) {
			for chunk := range slices.Chunk(content[:[]int{1, len(content), 1, 1}[i]], 1<<16) {
				must(w.Write(chunk))
			}
			return i == 2, []error{nil, nil, nil, errors.New("interrupted")}[i]
		})
		if (err != nil) != (i == 3) {
			t.Fatalf("%s: %v", name, err)
		}
	}
	_, err := OpenNewest(t.Context(), b, Choice{})
	wantError(t, err, "--node", `"a" (2000-01-03`)
	if o, err := OpenNewest(t.Context(), b, Choice{AnyNode: true}); o.Name != names[2] {
		t.Errorf("OpenNewest = %s, %v, want %s", o.Name, err, names[2])
	}
	if o, err := OpenNewest(t.Context(), b, Choice{Node: "a", Complete: true}); err != nil || !bytes.Equal(must(io.ReadAll(o)), content) {
		t.Errorf("OpenNewest = %s, %v, want the second backup whole", o.Name, err)
	}

	// Retention covers the former node a, but neither its upload in progress nor the member b, which has its own schedule.
	uploading := bucketPrefix + stored{node: "a", at: time.Now()}.name() + "/" + partName(1)
	must(0, b.Put(t.Context(), uploading, []byte("part")))
	n.Members = func() []rotunda.Member { return []rotunda.Member{{ID: "b", State: rotunda.Dead}} }
	d := duty{Service: n.Service, cfg: n.cfg}
	d.renew(t.Context(), false)
	must(0, d.visit(t.Context(), d.destination(d.status, nil)).err)
	must(b.Get(t.Context(), uploading))
	if left := must(inBucket{b}.list(t.Context())); len(left) != 3 || left[0].name() != names[2] || left[1].node != "b" || left[2].node != "c" {
		t.Errorf("the bucket has %v", left)
	}
}
