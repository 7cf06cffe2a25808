package health

import (
	"fmt"
	"testing"
	"time"

	"rotunda"
)

func TestOutageIsBlamedOnTheVotersThatFailed(t *testing.T) {
	for _, down := range []rotunda.MemberState{rotunda.Dead, rotunda.Left} {
		var w VoterWatch
		now := time.Unix(2e9, 0)
		for _, step := range []struct {
			name       string
			others     rotunda.MemberState // of a and b
			noLog      bool                // at c, which is the observer
			lasts      time.Duration
			risk, lost string
		}{
			{"gossip has not noticed the failure", rotunda.Alive, true, 5 * time.Second, "", "[]"},
			{"two are down", down, true, 2 * noLogGrace, "", "[a b]"},
			{"they are starting", rotunda.Alive, true, 10 * time.Second, "", "[a b]"},
			{"the log is back", rotunda.Alive, false, time.Second, "", "[]"},
			{"only the observer lacks the log", rotunda.Alive, true, noLogGrace, "one more failure stops the control log (missing: c)", "[]"},
		} {
			members := []rotunda.Member{{ID: "a", State: step.others}, {ID: "b", State: step.others}, {ID: "c", State: rotunda.Alive}}
			members[2].Health.NoLog = step.noLog
			voters := []rotunda.NodeID{"c", "b", "a"}
			w.Update(now, !step.noLog, voters, members)
			now = now.Add(step.lasts)
			if got := w.Update(now, !step.noLog, voters, members); got.Risk != step.risk || fmt.Sprint(got.Lost) != step.lost {
				t.Errorf("%v, %s: got %+v, want the risk %q and the lost voters %s", down, step.name, got, step.risk, step.lost)
			}
		}
	}
}
