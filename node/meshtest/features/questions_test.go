package features_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/control/auth/token"
	"rotunda/control/room"
	"rotunda/node/meshtest"
)

type question struct {
	ID, Text, Status, Name, User string
	Votes                        int
	Voted, Own, NewGuest         bool
}

type questionList struct {
	Questions, Own []question
	Counts         struct{ Pending, Approved, Answered int }
	NextCursor     string
}

// panel calls the routes of one room's questions and polls.
type panel struct {
	t  *testing.T
	id rotunda.RoomID
}

func (p panel) expect(u *meshtest.User, status int, method, path, body string) string {
	p.t.Helper()
	return u.Expect(status, method, api.RoomPath(p.id, path), body)
}

func (p panel) ask(u *meshtest.User, text string, anonymous bool) (q question) {
	p.t.Helper()
	body, _ := json.Marshal(map[string]any{"text": text, "anonymous": anonymous})
	noError(p.t, json.Unmarshal([]byte(p.expect(u, http.StatusCreated, "POST", "/questions", string(body))), &q))
	return q
}

func (p panel) list(u *meshtest.User, query string) (l questionList) {
	p.t.Helper()
	noError(p.t, json.Unmarshal([]byte(p.expect(u, http.StatusOK, "GET", "/questions"+query, "")), &l))
	return l
}

// rows returns the keys and values of the room's rows.
func (p panel) rows(m *meshtest.Mesh) (all string) {
	rows, err := m.Log().Table(p.id).Scan(p.t.Context(), "questions/", "", 1000)
	noError(p.t, err)
	for _, row := range rows {
		all += row.Key + "=" + string(row.Value) + "\n"
	}
	return all
}

func TestQuestionFromAskingToChapter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, ap := meshtest.ThreeContinents(t)
		ada, bob, cyd := us.Guest("ada"), eu.Guest("Bartholomew"), ap.Guest("cyd")
		p := panel{t, ada.CreateRoomWith(`{"title":"Tides","mode":"qa","record":true,"policy":{"muteOnEntry":false}}`)}
		ada.Speak(p.id, 440)
		const text = `=1+1 <img src=x> لماذا؟`
		q := p.ask(bob, " \u202e"+strings.Replace(text, " ", "\r\n", 1), true)
		if again := p.ask(bob.At(ap), text, true); q.Text != text || again.ID != q.ID {
			t.Errorf("asked %+v, and at another node %+v; want one question with clean text", q, again)
		}
		p.expect(bob, http.StatusTooManyRequests, "POST", "/questions", `{"text":"Another"}`)
		meshtest.WantText(t, "the refusal", p.expect(cyd, http.StatusUnprocessableEntity, "POST", "/questions", `{"text":"`+strings.Repeat("界", 281)+`"}`),
			true, "too-long")
		p.expect(cyd, http.StatusNotFound, "PUT", "/questions/"+q.ID+"/vote", "")
		if hosts, own, others := p.list(ada, "?status=pending"), p.list(bob, ""), p.list(cyd, ""); len(hosts.Questions) != 1 || hosts.Questions[0].Name != "Bartholomew" ||
			!hosts.Questions[0].NewGuest || len(own.Own) != 1 || len(own.Questions)+len(others.Questions)+others.Counts.Pending > 0 {
			t.Errorf("before the approval, the host sees %+v, the author %+v and a listener %+v", hosts, own, others)
		}

		ap.DelayLogChanges(time.Second)
		p.expect(ada, http.StatusOK, "POST", "/questions/"+q.ID+"/approve", "")
		for _, n := range []*meshtest.Node{ap, eu, us} {
			p.expect(cyd.At(n), http.StatusOK, "PUT", "/questions/"+q.ID+"/vote", "")
		}
		p.expect(bob, http.StatusOK, "PUT", "/questions/"+q.ID+"/vote", "")
		p.expect(bob.At(ap), http.StatusOK, "DELETE", "/questions/"+q.ID+"/vote", "") // this node has not read the vote yet
		time.Sleep(3 * time.Second)
		ap.DelayLogChanges(0)
		for _, n := range m.Nodes() {
			if got := p.list(cyd.At(n), "").Questions; len(got) != 1 || got[0].Votes != 1 || !got[0].Voted {
				t.Errorf("%s lists %+v, want one vote by the caller", n.ID, got)
			}
		}
		first := cyd.Request("GET", api.RoomPath(p.id, "/questions"), "")
		if r := cyd.Request("GET", api.RoomPath(p.id, "/questions"), "", "If-None-Match", first.Header.Get("ETag")); r.Status != http.StatusNotModified {
			t.Errorf("an unchanged list has the status %d", r.Status)
		}

		p.expect(ada, http.StatusOK, "POST", "/questions/"+q.ID+"/show", "")
		m.Await("the question is shown", func() bool { return cyd.View(p.id).Questions.Current != nil })
		seen := first.Body + p.expect(cyd, http.StatusOK, "GET", "", "") + p.expect(cyd, http.StatusCreated, "POST", "/questions/"+q.ID+"/reports", `{"reason":"Spam"}`) +
			cyd.Expect(http.StatusOK, "GET", "/v1/reports", "")
		meshtest.WantText(t, "what a listener sees", seen, false, "Bartholomew", string(bob.User))
		meshtest.WantText(t, "the operator's reports", us.Operator("olga").Expect(http.StatusOK, "GET", "/v1/operator/reports", ""), true, string(bob.User),
			"لماذا")
		p.expect(ada, http.StatusOK, "POST", "/questions/"+q.ID+"/invite", "")
		p.expect(bob, http.StatusOK, "POST", "/invitations/"+string(bob.User)+"/accept", "")
		time.Sleep(2 * time.Second)
		p.expect(ada, http.StatusOK, "POST", "/questions/"+q.ID+"/answer", "")
		p.expect(ada, http.StatusOK, "POST", "/polls", `{"text":"Again?","options":["@yes","no"],"live":false}`)
		p.expect(cyd, http.StatusOK, "PUT", "/polls/1/vote", `{"option":0}`)
		time.Sleep(2 * time.Second)
		meshtest.WantText(t, "a listener's poll", p.expect(cyd, http.StatusOK, "GET", "/polls/1", ""), false, "counts")
		meshtest.WantText(t, "the host's poll", p.expect(ada, http.StatusOK, "GET", "/polls/1", ""), true, `"counts":[1,0]`)

		ada.EndRoom(p.id)
		time.Sleep(2 * time.Second)
		if got := cyd.View(p.id).Poll; got.Open() || !slices.Equal(got.Counts, []int{1, 0}) {
			t.Errorf("after the end, the poll is %+v", got)
		}
		time.Sleep(3 * time.Minute)
		meshtest.WantText(t, "the table", p.rows(m), false, "questions/votes/")
		p.expect(ada, http.StatusOK, "PATCH", "/recording", `{"access":"link"}`)
		meshtest.WantText(t, "the recording", p.expect(cyd, http.StatusOK, "GET", "/recording", ""), true, "لماذا")
		meshtest.WantText(t, "the questions' file", p.expect(ada.At(ap), http.StatusOK, "GET", "/questions.csv", ""), true, "\ufeffquestion,",
			"\r\n\"'"+strings.ReplaceAll(text, `"`, `""`)+"\",1,answered,,true,")
		meshtest.WantText(t, "the polls' file", p.expect(ada, http.StatusOK, "GET", "/polls.csv", ""), true, "1,Again?,'@yes,1,")

		p.expect(bob, http.StatusNoContent, "DELETE", "/questions/"+q.ID, "")
		meshtest.WantText(t, "the recording and the table", p.expect(bob, http.StatusOK, "GET", "/recording", "")+p.rows(m), false, "لماذا")
		p.expect(ada, http.StatusNoContent, "DELETE", "", "")
		if rows := p.rows(m); rows != "" {
			t.Errorf("the erased room has the rows\n%s", rows)
		}
	})
}

// Listeners vote at three nodes and an edge. One node fails meanwhile, and its users repeat their votes elsewhere, with another choice.
func TestAskingTheSameQuestionAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, us, eu, ap := meshtest.ThreeContinents(t)
		ada, bob := us.Guest("ada"), eu.Guest("bob")
		p := panel{t, ada.CreateRoomWith(`{"title":"Tides","policy":{"questions":"automatic"}}`)}
		named := p.ask(bob, "Why?", false)
		p.expect(bob, http.StatusConflict, "POST", "/questions", `{"text":"Why?","anonymous":true}`)
		p.expect(bob, http.StatusNoContent, "DELETE", "/questions/"+named.ID, "")
		time.Sleep(15 * time.Second)
		hidden := p.ask(bob, "Why?", true)
		if retried := p.ask(bob.At(ap), "Why?", true); hidden.ID == named.ID || retried.ID != hidden.ID {
			t.Errorf("the IDs are %s, %s after the removal and %s for its retry", named.ID, hidden.ID, retried.ID)
		}
		if got := p.list(eu.Guest("cyd"), "").Questions; len(got) != 1 || got[0].Name != "" {
			t.Errorf("a listener sees %+v, want one question without a name", got)
		}
	})
}

func TestEachVoteCountsOnce(t *testing.T) {
	t.Parallel()
	for name, victim := range map[string]int{"the home is killed": 0, "another node is killed": 2} {
		meshtest.Scenario(t, name, func(t *testing.T) {
			m, us, eu, _ := meshtest.ThreeContinents(t)
			nodes := append(m.Nodes(), m.AddEdge("eu-west"))
			ada := us.Guest("ada")
			p := panel{t, ada.CreateRoomWithStandby(eu)}
			ada.Speak(p.id, 440)
			voters, watcher := make([]*meshtest.User, 200), nodes[3].Guest("watcher")
			for i := range voters {
				voters[i] = nodes[i%4].WithToken(fmt.Sprint("voter", i), token.Claims{User: rotunda.UserID(fmt.Sprint("u", i))})
			}
			heard := eu.Guest("bob").Listen(p.id)
			p.expect(ada, http.StatusOK, "POST", "/polls", `{"text":"Which?","options":["a","b","c"]}`)
			var voting sync.WaitGroup
			for i, u := range voters {
				voting.Go(func() {
					time.Sleep(time.Duration(i) * 10 * time.Millisecond)
					vote := func(u *meshtest.User, option int) error {
						ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
						defer cancel()
						return u.Call(ctx, "PUT", api.RoomPath(p.id, "/polls/1/vote"), map[string]int{"option": option}, nil)
					}
					if vote(u, i%2) != nil {
						noError(t, vote(u.At(eu), i%2))
					}
					noError(t, vote(u.At(eu), 2))
				})
			}
			time.Sleep(time.Second)
			m.Kill(nodes[victim])
			voting.Wait()
			time.Sleep(2 * time.Second)
			want := []int{100, 100, 0}
			if got := watcher.View(p.id).Poll; !slices.Equal(got.Counts, want) {
				t.Errorf("2 s after the last vote, the counts are %v, want %v", got.Counts, want)
			}
			if victim != 0 {
				heard.WantNoLoss()
			}
			p.expect(ada.At(eu), http.StatusOK, "POST", "/polls/1/close", "")
			restarted := m.Restart(nodes[victim])
			meshtest.WantText(t, "the refusal", p.expect(watcher, http.StatusConflict, "PUT", "/polls/1/vote", `{"option":0}`), true, "poll-closed")
			meshtest.WantText(t, "the poll", p.expect(voters[1].At(restarted), http.StatusOK, "GET", "/polls/1", ""), true, `"counts":[100,100,0]`, `"choice":1`,
				"closedAt")
		})
	}
}

// A node that has not seen the poll close must not acknowledge a vote that the result lacks.
func TestClosingCountsExactlyTheAcknowledgedVotes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, us, eu, ap := meshtest.ThreeContinents(t)
		ada := eu.Guest("ada")
		p := panel{t, ada.CreateRoom()}
		p.expect(ada, http.StatusOK, "POST", "/polls", `{"text":"Which?","options":["a","b"]}`)
		p.expect(ada.At(ap), http.StatusOK, "GET", "/polls/1", "")
		ap.DelayLogChanges(3 * time.Second)
		eu.DelayLogChanges(time.Second)
		var voting sync.WaitGroup
		var acknowledged atomic.Int64
		for i := range 100 {
			u := []*meshtest.Node{us, ap}[i%2].WithToken(fmt.Sprint("voter", i), token.Claims{User: rotunda.UserID(fmt.Sprint("u", i))})
			voting.Go(func() {
				time.Sleep(time.Duration(i) * 30 * time.Millisecond)
				if err := u.Call(t.Context(), "PUT", api.RoomPath(p.id, "/polls/1/vote"), map[string]int{"option": 1}, nil); err == nil {
					acknowledged.Add(1)
				} else if meshtest.StatusOf(err) != http.StatusConflict {
					t.Errorf("vote %d: %v", i, err)
				}
			})
		}
		time.Sleep(1500 * time.Millisecond)
		p.expect(ada, http.StatusOK, "POST", "/polls/1/close", "")
		voting.Wait()
		if got, n := ada.View(p.id).Poll.Votes, int(acknowledged.Load()); got != n || n == 0 || n == 100 {
			t.Errorf("the result has %d votes, and %d of 100 were acknowledged", got, n)
		}
	})
}

func TestBansRemoveQuestions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, ap := meshtest.ThreeContinents(t)
		ada, bob := us.Guest("ada"), eu.Guest("bob")
		p := panel{t, ada.CreateRoomWith(`{"title":"Tides","policy":{"questions":"automatic"}}`)}
		other := panel{t, ada.CreateRoom()}
		ada.Speak(p.id, 440)
		p.ask(bob, "Polite", false)
		for name, ban := range map[string]func(*meshtest.User){
			"from the room": func(u *meshtest.User) {
				p.expect(ada, http.StatusOK, "DELETE", "/participants/"+string(u.User), `{"ban":true}`)
			},
			"from all rooms": func(u *meshtest.User) {
				other.expect(ada, http.StatusOK, "DELETE", "/participants/"+string(u.User), `{"everywhere":true}`)
			},
			"from the mesh": func(u *meshtest.User) {
				noError(t, us.Operator("olga").Call(t.Context(), "PUT", "/v1/operator/bans/"+string(u.User), struct{}{}, nil))
			},
			"by deleting the profile": func(u *meshtest.User) { noError(t, u.Call(t.Context(), "DELETE", "/v1/profile", nil, nil)) },
		} {
			eve := ap.Guest(strings.ReplaceAll(name, " ", ""))
			q := p.ask(eve, "Rude", false)
			p.expect(ada, http.StatusOK, "POST", "/questions/"+q.ID+"/answer", "")
			p.expect(ada, http.StatusOK, "POST", "/questions/"+q.ID+"/show", "")
			ban(eve)
			time.Sleep(time.Second)
			everything := p.expect(bob, http.StatusOK, "GET", "", "") + p.expect(ada, http.StatusOK, "GET", "/questions?status=answered", "") + p.rows(m)
			meshtest.WantText(t, name+": the room and its table", everything, false, "Rude")
			meshtest.WantText(t, name+": the table", everything, true, "Polite")
		}
	})
}

func TestThrowAwayGuestsCannotTakePart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, _ := meshtest.ThreeContinents(t)
		ada, browser := us.Guest("ada"), eu.Browser("laptop")
		p := panel{t, ada.CreateRoomWith(`{"title":"Tides","policy":{"questions":"automatic","participation":"established","newGuestMinutes":1}}`)}
		q := p.ask(ada, "Why?", false)
		p.expect(ada, http.StatusOK, "POST", "/polls", `{"text":"Which?","options":["a","b"]}`)
		try := func(u *meshtest.User, refusal string) {
			t.Helper()
			for _, c := range [][3]string{
				{"POST", "/questions", `{"text":"How?"}`}, {"PUT", "/questions/" + q.ID + "/vote", ""}, {"PUT", "/polls/1/vote", `{"option":0}`}, {"POST", "/requests", "{}"},
			} {
				if r := u.Request(c[0], api.RoomPath(p.id, c[1]), c[2]); (r.Status < 300) != (refusal == "") || !strings.Contains(r.Body, refusal) {
					t.Errorf("%s %s: %d %s, want the refusal %q", c[0], c[1], r.Status, r.Body, refusal)
				}
			}
		}
		try(browser("bob"), "new-guest")
		time.Sleep(time.Minute)
		try(eu.Guest("eve"), "new-guest")
		bob := browser("bob") // a new token for the same guest
		try(bob.At(m.AddEdge("eu-west")), "")
		p.expect(ada, http.StatusOK, "PATCH", "", `{"policy":{"participation":"accounts"}}`)
		p.expect(bob.At(us), http.StatusOK, "DELETE", "/requests", "")
		try(bob.At(us), "account-required")
		try(us.WithToken("cyd", token.Claims{User: "cyd"}), "")
	})
}

func TestQuestionsOfARestrictedRoomAreSealed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, _, eu, _ := meshtest.ThreeContinents(t)
		ada, bob := eu.Guest("ada"), eu.Guest("bob")
		meshtest.AwaitRegionKeys(m, ada, "eu-west")
		p := panel{t, ada.CreateRoomWith(`{"title":"Tides","mode":"qa","regions":["eu-west"]}`)}
		q := p.ask(bob, "Zanzibar?", false)
		p.expect(ada, http.StatusOK, "POST", "/questions/"+q.ID+"/show", "")
		p.expect(ada, http.StatusCreated, "POST", "/questions/"+q.ID+"/reports", `{"reason":"Spam"}`)
		p.expect(ada, http.StatusOK, "POST", "/polls", `{"text":"Zanzibar!","options":["a","b"]}`)
		p.expect(bob, http.StatusOK, "PUT", "/polls/1/vote", `{"option":1}`)
		meshtest.WantText(t, "the result", p.expect(ada, http.StatusOK, "POST", "/polls/1/close", ""), true, `"counts":[0,1]`)
		if m.LogContains("Zanzibar") || strings.Contains(p.rows(m), "Zanzibar") {
			t.Error("the log has the text in the clear")
		}
	})
}

// 2,000 questions arrive in a minute. The host can page through them, and a listener's traffic does not depend on them.
func TestFloodOfQuestions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		users, each := 500, meshtest.Scale(2, 4)
		m, us, eu, _ := meshtest.ThreeContinents(t)
		ada, bob := us.Guest("ada"), eu.Guest("bob")
		p := panel{t, ada.CreateRoomWith(`{"title":"Tides","policy":{"questions":"automatic"}}`)}
		leave, received := meshtest.Drain(t, func(ctx context.Context) (*http.Response, error) {
			return bob.Send(ctx, "GET", api.RoomPath(p.id, "/events?brief=true"), nil, "text/event-stream")
		})
		var asking sync.WaitGroup
		for i := range users {
			asking.Go(func() {
				time.Sleep(time.Duration(i) * 20 * time.Millisecond)
				u, err := api.SignIn(t.Context(), api.Target{Base: m.Nodes()[i%3].URL, Network: bob.Network}, "Asker")
				if err != nil {
					t.Error(err)
					return
				}
				for n := range each {
					if n > 0 {
						time.Sleep(15 * time.Second)
					}
					noError(t, u.Call(t.Context(), "POST", api.RoomPath(p.id, "/questions"), map[string]string{"text": fmt.Sprintf("Question %03d-%d?", i, n)}, nil))
				}
			})
		}
		time.Sleep(2 * time.Second)
		early := len(p.expect(bob, http.StatusOK, "GET", "/questions", ""))
		for range 25 {
			time.Sleep(2 * time.Second)
			began := time.Now()
			p.expect(ada, http.StatusNoContent, "DELETE", "/questions/"+p.list(ada, "?order=oldest").Questions[0].ID, "")
			if took := time.Since(began); took > 250*time.Millisecond {
				t.Errorf("the host needs %v to read the list and remove a question", took)
			}
		}
		asking.Wait()
		time.Sleep(2 * time.Second)
		leave()
		if late, n := len(p.expect(bob, http.StatusOK, "GET", "/questions", "")), <-received; late > early*21/20 || n > 4000 {
			t.Errorf("a listener's list grew from %d to %d bytes, and the event feed had %d", early, late, n)
		}
		listed := map[string]bool{}
		for cursor := "0"; cursor != ""; {
			page := p.list(ada, "?limit=100&cursor="+cursor)
			for _, q := range page.Questions {
				listed[q.ID] = true
			}
			cursor = page.NextCursor
		}
		if found := p.list(ada, "?search=499-"); len(listed) != users*each-25 || found.Counts.Approved != len(listed) || len(found.Questions) != each {
			t.Errorf("the pages have %d questions, and a search finds %+v", len(listed), found)
		}
		if v := bob.View(p.id); v.State != room.Live || v.Seq > 10 {
			t.Errorf("the room is %s, with %d events", v.State, v.Seq)
		}
	})
}

func TestShowingTheNextQuestionAnswersThePrevious(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, us, eu, ap := meshtest.ThreeContinents(t)
		ada, bob, cyd := us.Guest("ada"), eu.Guest("bob"), ap.Guest("cyd")
		p := panel{t, ada.CreateRoomWith(`{"title":"Tides","record":true,"policy":{"muteOnEntry":false,"questions":"automatic"}}`)}
		ada.Speak(p.id, 440)
		for _, q := range []question{p.ask(bob, "Why two?", false), p.ask(cyd, "Why salt?", false)} {
			p.expect(ada, http.StatusOK, "POST", "/questions/"+q.ID+"/show", "")
			time.Sleep(3 * time.Second)
		}
		if counts := p.list(cyd, "").Counts; counts.Answered != 1 || counts.Approved != 1 {
			t.Errorf("the counts are %+v, want one answered question and the current one", counts)
		}
		ada.EndRoom(p.id)
		time.Sleep(3 * time.Second)
		p.expect(ada, http.StatusOK, "PATCH", "/recording", `{"access":"link"}`)
		meshtest.WantText(t, "the recording", p.expect(cyd, http.StatusOK, "GET", "/recording", ""), true, "Why two?", "Why salt?")
	})
}
