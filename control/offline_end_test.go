package control

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/control/room"
)

// Without the log, an operator's end takes effect on every node. It is appended once when the log returns, and makes the
// recording of a locked room private like any other end.
func TestOperatorEndsRoomWithoutTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		a, b, c := m.three()
		id := stage(a.node)
		a.do(id, ada, room.Record{})
		a.do(id, ada, room.Lock{})
		watching := c.watch(id)
		before := len(m.entries(id))
		away(a, b, c)

		if _, err := a.Do(t.Context(), id, ada, room.End{}); !errors.Is(err, ErrUnavailable) {
			t.Errorf("the host's end without the log: %v, want ErrUnavailable", err)
		}
		b.do(id, room.Actor{System: true}, room.End{Reason: "Spam"}) // b has to load the room from a peer
		time.Sleep(m.delay)
		synctest.Wait()
		if s := watching.now(); s.Phase != room.Ended || s.CanSpeak("bob") || s.Recording.Edit.Access != room.AccessPrivate {
			t.Errorf("on another node the room is %s and its recording has the access %q", s.Phase, s.Recording.Edit.Access)
		}
		if listed := a.RoomsWithOverlay(); !a.EndPending(id) || listed[0].State != room.Ended {
			t.Errorf("the room is listed as %s", listed[0].State)
		}
		a.refused(id, ada, room.Mute{User: "bob"}, room.ErrEnded)

		back(a, b, c)
		time.Sleep(time.Minute)
		events := m.entries(id)[before:]
		if len(events) != 2 || !events[0].Is[room.EventRecordEdited]() || !events[1].Is[room.EventEnded]() || events[1].View().Reason != "Spam" {
			t.Fatalf("the log has %+v, want one edit of the recording and one end", events)
		}
		for _, n := range []*meshNode{a, b, c} {
			if s := n.get(id); n.EndPending(id) || s.Phase != room.Ended || s.CheckInvariants() != nil {
				t.Errorf("%s: pending %v, %s, %v", n.cfg.Node, n.EndPending(id), s.Phase, s.CheckInvariants())
			}
		}
	})
}
