package etcd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/eventlogtest"
)

// wantRooms verifies all rooms and compares their end positions with want.
func wantRooms(t *testing.T, verify func(context.Context, func(eventlog.Report) error) error, want map[string]eventlog.Position) {
	t.Helper()
	got := map[string]eventlog.Position{}
	err := verify(t.Context(), func(r eventlog.Report) error {
		got[string(r.Room)] = r.End
		return r.Err
	})
	if err != nil {
		t.Errorf("verify: %v", err)
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("rooms %v, want %v", got, want)
	}
}

func verifyLog(l *Log) func(context.Context, func(eventlog.Report) error) error {
	return func(ctx context.Context, fn func(eventlog.Report) error) error { return eventlog.VerifyAll(ctx, l, fn) }
}

func verifyDir(dir string) func(context.Context, func(eventlog.Report) error) error {
	return func(ctx context.Context, fn func(eventlog.Report) error) error { return VerifyDir(ctx, dir, fn) }
}

// A backup taken during appends is consistent and restores the same streams. The data directory of a stopped node also
// passes verification.
func TestBackupRestoreVerify(t *testing.T) {
	dir := t.TempDir()
	l := open(t, Config{Name: "one", DataDir: dir})
	want := map[string]eventlog.Position{}
	long := eventlogtest.Compacted(t, l, "long", 700, 350, 600)
	want["long"] = long[700]
	for i := range scanPage + 10 { // more than one page of keys
		room := fmt.Sprintf("room-%03d", i)
		want[room] = eventlogtest.MustAppend(t, l, rotunda.RoomID(room), eventlog.Position{}, "a", "b")
	}
	if err := l.Retire(t.Context(), "room-000", want["room-000"]); err != nil {
		t.Fatal(err)
	}
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() { // keep appending during the backup
		defer close(stopped)
		at := want["room-001"]
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			default:
				at = eventlogtest.MustAppend(t, l, "room-001", at, fmt.Sprint("more-", i))
			}
		}
	}()
	var backup bytes.Buffer
	if err := l.Backup(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	close(stop)
	<-stopped
	if done, err := l.Restore(t.Context(), imageOf(t, backup.Bytes())); err != nil || done.Written > 0 {
		t.Errorf("restore over the same rooms: %+v, %v, want no writes", done, err)
	}
	if err := VerifyDir(t.Context(), dir, func(eventlog.Report) error { return nil }); err == nil || errors.Is(err, eventlog.ErrBroken) {
		t.Errorf("verify a folder in use: %v", err)
	}
	head, err := l.Head(t.Context(), "room-001")
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	now := map[string]eventlog.Position{}
	maps.Copy(now, want)
	now["room-001"] = head
	wantRooms(t, verifyDir(dir), now)

	back := open(t, Config{Name: "two", DataDir: t.TempDir()})
	for name, bad := range map[string][]byte{
		"cut": backup.Bytes()[:backup.Len()-1], "flipped": flip(backup.Bytes(), backup.Len()/2), "empty": nil, "other": []byte("PK\x03\x04"),
	} {
		if _, err := ReadImage(bytes.NewReader(bad), nil); !errors.Is(err, ErrBackup) {
			t.Errorf("restore of a backup that is %s: %v, want ErrBackup", name, err)
		}
	}
	// Streams that nodes write at startup are kept and do not block a restore. room-002 stands in for one.
	own := eventlogtest.MustAppend(t, back, "room-002", eventlog.Position{}, "own")
	if _, err := back.Restore(t.Context(), imageOf(t, backup.Bytes()), "room-003"); !errors.Is(err, ErrNotEmpty) {
		t.Errorf("restore over another chain: %v, want ErrNotEmpty", err)
	}
	if _, err := back.Restore(t.Context(), imageOf(t, backup.Bytes()), "room-002"); err != nil {
		t.Fatal(err)
	}
	want["room-002"] = own
	at, err := back.Head(t.Context(), "room-001")
	if err != nil || at.Seq < 2 || at.Seq > head.Seq {
		t.Errorf("the room that went on is at %v, %v", at, err)
	}
	want["room-001"] = at
	wantRooms(t, verifyLog(back), want)
	if _, _, err := back.Read(t.Context(), "long", long[600], 10); err != nil {
		t.Error(err)
	}
	eventlogtest.MustAppend(t, back, "long", long[700], "goes on")
}

func flip(b []byte, at int) []byte {
	out := bytes.Clone(b)
	out[at] ^= 0x20
	return out
}

// slowly calls between before every write.
type slowly struct {
	io.Writer
	between func()
}

func (s slowly) Write(b []byte) (int, error) { s.between(); return s.Writer.Write(b) }

// A backup fails if it is consumed so slowly that etcd compacts its revision.
func TestBackupIsTooSlow(t *testing.T) {
	l := open(t, Config{Name: "one", DataDir: t.TempDir()})
	for i := range scanPage + 1 { // more than one page
		eventlogtest.MustAppend(t, l, rotunda.RoomID(fmt.Sprintf("room-%03d", i)), eventlog.Position{}, "a")
	}
	compact := sync.OnceFunc(func() {
		eventlogtest.MustAppend(t, l, "late", eventlog.Position{}, "a")
		now, err := l.client().Get(t.Context(), idKey)
		if err == nil {
			_, err = l.client().Compact(t.Context(), now.Header.Revision)
		}
		if err != nil {
			t.Error(err)
		}
	})
	if err := l.Backup(t.Context(), slowly{io.Discard, compact}); !errors.Is(err, ErrCompacted) {
		t.Errorf("backup: %v, want ErrCompacted", err)
	}
}

// Restore keeps rooms that nodes have already restored and rooms newer than the backup. An interrupted restore can be
// repeated.
func TestRestoreBesideWhatIsThere(t *testing.T) {
	l := open(t, Config{Name: "one", DataDir: t.TempDir()})
	want := map[string]eventlog.Position{}
	for _, room := range []string{"ahead", "half", "lost"} {
		want[room] = eventlogtest.MustAppend(t, l, rotunda.RoomID(room), eventlog.Position{}, "a", "b")
	}
	var backup bytes.Buffer
	if err := l.Backup(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	back := open(t, Config{Name: "two", DataDir: t.TempDir()})
	want["ahead"] = eventlogtest.MustAppend(t, back, "ahead", eventlogtest.MustAppend(t, back, "ahead", eventlog.Position{}, "a", "b"), "c")
	want["young"] = eventlogtest.MustAppend(t, back, "young", eventlog.Position{}, "a")
	if _, err := back.client().Put(t.Context(), entryKey("half", 1), "a beginning"); err != nil {
		t.Fatal(err)
	}
	if _, err := back.Restore(t.Context(), imageOf(t, backup.Bytes())); err != nil {
		t.Fatal(err)
	}
	wantRooms(t, verifyLog(back), want)
	other := open(t, Config{Name: "three", DataDir: t.TempDir()})
	eventlogtest.MustAppend(t, other, "lost", eventlog.Position{}, "another history")
	if _, err := other.Restore(t.Context(), imageOf(t, backup.Bytes())); !errors.Is(err, ErrNotEmpty) {
		t.Errorf("restore over another history: %v, want ErrNotEmpty", err)
	}
}

// A full store raises an alarm, which Ping reports before any user's command fails.
func TestNoSpace(t *testing.T) {
	l := open(t, Config{Name: "one", DataDir: t.TempDir(), Quota: 512 << 10})
	if _, err := l.Ping(t.Context()); err != nil {
		t.Fatal(err)
	}
	var at eventlog.Position
	var err error
	big := make([]byte, eventlog.DataMax)
	for end := time.Now().Add(20 * time.Second); err == nil && time.Now().Before(end); { // etcd checks the size on disk
		at, err = l.Append(t.Context(), "r", eventlog.Batch{After: at, Records: []eventlog.Record{{ID: "x", Data: big}}})
	}
	if !errors.Is(err, eventlog.ErrUnavailable) {
		t.Errorf("append to a full store: %v, want ErrUnavailable", err)
	}
	if _, err := l.Ping(t.Context()); !errors.Is(err, eventlog.ErrUnavailable) || !strings.Contains(err.Error(), "quota (NOSPACE): run `rotunda log compact`") {
		t.Errorf("ping: %v, want NOSPACE and what makes space", err)
	}
	if _, _, err := l.Read(t.Context(), "r", eventlog.Position{}, 1); err != nil {
		t.Errorf("a full store is not read: %v", err)
	}
}

// Ping writes only the log's ID, once, on any node. This matters because every node calls it every second.
func TestPingWritesNothing(t *testing.T) {
	a := newAuthority(t)
	address := ports(t, 1)[0]
	keeper := open(t, Config{Name: "one", DataDir: t.TempDir(), ListenClient: address, TLS: a.node(t, "one"), Quota: 512 << 10})
	remote := open(t, Config{Endpoints: []string{"https://" + address}, TLS: a.node(t, "two")})
	id, err := remote.Ping(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	before := keeper.server().Server.CommittedIndex()
	for _, l := range []*Log{keeper, remote} {
		if same, err := l.Ping(t.Context()); same != id || err != nil {
			t.Fatalf("the log is %q, and was %q: %v", same, id, err)
		}
	}
	if after := keeper.server().Server.CommittedIndex(); after != before {
		t.Errorf("two pings have made %d entries of raft", after-before)
	}
	// Both nodes see an alarm.
	alarm := &etcdserverpb.AlarmRequest{Action: etcdserverpb.AlarmRequest_ACTIVATE, MemberID: uint64(keeper.server().Server.MemberID()), Alarm: etcdserverpb.AlarmType_CORRUPT}
	if _, err := keeper.server().Server.Alarm(t.Context(), alarm); err != nil {
		t.Fatal(err)
	}
	for _, l := range []*Log{keeper, remote} {
		if _, err := l.Ping(t.Context()); !errors.Is(err, eventlog.ErrUnavailable) || !strings.Contains(err.Error(), "CORRUPT") {
			t.Errorf("ping: %v, want CORRUPT", err)
		}
	}
}

// A running cluster gains a member and then shrinks.
func TestGrowAndShrink(t *testing.T) {
	if testing.Short() {
		t.Skip("starts four members")
	}
	t.Parallel() // the test mostly waits
	c := newCluster(t, 3)
	logs := c.open(t)
	at := appendUntilKept(t, logs[0], "r", eventlog.Position{}, "three")
	addresses := ports(t, 2)
	peer := "https://" + addresses[0]
	if err := logs[0].AddMember(t.Context(), "http://nowhere"); err == nil {
		t.Error("added a node without an address")
	}
	eventually(t, "the cluster takes a member", func() error { return logs[0].AddMember(t.Context(), peer) })
	peers := map[string]string{"node-3": peer}
	maps.Copy(peers, c.configs[0].Peers)
	fourth := open(t, Config{
		Name: "node-3", DataDir: t.TempDir(), Peers: peers, Join: true, ListenPeer: addresses[0], ListenClient: addresses[1],
		TLS: c.authority.node(t, "node-3"),
	})
	eventually(t, "the new member counts", func() error {
		members, err := logs[0].Members(t.Context())
		if err != nil {
			return err
		}
		for _, m := range members {
			if m.Name == "node-3" && !m.Learner {
				return nil
			}
		}
		return fmt.Errorf("members %+v", members)
	})
	eventlogtest.WantRead(t, fourth, "r", eventlog.Position{}, "three")
	at = appendUntilKept(t, fourth, "r", at, "four")

	if err := logs[0].RemoveMember(t.Context(), "nobody"); !errors.Is(err, ErrUnknownMember) {
		t.Errorf("removed nobody: %v", err)
	}
	eventually(t, "a member goes", func() error { return fourth.RemoveMember(t.Context(), "node-2") })
	at = appendUntilKept(t, fourth, "r", at, "again three")
	eventually(t, "who was removed asks the others", func() error {
		if logs[2].server() != nil {
			return errors.New("it still has an etcd of its own")
		}
		return nil
	})
	at = appendUntilKept(t, logs[2], "r", at, "as a client")
	eventlogtest.WantRead(t, logs[1], "r", at)
}

// eventually retries try until it succeeds, for up to a minute.
func eventually(t *testing.T, what string, try func() error) {
	t.Helper()
	err := try()
	for end := time.Now().Add(time.Minute); err != nil && time.Now().Before(end); err = try() {
		time.Sleep(100 * time.Millisecond)
	}
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// duringRestore returns the image of a backup that calls fn when Restore verifies the stream id, which is after it has read the log and
// before it writes.
func duringRestore(t *testing.T, backup []byte, id rotunda.RoomID, fn func()) *eventlog.Image {
	im := imageOf(t, backup)
	history := im.Streams[id].History
	history.Reader = interrupted{history.Reader, sync.OnceFunc(fn)}
	return im
}

type interrupted struct {
	eventlog.Reader
	before func()
}

func (r interrupted) Snapshots(ctx context.Context, id rotunda.RoomID) ([]eventlog.Snapshot, error) {
	r.before()
	return r.Reader.Snapshots(ctx, id)
}

// After Restore has read the log, nodes create a stream, write a room back and append to it, and write a row. Their versions are kept.
func TestRestoreWhileNodesWrite(t *testing.T) {
	l, back := open(t, Config{Name: "one", DataDir: t.TempDir()}), open(t, Config{Name: "two", DataDir: t.TempDir()})
	eventlogtest.MustAppend(t, l, "both", eventlog.Position{}, "a", "b")
	want := map[string]eventlog.Position{"both": eventlogtest.MustAppend(t, back, "both", eventlog.Position{}, "c")}
	eventlogtest.MustAppend(t, l, "talk", eventlog.Position{}, "a", "b")
	eventlogtest.MustAppend(t, l, "own", eventlog.Position{}, "old")
	setRow(t, l, "_rows", "key", "old")
	im := duringRestore(t, backupOf(t, l), "both", func() {
		want["own"] = eventlogtest.MustAppend(t, back, "own", eventlog.Position{}, "new")
		want["talk"] = eventlogtest.MustAppend(t, back, "talk", eventlog.Position{}, "a", "b", "c")
		setRow(t, back, "_rows", "key", "new")
	})
	if _, err := back.Restore(t.Context(), im, "both"); err != nil || len(want) != 3 {
		t.Fatalf("got %v, and the writes %v", err, want)
	}
	wantRooms(t, verifyLog(back), want)
	wantRows(t, back, "_rows", "key=new")
}
