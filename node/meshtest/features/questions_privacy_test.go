package features_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/client/api"
	"rotunda/control/eventlog"
	"rotunda/internal/network"
	"rotunda/node/meshtest"
)

const openQuestions = `{"title":"Tides","policy":{"questions":"automatic"}}`

// replay returns the feed of a user who resumes after the room's first event.
func (p panel) replay(u *meshtest.User, query string) string {
	ctx, cancel := context.WithTimeout(p.t.Context(), 300*time.Millisecond)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, "GET", u.Base+api.RoomPath(p.id, "/events"+query), nil)
	noError(p.t, err)
	q.Header = http.Header{"Last-Event-ID": {"1"}, "Authorization": {"Bearer " + u.Token()}}
	res, err := network.Transport(u.Network).RoundTrip(q)
	noError(p.t, err)
	defer res.Body.Close()
	feed, _ := io.ReadAll(res.Body) // it ends with the timeout
	return string(feed)
}

func TestRemovedQuestionLeavesTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, _ := meshtest.ThreeContinents(t)
		ada, bob, cyd := us.Guest("ada"), eu.Guest("bob"), us.Guest("cyd")
		for _, then := range []string{"show", "answer", "hide"} {
			p := panel{t, ada.CreateRoomWith(openQuestions)}
			path := "/questions/" + p.ask(bob, "Call 555-0100", false).ID
			p.expect(ada, http.StatusOK, "POST", path+"/show", "")
			if meshtest.WantText(t, "the feed", p.replay(cyd, ""), true, "555-0100"); then == "hide" {
				p.expect(ada, http.StatusOK, "DELETE", "/current-question", "")
			} else {
				p.expect(ada, http.StatusOK, "POST", path+"/"+then, "")
			}
			before := ada.View(p.id).Seq
			p.expect(ada, http.StatusNoContent, "DELETE", path, "")
			meshtest.WantText(t, "the feed", p.replay(cyd, "")+p.replay(cyd, "?brief=true"), false, "555-0100")
			time.Sleep(2 * time.Second)
			_, _, err := m.Log().Read(t.Context(), p.id, eventlog.Position{}, eventlog.ReadMax)
			kept, _ := m.Log().Snapshots(t.Context(), p.id)
			if !errors.Is(err, eventlog.ErrPruned) || len(kept) != 2 || kept[1].At.Seq <= before && then != "hide" {
				t.Errorf("after %s: got %v and %d snapshots, want the log to start after the removal", then, err, len(kept))
			}
			meshtest.WantText(t, "the table", p.rows(m), false, "555-0100", "logged")
		}
	})
}

func TestAnonymousAuthorStaysHidden(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, us, _, _ := meshtest.ThreeContinents(t)
		ada, bob, cyd := us.Guest("ada"), us.Guest("bob"), us.Guest("cyd")
		p := panel{t, ada.CreateRoomWith(openQuestions)}
		p.expect(ada, http.StatusOK, "POST", "/questions/"+p.ask(bob, "Why?", true).ID+"/invite", "")
		meshtest.WantText(t, "the room", p.expect(cyd, http.StatusOK, "GET", "", ""), false, string(bob.User))
		if _, invited := bob.View(p.id).Invitations[bob.User]; !invited {
			t.Error("the author does not see the invitation")
		}
		p.expect(ada, http.StatusOK, "DELETE", "/participants/"+string(bob.User), `{"ban":true}`)
		meshtest.WantText(t, "a listener's view", p.expect(cyd, http.StatusOK, "GET", "", "")+p.replay(cyd, ""), false, string(bob.User))
		meshtest.WantText(t, "the host's feed", p.replay(ada, ""), true, "event: invited", "event: removed", string(bob.User))
	})
}

func TestQuestionsStayPrivate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, us, _, _ := meshtest.ThreeContinents(t)
		ada, bob, cyd, dee := us.Guest("ada"), us.Guest("bob"), us.Guest("cyd"), us.Guest("dee")
		p := panel{t, ada.CreateRoomWith(openQuestions)}
		q := p.ask(bob, "Just among us", false)
		p.ask(dee, "Mine", false)
		us.Operator("olga").Expect(http.StatusNoContent, "DELETE", "/v1/operator/profiles/"+string(dee.User), "")
		p.expect(ada, http.StatusOK, "POST", "/recording", "")
		p.expect(ada, http.StatusOK, "PUT", "/lock", "")
		p.expect(ada, http.StatusOK, "POST", "/end", "")
		if hosts, own, others := p.list(ada, ""), p.list(bob, ""), p.list(cyd, ""); len(hosts.Questions) != 1 || len(own.Own) != 1 || len(others.Questions) > 0 {
			t.Errorf("after the end, the host sees %+v, the author %+v and a stranger %+v", hosts, own, others)
		}
		p.expect(cyd, http.StatusNotFound, "POST", "/questions/"+q.ID+"/reports", `{"reason":"Curious"}`)
		p.expect(ada, http.StatusOK, "PATCH", "/recording", `{"access":"public"}`)
		if got := p.list(cyd, "").Questions; len(got) != 1 {
			t.Errorf("a published replay has the questions %+v, want one", got)
		}
	})
}
