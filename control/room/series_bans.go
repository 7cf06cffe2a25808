package room

import (
	"encoding/json"
	"time"

	"rotunda"
)

// An occurrence gets all bans of its series in the append that creates it. These limits keep BansMax bans within that append.
const (
	bansEventBytesMax = 40 << 10  // of the bans in one event
	banTextsBytesMax  = 300 << 10 // of all names, reasons and networks; older bans continue without theirs
	creationEventsMax = 96
)

// SeriesBan is a ban that an occurrence has inherited. Its fields are those of Removal.
type SeriesBan struct {
	User    rotunda.UserID `json:"user"`
	At      time.Time      `json:"at"`
	Name    string         `json:"name,omitempty"`
	Reason  string         `json:"reason,omitempty"`
	Network string         `json:"network,omitempty"`
}

func (b SeriesBan) size() int {
	encoded, _ := json.Marshal(b) // it fails only for a year above 9999
	return len(encoded) + len(",")
}

// seriesBans returns the bans that also apply to the other occurrences, newest first. Bans from all rooms of the series' owner apply there anyway.
func (s *State) seriesBans() (bans []SeriesBan) {
	owner := s.Series.Repeat.Host
	for r := range s.removed.bans.all {
		if !r.Confined && r.User != owner && (r.Bar == "" || r.Bar != owner) {
			bans = append(bans, SeriesBan{User: r.User, At: r.At, Name: r.Name, Reason: r.Reason, Network: r.Network})
		}
	}
	return bans
}

// copyBans adds the events that give a new occurrence its bans. Older nodes ignore those, so they get the newest bans as separate events.
func (d *draft) copyBans(bans []SeriesBan, olderNodes bool) {
	var events []EventSeries
	var size, texts int
	for _, b := range bans {
		bare := SeriesBan{User: b.User, At: b.At}
		if texts += b.size() - bare.size(); texts > banTextsBytesMax {
			b = bare
		}
		if size += b.size(); events == nil || size > bansEventBytesMax {
			events, size = append(events, EventSeries{}), b.size()
		}
		last := &events[len(events)-1]
		last.Bans = append(last.Bans, b)
	}
	for _, b := range bans {
		if olderNodes && len(d.events)+len(events) < creationEventsMax {
			d.emitAsNode(EventRemoved{User: b.User, Ban: true})
		}
	}
	for _, e := range events {
		d.emitAsNode(e)
	}
}

func (s *State) addBans(bans []SeriesBan) {
	for _, b := range bans {
		if b.User != s.Host {
			s.removed.put(b.User, Removal{At: b.At, Ban: true, Name: b.Name, Reason: b.Reason, Network: b.Network, Skeletons: skeletonsOf(b.Name)})
		}
	}
}
