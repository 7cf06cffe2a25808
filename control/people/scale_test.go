package people

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
)

// BenchmarkMillionProfiles compares a real etcd with a million profiles to one with a hundredth of them. It reports ratios:
// of the 95th percentiles for requests, and of the time per profile for a backup and a restore.
func BenchmarkMillionProfiles(b *testing.B) {
	const samples = 500
	small, large := fillProfiles(b, 10_000), fillProfiles(b, 1_000_000)
	for b.Loop() {
		for name, do := range map[string]func(*filledLog, int) error{
			"write": func(l *filledLog, i int) error {
				_, err := l.store.EditProfile(b.Context(), guestNumber(i), time.Time{}, func(p *Profile) { p.Bio = "Edited." })
				return err
			},
			"read": func(l *filledLog, i int) error { return l.store.Load(b.Context(), guestNumber(samples+i)) },
			"ban":  func(l *filledLog, i int) error { return l.store.Ban(b.Context(), "olga", guestNumber(2*samples+i), "") },
		} {
			var took [2][]float64
			for i := range 2 * samples { // alternating, so that both logs meet the same noise
				took[i%2] = append(took[i%2], seconds(b, func() error { return do([]*filledLog{small, large}[i%2], i/2) }))
			}
			slices.Sort(took[0])
			slices.Sort(took[1])
			b.ReportMetric(took[1][samples*95/100]/took[0][samples*95/100], name+"-ratio")
		}
		smallBackup, smallRestore := small.backUpAndRestore(b)
		largeBackup, largeRestore := large.backUpAndRestore(b)
		b.ReportMetric(largeBackup/smallBackup/100, "backup-ratio")
		b.ReportMetric(largeRestore/smallRestore/100, "restore-ratio")
		b.ReportMetric(largeBackup, "backup-s")
		b.ReportMetric(largeRestore, "restore-s")
		b.ReportMetric(float64(large.log.Space().Size>>20), "log-MiB")
	}
}

type filledLog struct {
	log   *etcd.Log
	store *Store
}

func guestNumber(i int) rotunda.UserID { return rotunda.UserID("g_" + HashOf(fmt.Append(nil, i))[:26]) }

func seconds(b *testing.B, do func() error) float64 {
	b.Helper()
	began := time.Now()
	if err := do(); err != nil {
		b.Fatal(err)
	}
	return time.Since(began).Seconds()
}

func openEtcd(b *testing.B) *etcd.Log {
	log, err := etcd.Open(b.Context(), etcd.Config{Name: "one", DataDir: b.TempDir()})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = log.Close() })
	return log
}

// fillProfiles returns a running store on a log with n profiles. A third of them have a bio.
func fillProfiles(b *testing.B, n int) *filledLog {
	l := &filledLog{log: openEtcd(b)}
	var u eventlog.Update
	for i := range n {
		row := profileRow{Profile: Profile{Name: fmt.Sprint("Guest ", i), Until: time.Now().Add(GuestTokenLifeMax)}, Writes: []string{"ABCDEFGHIJKL"}}
		if i%3 == 0 {
			row.Bio = "Teacher from Lagos who loves jazz, chess and hiking."
		}
		seconds(b, func() error { return profileRow{user: guestNumber(i)}.replace(&u, &row) })
		if len(u.Put) == eventlog.RowsMax {
			seconds(b, func() error { return l.log.Table(Chain).Update(b.Context(), u) })
			u = eventlog.Update{}
		}
	}
	l.store = New(Config{Log: l.log})
	ctx, stop := context.WithCancel(b.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = l.store.Run(ctx) })
	b.Cleanup(func() { stop(); running.Wait() })
	<-l.store.Ready()
	runtime.GC()
	return l
}

// backUpAndRestore returns the seconds that each takes, and checks that the restored log is as large as the original.
func (l *filledLog) backUpAndRestore(b *testing.B) (backup, restore float64) {
	file, err := os.Create(filepath.Join(b.TempDir(), "backup"))
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	backup = seconds(b, func() error { return l.log.Backup(b.Context(), file) })
	seconds(b, func() error { _, err := file.Seek(0, io.SeekStart); return err })
	target := openEtcd(b)
	restore = seconds(b, func() error { _, err := target.Restore(b.Context(), file); return err })
	var sizes [2]int
	for i, log := range []*etcd.Log{l.log, target} {
		seconds(b, func() error {
			return log.Usage(b.Context(), func(_ rotunda.RoomID, table string, bytes int) {
				if table == "user" {
					sizes[i] += bytes
				}
			})
		})
	}
	if sizes[0] != sizes[1] {
		b.Fatalf("restored %d of %d bytes of profiles", sizes[1], sizes[0])
	}
	return backup, restore
}
