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
	// recentFor is how long after its end a recording is scrubbed and surveyed in every round, as are those that were requested.
	recentFor = 15 * time.Minute
	// Other recordings are scrubbed every scrubEvery, but at most scrubBudget bytes of them in a round.
	scrubEvery, scrubBudget = 24 * time.Hour, 256 << 20
	// blockSize is roughly how many bytes of a rewritten segment are encrypted together.
	blockSize = 16 << 10
)

var (
	errNoSource     = errors.New("no holder is reachable")
	errCopyOutdated = errors.New("a local segment was found damaged during the copy")
)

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
	auditor   *auditor

	rooms    perRoom[replication]
	copying  chan rotunda.RoomID // rooms to copy; requests are dropped when it is full, and peers repeat them
	finished chan rotunda.RoomID // rooms that this node has just recorded; if it is full, the periodic check copies them
}

// replication is the state of a room's copies.
type replication struct {
	recorded        time.Time        // when this node stopped recording the room
	behind          bool             // this node lacked audio of a peer at the last survey
	queued          bool             // the room is in replicator.copying
	surveyed        time.Time        // when the other holders were last queried
	digest          string           // contentDigest at that time
	replicas        []rotunda.NodeID // the nodes that had all of those segments
	underReplicated bool             // see Stats.UnderReplicated
}

// replicate scrubs recordings, and asks other nodes to copy those that lack a complete second copy.
func (r *replicator) replicate(ctx context.Context, now time.Time) {
	budget, rooms := int64(scrubBudget), r.disk.stored()
	scrubbed := r.disk.scrubbed.all()
	slices.SortStableFunc(rooms, func(a, b rotunda.RoomID) int { return scrubbed[a].at.Compare(scrubbed[b].at) })
	for _, id := range rooms {
		if t, _ := r.recorders.get(id); t != nil || ctx.Err() != nil {
			continue
		}
		room, err := r.catalog.room(ctx, id)
		if err != nil || room.Delete != "" || room.Unknown {
			continue
		}
		var requested bool
		r.disk.requested.update(id, func(set *bool) { requested, *set = *set, false })
		recent := now.Sub(r.rooms.get(id).recorded) < recentFor || now.Sub(room.EndedAt).Abs() < recentFor
		if recent || requested {
			r.disk.scrub(now, id)
		} else if budget > 0 && now.Sub(scrubbed[id].at) >= scrubEvery {
			budget -= r.disk.scrub(now, id)
		}
		if err := r.replicateRoom(ctx, now, id, room, recent, requested); err != nil && ctx.Err() == nil {
			r.cfg.Logger.Warn("cannot check the copies of a recording", "room", id, "error", err)
		}
	}
}

func (r *replicator) replicateRoom(ctx context.Context, now time.Time, id rotunda.RoomID, room Room, recent, requested bool) error {
	own, err := r.recorders.listSegments(id)
	if err != nil {
		return err
	}
	if err := r.register(ctx, id, room, own); err != nil {
		return err
	}
	st, peers, inBucket := r.rooms.get(id), r.cfg.Peers(id, room), r.uploader.inBucket(id, room)
	needless, changed := len(speech(own)) == 0 || inBucket, st.digest != r.contentDigest(id, own)
	if changed || st.behind || !needless && !overlap(st.replicas, peers) || (recent || requested) && !inBucket || now.Sub(st.surveyed) >= surveyEvery {
		v, err := r.surveyor.survey(ctx, id, room, slowLimits.withScrub(requested))
		if err != nil {
			return err
		}
		if !room.Unlisted || len(speech(own)) > 0 { // commits are sent only to holders, so no other node may keep a copy
			if err := r.surveyor.copyAttachment(ctx, id, v); err != nil {
				return err
			}
		}
		st = r.noteReplicas(now, id, v)
		r.auditor.judge(ctx, id, room, v)
		behind := room.Ended && !inBucket && r.completeCopies(ctx, id, room, v, peers)
		r.rooms.update(id, func(st *replication) { st.behind = behind })
	}
	safe := needless || overlap(st.replicas, peers)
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

// completeCopies makes each holder among the peers, and this node, fetch the audio that it lacks. It reports whether this node lacks any.
func (r *replicator) completeCopies(ctx context.Context, id rotunda.RoomID, room Room, v *view, peers []rotunda.NodeID) (behind bool) {
	lacks := func(node rotunda.NodeID) bool {
		return slices.ContainsFunc(append(sortedKeys(v.peers), r.cfg.Node), func(source rotunda.NodeID) bool {
			l, isPeer := v.peers[source]
			if !isPeer {
				l = v.own
			}
			return source != node && len(speech(l.Segments)) > 0 && !slices.Contains(v.of[source], node)
		})
	}
	for _, node := range sortedKeys(v.peers) {
		if slices.Contains(peers, node) && lacks(node) {
			r.requestCopy(ctx, id, node)
		}
	}
	if behind = !room.Unlisted && lacks(r.cfg.Node); behind {
		r.queueCopy(id)
	}
	return behind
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
	return r.rooms.update(id, func(st *replication) {
		st.surveyed, st.digest, st.replicas = now, v.own.contentDigest(), v.of[r.cfg.Node]
	})
}

// contentDigest identifies the audio, the attachment, the confirmations and the losses of a holder.
func (l listing) contentDigest() string {
	return Digest(l.digest(), l.Attachment, l.State.Covers, l.State.Losses)
}

// contentDigest is listing.contentDigest for this node.
func (r *replicator) contentDigest(id rotunda.RoomID, own []segmentInfo) string {
	held, _ := r.disk.readState(id) // after an error, the digest differs and the survey reports it
	return listing{Segments: own, State: held, Attachment: r.disk.heldAttachment(id, held)}.contentDigest()
}

// recorded notes that this node has finished recording a room. It does not block.
func (r *replicator) recorded(now time.Time, id rotunda.RoomID) {
	r.rooms.update(id, func(st *replication) { st.recorded = now })
	select {
	case r.finished <- id:
	default:
	}
}

func (r *replicator) requestCopy(ctx context.Context, id rotunda.RoomID, node rotunda.NodeID) {
	_, err := r.surveyor.call[[]byte](ctx, node, request{Room: id, Copy: true})
	if err != nil && ctx.Err() == nil {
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
		case id := <-r.finished:
			if room, err := r.catalog.room(ctx, id); err == nil && room.Ended && !room.Unlisted && len(room.Others) > 0 && !r.cfg.usesBucket(room) {
				r.queueCopy(id)
			}
		}
	}
}

// copy fetches the audio that other holders have and this node lacks, and records this node as a holder.
func (r *replicator) copy(ctx context.Context, id rotunda.RoomID) {
	err := r.copyRoom(ctx, id)
	if errors.Is(err, errCopyOutdated) {
		err = r.copyRoom(ctx, id)
	}
	if err != nil && ctx.Err() == nil {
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
	damages := r.disk.damages.Load()
	if err != nil {
		return err
	}
	if len(v.peers) == 0 {
		return errNoSource
	}
	for _, node := range sortedKeys(v.peers) {
		if slices.Contains(v.of[node], r.cfg.Node) {
			continue
		}
		if err := r.copyFrom(ctx, id, v, node, speech(v.valid(v.peers[node]))); err != nil {
			return fmt.Errorf("from %s: %w", node, err)
		}
		if err := r.confirm(ctx, id, room.withoutBucket(), v, node, damages); err != nil {
			return err
		}
	}
	if err := r.surveyor.copyAttachment(ctx, id, v); err != nil {
		return err
	}
	if err := r.cfg.Copied(ctx, id); err != nil || !room.Ended || r.cfg.usesBucket(room) {
		return err
	}
	own, err := r.recorders.listSegments(id)
	if err != nil {
		return err
	}
	for _, node := range r.cfg.Peers(id, room) { // new segments on this node void the peers' confirmations
		if _, holds := v.peers[node]; holds && (!slices.Equal(own, v.own.Segments) || !slices.Contains(v.of[r.cfg.Node], node)) {
			r.requestCopy(ctx, id, node)
		}
	}
	return nil
}

// confirm records that this node has a synced copy of a peer's segments in v, and therefore of the nodes that the peer has copied.
// damages is disk.damages before the copy. A segment that was found damaged since then may be one that the copy has relied on.
func (r *replicator) confirm(ctx context.Context, id rotunda.RoomID, room Room, v *view, node rotunda.NodeID, damages int64) error {
	fresh, err := r.surveyor.review(ctx, id, room, v)
	if err != nil {
		return err
	}
	l := v.peers[node]
	var outdated error
	err = r.disk.editState(id, func(st *state) {
		if r.disk.damages.Load() != damages {
			outdated = errCopyOutdated
			return
		}
		covers := map[rotunda.NodeID]string{}
		for other, sum := range l.State.Covers {
			if fresh.peers[node].State.Covers[other] == sum { // otherwise the peer has found its copy damaged
				covers[other] = sum
			}
		}
		maps.Copy(covers, st.Covers)
		covers[node] = l.digest()
		delete(covers, r.cfg.Node)
		st.Covers, st.Losses = covers, st.merge(v.known).Losses
	})
	return cmp.Or(err, outdated)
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
	for _, ssrc := range sortedKeys(speakers) {
		own, err := r.disk.scanSpeaker(id, ssrc)
		if err != nil {
			return err
		}
		own = slices.DeleteFunc(own, func(g segmentFile) bool { return r.disk.isOpen(id, g.segmentInfo) }) // it may not be synced
		have := map[packetID]bool{}
		for _, g := range own {
			// If a local segment is unreadable, its packets count as missing and are copied from the peer.
			key, sealed, _ := r.surveyor.load(ctx, id, g.segmentInfo)
			_, packets, _ := segment.Read(key, sealed)
			for _, p := range packets {
				have[packetID{g.Epoch, p.Seq, p.Origin}] = true
			}
		}
		for _, from := range r.surveyor.peerSources(ctx, id, v, node, speakers[ssrc], slowLimits) {
			packets, err := from.Read()
			if err != nil {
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
	if err := r.disk.writeState(id, held); err != nil { // after a restart, a manifest without a state file counts as damage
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
