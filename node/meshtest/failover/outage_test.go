package failover_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/rtc"
	"rotunda/node/feature/operator"
	"rotunda/node/meshtest"
)

// status calls the API and returns only how it answered.
func status(p *meshtest.User, method, path string) (int, http.Header) {
	p.T().Helper()
	q, err := http.NewRequest(method, p.Base+"/v1"+path, nil)
	noError(p.T(), err)
	q.Header.Set("Authorization", "Bearer "+p.Token())
	a, err := p.HTTP.Do(q)
	noError(p.T(), err)
	defer a.Body.Close()
	return a.StatusCode, a.Header
}

// refusedToListen is why p gets no listening session; nil: it gets one.
func refusedToListen(p *meshtest.User, room string) error {
	player, err := rtc.DialPlayer(p.T().Context(),
		rtc.ClientConfig{Network: p.Network, URL: fmt.Sprintf("%s/v1/rooms/%s/whep", p.Base, room), Token: p.Token(), Tracks: 1}, func(rtc.Received) {})
	if err == nil {
		player.Close(p.T().Context())
	}
	return err
}

func over(e *meshtest.Receiver) bool {
	select {
	case <-e.Player.Done():
		return true
	default:
		return false
	}
}

// The node that keeps the log dies. Whoever comes to a node that has never had to do with the room hears it all the same, and who
// was muted or banned meanwhile is so there too; where nobody knows the room, that is said.
func TestJoinWhereNobodyHadTheRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 4, operator.Feature())
		const adaTone = 440.0
		ada, eve := m.Nth(1).Guest("Ada"), m.Nth(1).Guest("Eve")
		room := ada.CreateTitledRoom("Without a log")
		ada.SayTone(room, adaTone)
		ada.Do("DELETE", "/rooms/"+room+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
		eveEar := eve.Receive(room, 1)
		m.Await("Eve hears Ada", func() bool { return eveEar.HasTone(adaTone) })
		far := 0 // has no part in the room
		m.Await("the room has a standby", func() bool {
			s, _ := m.Nth(1).Parts().Control.Directory.Room(rotunda.RoomID(room))
			for i := 2; i < 4; i++ {
				if m.Nth(i).ID != s.Standby {
					far = i
				}
			}
			return s.Standby != ""
		})
		fay := m.Nth(far).Guest("Fay")

		m.StopFirstNodeAndLog()
		ada.Do("DELETE", "/rooms/"+room+"/participants/"+eve.ID(), map[string]any{"ban": true, "reason": "test"}, nil, http.StatusOK)
		m.Await("Eve's session is over", func() bool { return over(eveEar) })
		m.Await("the nodes know that the log is unavailable", func() bool {
			return !m.Nth(1).Parts().Control.Available() && !m.Nth(far).Parts().Control.Available()
		})
		fayEar := fay.Receive(room, 1)
		m.Await("Fay hears the room at a node that did not have it", func() bool { return fayEar.HasTone(adaTone) })
		if !ada.AtNth(far).Stage(room).Removed[eve.ID()].Ban {
			t.Error("who was banned without the log is not, at the node that was lent the room")
		}
		if err := refusedToListen(eve.AtNth(far), room); err == nil {
			t.Error("Eve is let in there")
		}
		if status, h := status(fay, "GET", "/rooms/abcdefghij"); status != http.StatusServiceUnavailable || h.Get("Retry-After") == "" {
			t.Errorf("a room that nobody knows: %d, Retry-After %q; want 503 and when to try again", status, h.Get("Retry-After"))
		}
	})
}

// The node that keeps the log dies. Those who are live go on, people join, a mute and a ban act on every node, grants are
// refused; when the log is back it has what was decided, and nobody who was muted or banned is back.
func TestLogAway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 3, operator.Feature())
		const adaTone, bobTone = 440.0, 1000.0
		ada, bob, dan, eve, fay := m.Nth(1).Guest("Ada"), m.Nth(2).Guest("Bob"), m.Nth(1).Guest("Dan"), m.Nth(2).Guest("Eve"), m.Nth(2).Guest("Fay")
		room := ada.CreateTitledRoom("Without a log")
		ada.SayTone(room, adaTone)
		ada.Do("DELETE", "/rooms/"+room+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
		bob.Do("POST", "/rooms/"+room+"/requests", nil, nil, http.StatusOK)
		ada.Do("POST", "/rooms/"+room+"/requests/"+bob.ID()+"/approve", nil, nil, http.StatusOK)
		bob.AwaitOnStage(room)
		hush := bob.SayTone(room, bobTone)
		bob.Do("DELETE", "/rooms/"+room+"/participants/"+bob.ID()+"/mute", nil, nil, http.StatusOK)
		danEar, eveEar := dan.Receive(room, 1), eve.Receive(room, 1)
		m.Await("Dan and Eve hear both", func() bool {
			return danEar.HasTone(adaTone) && danEar.HasTone(bobTone) && eveEar.HasTone(adaTone) && eveEar.HasTone(bobTone)
		})

		feed := dan.AtNth(2).FollowEvents(room)
		restart := m.StopFirstNodeAndLog()
		if d := meshtest.Took(func() { ada.Do("POST", "/rooms/"+room+"/participants/"+bob.ID()+"/mute", nil, nil, http.StatusOK) }); d > time.Second {
			t.Errorf("muting took %v, want at most 1s", d)
		}
		feed.Until("Bob is muted without the log", func(event, data string) bool {
			var v meshtest.Stage
			return event == "snapshot" && json.Unmarshal([]byte(data), &v) == nil && v.Participants[bob.ID()].Muted
		})
		m.Await("muted on his own node, Bob is heard no more on either", func() bool {
			return danEar.HasTone(adaTone, bobTone) && eveEar.HasTone(adaTone, bobTone)
		})
		m.Await("the time that took is measured where Bob speaks", func() bool { return m.Nth(2).Metric("rotunda_enforcement_seconds_count") > 0 })
		ada.AtNth(2).Do("DELETE", "/rooms/"+room+"/participants/"+eve.ID(), map[string]any{"ban": true, "reason": "test"}, nil, http.StatusOK)
		m.Await("Eve's session is over", func() bool { return over(eveEar) })
		for node := 1; node <= 2; node++ {
			m.Await("every node knows", func() bool {
				v := ada.AtNth(node).Stage(room)
				return v.Removed[eve.ID()].Ban && v.Participants[bob.ID()].Muted
			})
			if err := refusedToListen(eve.AtNth(node), room); err == nil {
				t.Errorf("node %d lets Eve in", node)
			}
		}
		fayEar := fay.Receive(room, 1)
		m.Await("a new listener hears the room", func() bool { return fayEar.HasTone(adaTone, bobTone) })
		for name, c := range map[string]struct {
			p            *meshtest.User
			method, path string
		}{
			"unmute": {bob, "DELETE", "/participants/" + bob.ID() + "/mute"},
			"ask":    {fay, "POST", "/requests"},
		} {
			status, h := status(c.p, c.method, "/rooms/"+room+c.path)
			if status != http.StatusServiceUnavailable || h.Get("Retry-After") == "" {
				t.Errorf("%s without the log: %d, Retry-After %q; want 503 and when to try again", name, status, h.Get("Retry-After"))
			}
		}
		gus := m.Nth(1).Guest("Gus")
		m.NamedOperator(0).AtNth(1).Do("PUT", "/operator/bans/"+gus.ID(), map[string]any{"reason": "Spam."}, nil, http.StatusNoContent)
		m.Await("whom the operator bans at one node, the other refuses", func() bool { return refusedToListen(gus.AtNth(2), room) != nil })
		m.NamedOperator(0).AtNth(1).Do("DELETE", "/operator/bans/"+gus.ID(), nil, nil, http.StatusServiceUnavailable)
		hush()

		restart()
		feed.Until("the log has it", func(event, data string) bool { return event == "muted" })
		m.Await("the log has what was decided", func() bool {
			v := ada.AtNth(0).Stage(room)
			return v.Removed[eve.ID()].Ban && v.Participants[bob.ID()].Muted
		})
		for _, node := range m.Nodes() {
			m.Await("nothing waits for the log", func() bool {
				state, err := node.Parts().Control.Get(t.Context(), rotunda.RoomID(room))
				return err == nil && node.Parts().Control.WithOverlay(state) == state && node.Parts().Control.Available()
			})
		}
		dropped := m.Nth(2).Metric(`rotunda_ingest_dropped_total{reason="muted"}`)
		bob.SayTone(room, bobTone)
		m.Await("Bob is back, and still muted", func() bool {
			return m.Nth(2).Metric(`rotunda_ingest_dropped_total{reason="muted"}`) > dropped+25
		})
		for name, e := range map[string]*meshtest.Receiver{"Dan": danEar, "Fay": fayEar} {
			if a := e.Amplitude(bobTone); a > 0.008 {
				t.Errorf("%s hears Bob again, at %.3f", name, a)
			}
			m.Await("Ada is heard", func() bool { return e.HasTone(adaTone, bobTone) })
		}
		for node := range m.Nodes() {
			if err := refusedToListen(eve.AtNth(node), room); err == nil {
				t.Errorf("node %d lets Eve in after the log is back", node)
			}
		}
		bob.Do("DELETE", "/rooms/"+room+"/participants/"+bob.ID()+"/mute", nil, nil, http.StatusOK)
		m.Await("with the log he may open his microphone again", func() bool { return danEar.HasTone(bobTone) && fayEar.HasTone(bobTone) })
	})
}
