package board

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/room"
)

// Voter stands for a user in the stored votes of one room.
type Voter uint64

const voterSize = 8

// VoterOf returns a user's Voter.
func VoterOf(id rotunda.RoomID, u rotunda.UserID) Voter {
	sum := sha256.Sum256([]byte("rotunda voter " + string(id) + " " + string(u)))
	return Voter(binary.BigEndian.Uint64(sum[:]))
}

// Stamp orders batches of votes. It is a Unix time in microseconds.
type Stamp int64

// The choices of a vote for a question. Those of a poll are the indexes of its options.
const (
	choiceWithdrawn = 0
	choiceUp        = 1
)

// Vote is one user's choice in a poll, or their vote for a question.
type Vote struct {
	Voter    Voter
	Poll     room.PollID     // 0 in a vote for a question
	Question room.QuestionID // empty in a poll
	Choice   int
}

// Upvote returns a vote for a question, or its withdrawal if up is false.
func Upvote(v Voter, id room.QuestionID, up bool) Vote {
	if up {
		return Vote{Voter: v, Question: id, Choice: choiceUp}
	}
	return Vote{Voter: v, Question: id, Choice: choiceWithdrawn}
}

// Batch is the stored form of votes that a node accepted together. They are all for one poll, or all for questions.
type Batch struct {
	Stamp  Stamp       `json:"stamp"`
	Poll   room.PollID `json:"poll,omitempty"`
	Groups []Group     `json:"groups"`
}

// Group holds the users of a Batch who made the same choice.
type Group struct {
	Question room.QuestionID `json:"question,omitempty"`
	Choice   int             `json:"choice"`
	Voters   []byte          `json:"voters"` // eight bytes each, big-endian
}

// NewBatch packs votes for one poll, or for questions. Its stamp is later than that of every batch on the board. Of a
// user's votes, it keeps the first in a poll and the last for each question.
func (b *Board) NewBatch(now time.Time, votes []Vote) Batch {
	b.latest = max(Stamp(now.UnixMicro()), b.latest+1)
	batch := Batch{Stamp: b.latest, Poll: votes[0].Poll}
	order := slices.All(votes)
	if batch.Poll == 0 {
		order = slices.Backward(votes)
	}
	seen, groups := map[Vote]bool{}, map[Vote]int{}
	for _, v := range order {
		who, choice := Vote{Voter: v.Voter, Question: v.Question}, Vote{Question: v.Question, Choice: v.Choice}
		if seen[who] {
			continue
		}
		seen[who] = true
		i, ok := groups[choice]
		if !ok {
			i, groups[choice] = len(batch.Groups), len(batch.Groups)
			batch.Groups = append(batch.Groups, Group{Question: v.Question, Choice: v.Choice})
		}
		batch.Groups[i].Voters = binary.BigEndian.AppendUint64(batch.Groups[i].Voters, uint64(v.Voter))
	}
	return batch
}

// ballot is a user's choice and the stamp of its batch, in one number that orders ballots.
type ballot int64

const choiceBits = 3

func (b ballot) choice() int { return int(b & (1<<choiceBits - 1)) }

// tally counts one vote for each user.
type tally struct {
	ballots map[Voter]ballot
	counts  [room.PollOptionsMax]int
}

// add records a ballot. If the user has one, the later ballot counts if replace is set, and otherwise the earlier one.
func (t *tally) add(v Voter, b ballot, replace bool) {
	if old, voted := t.ballots[v]; voted {
		if b == old || b > old != replace {
			return
		}
		t.counts[old.choice()]--
	} else if t.ballots == nil {
		t.ballots = map[Voter]ballot{}
	}
	t.ballots[v] = b
	t.counts[b.choice()]++
}

// pollVotes holds the votes of the newest poll. The results of earlier ones are in the room's log.
type pollVotes struct {
	tally
	id     room.PollID
	sealed bool
}

// newestPoll returns the votes of a poll, or nil if the board has moved on to a later one.
func (b *Board) newestPoll(id room.PollID) *pollVotes {
	if id > b.poll.id {
		b.poll = pollVotes{id: id}
	}
	if id != b.poll.id {
		return nil
	}
	return &b.poll
}

func (b *Board) upvotesOf(id room.QuestionID) *tally {
	if b.upvotes[id] == nil {
		b.upvotes[id] = new(tally)
	}
	return b.upvotes[id]
}

// AddVotes counts a batch. It skips a group whose choice is out of range.
func (b *Board) AddVotes(batch Batch) {
	b.latest = max(b.latest, batch.Stamp)
	for _, g := range batch.Groups {
		var t *tally
		switch {
		case g.Choice < 0 || g.Choice >= room.PollOptionsMax:
			continue
		case batch.Poll == 0:
			t, b.unsorted = b.upvotesOf(g.Question), true
		case b.newestPoll(batch.Poll) == nil:
			return
		default:
			t = &b.poll.tally
		}
		before := len(t.ballots)
		for v := g.Voters; len(v) >= voterSize; v = v[voterSize:] {
			t.add(Voter(binary.BigEndian.Uint64(v)), ballot(batch.Stamp)<<choiceBits|ballot(g.Choice), batch.Poll == 0)
		}
		if batch.Poll == 0 {
			b.voters += len(t.ballots) - before
		}
	}
}

// HasVotes reports whether the board has received a batch.
func (b *Board) HasVotes() bool { return b.latest != 0 }

// AdmitVote returns an error if v would exceed VotersMax.
func (b *Board) AdmitVote(v Vote) error {
	var t tally
	n := 0
	if v.Poll == 0 {
		t, n = *b.upvotesOf(v.Question), b.voters
	} else if v.Poll == b.poll.id {
		t, n = b.poll.tally, len(b.poll.ballots)
	}
	if _, voted := t.ballots[v.Voter]; !voted && n >= VotersMax {
		return fmt.Errorf("there are already %d votes: %w", VotersMax, room.ErrFull)
	}
	return nil
}

// Upvoted reports whether a user votes for a question.
func (b *Board) Upvoted(v Voter, id room.QuestionID) bool {
	t := b.upvotes[id]
	return t != nil && t.ballots[v].choice() == choiceUp
}

// Choice returns the option that a user chose in a poll. Only the newest poll's choices are known.
func (b *Board) Choice(v Voter, id room.PollID) (option int, ok bool) {
	ballot, ok := b.poll.ballots[v]
	return ballot.choice(), ok && id == b.poll.id
}

// Counts returns the votes for each option of an open poll.
func (b *Board) Counts(p room.Poll) []int {
	counts := make([]int, len(p.Options))
	if p.ID == b.poll.id {
		copy(counts, b.poll.counts[:])
	}
	return counts
}

// Seal records that a poll accepts no more votes.
func (b *Board) Seal(id room.PollID) {
	if p := b.newestPoll(id); p != nil {
		p.sealed = true
	}
}

// Sealed reports whether Seal was called for the poll, and it is the newest.
func (b *Board) Sealed(id room.PollID) bool { return id == b.poll.id && b.poll.sealed }
