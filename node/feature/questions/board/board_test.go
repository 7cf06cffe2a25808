package board

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/room"
)

var start = time.Date(2026, 11, 23, 20, 0, 0, 0, time.UTC)

func id(i int) room.QuestionID { return room.QuestionID(fmt.Sprint("q", i)) }

// ask adds the approved question i, at the given time after the start.
func ask(b *Board, i int, after time.Duration) {
	at := start.Add(after)
	b.Put(Question{ID: id(i), Status: Approved, At: at, Published: at, User: rotunda.UserID(fmt.Sprint("u", i)), Text: fmt.Sprint("Question ", i)}, 1)
}

func upvote(b *Board, i, voters int) {
	var votes []Vote
	for v := range voters {
		votes = append(votes, Upvote(Voter(v), id(i), true))
	}
	b.AddVotes(b.NewBatch(start, votes))
}

func ids(b *Board, now time.Time, q Query) (all []room.QuestionID) {
	for q := range b.List(now, q) {
		all = append(all, q.ID)
	}
	return all
}

// Several nodes accept votes, users repeat and change them, and each node reads the batches in its own order, some twice.
func TestEveryNodeCountsEachUserOnce(t *testing.T) {
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		writers, poll := []*Board{New(), New(), New()}, room.Poll{ID: 1, Options: make([]string, room.PollOptionsMax)}
		choices, upvoted := map[Voter]int{}, map[Voter]bool{}
		var batches []Batch
		for i := range 60 {
			var votes []Vote
			for range 1 + random.IntN(20) {
				v, choice := Voter(random.IntN(200)), random.IntN(room.PollOptionsMax)
				if i%2 == 0 {
					votes, upvoted[v] = append(votes, Upvote(v, id(1), choice > 1)), choice > 1
					continue
				}
				if _, voted := choices[v]; !voted {
					choices[v] = choice
				}
				votes = append(votes, Vote{Voter: v, Poll: 1, Choice: choice})
			}
			var stored Batch
			encoded, err := json.Marshal(writers[random.IntN(3)].NewBatch(start.Add(time.Duration(i)*time.Millisecond), votes))
			if err = errors.Join(err, json.Unmarshal(encoded, &stored)); err != nil {
				t.Fatal(err)
			}
			batches = append(batches, stored)
		}
		batches = append(batches, batches[:20]...)
		random.Shuffle(len(batches), func(i, j int) { batches[i], batches[j] = batches[j], batches[i] })
		b, wantCounts, wantVotes := New(), make([]int, room.PollOptionsMax), 0
		for _, batch := range batches {
			b.AddVotes(batch)
		}
		ask(b, 1, 0) // a question can arrive after its votes
		for v, want := range choices {
			if got, ok := b.Choice(v, 1); !ok || got != want {
				t.Fatalf("seed %d: Choice(%d) = %d, %v; want the first vote, %d", seed, v, got, ok, want)
			}
			wantCounts[want]++
		}
		for v, want := range upvoted {
			if b.Upvoted(v, id(1)) != want {
				t.Fatalf("seed %d: Upvoted(%d) = %v, want the last vote", seed, v, !want)
			}
			if want {
				wantVotes++
			}
		}
		if counts, votes := b.Counts(poll), b.Get(id(1)).Votes; !slices.Equal(counts, wantCounts) || votes != wantVotes {
			t.Fatalf("seed %d: counts %v and %d votes, want %v and %d", seed, counts, votes, wantCounts, wantVotes)
		}
	}
}

func TestAnEarlierPollDoesNotCountInTheNext(t *testing.T) {
	b := New()
	late := b.NewBatch(start, []Vote{{Voter: 1, Poll: 1}})
	b.AddVotes(b.NewBatch(start, []Vote{{Voter: 2, Poll: 2, Choice: 1}}))
	b.AddVotes(late)
	b.Seal(1)
	if got := b.Counts(room.Poll{ID: 2, Options: []string{"a", "b"}}); !slices.Equal(got, []int{0, 1}) || b.Sealed(2) {
		t.Errorf("counts %v, sealed %v; want [0 1] and an open poll", got, b.Sealed(2))
	}
}

func TestRankingMixesInNewQuestions(t *testing.T) {
	b, now := New(), start.Add(time.Hour)
	for i := range 6 {
		ask(b, i, time.Duration(i)*time.Second)
		upvote(b, i, 10+i)
	}
	ask(b, 6, time.Hour-2*time.Minute)
	ask(b, 7, time.Hour-time.Minute)
	for _, c := range []struct {
		now   time.Time
		query Query
		want  string
	}{
		{now, Query{Order: Top}, "[q5 q4 q3 q2 q1 q0 q6 q7]"},
		{now, Query{Order: Ranked}, "[q5 q4 q7 q3 q2 q6 q1 q0]"},
		{now, Query{Order: Ranked, Reader: 1}, "[q5 q4 q6 q3 q2 q7 q1 q0]"},
		{now.Add(freshFor), Query{Order: Ranked}, "[q5 q4 q3 q2 q1 q0 q6 q7]"},
		{now, Query{Order: Newest}, "[q7 q6 q5 q4 q3 q2 q1 q0]"},
		{now, Query{Order: Oldest, Search: "QUESTION 3"}, "[q3]"},
	} {
		c.query.Status = Approved
		if got := fmt.Sprint(ids(b, c.now, c.query)); got != c.want {
			t.Errorf("%+v lists %s, want %s", c.query, got, c.want)
		}
	}
}

func TestRankedListHasEachQuestionOnce(t *testing.T) {
	for seed := range uint64(200) {
		random, b := rand.New(rand.NewPCG(seed, 0)), New()
		n := random.IntN(60)
		for i := range n {
			ask(b, i, time.Duration(random.IntN(600))*time.Second)
			upvote(b, i, 1+random.IntN(5))
		}
		got := ids(b, start.Add(10*time.Minute), Query{Status: Approved, Order: Ranked, Reader: Voter(random.Uint64())})
		if slices.Sort(got); len(got) != n || len(slices.Compact(got)) != n {
			t.Fatalf("seed %d: %d questions are listed as %v", seed, n, got)
		}
	}
}

func TestAnOlderRowDoesNotRestoreARemovedQuestion(t *testing.T) {
	b, q := New(), Question{ID: "q", Status: Approved, User: "eve", Name: "Eve", Text: "Rude"}
	b.Put(q.WithStatus(Removed, start), 2)
	b.Put(q, 1)
	if got := b.Get("q"); got != (Question{ID: "q", Status: Removed, User: "eve"}) || b.Count(Approved) != 0 || got.WithStatus(Approved, start).Exists() {
		t.Errorf("the board has %+v, and %d approved questions", got, b.Count(Approved))
	}
}

func TestLimits(t *testing.T) {
	b := New()
	by := func(u rotunda.UserID, i int, after time.Duration) Question {
		return Question{ID: id(i), Status: Pending, User: u, At: start.Add(after)}
	}
	want := func(what string, got, want error) {
		t.Helper()
		if !errors.Is(got, want) {
			t.Fatalf("%s: %v, want %v", what, got, want)
		}
	}
	for i := range UserQuestionsMax {
		at := time.Duration(i) * AskInterval
		if i > 0 {
			want("just before the interval", b.Admit(by("bob", i, at-time.Millisecond), nil, false), ErrTooSoon)
		}
		want("after the interval", b.Admit(by("bob", i, at), nil, false), nil)
		b.Put(by("bob", i, at).WithStatus(Removed, start), 1)
	}
	want("one more than a user may ask", b.Admit(by("bob", 99, time.Hour), nil, false), room.ErrFull)
	want("a host", b.Admit(by("bob", 99, 0), nil, true), nil)
	want("two in one write", b.Admit(by("cyd", 98, 0), []Question{by("cyd", 99, 0)}, false), ErrTooSoon)
	for i := UserQuestionsMax; i < QuestionsMax-1; i++ {
		ask(b, i, 0)
	}
	want("the room's last question", b.Admit(by("cyd", -1, 0), nil, false), nil)
	want("one more than the room holds", b.Admit(by("cyd", -1, 0), []Question{by("dan", -2, 0)}, true), room.ErrFull)

	for _, vote := range []Vote{{Poll: 1}, Upvote(0, id(100), true)} {
		group := Group{Question: vote.Question, Choice: vote.Choice}
		for v := 1; v < VotersMax; v++ {
			group.Voters = append(group.Voters, 0, 0, 0, 0, 0, byte(v>>16), byte(v>>8), byte(v))
		}
		b.AddVotes(Batch{Stamp: 1, Poll: vote.Poll, Groups: []Group{group}})
		want("the last vote", b.AdmitVote(vote), nil)
		b.AddVotes(b.NewBatch(start, []Vote{vote}))
		want("a repeated vote", b.AdmitVote(vote), nil)
		vote.Voter = VotersMax
		want("one vote too many", b.AdmitVote(vote), room.ErrFull)
	}
}

// A stored batch of any content leaves the counts consistent.
func FuzzBatch(f *testing.F) {
	f.Add([]byte(`{"stamp":5,"poll":1,"groups":[{"choice":1,"voters":"AAAAAAAAAAE="},{"choice":9,"voters":"AAAAAAAAAAI="}]}`))
	f.Add([]byte(`{"stamp":-5,"groups":[{"question":"q","choice":1,"voters":"AAAA"}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var batch Batch
		if json.Unmarshal(data, &batch) != nil {
			return
		}
		b := New()
		b.AddVotes(batch)
		b.AddVotes(batch)
		total := 0
		for _, n := range b.poll.counts {
			total += n
		}
		if total != len(b.poll.ballots) {
			t.Errorf("%d users have %d votes", len(b.poll.ballots), total)
		}
	})
}
