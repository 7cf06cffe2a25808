package rooms

import (
	"slices"
	"strconv"
	"strings"

	"rotunda"
)

// Speakers with a poor connection are listed in the presence aggregate, as reaction kinds that consist of poorPrefix and
// the speaker's SSRC in decimal. That needs no new format, so older nodes forward and sum them. The prefix is a
// private-use character that sorts after all emoji, so a full aggregate drops these kinds before any reaction count.
const poorPrefix = "\U0010fe00"

// poorKinds returns the aggregate keys of this node's speakers whose connection is poor. The caller holds r.mu.
func (r *server) poorKinds() (kinds []string) {
	for u, m := range r.mics {
		if m.session == nil || !m.session.PoorUplink() {
			continue
		}
		if p, ok := r.state.Participant(u); ok {
			kinds = append(kinds, poorKind(p.SSRC))
		}
	}
	return kinds
}

func poorKind(ssrc rotunda.SSRC) string { return poorPrefix + strconv.FormatUint(uint64(ssrc), 10) }

// poorUplinks returns the sorted SSRCs of the speakers whom an aggregate lists as having a poor connection.
func poorUplinks(kinds map[string]int) []rotunda.SSRC {
	list := []rotunda.SSRC{}
	for kind := range kinds {
		if digits, ok := strings.CutPrefix(kind, poorPrefix); ok {
			if ssrc, err := strconv.ParseUint(digits, 10, 32); err == nil {
				list = append(list, rotunda.SSRC(ssrc))
			}
		}
	}
	slices.Sort(list)
	return list
}
