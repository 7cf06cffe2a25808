package uplink

import (
	"net/netip"
	"slices"
	"time"
)

const (
	// reportAgeMax is how long a report counts. Clients report at least every 7.5 s (RFC 3550 §6.3.1).
	reportAgeMax = 8 * time.Second
	// quorum is the least number of listeners whose reports are combined.
	quorum = 20
)

// Report is the latest loss that one listener has reported.
type Report struct {
	Address    netip.Addr
	From, To   time.Time
	Sent, Lost int // packets
}

// network returns the prefix that an organization or a provider typically has, so that a large campus counts once.
func network(a netip.Addr) netip.Prefix {
	bits := 32
	if a.Is4() {
		bits = 16
	}
	p, _ := a.Prefix(bits) // fails only for the zero address, whose prefix is zero too
	return p
}

// sharedLoss is the share of packets that two thirds of the client networks have lost, at least.
type sharedLoss struct {
	share    float64
	median   float64   // closer to the current loss, because the lowest shares come from the oldest reports
	from, to time.Time // the mean interval of the reports
}

// measure combines the current reports, and deletes the others. Using only the newest would overstate the loss, because listeners who
// lose packets report more often.
func measure(now time.Time, reports []Report) sharedLoss {
	reports = slices.DeleteFunc(reports, func(r Report) bool { return now.Sub(r.To) > reportAgeMax })
	if len(reports) < quorum || !slices.ContainsFunc(reports, func(r Report) bool { return r.Lost > 0 }) {
		return sharedLoss{}
	}
	type counts struct{ sent, lost int }
	networks := map[netip.Prefix]counts{}
	var from, to time.Duration
	for _, r := range reports {
		key := network(r.Address)
		networks[key] = counts{networks[key].sent + r.Sent, networks[key].lost + r.Lost}
		from, to = from+r.From.Sub(now), to+r.To.Sub(now)
	}
	var shares []float64
	for _, c := range networks {
		shares = append(shares, float64(c.lost)/float64(c.sent))
	}
	slices.Sort(shares)
	n := time.Duration(len(reports))
	return sharedLoss{shares[(len(shares)-1)/3], shares[len(shares)/2], now.Add(from / n), now.Add(to / n)}
}
