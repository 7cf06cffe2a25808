package waitlist

import (
	"math/rand/v2"
	"strconv"
	"testing"
	"time"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func TestAFreePlaceGoesToTheFirstListener(t *testing.T) {
	var l List
	if !l.MayEnter(noon, "ada", 1) || l.MayEnter(noon, "ada", 0) {
		t.Fatal("with an empty list, a listener must enter exactly if a place is free")
	}
	for i, key := range []string{"ada", "bob", "ada"} {
		if position, retry := l.Wait(noon, key); position != i%2+1 || retry != retryMin {
			t.Errorf("%s is number %d and asks again after %v", key, position, retry)
		}
	}
	for key, want := range map[string]bool{"ada": true, "bob": false, "cyd": false} {
		if got := l.MayEnter(noon, key, 1); got != want {
			t.Errorf("%s may enter: %v, want %v", key, got, want)
		}
	}
	l.Remove("ada")
	if position, _ := l.Wait(noon, "bob"); position != 1 {
		t.Errorf("after Ada has entered, Bob is number %d", position)
	}
	if position, _ := l.Wait(noon, "ada"); position != 2 {
		t.Errorf("Ada's second session is number %d, want 2", position)
	}
}

func TestAnAbsentListenerHoldsUpNobody(t *testing.T) {
	var l List
	l.Wait(noon, "ada")
	l.Wait(noon, "bob")
	later := noon.Add(7 * time.Second)
	if position, _ := l.Wait(later, "bob"); position != 1 || !l.MayEnter(later, "bob", 1) {
		t.Errorf("after Ada has missed her retry, Bob is number %d", position)
	}
	if position, _ := l.Wait(later, "ada"); position != 1 || l.MayEnter(later, "bob", 1) {
		t.Errorf("Ada returns as number %d, want 1 and ahead of Bob", position)
	}
	if l.MayEnter(later.Add(absentMax+time.Minute), "cyd", 1); len(l.entries)+len(l.order) > 0 {
		t.Error("listeners who gave up are never forgotten")
	}
}

func TestTheListIsBounded(t *testing.T) {
	var l List
	for i := range LenMax {
		if position, _ := l.Wait(noon, strconv.Itoa(i)); position != i+1 {
			t.Fatalf("listener %d is number %d", i+1, position)
		}
	}
	if position, retry := l.Wait(noon, "late"); position != 0 || retry != retryMax || len(l.entries) != LenMax {
		t.Errorf("past the limit: number %d, retry after %v, %d entries", position, retry, len(l.entries))
	}
}

// 20,000 listeners arrive within ten seconds at a full node. After two minutes, 100 places become free each second.
func TestACrowdEntersInOrder(t *testing.T) {
	const crowd, tick, ticksPerSecond = 20_000, 10 * time.Millisecond, 100
	const opensAt = 120 * ticksPerSecond
	var l List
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
			if l.MayEnter(now, key, free) {
				if i >= entered+free {
					t.Fatalf("listener %d enters when %d places have become free", i, entered+free)
				}
				l.Remove(key)
				entered, free = entered+1, free-1
				continue
			}
			if at >= opensAt/2 && at < opensAt {
				standingRequests++
			}
			_, retry := l.Wait(now, key)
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
