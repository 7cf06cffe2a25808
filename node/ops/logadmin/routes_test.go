package logadmin_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"rotunda/control"
	"rotunda/control/audit"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/logadmin"
)

// One host's rooms fill the log to its quota. The documented commands free the space while the node keeps running.
func TestFullLogIsFreedWithoutARestart(t *testing.T) {
	t.Parallel()
	const quota = 32 << 20
	log, err := etcd.Open(t.Context(), etcd.Config{Name: "one", DataDir: t.TempDir(), Quota: quota})
	must(t, err)
	rooms, users := control.New(control.Config{Log: eventlog.RoomsOnly(log), Node: "one"}), people.New(people.Config{Log: log})
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = rooms.Run(ctx) })
	running.Go(func() { _ = users.Run(ctx) })
	t.Cleanup(func() { stop(); running.Wait(); must(t, log.Close()) })
	<-users.Ready()
	mux := routesOf(&logadmin.Admin{Log: log, Control: rooms, People: users, Logger: slog.New(slog.DiscardHandler)})
	admin := func(method, path, body string) string {
		t.Helper()
		w := httptest.NewRecorder()
		if mux.ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader(body))); w.Code != http.StatusOK {
			t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
		}
		return w.Body.String()
	}
	create := func(host room.Actor) error {
		var description strings.Builder
		for description.Len() < 1900 {
			description.WriteString(rand.Text())
		}
		_, _, err := rooms.Create(ctx, host, room.Create{Title: "Spam", Description: description.String(), StartsAt: new(time.Now().Add(time.Hour))})
		return err
	}
	full := func() bool {
		_, err := log.Ping(ctx)
		return err != nil && strings.Contains(err.Error(), "NOSPACE")
	}
	for i := 0; log.Space().Size < quota*96/100; i++ { // other data takes most of the space
		must(t, log.Table("_other").Update(ctx, eventlog.Update{Put: []eventlog.Row{{Key: strconv.Itoa(i), Value: make([]byte, 256<<10)}}}))
		if i > 50 {
			admin("POST", "/v1/log/compact", "") // etcd updates its size only now and then
		}
		if full() {
			t.Fatal("the log is full too early")
		}
	}
	// Compaction alone must not help, so the log is filled again until it frees almost nothing.
	pace := rate.NewLimiter(1000, 1) // the most that the API lets one address create
	for created := 100; created > 5; {
		admin("POST", "/v1/log/compact", "")
		for created = 0; !full(); {
			must(t, pace.Wait(ctx))
			if create(room.Actor{User: "g_eve", Name: "Eve"}) == nil {
				created++
			}
		}
	}

	if space := admin("GET", "/v1/log/space", ""); !strings.Contains(space, `"name":"g_eve"`) {
		t.Errorf("the report does not name the host: %s", space)
	}
	admin("POST", "/v1/log/erase", `{"host":"g_eve","confirm":true}`)
	if open := rooms.Directory.Rooms(); len(open) > 0 {
		t.Errorf("%d rooms remain", len(open))
	}
	admin("POST", "/v1/log/compact", "")
	if size := log.Space().Size; full() {
		t.Errorf("the log still has %d of %d bytes", size, quota)
	}
	if err := create(room.Actor{User: "ada", Name: "Ada"}); err != nil {
		t.Errorf("create a room afterwards: %v", err)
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
	log := open()
	server := httptest.NewServer(routesOf(&logadmin.Admin{Dir: t.TempDir(), Log: log}))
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
	image, err := etcd.ReadImage(bytes.NewReader(backup), nil)
	must(t, err)
	_, err = back.Restore(t.Context(), image)
	must(t, err)
	if got, err := back.Head(t.Context(), "long"); err != nil || got != want {
		t.Errorf("the backup ends at %v, %v, want %v", got, err, want)
	}
}

// A backup of the log has the data of all private rooms, so the audit log must show who has downloaded one.
func TestBackupIsAudited(t *testing.T) {
	t.Parallel()
	log, err := etcd.Open(t.Context(), etcd.Config{Name: "one", DataDir: t.TempDir()})
	must(t, err)
	t.Cleanup(func() { must(t, log.Close()) })
	var entries []audit.Entry
	services := admin.Services{
		Log: &logadmin.Admin{Node: "one", Dir: t.TempDir(), Log: log}, Audit: func(_ *http.Request, e audit.Entry) { entries = append(entries, e) },
	}
	w := httptest.NewRecorder()
	services.Mux().ServeHTTP(w, httptest.NewRequest("GET", "/v1/log/backup", nil))
	if w.Code != http.StatusOK || len(entries) != 1 || entries[0].Action != "backUpLog" || entries[0].Target != "one" {
		t.Errorf("status %d and audit entries %+v, want 200 and one backUpLog", w.Code, entries)
	}
}

func routesOf(log *logadmin.Admin) http.Handler {
	return (&admin.Services{Log: log, Audit: func(*http.Request, audit.Entry) {}}).Mux()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
