package sim

import (
	"slices"
	"strconv"
	"time"

	"rotunda"
	"rotunda/node/media/waitlist"
)

// The model of a node at which a crowd arrives.
const (
	arrivalCapacity = 10_000
	arrivalWithin   = 10 * time.Second
	arrivalWatched  = 2 * time.Minute
	arrivalTick     = 10 * time.Millisecond
	// joinCost is the CPU time of a listener's join, as `make bench` measures it. refusalCost is an estimate.
	joinCost, refusalCost = 4400 * time.Microsecond, 200 * time.Microsecond
	// headStartSpread is the time over which the page spreads the connections of arrivalCapacity listeners during a sound check.
	headStartSpread = 52 * time.Second
)

// ArrivalReport is the result of one crowd.
type ArrivalReport struct {
	Case     string  `json:"case"`
	Admitted int     `json:"admitted"`
	WaitP95  float64 `json:"wait_p95_s"`         // of the admitted listeners, from their first request
	Retries  float64 `json:"retries_per_second"` // at the end of arrivalWatched
}

// crowd describes listeners who all start at one node. It sends them on to the other nodes when it is full.
type crowd struct {
	name      string
	listeners int
	within    time.Duration
	nodes     int
}

// arrivalLoads simulates the start of a room, and the arrival of twice a node's capacity.
func arrivalLoads(seed uint64) (all []ArrivalReport) {
	for _, c := range []crowd{
		{"10,000 connect at the start", arrivalCapacity, 0, 1},
		{"10,000 connect during the sound check", arrivalCapacity, headStartSpread, 1},
		{"20,000 arrive in 10 s, and another node has room", 2 * arrivalCapacity, arrivalWithin, 2},
		{"20,000 arrive in 10 s at the only node", 2 * arrivalCapacity, arrivalWithin, 1},
	} {
		all = append(all, c.arrive(&dice{seed}))
	}
	return all
}

type joinRequest struct {
	first time.Duration // when the listener first asked
	user  rotunda.UserID
}

// arrive lets each node serve its requests in order, as fast as its core allows.
func (c crowd) arrive(d *dice) ArrivalReport {
	const lastPeriod = 30 * time.Second
	due := map[time.Duration][]joinRequest{} // by tick
	for i := range c.listeners {
		at := time.Duration(d.unit() * float64(c.within)).Truncate(arrivalTick)
		due[at] = append(due[at], joinRequest{at, rotunda.UserID(strconv.Itoa(i))})
	}
	r, queues, admitted := ArrivalReport{Case: c.name}, make([][]joinRequest, c.nodes), make([]int, c.nodes)
	overrun := make([]time.Duration, c.nodes) // of the last request, into the next tick
	var waits []time.Duration
	var line waitlist.List // at the last node
	for now := time.Duration(0); now < arrivalWatched; now += arrivalTick {
		queues[0] = append(queues[0], due[now]...)
		for n := range queues {
			spent := overrun[n]
			for ; spent < arrivalTick && len(queues[n]) > 0; queues[n] = queues[n][1:] {
				switch q := queues[n][0]; {
				case admitted[n] < arrivalCapacity:
					admitted[n], waits, spent = admitted[n]+1, append(waits, now-q.first), spent+joinCost
				case n+1 < c.nodes:
					queues[n+1], spent = append(queues[n+1], q), spent+refusalCost
				default:
					spent += refusalCost
					_, retry := line.Wait(time.Time{}.Add(now), line.Ask(time.Time{}.Add(now), waitlist.Listener{User: q.user}), false)
					again := (now + d.time(retry, retry*4/3)).Truncate(arrivalTick)
					if due[again] = append(due[again], q); now >= arrivalWatched-lastPeriod {
						r.Retries += 1 / lastPeriod.Seconds()
					}
				}
			}
			overrun[n] = max(0, spent-arrivalTick)
		}
	}
	slices.Sort(waits)
	r.Admitted, r.WaitP95 = len(waits), waits[len(waits)*95/100].Seconds()
	return r
}

func arrivalsPage(all []ArrivalReport, p func(string, ...any)) {
	p("")
	p("## Arrivals")
	p("")
	p("This section is a queueing model with the nodes' waiting line. A node has one core for joins and room for %s listeners. A join takes %v, and a refusal %v.",
		thousands(arrivalCapacity), joinCost, refusalCost)
	p("")
	p("| crowd | admitted | wait for a connection, p95 | retries a second after two minutes |")
	p("|---|---|---|---|")
	for _, r := range all {
		p("| %s | %s | %.1f s | %s |", r.Case, thousands(r.Admitted), r.WaitP95, thousands(int(r.Retries)))
	}
}
