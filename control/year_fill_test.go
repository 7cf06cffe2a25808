package control

import (
	"bytes"
	"cmp"
	"compress/flate"
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/lobby"
	"rotunda/control/room"
)

// yearData is the amount of data in a mesh of BenchmarkYear. Profiles, followers and transcripts are written in their
// documented formats, and rooms by this package's own code.
type yearData struct{ profiles, rooms, followers, transcripts int }

const (
	// yearMeshEvents is the length of each room. TestYearOfRoomsFitsInLog measures longer ones.
	yearMeshEvents = 40
	// roomsPerHost is the number of rooms of each host.
	roomsPerHost = 20
)

func yearGuest(n int) rotunda.UserID {
	sum := sha256.Sum256(fmt.Append(nil, n))
	return rotunda.UserID("g_" + strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:26]))
}

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// inParallel calls do with each number below n.
func inParallel(b *testing.B, n int, do func(int) error) {
	var next atomic.Int64
	var workers errgroup.Group
	for range 8 {
		workers.Go(func() (err error) {
			for i := int(next.Add(1) - 1); i < n && err == nil; i = int(next.Add(1) - 1) {
				err = do(i)
			}
			return err
		})
	}
	check(b, workers.Wait())
}

// putRows writes the rows that rowsOf returns for each number below n.
func putRows(b *testing.B, table eventlog.Table, n int, rowsOf func(int) []eventlog.Row) {
	const perUpdate = eventlog.RowsMax / 2
	inParallel(b, (n+perUpdate-1)/perUpdate, func(batch int) error {
		var update eventlog.Update
		for i := batch * perUpdate; i < min(n, (batch+1)*perUpdate); i++ {
			update.Put = append(update.Put, rowsOf(i)...)
		}
		return table.Update(b.Context(), update)
	})
}

var yearDir = flag.String("year.dir", "", "a directory that keeps the data of BenchmarkYear for further runs on the same day")

// generate returns the name of a backup with the data, and a recordings directory with the transcripts. All rooms have ended
// within the last six days, so all of them are still listed.
func (d yearData) generate(b *testing.B) (backup, recordings string) {
	dir := filepath.Join(cmp.Or(*yearDir, b.TempDir()), fmt.Sprint(d.rooms, "-", time.Now().Format(time.DateOnly)))
	backup, recordings = filepath.Join(dir, "backup"), filepath.Join(dir, "recordings")
	if _, err := os.Stat(backup); err == nil {
		return backup, recordings
	}
	defer debug.FreeOSMemory()
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // scanning etcd's index would take most of the time
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(10 << 30))
	log, c, stop := runOnEtcd(b)
	defer stop()
	now := time.Now()
	putRows(b, log.Table("_people"), d.profiles, func(i int) []eventlog.Row {
		u, bio := yearGuest(i), []string{"Teacher from Lagos who loves jazz, chess and hiking.", "", ""}[i%3]
		value := fmt.Appendf(nil, `{"name":"Guest %d","bio":%q,"until":%q,"writes":["ABCDEFGHIJKL"]}`, i, bio, now.AddDate(0, 6, 0).Format(time.RFC3339))
		return []eventlog.Row{{Key: fmt.Sprintf("user/profile/%02x/%s", sha256.Sum256([]byte(u))[0], u), Value: value}}
	})
	putRows(b, log.Table("_push_key"), d.followers, func(i int) []eventlog.Row {
		u, host := yearGuest(i), yearGuest(i%(d.rooms/roomsPerHost))
		value := fmt.Appendf(nil, `{"since":%d,"seen":%[1]d,"devices":[{"url":"https://push.test/%0150d","key":"%087d=","auth":"%022d==","at":%[1]d}],"hosts":{%[5]q:%[1]d}}`,
			now.UnixMilli(), i, 0, 0, host)
		return []eventlog.Row{{Key: "u/" + string(u), Value: value}, {Key: fmt.Sprintf("s/%s/%s", host, u)}}
	})
	transcript := attachedTranscript(b, now)
	inParallel(b, d.rooms, func(i int) error {
		plan := roomPlan{
			number: i, events: yearMeshEvents, host: yearGuest(i % (d.rooms / roomsPerHost)), replay: i%(d.rooms/d.transcripts) == 0,
			began: now.Add(-2*time.Hour - 5*24*time.Hour/time.Duration(d.rooms)*time.Duration(i)),
		}
		s, err := simulateRoom(b, c, plan)
		if err == nil && i >= endedListedMax {
			c.Directory.Note(s.Summary())
			err = c.maintenance.archive(b.Context(), lobby.NewEntry(s.Summary(), nil), true)
		}
		if err == nil && plan.replay {
			err = attachTranscript(b, log, recordings, s, transcript)
		}
		return err
	})
	file, err := os.Create(backup + ".part")
	check(b, err)
	check(b, log.Backup(b.Context(), file))
	check(b, file.Close())
	check(b, os.Rename(file.Name(), backup))
	return backup, recordings
}

// attachedTranscript returns the file of a transcript with 2,000 lines.
func attachedTranscript(b *testing.B, began time.Time) []byte {
	words, random := strings.Fields("the tide is high when moon and sun pull together on sea but low at noon in spring near our coast"), rand.New(rand.NewPCG(1, 1))
	var lines []map[string]any
	for i := range int64(2000) {
		random.Shuffle(len(words), func(i, j int) { words[i], words[j] = words[j], words[i] })
		at := began.UnixMilli() + 3000*i
		lines = append(lines, map[string]any{"id": fmt.Sprintf("%016x", random.Uint64()), "lang": "en", "text": strings.Join(words[:12], " "), "start": at, "end": at + 2500})
	}
	file := bytes.NewBuffer([]byte{1})
	w, err := flate.NewWriter(file, flate.DefaultCompression)
	check(b, err)
	check(b, json.NewEncoder(w).Encode(lines))
	check(b, w.Close())
	return slices.Clip(file.Bytes())
}

func attachTranscript(b *testing.B, log eventlog.Log, recordings string, s *room.State, file []byte) error {
	dir := filepath.Join(recordings, string(s.ID))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for name, content := range map[string][]byte{"attachment-1": file, "state.json": []byte(`{"attachment":1}`)} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			return err
		}
	}
	const head = `{"page":20,"bytes":320000,"languages":{"en":2000},"attached":{"version":1,"firstPage":20,"clean":true}}`
	return log.Table(s.ID).Update(b.Context(), eventlog.Update{Put: []eventlog.Row{{Key: "transcript/head", Value: []byte(head)}}})
}
