package room

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// panel is a live room whose clock advances by a second for each command.
type panel struct {
	t   *testing.T
	s   *State
	now time.Time
}

func newPanel(t *testing.T) *panel { return &panel{t, cast(t), time.Unix(1e9+100, 0).UTC()} }

func (p *panel) do(a Actor, cmd Command, want error) (events []Event) {
	p.t.Helper()
	p.now = p.now.Add(time.Second)
	events, err := p.s.Decide(p.now, a, cmd)
	if !errors.Is(err, want) {
		p.t.Fatalf("%#v: %v, want %v", cmd, err, want)
	}
	for _, e := range events {
		p.s.Apply(throughJSON(p.t, e))
	}
	checkSnapshot(p.t, p.s)
	return events
}

func TestAnsweredQuestionsBecomeChapters(t *testing.T) {
	p, ada := newPanel(t), who("ada")
	long, short := Question{ID: "a", Text: strings.Repeat("م", QuestionMax), Name: "Bob"}, Question{ID: "b", Text: "Why?"}
	p.do(ada, ShowQuestion{Question{ID: "c", Text: long.Text + "م"}}, ErrInvalid)
	p.do(ada, ShowQuestion{long}, nil)
	shown := p.now
	if v := p.s.View().Questions; v.Current == nil || v.Current.Text != long.Text || v.Current.Name != "Bob" {
		t.Errorf("the view has %+v", v)
	}
	p.do(ada, AnswerQuestion{long}, nil)
	p.do(ada, AnswerQuestion{short}, nil)
	want := []Chapter{{shown, strings.Repeat("م", ChapterTitleMax-1) + "…"}, {p.now, "Why?"}}
	if events := p.do(ada, AnswerQuestion{long}, nil); len(events) > 0 || p.s.View().Questions.Current != nil || !slices.Equal(p.s.Chapters()[1:], want) {
		t.Errorf("%d events after a repeated answer; the chapters are %v, want %v", len(events), p.s.Chapters()[1:], want)
	}

	p.do(ada, Record{}, nil)
	p.do(ada, End{}, nil)
	p.do(ada, EditRecording{Chapters: new(p.s.Chapters())}, nil)
	p.do(who("node"), RemoveQuestion{ID: "a"}, nil)
	if strings.Contains(encoded(t, p.s), "م") || len(p.s.Chapters()) != 2 {
		t.Errorf("the removed question is still in the state, or another chapter is gone: %v", p.s.Chapters())
	}
}

func TestChaptersStayEditable(t *testing.T) {
	p, ada := newPanel(t), who("ada")
	p.do(ada, Record{}, nil)
	for i := range ChaptersMax + 1 {
		p.do(ada, AnswerQuestion{Question{ID: QuestionID(fmt.Sprint(i)), Text: "Why?"}}, nil)
	}
	if n := len(p.s.Chapters()); n != ChaptersMax {
		t.Errorf("%d chapters, want %d", n, ChaptersMax)
	}
	p.do(ada, EditRecording{Chapters: new(p.s.Chapters())}, nil)
}

func TestPolls(t *testing.T) {
	p, ada, node := newPanel(t), who("ada"), who("node")
	two := []string{"Yes", "No"}
	for _, invalid := range []OpenPoll{
		{Text: "\u200b", Options: two}, {Text: strings.Repeat("x", PollTextMax+1), Options: two}, {Text: "?", Options: two[:1]},
		{Text: "?", Options: strings.Fields("1 2 3 4 5 6 7")}, {Text: "?", Options: []string{"é", "e\u0301 "}},
		{Text: "?", Options: []string{"a", strings.Repeat("x", PollOptionMax+1)}},
	} {
		p.do(ada, invalid, ErrInvalid)
	}
	p.do(ada, OpenPoll{Text: "Hidden?", Options: two}, nil)
	p.do(ada, OpenPoll{Text: "Another?", Options: two}, ErrConflict)
	p.do(ada, HidePoll{}, ErrConflict)
	totals := p.do(node, CountPoll{1, []int{3, 4}}, nil)[0].Body.(EventPollCounted).PollTotals
	if totals.Counts != nil || p.s.View().Poll.Counts != nil || p.s.View().Poll.Votes != 7 {
		t.Errorf("hidden results: the event has %+v, and the view %+v", totals, p.s.View().Poll)
	}
	if events, _ := p.s.Decide(p.now.Add(PollCountInterval-time.Millisecond), node, CountPoll{1, []int{9, 9}}); len(events) > 0 {
		t.Error("the totals were updated within PollCountInterval")
	}
	if len(p.do(node, CountPoll{1, []int{1, 1}}, nil)) > 0 {
		t.Error("a lagging node lowered the totals")
	}
	p.do(ada, ClosePoll{1, []int{5, 4}}, nil)
	p.do(node, ClosePoll{1, []int{0, 0}}, nil)
	p.do(node, CountPoll{1, []int{9, 9}}, nil)
	if got := p.s.View().Poll; got.Open() || got.Votes != 9 || !slices.Equal(got.Counts, []int{5, 4}) {
		t.Errorf("the closed poll is %+v, want the counts [5 4]", got)
	}

	var options []string
	for i := range PollOptionsMax {
		options = append(options, fmt.Sprint(i, widest(PollOptionMax-1)))
	}
	for id := PollID(2); id <= PollsMax; id++ {
		p.do(ada, OpenPoll{Text: widest(PollTextMax), Options: options, Live: true}, nil)
		p.do(ada, ClosePoll{id, make([]int, PollOptionsMax)}, nil)
	}
	p.do(ada, OpenPoll{Text: "One more?", Options: two}, ErrFull)
	p.do(ada, RemovePoll{PollsMax}, nil)
	p.do(ada, OpenPoll{Text: "One more?", Options: two}, nil)
	if id := p.s.View().Poll.ID; id != PollsMax+1 {
		t.Errorf("the new poll has the ID %d, want an unused one", id)
	}
	p.do(ada, Erase{}, nil)
	if strings.Contains(encoded(t, p.s), "Hidden?") {
		t.Error("the erased room has a poll")
	}
}

func TestParticipation(t *testing.T) {
	for _, c := range []struct {
		policy Participation
		age    time.Duration // 0: an account
		want   error
	}{
		{"", time.Second, nil},
		{ParticipationEstablished, 0, nil},
		{ParticipationEstablished, 10*time.Minute - time.Second, ErrNewGuest},
		{ParticipationEstablished, 10 * time.Minute, nil},
		{ParticipationAccounts, 0, nil},
		{ParticipationAccounts, 1000 * time.Hour, ErrAccountRequired},
	} {
		p, user := newPanel(t), who("gil")
		p.do(who("ada"), Edit{Policy: PolicyEdit{"participation": c.policy}}, nil)
		if c.age > 0 {
			user.GuestSince = p.now.Add(time.Second - c.age)
		}
		if p.do(user, Request{}, c.want); c.want != nil { // the host can still invite the user
			p.do(who("ada"), Invite{"gil"}, nil)
			p.do(user, Accept{}, nil)
		} else if got := p.s.ViewFor("ada").Requests["gil"].NewGuest; got != (c.age == time.Second) {
			t.Errorf("%+v: the queue has newGuest %v", c, got)
		}
	}
}
