package waitlist

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"time"

	"rotunda"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// users is a List of users who wait for one room, in a mesh of one node.
type users struct{ List }

func (l *users) ask(now time.Time, user string) Turn {
	return l.Ask(now, Listener{Room: "room", User: rotunda.UserID(user)})
}

func (l *users) mayEnter(now time.Time, user string, free int) bool {
	return l.ask(now, user).MayEnter(free)
}

func (l *users) wait(now time.Time, user string) (position int, retry time.Duration) {
	return l.Wait(now, l.ask(now, user), false)
}

func (l *users) admit(now time.Time, user string) { l.Admit(l.ask(now, user)) }

func TestAFreePlaceGoesToTheFirstListener(t *testing.T) {
	var l users
	if !l.mayEnter(noon, "ada", 1) || l.mayEnter(noon, "ada", 0) {
		t.Fatal("with an empty list, a listener must enter exactly if a place is free")
	}
	for i, key := range []string{"ada", "bob", "ada"} {
		if position, retry := l.wait(noon, key); position != i%2+1 || retry != retryMin {
			t.Errorf("%s is number %d and asks again after %v", key, position, retry)
		}
	}
	for key, want := range map[string]bool{"ada": true, "bob": false, "cyd": false} {
		if got := l.mayEnter(noon, key, 1); got != want {
			t.Errorf("%s may enter: %v, want %v", key, got, want)
		}
	}
	l.admit(noon, "ada")
	if position, _ := l.wait(noon, "bob"); position != 1 {
		t.Errorf("after Ada has entered, Bob is number %d", position)
	}
	if position, _ := l.wait(noon, "ada"); position != 2 {
		t.Errorf("Ada's second session is number %d, want 2", position)
	}
}

func TestAnAbsentListenerHoldsUpNobody(t *testing.T) {
	var l users
	l.wait(noon, "ada")
	l.wait(noon, "bob")
	later := noon.Add(7 * time.Second)
	if position, _ := l.wait(later, "bob"); position != 1 || !l.mayEnter(later, "bob", 1) {
		t.Errorf("after Ada has missed her retry, Bob is number %d", position)
	}
	if position, _ := l.wait(later, "ada"); position != 1 || l.mayEnter(later, "bob", 1) {
		t.Errorf("Ada returns as number %d, want 1 and ahead of Bob", position)
	}
	if l.mayEnter(later.Add(absentMax+time.Minute), "cyd", 1); len(l.entries)+len(l.order) > 0 {
		t.Error("listeners who gave up are never forgotten")
	}
}

func TestTheListIsBounded(t *testing.T) {
	var l users
	for i := range LenMax {
		if position, _ := l.wait(noon, strconv.Itoa(i)); position != i+1 {
			t.Fatalf("listener %d is number %d", i+1, position)
		}
	}
	if position, retry := l.wait(noon, "late"); position != 0 || retry != retryMax || len(l.entries) != LenMax {
		t.Errorf("past the limit: number %d, retry after %v, %d entries", position, retry, len(l.entries))
	}
}

// 20,000 listeners arrive within ten seconds at a full node. After two minutes, 100 places become free each second.
func TestACrowdEntersInOrder(t *testing.T) {
	const crowd, tick, ticksPerSecond = 20_000, 10 * time.Millisecond, 100
	const opensAt = 120 * ticksPerSecond
	var l users
	random := rand.New(rand.NewPCG(1, 2))
	asks := map[int][]int{} // by tick
	for i := range crowd {
		asks[i/20] = append(asks[i/20], i)
	}
	entered, free, standingRequests, at := 0, 0, 0, 0
	for ; entered < crowd && at < 3*opensAt; at++ {
		if at >= opensAt {
			free++
		}
		now := noon.Add(time.Duration(at) * tick)
		for _, i := range asks[at] {
			key := strconv.Itoa(i)
			if l.mayEnter(now, key, free) {
				if i >= entered+free {
					t.Fatalf("listener %d enters when %d places have become free", i, entered+free)
				}
				l.admit(now, key)
				entered, free = entered+1, free-1
				continue
			}
			if at >= opensAt/2 && at < opensAt {
				standingRequests++
			}
			_, retry := l.wait(now, key)
			next := at + int(float64(retry/tick)*(1+random.Float64()/3)) // as the web client does
			asks[next] = append(asks[next], i)
		}
	}
	if took := (at - opensAt) / ticksPerSecond; entered < crowd || took > crowd/100+15 {
		t.Errorf("%d listeners entered in %d s, want all within 15 s of the last free place", entered, took)
	}
	if rate := standingRequests / 60; rate > 500 {
		t.Errorf("the waiting listeners send %d requests per second, want at most 500", rate)
	}
}

func TestALineOfThousandsNoticesANewNodeQuickly(t *testing.T) {
	var l users
	for now := noon; now.Before(noon.Add(20 * time.Minute)); now = now.Add(6 * time.Second) {
		for i := range 2000 {
			if _, retry := l.wait(now, strconv.Itoa(i)); retry > 7*time.Second {
				t.Fatalf("after %v, listener %d asks again after %v", now.Sub(noon), i, retry)
			}
		}
	}
}

func TestAnonymousListenersAtOneAddressEachHaveAPosition(t *testing.T) {
	var l List
	who := Listener{Room: "room", Address: "192.0.2.1"}
	round := func(now time.Time, listeners int) {
		t.Helper()
		for i := range listeners {
			if position, _ := l.Wait(now, l.Ask(now, who), false); position != i+1 {
				t.Fatalf("after %v, listener %d is number %d", now.Sub(noon), i+1, position)
			}
		}
	}
	for i, listeners := range []int{30, 30, 30, 20, 20, 20, 20} {
		round(noon.Add(time.Duration(i)*retryMin), listeners)
	}
	end := noon.Add(6 * retryMin)
	if n := l.Len(end); n != 20 {
		t.Errorf("%d listeners wait after ten of thirty have left", n)
	}
	for range 2 * addressLenMax {
		l.Wait(end, l.Ask(end, who), false)
	}
	if n := len(l.order); n != addressLenMax {
		t.Errorf("one address has taken %d positions", n)
	}
}

func TestReferrals(t *testing.T) {
	var l users
	l.Wait(noon, l.ask(noon, "pinned"), true)
	l.wait(noon, "ada")
	l.wait(noon, "bob")
	if ahead := l.ask(noon, "ada").MovableAhead; ahead != 0 {
		t.Errorf("%d listeners come before Ada for another node, although the first cannot go there", ahead)
	}
	l.Refer(l.ask(noon, "ada"))
	if ahead, n := l.ask(noon, "bob").MovableAhead, l.Len(noon); ahead != 0 || n != 2 {
		t.Errorf("after Ada was referred, %d come before Bob and %d wait; want 0 and 2", ahead, n)
	}
	if position, _ := l.wait(noon.Add(4*time.Second), "ada"); position != 2 {
		t.Errorf("Ada could not reach the other node, and returns as number %d, want 2", position)
	}
}

func TestAnEndedRoomHoldsUpNobody(t *testing.T) {
	var l users
	other := Listener{Room: "other", User: "ada"}
	for i := range 1000 {
		l.wait(noon, strconv.Itoa(i))
	}
	l.Wait(noon, l.Ask(noon, other), false)
	l.RoomEnded("room")
	if now := noon.Add(recountEvery); !l.Ask(now, other).MayEnter(1) || l.Len(now) != 1 {
		t.Errorf("%d listeners wait after the room of all but one has ended", l.Len(now))
	}
}

func TestReport(t *testing.T) {
	var l users
	for _, user := range []string{"ada", "bob", "cyd", "dee"} {
		l.wait(noon, user)
	}
	check := func(now time.Time, want Waits, wantEnded ...Ended) {
		t.Helper()
		byRoom := map[rotunda.RoomID]Waits{}
		if ended := l.Report(now, byRoom); !reflect.DeepEqual(byRoom, map[rotunda.RoomID]Waits{"room": want}) || !slices.Equal(ended, wantEnded) {
			t.Errorf("after %v: %+v and %+v, want %+v and %+v", now.Sub(noon), byRoom, ended, want, wantEnded)
		}
	}
	ended := func(user rotunda.UserID, o Outcome, seconds time.Duration) Ended {
		return Ended{Listener{Room: "room", User: user}, o, seconds * time.Second}
	}
	check(noon.Add(time.Second), Waits{Now: 4, Began: []rotunda.UserID{"ada", "bob", "cyd", "dee"}, Longest: time.Second})
	now := noon.Add(4 * time.Second)
	l.admit(now, "ada")
	l.Refer(l.ask(now, "bob"))
	l.wait(now, "cyd")
	check(now, Waits{Now: 2, Longest: 4 * time.Second}, ended("ada", Entered, 4), ended("bob", Referred, 4))
	check(now.Add(time.Hour), Waits{Left: []rotunda.UserID{"cyd", "dee"}, Longest: 4 * time.Second}, ended("cyd", Left, 4), ended("dee", Left, 0))
}
