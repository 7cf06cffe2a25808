package audience

import (
	"testing"
	"time"

	"rotunda"
	"rotunda/node/rooms/presence"
)

// Only users who are listening now, and who arrived after the last refresh, count as newcomers.
func TestNewcomers(t *testing.T) {
	r, now := roomWithFollowers(0, 1), time.Now() // the follower does not listen
	check := func(what string, want int, listening ...rotunda.UserID) {
		t.Helper()
		now = now.Add(time.Minute)
		own, _ := r.summarize(now, playing(listening...))
		if sum, err := presence.Decode(own.Encode()); err != nil || sum.Joined != want {
			t.Errorf("%s: Joined = %d, %v; want %d", what, sum.Joined, err, want)
		}
	}
	check("two listen, one of them in two tabs", 2, "bob", "bob", "cyd")
	check("one leaves", 1, "bob")
	check("she stays away", 1, "bob")
	check("she returns", 2, "bob", "cyd")
	refreshed := r.state.Load().Clone()
	refreshed.Refreshed.At = now
	r.SetState(refreshed)
	check("the room is refreshed", 0, "bob", "cyd")
	check("another arrives", 1, "bob", "cyd", "dan")
}

// The home's question carries its tally, so a node that becomes the home later knows the earlier users.
func TestTallySurvivesTheHome(t *testing.T) {
	home, other := roomWithFollowers(0, 0), roomWithFollowers(0, 0)
	home.tally.attend([]rotunda.UserID{"bob", "cyd"})
	home.tally.react("bob")
	other.tally.attend([]rotunda.UserID{"cyd", "dan"})
	question := home.tally.current().Encode()
	answer, ok := JoinAnswers(question, [][]byte{home.answer(question), other.answer(question)})
	if !ok || !home.tally.merge(answer) {
		t.Fatalf("the answer %x is not a tally", answer)
	}
	for _, r := range []*Room{home, other} {
		if got := r.Totals(); got.Attended != 3 || got.Reacted != 1 {
			t.Errorf("totals = %+v, want 3 attended and 1 reacted", got)
		}
	}
}
