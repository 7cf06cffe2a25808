package report

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
)

func TestEqualReportsAreMerged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const crowd = 300
		table, ctx := new(eventlog.MemoryTable), t.Context()
		one, two := runStore(t, table), runStore(t, table)
		report := func(s *Store, by rotunda.UserID, note string) Report {
			r, err := s.File(ctx, Report{By: by, Room: "r1", User: "eve", Reason: "Spam", Note: note})
			if err != nil {
				t.Error(err)
			}
			return r
		}
		var all sync.WaitGroup
		for i := range crowd {
			all.Go(func() { report(one, rotunda.UserID(fmt.Sprint("g_", i)), "") })
		}
		all.Wait()
		synctest.Wait()
		sent := report(two, "ada", "")
		if again := report(one, "ada", ""); again.ID != sent.ID {
			t.Errorf("a repeated report has the ID %s, want %s", again.ID, sent.ID)
		}
		report(one, "bob", "She also threatened me.")
		queue, err := two.All(ctx)
		if err != nil || len(queue) != 2 || two.MergedCount(ctx, *queue[0]) != crowd {
			t.Fatalf("the operator has %d reports, want one with %d more reporters, and Bob's: %v", len(queue), crowd, err)
		}
		_, err = two.Answer(ctx, "olga", queue[0].ID, "Banned.", nil)
		mustSucceed(t, err)
		if own, err := one.By(ctx, "ada"); len(own) != 1 || own[0].ID != sent.ID || own[0].By != "ada" || own[0].Answer != "Banned." {
			t.Errorf("Ada has %+v, %v; want her report with the answer", own, err)
		}
		report(two, "cyd", "")
		synctest.Wait()
		if n, _ := two.Waiting(); n != 2 {
			t.Errorf("%d reports are open, want Bob's and the one after the answer", n)
		}
		mustSucceed(t, one.Sweep(ctx, time.Now().Add(openLife+time.Second)))
		if rows, _ := table.Scan(ctx, "", "", eventlog.ScanMax); len(rows) != 1 {
			t.Errorf("%d rows remain, want only the version", len(rows))
		}
	})
}
