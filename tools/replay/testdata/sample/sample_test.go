// Package sample has the tests that the tests of tools/replay run.
package sample

import (
	crand "crypto/rand"
	"errors"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/internal/replay"
)

var garbage []byte

// TestChance lets every source of chance decide when goroutines run, and allocates enough for several garbage collections.
func TestChance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sleep := func(n int) { time.Sleep(time.Duration(n%100) * time.Millisecond) }
		var all sync.WaitGroup
		for range 300 {
			all.Go(func() {
				for range 4 {
					garbage = make([]byte, 1<<20)
					keys := map[any]int{t.TempDir(): 0}
					for i := range 1000 {
						keys[new(int64)] = i
					}
					for _, i := range keys {
						sleep(i + rand.IntN(100) + int(crand.Text()[0]))
						break
					}
					select {
					case <-time.After(time.Second):
						sleep(1)
					case <-time.After(time.Second):
					}
				}
			})
		}
		cat := exec.Command("cat")
		cat.Stdin = strings.NewReader(strings.Repeat("a", 1<<20))
		if out, err := cat.Output(); err != nil || len(out) != 1<<20 {
			t.Errorf("cat returned %d bytes and %v", len(out), err)
		}
		all.Wait()
	})
}

func TestMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full, began := errors.New("full"), time.Now()
		m := &replay.Machine{Clock: int64(time.Hour), File: func(string, string, any) error { return full }}
		m.PausedUntil = began.Add(3 * time.Second).UnixNano()
		path, woken := filepath.Join(t.TempDir(), "file"), make(chan time.Time, 2)
		var mu sync.Mutex
		replay.On(m, func() {
			if err := os.WriteFile(path, nil, 0o600); err != full {
				t.Errorf("WriteFile = %v, want the machine's error", err)
			}
			for range 2 {
				time.AfterFunc(time.Second, func() {
					mu.Lock()
					defer mu.Unlock()
					woken <- time.Now()
					time.Sleep(time.Second)
				})
			}
		})
		for _, want := range []time.Duration{3 * time.Second, 4 * time.Second} {
			if now := <-woken; now.Sub(began) != want || now.Round(0).Sub(began) != time.Hour+want {
				t.Errorf("a timer ran at %v, want %v after %v and an hour ahead", now, want, began)
			}
		}
		time.Sleep(time.Minute)
	})
}

func TestFails(t *testing.T) { t.Error("as intended") }
