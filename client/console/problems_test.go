package console

import (
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/internal/problem"
)

func TestTopShowsEveryNodesProblems(t *testing.T) {
	var members []rotunda.Member
	for _, id := range []rotunda.NodeID{"a", "b", "c"} {
		members = append(members, rotunda.Member{ID: id, State: rotunda.Alive})
	}
	restart := problem.Problem{Kind: problem.Settings, Text: "needs a restart"}
	reports := Reports{"a": {}, "b": {restart}, "c": {restart, {Kind: problem.Settings, Text: "behind"}, {Kind: problem.Clock, Text: "\x1b[2J"}}}
	top := Sum(time.Time{}, "a", members, nil, nil)
	top.SetReports(reports)
	if got, want := top.Render(80, 0)[2:6], []string{"! b and c: needs a restart", "! c: behind", "! c: \ufffd[2J", ""}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := reports.Kinds("c"); got != "settings, clock" {
		t.Errorf("got the kinds %q, want settings and clock", got)
	}
}
