// Package statistics keeps the audience statistics of each episode of a host or a show. An episode is a room that has started.
//
// A room leaves every list a week after its end, unless it has a replay. The statistics are therefore copied into a table that is sorted by
// owner. The table holds only counts, and no rooms that are restricted to regions.
package statistics

import (
	"rotunda/control/api"
	"rotunda/node/feature"
)

// Feature keeps the statistics of episodes, and serves them to their owners.
func Feature() feature.Definition {
	return feature.Definition{Name: "statistics", Open: open, Routes: new(store).routes}
}

func open(h *feature.Host) (feature.Feature, error) {
	st := &store{host: h, table: h.Log.Table(Stream)}
	followers := newFollowerCounter(st)
	return feature.Feature{API: api.Extension{Routes: st.routes}, Prune: st.save, Run: followers.run, Provides: followers}, nil
}
