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
	own     listing
	peers   map[rotunda.NodeID]listing
	bucket  bucketListing
	known   state            // the withdrawals of the log and of all reachable holders
	missing []rotunda.NodeID // unreachable holders whose audio has no complete reachable copy
	lost    []rotunda.NodeID // like missing, for holders that were removed from the mesh; waiting for them cannot help
	open    bool             // the room has ended, but a holder is still recording

	copies  map[rotunda.NodeID][]rotunda.NodeID // maps each reachable holder to the holders with a confirmed copy of its segments
	failing sync.Map                            // the holders from which a listed segment could not be fetched
	corrupt sync.Map                            // the holders that have returned a damaged segment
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
				listings[i], errs[i] = sv.listPeer(listCtx, node, id)
			}
		})
	}
	requests.Wait()
	states := slices.Clone(v.bucket.states)
	for i, node := range room.Others {
		if errs[i] == nil && node != bucketHolder {
			v.peers[node] = listings[i]
			states = append(states, listings[i].State)
		}
	}
	for _, st := range states {
		v.known = v.known.merge(st)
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
	v.known, states = v.known.merge(v.own.State), append(states, v.own.State)
	for i, node := range room.Others {
		covered := slices.ContainsFunc(states, func(st state) bool { return st.Covers[node] != "" })
		switch {
		case errs[i] == nil || covered || node == bucketHolder:
		case sv.cfg.Removed != nil && sv.cfg.Removed(node):
			v.lost = append(v.lost, node)
		default:
			v.missing = append(v.missing, node)
		}
	}
	// If the bucket is unreachable, it counts as missing only if a holder is missing too, if no holder has a
	// segment, or if segments have overflowed. Otherwise the holders' listings already cover all audio, including the segments that they have evicted
	// to the bucket.
	overflowed := slices.ContainsFunc(states, func(st state) bool { return st.Overflow })
	if i := slices.Index(room.Others, bucketHolder); i >= 0 && errs[i] != nil && (len(v.missing)+len(v.lost) > 0 || v.empty() || overflowed) {
		v.missing = append(v.missing, bucketHolder)
	}
	return v, nil
}

// findCopies fills v.copies. It is slow for long recordings, so survey does not call it.
func (v *view) findCopies(self rotunda.NodeID) {
	all := maps.Clone(v.peers)
	all[self], v.copies = v.own, map[rotunda.NodeID][]rotunda.NodeID{}
	for node, l := range all {
		sum := Digest(speech(l.Segments))
		for other, theirs := range all {
			if theirs.State.Covers[node] == sum {
				v.copies[node] = append(v.copies[node], other)
			}
		}
	}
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
		if !slices.ContainsFunc(v.copies[node.(rotunda.NodeID)], readable) {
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

// source returns a segment of a holder that is fetched when it is read.
func (v *view) source(holder rotunda.NodeID, p segmentInfo, load func() (key [segment.KeySize]byte, sealed []byte, err error)) segment.Source {
	return segment.Source{Track: p.Track, Label: p.Label, Begun: p.Begun, Read: func() ([]segment.Packet, error) {
		key, sealed, err := load()
		if err != nil {
			if p.SSRC != premixSSRC { // an unreadable premix loses no audio, because its span can be mixed again
				v.failing.Store(holder, true)
			}
			return nil, err
		}
		_, packets, err := segment.Read(key, sealed)
		if err != nil {
			v.corrupt.Store(holder, true)
		}
		return packets, err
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
	type heldBy struct {
		node rotunda.NodeID
		segmentInfo
	}
	all, listed := sv.ownSources(ctx, id, v), map[heldBy]bool{}
	for _, p := range v.own.Segments {
		listed[heldBy{sv.cfg.Node, p}] = true
	}
	for node, l := range v.peers {
		for _, p := range l.Segments {
			listed[heldBy{node, p}] = true
		}
	}
	for _, node := range sortedKeys(v.peers) {
		all = append(all, sv.peerSources(ctx, id, v, node, v.valid(v.peers[node]), limits)...)
	}
	for _, o := range v.bucket.objects {
		if !listed[heldBy{o.node, o.segmentInfo}] && !o.excludedBy(v.known) {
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

// damaged reports whether a read failed because of the segment's content, so that a retry cannot help.
func damaged(err error) bool { return errors.Is(err, segment.ErrForeign) }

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
