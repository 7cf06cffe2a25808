package outcome

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestJudge(t *testing.T) {
	fromEachAddress := func(r *Recorder, i int) { r.NeverConnected(strconv.Itoa(i)) }
	for name, c := range map[string]struct {
		each             func(r *Recorder, second int)
		audio            Audio
		noLog            bool
		failure, warning string
	}{
		"idle":                      {},
		"joins fail":                {each: func(r *Recorder, _ int) { r.Opening()(true) }, failure: "20 of 20 recent joins"},
		"joins hang":                {each: func(r *Recorder, _ int) { r.Opening() }, failure: "15 of 15 recent joins"},
		"joins are refused":         {each: func(r *Recorder, _ int) { r.Opening()(false) }},
		"half of the joins fail":    {each: func(r *Recorder, _ int) { r.Opening()(true); r.Connected() }},
		"joins fail in a failover":  {each: func(r *Recorder, i int) { r.Opening()(i < 5) }},
		"one client cannot connect": {each: func(r *Recorder, _ int) { r.NeverConnected("a") }},
		"no client can connect":     {each: fromEachAddress, failure: "20 addresses"},
		"others are connected":      {each: fromEachAddress, audio: Audio{Listeners: 1}, warning: "20 addresses"},
		"mutes are late":            {each: func(r *Recorder, _ int) { r.Enforced(enforcementMax + 1) }, failure: "mutes"},
		"mutes are in time":         {each: func(r *Recorder, _ int) { r.Enforced(enforcementMax) }},
		"most listeners are silent": {audio: Audio{Listeners: 10, Silent: 6}, failure: "6 of 10 listeners"},
		"half are silent":           {audio: Audio{Listeners: 10, Silent: 5}, warning: "5 of 10 listeners"},
		"their home has failed":     {audio: Audio{Listeners: 10, Silent: 10, Orphaned: 10}, warning: "no audio"},
		"two speakers lose packets": {audio: Audio{Listeners: 10, Choppy: 10, ChoppyRooms: 2}, warning: "gaps"},
		"all rooms have gaps":       {audio: Audio{Listeners: 10, Choppy: 10, ChoppyRooms: 3}, failure: "gaps"},
		"no log":                    {noLog: true, failure: "commands fail"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var r Recorder
			var v Verdict
			for second := range 20 {
				if c.each != nil {
					c.each(&r, second)
				}
				time.Sleep(time.Second)
				v = r.Judge(c.audio, c.noLog)
			}
			matches := func(got []string, want string) bool {
				return (len(got) == 0) == (want == "") && strings.Contains(strings.Join(got, ";"), want)
			}
			if !matches(v.Failures, c.failure) || !matches(v.Warnings, c.warning) {
				t.Errorf("%s: %+v, want the failure %q and the warning %q", name, v, c.failure, c.warning)
			}
			time.Sleep(window)
			if v := r.Judge(Audio{}, false); v.Failures != nil || v.Warnings != nil {
				t.Errorf("%s: %+v after the window, want no problem", name, v)
			}
		})
	}
}
