package stream

import "maps"

// idlePeriods is how long a player counts after its last request. Some fetch several segments at once, and then pause.
const idlePeriods = 4

// Players counts the players of a playlist, which send no reports. Each requests every segment once, however far behind it is.
// The zero value has none.
type Players struct {
	period   int
	requests map[request]requests
}

type request struct {
	address string
	number  int64
}

type requests struct{ count, lastPeriod int }

// Add records a request for a segment.
func (p *Players) Add(address string, number int64) {
	if p.requests == nil {
		p.requests = map[request]requests{}
	}
	if r, known := p.requests[request{address, number}]; known || len(p.requests) < Kept*addressesMax {
		p.requests[request{address, number}] = requests{r.count + 1, p.period}
	}
}

// Close ends a period, and returns the number of players. One address counts as at most addressMax. Call it once every hlswire.Length.
func (p *Players) Close(addressMax int) (players int) {
	p.period++
	maps.DeleteFunc(p.requests, func(_ request, r requests) bool { return p.period-r.lastPeriod > Listed+1 })
	type top struct{ first, second int }
	byAddress := map[string]top{}
	for q, r := range p.requests {
		if t := byAddress[q.address]; p.period-r.lastPeriod <= idlePeriods {
			byAddress[q.address] = top{max(t.first, r.count), max(t.second, min(t.first, r.count))}
		}
	}
	for _, t := range byAddress {
		players += min(max(t.second, 1), addressMax) // the highest count may include a retry
	}
	return players
}
