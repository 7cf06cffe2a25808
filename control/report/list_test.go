package report

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"rotunda"
	"rotunda/control/eventlog"
)

// A node's list follows another node's changes. It reads only the changed reports while the journal reaches back far enough.
func TestReportListReadsOnlyChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table, ctx := new(eventlog.MemoryTable), t.Context()
		writer, reader := runStore(t, table), runStore(t, table)
		synctest.Wait() // a watch that starts discards the list
		var want []Report
		var before []*Report
		for _, step := range []struct {
			reports int
			reread  bool
		}{{3, true}, {1, false}, {5, false}, {60, true}, {0, false}} {
			for range step.reports {
				r, err := writer.File(ctx, Report{By: rotunda.UserID(fmt.Sprint("u", len(want))), Room: "r1", Reason: fmt.Sprint("Spam ", len(want))})
				mustSucceed(t, err)
				want = append(want, r)
			}
			var err error
			want[1], err = writer.Answer(ctx, "olga", want[1].ID, fmt.Sprint("Answer ", step.reports), nil)
			mustSucceed(t, err)
			if before == nil && reader.list.reports != nil {
				t.Error("a node holds reports before its first list")
			}
			got, err := reader.All(ctx)
			if err != nil || !slices.EqualFunc(got, want, func(a *Report, b Report) bool { return *a == b }) {
				t.Fatalf("after %d more reports, the list of %d differs from what was written: %v", step.reports, len(got), err)
			}
			if reread := before == nil || got[0] != before[0]; reread != step.reread {
				t.Errorf("after %d more reports, an unchanged one was read again: %t, want %t", step.reports, reread, step.reread)
			}
			before = got
		}
	})
}
