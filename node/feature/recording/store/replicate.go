package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/node/feature/recording/segment"
)

const (
	// replicateEvery is how often a node checks that its recordings have a second copy.
	replicateEvery = time.Minute
	// surveyEvery is how long a confirmed copy on a live node is trusted without another check.
	surveyEvery = time.Hour
	// blockSize is roughly how many bytes of a rewritten segment are encrypted together.
	blockSize = 16 << 10
)

var errNoSource = errors.New("no holder is reachable")

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// replicator makes sure that each recording has a second copy, and copies recordings to this node on request.
type replicator struct {
	cfg       *Config
	disk      *disk
	catalog   *catalog
	recorders *recorderSet
	surveyor  *surveyor
	comparer  *comparer
	uploader  *uploader

	rooms   perRoom[replication]
	copying chan rotunda.RoomID // rooms to copy; requests are dropped when it is full, and peers repeat them
}

// replication is the state of a room's copies.
type replication struct {
	queued          bool             // the room is in replicator.copying
	surveyed        time.Time        // when the other holders were last queried
	digest          string           // contentDigest at that time
	replicas        []rotunda.NodeID // the nodes that had all of those segments
	underReplicated bool             // see Stats.UnderReplicated
}

// replicate asks other nodes to copy the recordings that lack a complete second copy.
func (r *replicator) replicate(ctx context.Context, now time.Time) {
	for _, id := range r.disk.stored() {
		if t, _ := r.recorders.get(id); t != nil || ctx.Err() != nil {
			continue
		}
		room, err := r.catalog.room(ctx, id)
		if err != nil || room.Delete != "" || room.Unknown {
			continue
		}
		if err := r.replicateRoom(ctx, now, id, room); err != nil && ctx.Err() == nil {
			r.cfg.Logger.Warn("cannot check the copies of a recording", "room", id, "error", err)
		}
	}
}

func (r *replicator) replicateRoom(ctx context.Context, now time.Time, id rotunda.RoomID, room Room) error {
	own, err := r.recorders.listSegments(id)
	if err != nil {
		return err
	}
	if err := r.register(ctx, id, room, own); err != nil {
		return err
	}
	st, peers := r.rooms.get(id), r.cfg.Peers(id, room)
	needless := len(speech(own)) == 0 || r.uploader.inBucket(id, room)
	safe := needless || st.digest == r.contentDigest(id, own) && overlap(st.replicas, peers)
	if !safe || now.Sub(st.surveyed) >= surveyEvery {
		v, err := r.surveyor.survey(ctx, id, room, slowLimits)
		if err != nil {
			return err
		}
		if !room.Unlisted || len(speech(own)) > 0 { // commits are sent only to holders, so no other node may keep a copy
			if err := r.surveyor.copyAttachment(ctx, id, v); err != nil {
				return err
			}
		}
		st = r.noteReplicas(now, id, v)
		safe = needless || overlap(st.replicas, peers)
		for node := range v.peers {
			if !needless && room.Ended && slices.Contains(peers, node) && !slices.Contains(st.replicas, node) {
				r.requestCopy(ctx, id, node)
			}
		}
	}
	if !safe {
		if node := r.cfg.Replacement(id, room.withoutBucket()); node != "" {
			r.requestCopy(ctx, id, node)
		}
	}
	// A node that has never had a peer cannot make a second copy, so it does not report one as missing.
	lacking := !safe && room.Ended && len(peers)+len(room.withoutBucket().Others) > 0
	r.rooms.update(id, func(st *replication) { st.underReplicated = lacking })
	return nil
}

func overlap(a, b []rotunda.NodeID) bool {
	return slices.ContainsFunc(a, func(n rotunda.NodeID) bool { return slices.Contains(b, n) })
}

// register records this node as a holder in the log if it has audio but is not listed, which happens after the log is
// restored from a backup.
func (r *replicator) register(ctx context.Context, id rotunda.RoomID, room Room, own []segmentInfo) error {
	if !room.Unlisted || len(speech(own)) == 0 {
		return nil
	}
	return r.cfg.Copied(ctx, id)
}

// noteReplicas records which peers have all of this node's audio, and its attachment.
func (r *replicator) noteReplicas(now time.Time, id rotunda.RoomID, v *view) replication {
	sum := Digest(speech(v.own.Segments))
	var replicas []rotunda.NodeID
	for node, l := range v.peers {
		if l.State.Covers[r.cfg.Node] == sum && l.Attachment >= v.own.Attachment {
			replicas = append(replicas, node)
		}
	}
	return r.rooms.update(id, func(st *replication) {
		st.surveyed, st.digest, st.replicas = now, Digest(sum, v.own.Attachment), replicas
	})
}

// contentDigest identifies the audio and the attachment that this node holds.
func (r *replicator) contentDigest(id rotunda.RoomID, own []segmentInfo) string {
	held, _ := r.disk.readState(id) // after an error, the digest differs and the survey reports it
	return Digest(Digest(speech(own)), r.disk.heldAttachment(id, held))
}

// hasNames reports whether have contains all wanted segments, ignoring sizes.
func hasNames(have, wanted []segmentInfo) bool {
	found := map[segmentInfo]bool{}
	for _, p := range have {
		found[segmentInfo{Track: p.Track, Label: p.Label, Begun: p.Begun}] = true
	}
	return !slices.ContainsFunc(wanted, func(p segmentInfo) bool { return !found[segmentInfo{Track: p.Track, Label: p.Label, Begun: p.Begun}] })
}

func (r *replicator) requestCopy(ctx context.Context, id rotunda.RoomID, node rotunda.NodeID) {
	if _, err := r.surveyor.call(ctx, node, request{Room: id, Copy: true}); err != nil && ctx.Err() == nil {
		r.cfg.Logger.Info("cannot request a copy of a recording", "room", id, "peer", node, "error", err)
	}
}

func (r *replicator) queueCopy(id rotunda.RoomID) {
	r.rooms.update(id, func(st *replication) {
		if st.queued {
			return
		}
		select {
		case r.copying <- id:
			st.queued = true
		default:
		}
	})
}

func (r *replicator) serveCopies(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case id := <-r.copying:
			r.copy(ctx, id)
		}
	}
}

// copy fetches the audio that other holders have and this node lacks, and records this node as a holder.
func (r *replicator) copy(ctx context.Context, id rotunda.RoomID) {
	if err := r.copyRoom(ctx, id); err != nil && ctx.Err() == nil {
		r.cfg.Logger.Warn("cannot copy a recording", "room", id, "error", err)
	}
	r.comparer.recheck(id)
	r.uploader.recheck(id)
	r.rooms.update(id, func(st *replication) { st.queued = false })
}

func (r *replicator) copyRoom(ctx context.Context, id rotunda.RoomID) error {
	room, err := r.catalog.room(ctx, id)
	if err != nil || room.Delete != "" || room.Unknown {
		return err
	}
	v, err := r.surveyor.survey(ctx, id, room.withoutBucket(), slowLimits)
	if err != nil {
		return err
	}
	for _, node := range sortedKeys(v.peers) {
		l := v.peers[node]
		theirs := speech(v.valid(l))
		if sum := Digest(speech(l.Segments)); v.own.State.Covers[node] != sum {
			if err := r.copyFrom(ctx, id, v, node, theirs); err != nil {
				return fmt.Errorf("from %s: %w", node, err)
			}
			err := r.disk.editState(id, func(st *state) {
				covers := map[rotunda.NodeID]string{}
				maps.Copy(covers, l.State.Covers)
				maps.Copy(covers, st.Covers)
				covers[node] = sum
				delete(covers, r.cfg.Node)
				st.Covers = covers
			})
			if err != nil {
				return err
			}
		}
	}
	if len(v.peers) == 0 {
		return errNoSource
	}
	if err := r.surveyor.copyAttachment(ctx, id, v); err != nil {
		return err
	}
	return r.cfg.Copied(ctx, id)
}

// packetID identifies a packet of one speaker on all holders.
type packetID struct {
	epoch  rotunda.Epoch
	seq    rotunda.Seq
	origin int64
}

// copyFrom copies those of a peer's segments that have a packet which this node lacks.
func (r *replicator) copyFrom(ctx context.Context, id rotunda.RoomID, v *view, node rotunda.NodeID, theirs []segmentInfo) error {
	speakers := map[rotunda.SSRC][]segmentInfo{}
	for _, p := range theirs {
		speakers[p.SSRC] = append(speakers[p.SSRC], p)
	}
	for ssrc, segments := range speakers {
		own, err := r.disk.scanSpeaker(id, ssrc)
		if err != nil {
			return err
		}
		have := map[packetID]bool{}
		for _, g := range own {
			// If a local segment is unreadable, its packets count as missing and are copied from the peer.
			key, sealed, _ := r.surveyor.load(ctx, id, g.segmentInfo)
			_, packets, _ := segment.Read(key, sealed)
			for _, p := range packets {
				have[packetID{g.Epoch, p.Seq, p.Origin}] = true
			}
		}
		for _, from := range r.surveyor.peerSources(ctx, id, v, node, segments, slowLimits) {
			packets, err := from.Read()
			if err != nil && !damaged(err) {
				return err
			}
			if slices.ContainsFunc(packets, func(p segment.Packet) bool { return !have[packetID{from.Epoch, p.Seq, p.Origin}] }) {
				if err := r.storeCopy(id, v.known, infoOf(from), packets); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// storeCopy encrypts a peer's segment with this node's key and stores it. known holds the withdrawals that the segment
// was checked against; storeCopy fails if one of its speakers has withdrawn since then.
func (r *replicator) storeCopy(id rotunda.RoomID, known state, p segmentInfo, packets []segment.Packet) error {
	if r.disk.shortage(1) > 0 {
		return errDiskLow
	}
	r.disk.changing.Lock()
	defer r.disk.changing.Unlock()
	held, err := r.disk.readState(id)
	if err != nil {
		return err
	}
	if held.generation(p) != known.generation(p) {
		return errors.New("a speaker withdrew consent during the copy")
	}
	// Block the recorder's writes, because it creates keys and segments in the same directories.
	if t, _ := r.recorders.get(id); t != nil {
		t.writing.Lock()
		defer t.writing.Unlock()
	}
	dir := r.disk.speakerDir(id, p.SSRC)
	key, err := r.disk.makeKey(dir)
	if err != nil {
		return err
	}
	for len(names(dir, p.name())) > 0 { // a local segment already has this name
		p.Begun--
	}
	pointers := make([]*segment.Packet, len(packets))
	for i := range packets {
		pointers[i] = &packets[i]
	}
	return r.disk.seal(id, p, key, pointers)
}
