package control

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/outbox"
	"rotunda/control/room"
)

// The log is away: a mute and a ban act on every node at once, grants are refused, and on return the log has both decisions
// once, in order; nobody who was banned comes back.
func TestRestrictingGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		a, b, c := m.three()
		id := stage(a.node)
		wb, wc := b.watch(id), c.watch(id)
		before := len(m.entries(id))
		away(a, b, c)

		var s *room.State
		if d := took(func() { s = b.do(id, ada, room.Mute{User: "bob"}) }); d > 10*time.Millisecond {
			t.Errorf("a mute without the log took %v", d)
		}
		synctest.Wait() // who follows the room is told beside
		if !s.Muted("bob") || !b.get(id).Muted("bob") || !wb.now().Muted("bob") {
			t.Error("bob is not muted where it was decided")
		}
		b.do(id, ada, room.Remove{User: "cyd", Ban: true})
		time.Sleep(m.delay)
		synctest.Wait()
		for name, w := range map[string]*watching{"b": wb, "c": wc} {
			if now := w.now(); !now.Muted("bob") || !now.Banned("cyd") || now.CanSpeak("cyd") {
				t.Errorf("%s: not enforced one way after it was decided", name)
			}
		}
		for _, err := range []error{
			func() error { _, err := a.Do(t.Context(), id, bob, room.Unmute{User: "bob"}); return err }(),
			func() error {
				_, err := c.Do(t.Context(), id, ada, room.SetRole{User: "bob", Role: rotunda.Cohost})
				return err
			}(),
		} {
			if !errors.Is(err, ErrUnavailable) {
				t.Errorf("a grant without the log: %v, want ErrUnavailable", err)
			}
		}
		a.refused(id, room.Actor{User: "cyd"}, room.Mute{User: "bob"}, room.ErrForbidden)
		a.do(id, ada, room.Mute{User: "bob"}) // is so already

		back(a, b, c)
		events := m.entries(id)[before:]
		if len(events) != 2 || !events[0].Is[room.EventMuted]() || !events[1].Is[room.EventRemoved]() || !events[1].View().Ban {
			t.Fatalf("the log has %+v, want one mute and one ban", events)
		}
		for _, n := range []*meshNode{a, b, c} {
			if n.offline.pending(id) {
				t.Errorf("%s: facts are still open", n.cfg.Node)
			}
			if files, _ := os.ReadDir(n.dir); len(files) != 0 {
				t.Errorf("%s: %d files are left", n.cfg.Node, len(files))
			}
		}
		c.refused(id, cyd, room.Request{}, room.ErrBanned)
		a.do(id, bob, room.Unmute{User: "bob"}) // with the log, it is bob's again
		time.Sleep(time.Minute)
		if s := c.get(id); s.Muted("bob") || !s.Banned("cyd") {
			t.Error("a minute later the facts count twice, or no more")
		}
		if n := len(m.entries(id)); n != before+3 {
			t.Errorf("%d events in the log, want %d", n, before+3)
		}
	})
}

// One node is cut off from the log, the others are not. What it decides acts everywhere, is in the log before anything is
// given by the others, and is there once.
func TestOneNodeCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		a, b, _ := m.three()
		id := stage(a.node)
		b.watch(id)
		away(a)
		a.do(id, ada, room.Remove{User: "cyd", Ban: true})
		time.Sleep(m.delay + time.Millisecond)
		synctest.Wait()
		b.refused(id, cyd, room.Unmute{User: "cyd"}, room.ErrForbidden)
		b.do(id, ada, room.Edit{Title: new(string("Later"))})
		events := m.entries(id)
		if n := len(events); !events[n-2].Is[room.EventRemoved]() || !events[n-1].Is[room.EventEdited]() {
			t.Errorf("the log ends with %s, %s; want the ban before what came after", events[n-2].Type(), events[n-1].Type())
		}
		back(a)
		if again := m.entries(id); len(again) != len(events) {
			t.Errorf("the ban is in the log again: %+v", again[len(events):])
		}
		if a.offline.pending(id) {
			t.Error("still open where it was decided")
		}
	})
}

// A node is cut off from the log. Who is banned by it, elsewhere, is refused there too; when the log is back the ban is there
// once.
func TestBansReachTheCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		a, b, c := m.three()
		id := stage(a.node)
		w := a.watch(id)
		c.get(id)
		away(a)
		b.do(id, ada, room.Remove{User: "cyd", Ban: true, Reason: "noise"})
		n := len(m.entries(id))
		time.Sleep(m.delay + time.Millisecond)
		synctest.Wait()
		if s := w.now(); !s.Banned("cyd") || s.CanSpeak("cyd") {
			t.Error("cyd is not refused where the log cannot be seen")
		}
		if r, _ := w.now().Removed("cyd"); r.Reason != "noise" || w.now().Seq != uint64(n) {
			t.Errorf("that node has the removal %+v at %d, want the log's entry with its reason", r, w.now().Seq)
		}
		a.refused(id, cyd, room.Mute{User: "cyd"}, room.ErrForbidden)
		if c.offline.over(id, c.get(id)) != c.followers.peek(id) {
			t.Error("a node that has the log lays over it what is there")
		}
		back(a)
		b.do(id, ada, room.Unban{User: "cyd"})
		time.Sleep(time.Second)
		if got := len(m.entries(id)); got != n+1 {
			t.Errorf("%d events in the log, want %d", got, n+1)
		}
		for _, node := range []*meshNode{a, b, c} {
			if s := node.get(id); s.Banned("cyd") {
				t.Errorf("%s: still banned after the ban was lifted", node.cfg.Node)
			}
			node.offline.mu.Lock()
			if node.offline.all != 0 {
				t.Errorf("%s: %d facts are kept", node.cfg.Node, node.offline.all)
			}
			node.offline.mu.Unlock()
		}
	})
}

// The log was only slow: it has the mute already when the fact comes, and the person has opened their microphone since.
// Nobody who still holds the fact shuts it again.
func TestSlowLogMutesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		a, b, c := m.three()
		id := stage(a.node)
		w := c.watch(id)
		a.log.onAppend(func(ctx context.Context, id rotunda.RoomID, batch eventlog.Batch) (bool, error) {
			if _, err := a.log.Log.Append(ctx, id, batch); err != nil {
				return true, err
			}
			a.log.setAway(true) // kept, and the answer is lost
			<-ctx.Done()
			return true, eventlog.ErrUnknown
		})
		a.do(id, ada, room.Mute{User: "bob"})
		time.Sleep(m.delay + time.Millisecond)
		synctest.Wait()
		a.log.onAppend(nil)
		a.log.setAway(false)
		if !b.offline.pending(id) {
			t.Fatal("no fact was told: the test shows nothing")
		}
		b.do(id, bob, room.Unmute{User: "bob"})
		time.Sleep(time.Minute)
		if s := w.now(); s.Muted("bob") {
			t.Errorf("bob is muted again: %+v", m.entries(id))
		}
		if b.offline.pending(id) || c.offline.pending(id) {
			t.Error("the fact is still open")
		}
	})
}

// The node that decided dies before the log is back. If it comes back it appends what it has acknowledged; if it does not,
// those who heard of it do.
func TestDecisionsOutliveTheirNode(t *testing.T) {
	for _, comesBack := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			m := newMesh(t)
			a, b, c := m.three()
			id := stage(a.node)
			if !comesBack {
				c.watch(id)
			}
			b.get(id)
			away(a, b, c)
			if comesBack { // nobody else has heard of it
				m.mu.Lock()
				m.cut["b"] = true
				m.mu.Unlock()
			}
			b.do(id, ada, room.Mute{User: "bob"})
			time.Sleep(time.Second)
			b.cancel()
			if comesBack {
				must(t, os.WriteFile(filepath.Join(b.dir, "77.fact.half"), []byte("{"), 0o600)) // as a crash leaves it
				m.start("b", b.dir)
			}
			back(a, c)
			time.Sleep(outbox.OthersWait)
			events := m.entries(id)
			if last := events[len(events)-1]; !last.Is[room.EventMuted]() || last.User() != "bob" {
				t.Errorf("node back %v: the log ends with %+v, want the mute", comesBack, last)
			}
			if comesBack {
				if files, _ := os.ReadDir(b.dir); len(files) != 0 {
					t.Errorf("%d files are left", len(files))
				}
			}
		})
	}
}

// The log stops responding without an error. The first decision takes effect after restrictTimeout, and only its response
// waits longer. The second does not wait at all.
func TestPatience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		a, b, c := m.three()
		id := stage(a.node)
		w := c.watch(id)
		for _, n := range []*meshNode{a, b, c} {
			n.log.setAway(true)
		}
		time.AfterFunc(restrictTimeout+m.delay+10*time.Millisecond, func() {
			if !w.now().Muted("bob") {
				t.Errorf("the first is not enforced elsewhere after %v", restrictTimeout)
			}
		})
		if d := took(func() { a.do(id, ada, room.Mute{User: "bob"}) }); d != restrictTimeout+confirmTimeout {
			t.Errorf("the first took %v, want %v", d, restrictTimeout+confirmTimeout)
		}
		if d := took(func() { a.do(id, ada, room.Mute{User: "cyd"}) }); d > 10*time.Millisecond {
			t.Errorf("the second took %v", d)
		}
		time.Sleep(m.delay)
		synctest.Wait()
		if s := w.now(); !s.Muted("bob") || !s.Muted("cyd") {
			t.Error("not enforced elsewhere")
		}
		back(a, b, c)
	})
}

// An hour without the log: many decisions, refused grants, people who look. Nothing hangs and nothing grows, and the
// log has everything afterwards.
func TestHourLongOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		a, b, c := m.three()
		id := stage(a.node)
		ws := []*watching{a.watch(id), b.watch(id), c.watch(id)}
		away(a, b, c)
		nodes := []*meshNode{a, b, c}
		banned := map[rotunda.UserID]bool{}
		var goroutines int
		minutes := 60
		if os.Getenv("ROTUNDA_THOROUGH") == "" {
			minutes = 10
		}
		for minute := range minutes {
			for i := range 1 + minute%2 {
				u := rotunda.UserID(fmt.Sprintf("troll-%d-%d", minute, i))
				banned[u] = true
				n := nodes[(minute+i)%3]
				if d := took(func() { n.do(id, ada, room.Remove{User: u, Ban: true}) }); d > 10*time.Millisecond {
					t.Errorf("minute %d: a ban took %v", minute, d)
				}
			}
			if d := took(func() { nodes[minute%3].refused(id, bob, room.Request{}, ErrUnavailable) }); d > 2*commandMax {
				t.Errorf("minute %d: a refusal took %v", minute, d)
			}
			time.Sleep(55*time.Second + 100*time.Millisecond) // what is sent again has arrived
			if minute == 5 {
				goroutines = fewestGoroutines()
			}
			time.Sleep(150 * time.Millisecond)
		}
		n := fewestGoroutines()
		if n > goroutines {
			t.Errorf("%d goroutines after %d minutes, %d after five", n, minutes, goroutines)
		}
		for u := range banned {
			for i, w := range ws {
				if !w.now().Banned(u) {
					t.Fatalf("node %d does not know that %s is banned", i, u)
				}
			}
		}
		back(a, b, c)
		time.Sleep(10 * time.Second)
		inLog := map[rotunda.UserID]int{}
		for _, e := range m.entries(id) {
			if e.Is[room.EventRemoved]() {
				inLog[e.User()]++
			}
		}
		for u := range banned {
			if inLog[u] != 1 {
				t.Errorf("%s is banned %d times in the log, want once", u, inLog[u])
			}
		}
		for _, n := range nodes {
			if n.offline.pending(id) {
				t.Errorf("%s: facts are still open", n.cfg.Node)
			}
		}
	})
}

// What no node has sealed, or says what it must not, counts for nothing.
func TestOfflineDecisionsFromPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		a, _, _ := m.three()
		id := stage(a.node)
		away(a)
		good := OfflineDecision{ID: "x", Room: id, Node: "b", Events: []room.Event{{ID: "x-0", At: time.Now(), Fact: true, Body: room.EventMuted{User: "bob"}}}}
		seal := m.outage("b", "").Seal
		encoded := func(change func(*OfflineDecision)) []byte {
			f := good
			f.Events = append([]room.Event(nil), good.Events...)
			change(&f)
			b, err := f.encode(1, plaintext)
			must(t, err)
			b, err = seal(b)
			must(t, err)
			return b
		}
		for name, b := range map[string][]byte{
			"nothing":             nil,
			"forged":              append(encoded(func(*OfflineDecision) {}), ' '),
			"another node's":      encoded(func(f *OfflineDecision) { f.Node = "c" }),
			"no events":           encoded(func(f *OfflineDecision) { f.Events = nil }),
			"not a fact":          encoded(func(f *OfflineDecision) { f.Events[0].Fact = false }),
			"an id of its own":    encoded(func(f *OfflineDecision) { f.Events[0].ID = "y" }),
			"without a time":      encoded(func(f *OfflineDecision) { f.Events[0].At = time.Time{} }),
			"no room":             encoded(func(f *OfflineDecision) { f.Room = "" }),
			"more than a command": encoded(func(f *OfflineDecision) { f.Events = make([]room.Event, decisionEventsMax+1) }),
		} {
			if err := a.ReceiveDecision(b); err == nil {
				t.Errorf("%s: believed", name)
			}
		}
		if a.offline.pending(id) || a.get(id).Muted("bob") {
			t.Error("bob is muted by nobody")
		}
		// An event that gives is sealed by a node: it changes nothing all the same.
		if err := a.ReceiveDecision(encoded(func(f *OfflineDecision) {
			f.ID, f.Events[0].ID = "z", "z-0"
			f.Events[0].Body = room.EventApproved{User: "eve"}
		})); err != nil {
			t.Error(err)
		}
		if s := a.get(id); s.Role("eve").OnStage() {
			t.Error("a fact has put somebody on stage")
		}
		must(t, a.ReceiveDecision(encoded(func(*OfflineDecision) {})))
		if !a.get(id).Muted("bob") {
			t.Error("a good fact counts for nothing")
		}
		back(a)
	})
}

// The folder cannot be written: the decision acts, and who made it is told that it may be lost.
func TestOutboxFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		a, _, _ := m.three()
		id := stage(a.node)
		away(a)
		must(t, os.RemoveAll(a.dir))
		a.refused(id, ada, room.Mute{User: "bob"}, ErrUnknownOutcome)
		if !a.get(id).Muted("bob") {
			t.Error("bob is not muted")
		}
		back(a)
		if e := m.entries(id); !e[len(e)-1].Is[room.EventMuted]() {
			t.Errorf("the log ends with %+v", e[len(e)-1])
		}
	})
}

// There are bounds to what waits for the log: past them a decision is refused, and says so, and what others say is left out.
func TestOfflineDecisionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		a, _, _ := m.three()
		id := stage(a.node)
		away(a)
		fact := func(r rotunda.RoomID, i int) OfflineDecision {
			name := fmt.Sprint("f", i)
			ban := room.EventRemoved{User: rotunda.UserID(fmt.Sprint("troll-", i)), Ban: true}
			return OfflineDecision{ID: name, Room: r, Node: "b", Events: []room.Event{{ID: name + "-0", At: time.Now(), Fact: true, Body: ban}}}
		}
		taken := 0
		for i := range roomDecisionsMax + 100 {
			if a.offline.add(fact(id, i), false) {
				taken++
			}
		}
		if taken != roomDecisionsMax {
			t.Errorf("%d facts of one room are taken, want %d", taken, roomDecisionsMax)
		}
		for i := range peerDecisionsMax + 100 {
			if a.offline.add(fact(rotunda.RoomID(fmt.Sprint("r", i)), 10_000+i), false) {
				taken++
			}
		}
		if taken != peerDecisionsMax {
			t.Errorf("%d facts of others are taken, want %d", taken, peerDecisionsMax)
		}
		a.refused(id, ada, room.Mute{User: "bob"}, ErrUnavailable)
		if s := a.get(id); s.Muted("bob") || !s.Banned("troll-0") || !s.Banned(rotunda.UserID(fmt.Sprint("troll-", roomDecisionsMax-1))) {
			t.Error("what was refused is in effect, or what was taken is not")
		}
	})
}

func FuzzFact(f *testing.F) {
	good := OfflineDecision{ID: "x", Room: "r", Node: "b", Events: []room.Event{{ID: "x-0", At: time.Unix(1, 0), Fact: true, Body: room.EventMuted{User: "bob"}}}}
	b, err := good.encode(7, plaintext)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(b)
	f.Add([]byte(`{"v":1}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		fact, err := parseDecision(b, plaintext)
		if err != nil {
			if !errors.Is(err, errMalformedDecision) {
				t.Fatalf("error %v is of no kind", err)
			}
			return
		}
		again, err := fact.encode(1, plaintext)
		if err != nil {
			return // JSON may grow past the bound when it is written with escapes
		}
		if _, err := parseDecision(again, plaintext); err != nil {
			t.Fatalf("%s parses, and not when it is written again: %v", b, err)
		}
		s := room.New(fact.Room)
		s.Overlay(fact.Events) // never panics, whatever the events say
	})
}

// fewestGoroutines counts over a minute and answers the lowest count: a goroutine that dials, runs a finalizer or is about to end is none that
// stays.
func fewestGoroutines() int {
	fewest := runtime.NumGoroutine()
	for range 120 {
		time.Sleep(500 * time.Millisecond)
		synctest.Wait()
		fewest = min(fewest, runtime.NumGoroutine())
	}
	return fewest
}
