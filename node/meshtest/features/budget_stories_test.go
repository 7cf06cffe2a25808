package features_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/budget"
	"rotunda/control/caption"
	"rotunda/control/eventlog"
	"rotunda/node/feature/captions"
	"rotunda/node/feature/questions"
	"rotunda/node/feature/recording"
	"rotunda/node/meshtest"
)

// requestSizes holds the bytes that a node charges for real requests.
type requestSizes struct{ create, end, question, vote, report, hand, ban, caption, edit int64 }

func measureRequests(t *testing.T) (s requestSizes) {
	m := meshtest.StartNodesWith(t, 1, meshtest.AllowRecording, recording.Feature(), captions.Feature(), questions.Feature())
	ada, bob, ledger := m.Nth(0).Guest("Ada Lovelace"), m.Nth(0).Guest("Bob Fernández"), m.Nth(0).Parts().Ledger
	var total int64
	charged := func() int64 {
		t.Helper()
		before := total
		if total = ledger.Status(budget.Name("guest:"+ada.ID())).Used + ledger.Status(budget.Name("guest:"+bob.ID())).Used; total <= before {
			t.Error("the request was not charged")
		}
		return total - before
	}
	type object = map[string]any
	const sentence = "How does the tide differ between the east coast and the west coast, and why? "
	var made struct{ ID string }
	ada.Do("POST", "/rooms", object{"title": "Tides", "description": sentence, "mode": "qa", "policy": object{"questions": "automatic"}}, &made,
		http.StatusCreated)
	s.create = charged()
	room := "/rooms/" + made.ID
	bob.Do("POST", room+"/questions", object{"text": sentence + sentence}, &made, http.StatusCreated)
	s.question = charged()
	ada.Try("PUT", room+"/questions/"+made.ID+"/vote", nil, "")
	s.vote = charged()
	ada.Do("POST", room+"/questions/"+made.ID+"/reports", object{"reason": "Spam"}, nil, http.StatusCreated)
	s.report = charged()
	bob.Do("POST", room+"/requests", object{"note": sentence}, nil, http.StatusOK)
	s.hand = charged()
	ada.Do("DELETE", room+"/participants/eve", object{"ban": true}, nil, http.StatusOK)
	s.ban = charged()
	ada.Do("PATCH", room, object{"rules": strings.Repeat("𠀀", 3990)}, nil, http.StatusOK)
	s.edit = charged()
	ada.Do("POST", room+"/recording", nil, nil, http.StatusOK)
	charged()
	ada.Do("POST", room+"/captions", object{"lines": []any{object{"text": sentence}}}, nil, http.StatusNoContent)
	s.caption = charged()
	ada.Do("POST", room+"/end", nil, nil, http.StatusOK)
	s.end = charged()
	return s
}

// budgetStory runs requests against a ledger with the default limits.
type budgetStory struct {
	*budget.Ledger
	t    *testing.T
	size requestSizes
}

func (s budgetStory) store(c budget.Caller, bytes int64) {
	if e := s.Refusal(c, budget.Audience); e != nil {
		s.t.Fatalf("%s is refused: %v", c.User, e)
	}
	s.Charge(c, bytes)
}

func student(i int) budget.Caller {
	return budget.Caller{User: rotunda.UserID(fmt.Sprint("g_", i)), Guest: true, Address: "campus", Room: "r1"}
}

// campus has 10,000 guests at one address. Each is charged as if no vote was batched and no report was merged.
func (s budgetStory) campus() {
	for i := range 10_000 {
		s.store(student(1+i), 2*s.size.question+100*s.size.vote+5*s.size.report+4*s.size.hand)
		s.store(student(0), s.size.ban)
		time.Sleep(time.Hour / 10_000)
	}
}

// radio has a guest who posts a caption every three seconds and moderates twice a minute, for 60 days. The node restarts weekly.
func (s budgetStory) radio() {
	var transcript *budget.Cap
	for hour := range 60 * 24 {
		if hour%(7*24) == 0 {
			transcript = budget.NewCap(caption.TranscriptMax)
		}
		s.store(student(0), transcript.Take("r1", 1200*s.size.caption)+120*s.size.ban)
		time.Sleep(time.Hour)
	}
}

// backend has an ordinary account that creates and ends 100,000 rooms a month, for three months.
func (s budgetStory) backend() {
	for range 3 * 1000 {
		s.store(budget.Caller{User: "backend"}, 100*(s.size.create+s.size.end))
		time.Sleep(budget.Period / 1000)
	}
}

// abuser has a guest who sends the largest edits whenever they are accepted, for a month. Their neighbours are not affected.
func (s budgetStory) abuser() {
	var stored int64
	for end := time.Now().Add(budget.Period); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if e := s.Refusal(student(0), budget.Hosting); e != nil {
			if e := s.Refusal(student(0), budget.Reserved); e != nil {
				s.t.Fatalf("the guest cannot run their room: %v", e)
			}
			s.store(student(1), s.size.hand)
			time.Sleep(time.Until(e.RetryAt))
		}
		s.store(student(0), s.size.edit)
		if stored += s.size.edit; stored > 65<<20 {
			s.t.Fatal("the guest has stored more than the budget and one month's refill")
		}
	}
}

func TestDefaultBudgets(t *testing.T) {
	var size requestSizes
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { size = measureRequests(t) })
	t.Logf("bytes: %+v", size)
	for name, story := range map[string]func(budgetStory){
		"campus": budgetStory.campus, "radio": budgetStory.radio, "backend": budgetStory.backend, "abuser": budgetStory.abuser,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ledger := budget.New(new(eventlog.MemoryTable), nil, time.Now)
				go ledger.Run(t.Context())
				story(budgetStory{ledger, t, size})
			})
		})
	}
}
