package store

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"

	"rotunda"
	"rotunda/internal/dependency"
	"rotunda/node/feature/recording/segment"
)

// surveyor lists and reads a room's segments wherever they are: on this node, on other holders and in the bucket.
type surveyor struct {
	cfg       *Config
	disk      *disk
	catalog   *catalog
	recorders *recorderSet
	eraser    *eraser
}

// view describes what this node, the reachable holders and the bucket store for a room.
type view struct {
	own    listing
	peers  map[rotunda.NodeID]listing
	bucket bucketListing
	known  state // the withdrawals of the log and of all reachable holders, and their losses
	open   bool  // the room has ended, but a holder is still recording
	copies

	failing sync.Map // the holders from which a listed segment could not be fetched
	corrupt sync.Map // the holders that have returned a damaged segment
	damage  []loss   // where those segments break off
}

// survey lists the room's segments on this node and on the holders in room.Others. It also applies the withdrawals that
// only other holders know of.
func (sv *surveyor) survey(ctx context.Context, id rotunda.RoomID, room Room, limits fetchLimits) (*view, error) {
	v := &view{peers: map[rotunda.NodeID]listing{}, known: room.withdrawals()}
	listings, errs := make([]listing, len(room.Others)), make([]error, len(room.Others))
	listCtx, cancel := context.WithTimeout(ctx, limits.listTimeout)
	defer cancel()
	var requests sync.WaitGroup
	for i, node := range room.Others {
		requests.Go(func() {
			if node == bucketHolder {
				v.bucket, errs[i] = sv.listBucket(listCtx, id)
			} else {
				listings[i], errs[i] = sv.listPeer(listCtx, node, id, limits.scrub)
			}
		})
	}
	requests.Wait()
	h := holdings{bucket: v.bucket}
	for _, st := range v.bucket.states {
		v.known = v.known.merge(st)
	}
	for i, node := range room.Others {
		switch {
		case errs[i] != nil:
			if h.unreachable = append(h.unreachable, node); sv.cfg.Removed != nil && node != bucketHolder && sv.cfg.Removed(node) {
				h.removed = append(h.removed, node)
			}
		case node != bucketHolder:
			v.peers[node], v.known = listings[i], v.known.merge(listings[i].State)
		}
	}
	if room.Delete == "" {
		if err := sv.eraser.adopt(id, room, v.known); err != nil {
			return nil, err
		}
	}
	var err error
	if v.own, err = sv.listing(id); err != nil {
		return nil, err
	}
	v.known = v.known.merge(v.own.State)
	h.known, h.reachable = v.known, maps.Clone(v.peers)
	h.reachable[sv.cfg.Node] = v.own
	v.copies = assess(h)
	return v, nil
}

// review updates a view after its segments were read. A holder that has served a damaged segment has noticed the damage, so it may
// list new losses and have retracted its confirmations. review returns the new view, or v if no segment was damaged.
func (sv *surveyor) review(ctx context.Context, id rotunda.RoomID, room Room, v *view) (*view, error) {
	if len(v.damage) == 0 {
		return v, nil
	}
	fresh, err := sv.survey(ctx, id, room, slowLimits)
	if err != nil {
		return nil, err
	}
	listed := v.known.merge(fresh.known).Losses
	v.known.Losses = joinLosses(listed, slices.DeleteFunc(v.damage, func(d loss) bool { // the bucket and earlier versions list none
		return slices.ContainsFunc(listed, func(l loss) bool { return l.SSRC == d.SSRC && l.Kind == lost && l.contains(d.From) })
	}))
	v.missing, v.damage = slices.Compact(slices.Sorted(slices.Values(append(v.missing, fresh.missing...)))), nil
	return fresh, nil
}

// empty reports whether no reachable node has a segment.
func (v *view) empty() bool {
	n := len(v.own.Segments)
	for _, l := range v.peers {
		n += len(l.Segments)
	}
	return n == 0
}

// recording reports whether a reachable holder is still recording.
func (v *view) recording() bool {
	open := v.own.Open
	for _, l := range v.peers {
		open = open || l.Open
	}
	return open
}

// unread reports whether a listed segment could not be read. A holder's failure, as when it stops after a drain, is
// ignored if every read from another holder with a confirmed copy has succeeded.
func (v *view) unread() bool {
	readable := func(node rotunda.NodeID) bool {
		_, failed := v.failing.Load(node)
		_, corrupt := v.corrupt.Load(node)
		return !failed && !corrupt
	}
	for node := range v.failing.Range {
		if !slices.ContainsFunc(v.of[node.(rotunda.NodeID)], readable) {
			return true
		}
	}
	return false
}

// incomplete reports whether audio may be missing because a holder was unreachable, is still recording or could not be read.
func (v *view) incomplete() bool { return len(v.missing) > 0 || v.open || v.unread() }

// keep removes all segments from the view except the wanted ones.
func (v *view) keep(wanted func(segmentInfo) bool) {
	unwanted := func(p segmentInfo) bool { return !wanted(p) }
	v.own.Segments = slices.DeleteFunc(slices.Clone(v.own.Segments), unwanted)
	for node, l := range v.peers {
		l.Segments = slices.DeleteFunc(l.Segments, unwanted)
		v.peers[node] = l
	}
	v.bucket.objects = slices.DeleteFunc(v.bucket.objects, func(o object) bool { return unwanted(o.segmentInfo) })
}

// valid returns the segments in l that no known withdrawal excludes.
func (v *view) valid(l listing) []segmentInfo {
	return slices.DeleteFunc(slices.Clone(l.Segments), func(p segmentInfo) bool { return v.known.excludes(p, l.State) })
}

// source returns a segment of a holder that is fetched when it is read. A damaged segment yields its readable packets.
func (v *view) source(holder rotunda.NodeID, p segmentInfo, load func() (key [segment.KeySize]byte, sealed []byte, err error)) segment.Source {
	return segment.Source{Track: p.Track, Label: p.Label, Begun: p.Begun, Read: func() ([]segment.Packet, error) {
		key, sealed, err := load()
		if err != nil {
			if p.SSRC != premixSSRC { // an unreadable premix loses no audio, because its span can be mixed again
				v.failing.Store(holder, true)
			}
			return nil, err
		}
		packets, intact := segment.Salvage(key, sealed)
		if (!intact || int64(len(sealed)) < p.Size) && p.SSRC != premixSSRC {
			v.corrupt.Store(holder, true)
			v.damage = append(v.damage, p.interruptedAfter(packets))
		}
		return packets, nil
	}}
}

// ownSources returns this node's valid segments.
func (sv *surveyor) ownSources(ctx context.Context, id rotunda.RoomID, v *view) (all []segment.Source) {
	for _, p := range v.valid(v.own) {
		all = append(all, v.source(sv.cfg.Node, p, func() ([segment.KeySize]byte, []byte, error) { return sv.load(ctx, id, p) }))
	}
	return all
}

// peerSources returns the given segments of a peer.
func (sv *surveyor) peerSources(ctx context.Context, id rotunda.RoomID, v *view, node rotunda.NodeID, segments []segmentInfo, limits fetchLimits) (all []segment.Source) {
	// Each language's segments and premixes get separate fetchers. Playback reads only some of these kinds, so a shared
	// batch would download data that is never used.
	type kind struct {
		language string
		premix   bool
	}
	kindOf := func(p segmentInfo) kind { return kind{p.Label.Language(), p.SSRC == premixSSRC} }
	fetchers := map[kind]*fetcher{}
	for _, p := range segments {
		from := fetchers[kindOf(p)]
		if from == nil {
			same := slices.DeleteFunc(slices.Clone(segments), func(q segmentInfo) bool { return kindOf(q) != kindOf(p) })
			from = sv.newFetcher(ctx, id, node, same, limits)
			fetchers[kindOf(p)] = from
		}
		all = append(all, v.source(node, p, func() ([segment.KeySize]byte, []byte, error) { return from.read(p) }))
	}
	return all
}

// allSources returns the valid segments of all reachable holders. It reads a segment from the bucket only if the node
// that uploaded it does not list it.
func (sv *surveyor) allSources(ctx context.Context, id rotunda.RoomID, v *view, limits fetchLimits) []segment.Source {
	all, listed := sv.ownSources(ctx, id, v), map[heldSegment]bool{}
	for _, p := range v.own.Segments {
		listed[heldSegment{sv.cfg.Node, p}] = true
	}
	for node, l := range v.peers {
		for _, p := range l.Segments {
			listed[heldSegment{node, p}] = true
		}
	}
	for _, node := range sortedKeys(v.peers) {
		all = append(all, sv.peerSources(ctx, id, v, node, v.valid(v.peers[node]), limits)...)
	}
	for _, o := range v.bucket.objects {
		if !listed[heldSegment{o.node, o.segmentInfo}] && !o.excludedBy(v.known) {
			all = append(all, v.source(bucketHolder, o.segmentInfo, func() ([segment.KeySize]byte, []byte, error) { return sv.download(ctx, o) }))
		}
	}
	return all
}

// sources returns the room's segments on this node and at others, without withdrawn ones. If a holder is missing,
// complete is false.
func (sv *surveyor) sources(ctx context.Context, id rotunda.RoomID, others []rotunda.NodeID, limits fetchLimits) (all []segment.Source, complete bool, err error) {
	room, err := sv.catalog.room(ctx, id)
	if err != nil {
		return nil, false, err
	}
	room.Others = others
	v, err := sv.survey(ctx, id, room, limits)
	if err != nil {
		return nil, false, err
	}
	return sv.allSources(ctx, id, v, limits), len(v.missing) == 0, nil
}

// load is like disk.sealed, but downloads a segment that was evicted.
func (sv *surveyor) load(ctx context.Context, id rotunda.RoomID, p segmentInfo) (key [segment.KeySize]byte, sealed []byte, err error) {
	key, sealed, err = sv.disk.sealed(id, p)
	if !errors.Is(err, fs.ErrNotExist) || sv.cfg.Bucket == nil || p.SSRC == premixSSRC {
		return key, sealed, err
	}
	held, err := sv.disk.readState(id)
	if err != nil {
		return key, nil, err
	}
	return sv.download(ctx, object{id, sv.cfg.Node, held.generation(p), p})
}

// bucketListing describes the segments and state files that the bucket stores for a room.
type bucketListing struct {
	objects []object
	states  []state
}

func (sv *surveyor) listBucket(ctx context.Context, id rotunda.RoomID) (l bucketListing, err error) {
	entries, err := sv.cfg.Bucket.List(ctx, string(id)+"/")
	if err != nil {
		return l, err
	}
	// Read the state files first, and then list the segments again. A state file may declare an upload complete whose
	// last segments arrived after the first listing.
	for _, e := range entries {
		if !strings.HasSuffix(e.Key, "/"+stateName) {
			continue
		}
		b, err := sv.cfg.Bucket.Get(ctx, e.Key)
		if err != nil {
			return bucketListing{}, err
		}
		var st state
		if json.Unmarshal(b, &st) == nil {
			l.states = append(l.states, st)
		}
	}
	if len(l.states) > 0 {
		if entries, err = sv.cfg.Bucket.List(ctx, string(id)+"/"); err != nil {
			return bucketListing{}, err
		}
	}
	for _, e := range entries {
		if o, ok := parseObject(e.Key); ok {
			o.Size = e.Size - segment.KeySize
			l.objects = append(l.objects, o)
		}
	}
	return l, nil
}

func (sv *surveyor) download(ctx context.Context, o object) (key [segment.KeySize]byte, sealed []byte, err error) {
	b, err := sv.cfg.Bucket.Get(ctx, o.key())
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			sv.cfg.Dependencies.Record(dependency.Bucket, sv.cfg.Bucket.String(), err)
		}
		return key, nil, err
	}
	return key, b[copy(key[:], b):], nil
}
