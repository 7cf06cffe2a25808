package store

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/feature/recording/segment"
)

// uploadPauseMax is the longest time without uploaded packets within one passage.
const uploadPauseMax = 5 * time.Second

func uploadOf(ssrc rotunda.SSRC, p segment.Packet) room.Upload {
	return room.Upload{SSRC: ssrc, From: p.Origin / 1000, Until: p.Origin/1000 + rotunda.FrameDuration.Milliseconds()}
}

// withoutDropped returns sources that omit the packets of the dropped passages. Live packets are never omitted.
func (r Room) withoutDropped(sources []segment.Source) []segment.Source {
	sources = slices.Clone(sources)
	for i, s := range sources {
		if s.Epoch != segment.Backfill {
			continue
		}
		dropped := func(p segment.Packet) bool { return slices.ContainsFunc(r.Dropped, uploadOf(s.SSRC, p).Overlaps) }
		sources[i].Read = func() ([]segment.Packet, error) {
			packets, err := s.Read()
			return slices.DeleteFunc(slices.Clone(packets), dropped), err
		}
	}
	return sources
}

// findUploads returns a function that lists the uploaded passages in order of time. It changes the sources so that each uploaded
// segment is fetched only once.
func findUploads(r Room, sources []segment.Source) func() []room.Upload {
	var uploaded []segment.Source
	for i, s := range sources {
		if s.Epoch == segment.Backfill && r.Speakers[s.SSRC] {
			sources[i].Read = sync.OnceValues(s.Read)
			uploaded = append(uploaded, sources[i])
		}
	}
	return func() []room.Upload {
		var all []room.Upload
		for _, s := range uploaded {
			packets, _ := s.Read() // a failure marks the file as incomplete
			for _, p := range packets {
				all = append(all, uploadOf(s.SSRC, p))
			}
		}
		return mergeUploads(all)
	}
}

// mergeUploads sorts uploaded packets, and joins each speaker's into passages.
func mergeUploads(all []room.Upload) (merged []room.Upload) {
	slices.SortFunc(all, func(a, b room.Upload) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.SSRC, b.SSRC)) })
	latest := map[rotunda.SSRC]int{}
	for _, u := range all {
		if i, ok := latest[u.SSRC]; ok && u.From-merged[i].Until <= uploadPauseMax.Milliseconds() {
			merged[i].Until = u.Until
		} else {
			latest[u.SSRC], merged = len(merged), append(merged, u)
		}
	}
	return merged
}
