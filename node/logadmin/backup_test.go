package logadmin

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
)

// A backup is as large as the log, so it waits in the data folder: /tmp of a container has 64 MiB.
func TestBackupsWaitInTheDataFolder(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	file, remove, err := spool(dir)
	must(t, err)
	if in := filepath.Dir(file.Name()); in != dir {
		t.Errorf("it is in %s, want %s", in, dir)
	}
	remove()
	left, err := os.ReadDir(dir)
	must(t, err)
	if len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}

// A backup is whole, however slowly it is read, and although the log drops old decisions meanwhile.
func TestBackupOverASlowLine(t *testing.T) {
	t.Parallel()
	open := func() *etcd.Log {
		log, err := etcd.Open(t.Context(), etcd.Config{Name: "one", DataDir: t.TempDir()})
		must(t, err)
		t.Cleanup(func() { must(t, log.Close()) })
		return log
	}
	log, mux := open(), http.NewServeMux()
	(&Admin{Dir: t.TempDir(), Log: log}).Routes(mux)
	server := httptest.NewServer(mux)
	defer server.Close()
	var end eventlog.Position
	write := func() {
		t.Helper()
		var b eventlog.Batch
		for i := range 10 {
			b.Records = append(b.Records, eventlog.Record{ID: fmt.Sprint(end.Seq, "-", i), Data: make([]byte, eventlog.DataMax)})
		}
		b.After = end
		var err error
		end, err = log.Append(t.Context(), "long", b)
		must(t, err)
	}
	for range 40 { // 25 MiB: more than the connection's buffers take
		write()
	}
	want := end
	answer, err := http.Get(server.URL + "/v1/log/backup")
	must(t, err)
	defer answer.Body.Close()
	write()
	_, _, err = log.Compact(t.Context())
	must(t, err)
	backup, err := io.ReadAll(answer.Body)
	must(t, err)
	back := open()
	_, err = back.Restore(t.Context(), bytes.NewReader(backup))
	must(t, err)
	if got, err := back.Head(t.Context(), "long"); err != nil || got != want {
		t.Errorf("the backup ends at %v, %v, want %v", got, err, want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
