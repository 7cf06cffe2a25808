package store

import (
	"context"
	"fmt"
	"slices"

	"rotunda"
	"rotunda/internal/peercall"
)

const (
	// pageBytes limits the encoded segments in one page of a listing. The rest of a response is left for the state.
	pageBytes = peercall.ResponseMax * 3 / 4
	// entryBytesMax is the longest encoding of a segmentInfo, without the text of its label.
	entryBytesMax = 120
)

// page returns as much of l as fits in a response, starting after the given segment, or at the beginning if that is zero.
// It reports false if the segment has been deleted.
func (l listing) page(after segmentInfo) (listing, bool) {
	if after != (segmentInfo{}) {
		i := slices.IndexFunc(l.Segments, func(p segmentInfo) bool {
			p.Size = after.Size // an open segment grows
			return p == after
		})
		if i < 0 {
			return listing{}, false
		}
		l.Segments = l.Segments[i+1:]
	}
	size := 0
	for i, p := range l.Segments {
		if size += entryBytesMax + len(p.Label); size > pageBytes {
			l.Segments, l.More = l.Segments[:i], true
			break
		}
	}
	return l, true
}

// listPeer fetches all pages of a peer's listing. It keeps the state of the first page, which precedes all of the segments.
func (sv *surveyor) listPeer(ctx context.Context, node rotunda.NodeID, id rotunda.RoomID, scrub bool) (all listing, err error) {
	all, err = sv.call[listing](ctx, node, request{Room: id, After: &segmentInfo{}, Scrub: scrub})
	for page := all; err == nil && page.More; {
		if len(page.Segments) == 0 {
			return listing{}, fmt.Errorf("%w: an empty page is not the last", errResponse)
		}
		page, err = sv.call[listing](ctx, node, request{Room: id, After: &page.Segments[len(page.Segments)-1]})
		all.Segments, all.More = append(all.Segments, page.Segments...), page.More
	}
	return all, err
}
