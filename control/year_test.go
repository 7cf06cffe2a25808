package control

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
	"rotunda/control/room"
)

// The target load is 300 rooms a day with 300 events each.
const (
	yearRooms  = 365 * 300
	yearEvents = 300
	yearMax    = 1 << 30 // maximum size of the store file, in bytes
	yearSample = 20      // rooms to simulate; ROTUNDA_THOROUGH fills the log with a year of copies
)

// A year's worth of rooms needs less than a gigabyte of storage, extrapolated from a sample written to a real log.
func TestYearOfRoomsFitsInLog(t *testing.T) {
	log, c, stop := runOnEtcd(t)
	defer stop()
	size := func() int64 {
		t.Helper()
		_, after, err := log.Compact(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return after
	}
	empty := size()
	for i := range yearSample {
		plan := roomPlan{number: i, events: yearEvents, host: yearGuest(i), began: time.Unix(1_790_000_000, 0).Add(time.Duration(i) * time.Hour)}
		if _, err := simulateRoom(t, c, plan); err != nil {
			t.Fatal(err)
		}
	}
	year := (size() - empty) * yearRooms / yearSample
	t.Logf("%d rooms of %d events use %d bytes each, or %d MiB per year", yearSample, yearEvents, year/yearRooms, year>>20)
	if os.Getenv("ROTUNDA_THOROUGH") != "" {
		fillYear(t, log)
		year = size()
		t.Logf("a full year of rooms uses %d MiB", year>>20)
	}
	if year > yearMax {
		t.Errorf("a year of rooms takes %d MiB, want %d at most", year>>20, yearMax>>20)
	}
}

func yearID(n int) rotunda.RoomID { return rotunda.RoomID(fmt.Sprintf("year%08d", n)) }

// fillYear copies the sample rooms to a year's worth of room IDs by restoring a generated backup.
func fillYear(t *testing.T, log *etcd.Log) {
	t.Helper()
	var sample bytes.Buffer
	if err := log.Backup(t.Context(), &sample); err != nil {
		t.Fatal(err)
	}
	const first = "/rotunda/" // prefix of the backup's first key
	magic, rest := sample.Bytes(), []byte(nil)
	if at := bytes.Index(magic, []byte(first)) - 4; at > 0 {
		magic, rest = magic[:at], magic[at:]
	}
	var kinds []string            // key prefixes before the room ID, in backup order
	left := map[string][][]byte{} // encoded keys and values, by prefix and room
	field := func() []byte {
		n := 4 + binary.BigEndian.Uint32(rest)
		b := rest[:n]
		rest = rest[n:]
		return b
	}
	for key := field(); len(key) > 4; key = field() {
		value := field()
		kind, id, ok := bytes.Cut(key[4:], []byte("year"))
		if !ok {
			continue
		}
		n, err := strconv.Atoi(string(id[:8]))
		if err != nil {
			t.Fatal(err)
		}
		if left[string(kind)] == nil {
			kinds, left[string(kind)] = append(kinds, string(kind)), make([][]byte, yearSample)
		}
		left[string(kind)][n] = slices.Concat(left[string(kind)][n], key, value)
	}
	file, err := os.Create(filepath.Join(t.TempDir(), "year.backup"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	sum := sha256.New()
	out := bufio.NewWriter(io.MultiWriter(file, sum))
	out.Write(magic)
	for _, kind := range kinds {
		for n := yearSample; n < yearRooms; n++ {
			out.Write(bytes.ReplaceAll(left[kind][n%yearSample], []byte(yearID(n%yearSample)), []byte(yearID(n))))
		}
	}
	out.Write(make([]byte, 4))
	if err := out.Flush(); err != nil {
		t.Fatal(err)
	}
	file.Write(sum.Sum(nil))
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		t.Fatal(err)
	}
	// Restore verifies the streams after writing them. ErrBroken is expected, because the copied hashes belong to other room IDs.
	image, err := etcd.ReadImage(file, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := log.Restore(t.Context(), image); err != nil && !errors.Is(err, eventlog.ErrBroken) {
		t.Fatal(err)
	}
}

// runOnEtcd runs a Control on a real etcd log until stop is called.
func runOnEtcd(t testing.TB) (_ *etcd.Log, _ *Control, stop func()) {
	t.Helper()
	log, err := etcd.Open(t.Context(), etcd.Config{Name: "n1", DataDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	c := New(Config{Log: log, Node: "n1"})
	c.maintenance.endedListedMax = 1 << 30 // the benchmark archives rooms itself
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- c.Run(ctx) }()
	return log, c, func() {
		cancel()
		<-ended
		log.Close()
	}
}

// roomPlan describes a simulated room.
type roomPlan struct {
	number int
	events uint64
	host   rotunda.UserID
	began  time.Time
	replay bool // it is recorded, and the recording is published
}

// simulateRoom simulates a room from creation to its end, with speakers, raised hands, denials and removals.
func simulateRoom(t testing.TB, c *Control, plan roomPlan) (*room.State, error) {
	n, id, now := plan.number, yearID(plan.number), plan.began
	s := room.New(id)
	var at eventlog.Position
	var events []room.Event
	was := s
	keep := func() error {
		was = withEvents(was, events)
		b, err := c.writer.batch(was, at, events)
		if err != nil {
			return err
		}
		events = nil
		for tries := 0; ; tries++ { // retry timeouts on a loaded machine
			next, err := c.cfg.Log.Append(t.Context(), id, b)
			switch {
			case errors.Is(err, eventlog.ErrConflict) && tries > 0: // an earlier attempt succeeded
				_, at = b.Entries(id)
				return nil
			case err == nil || tries == 20 || !errors.Is(err, eventlog.ErrUnavailable) && !errors.Is(err, eventlog.ErrUnknown):
				at = next
				return err
			}
		}
	}
	do := func(a room.Actor, cmd room.Command) {
		now = now.Add(7 * time.Second)
		more, err := s.Decide(now, a, cmd)
		if err != nil || len(more) == 0 {
			return
		}
		if err := c.writer.assignIDs(t.Context(), more, ""); err != nil {
			t.Fatal(err)
		}
		s = s.Clone()
		for _, e := range more {
			s.Apply(e)
		}
		events = append(events, more...)
	}
	host := room.Actor{User: plan.host, Name: fmt.Sprint("Host of ", n)}
	do(host, room.Create{
		Title: fmt.Sprintf("An evening about tides, part %d", n), Description: "What the moon does to the sea, and what we know of it since the last time.",
		Rules: "Be kind.", Tags: []string{"sea", "science"}, Language: "en", Node: "n1", Record: plan.replay,
	})
	for i := 0; s.Seq < plan.events-1; i++ {
		guest := room.Actor{User: rotunda.UserID(fmt.Sprintf("g_%013d%013d", n, i%40)), Name: fmt.Sprint("Guest ", i%40)}
		do(guest, room.Request{Note: "May I ask something about neap tides?"})
		switch i % 12 {
		case 0, 1, 2:
			do(host, room.Approve{User: guest.User})
			do(guest, room.Publish{Node: "n1"})
			do(guest, room.Unmute{User: guest.User})
			do(guest, room.SetRole{User: guest.User, Role: rotunda.Listener})
		case 3:
			do(host, room.Deny{User: guest.User, Reason: "We have no time left for that."})
		case 4:
			do(host, room.Remove{User: guest.User, Reason: "Shouting."})
		default:
			do(guest, room.Withdraw{})
		}
		if len(events) > eventlog.BatchMax-10 {
			if err := keep(); err != nil {
				return nil, err
			}
		}
	}
	do(host, room.End{})
	if plan.replay {
		do(room.Actor{System: true}, room.MarkRecordingReady{})
		do(host, room.EditRecording{Access: new(room.AccessPublic)})
	}
	if err := keep(); err != nil {
		return nil, err
	}
	return s, c.maintenance.finalize(t.Context(), id)
}
