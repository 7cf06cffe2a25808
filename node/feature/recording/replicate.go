package recording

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

// replicate asks other nodes to copy the recordings that lack a complete second copy.
func (s *Store) replicate(ctx context.Context, now time.Time) {
	for _, id := range s.stored() {
		if t, _ := s.recorder(id); t != nil || ctx.Err() != nil {
			continue
		}
		room, err := s.room(ctx, id)
		if err != nil || room.Delete != "" || room.Unknown {
			continue
		}
		if err := s.replicateRoom(ctx, now, id, room); err != nil && ctx.Err() == nil {
			s.cfg.Logger.Warn("cannot check the copies of a recording", "room", id, "error", err)
		}
	}
}

func (s *Store) replicateRoom(ctx context.Context, now time.Time, id rotunda.RoomID, room Room) error {
	own, err := s.listSegments(id)
	if err != nil {
		return err
	}
	if err := s.register(ctx, id, room, own); err != nil {
		return err
	}
	st, peers := s.update(id, nil), s.cfg.Peers(id, room)
	needless := len(speech(own)) == 0 || s.inBucket(id, room)
	safe := needless || st.digest == digest(speech(own)) && overlap(st.replicas, peers)
	if !safe || now.Sub(st.surveyed) >= surveyEvery {
		v, err := s.survey(ctx, id, room, slowLimits)
		if err != nil {
			return err
		}
		st = s.noteReplicas(now, id, v)
		safe = needless || overlap(st.replicas, peers)
		for node := range v.peers {
			if !needless && room.Ended && slices.Contains(peers, node) && !slices.Contains(st.replicas, node) {
				s.requestCopy(ctx, id, node)
			}
		}
	}
	if !safe {
		if node := s.cfg.Replacement(id, room.withoutBucket()); node != "" {
			s.requestCopy(ctx, id, node)
		}
	}
	// A node that has never had a peer cannot make a second copy, so it does not report one as missing.
	lacking := !safe && room.Ended && len(peers)+len(room.withoutBucket().Others) > 0
	s.update(id, func(st *status) { st.underReplicated = lacking })
	return nil
}

func overlap(a, b []rotunda.NodeID) bool {
	return slices.ContainsFunc(a, func(n rotunda.NodeID) bool { return slices.Contains(b, n) })
}

// register records this node as a holder in the log if it has audio but is not listed, which happens after the log is
// restored from a backup.
func (s *Store) register(ctx context.Context, id rotunda.RoomID, room Room, own []segmentInfo) error {
	if !room.Unlisted || len(speech(own)) == 0 {
		return nil
	}
	return s.cfg.Copied(ctx, id)
}

// noteReplicas records which peers have all of this node's audio.
func (s *Store) noteReplicas(now time.Time, id rotunda.RoomID, v *view) status {
	own := speech(v.own.Segments)
	sum := digest(own)
	var replicas []rotunda.NodeID
	for node, l := range v.peers {
		if l.held().Covers[s.cfg.Node] == sum || l.State == nil && hasNames(l.Segments, own) {
			replicas = append(replicas, node)
		}
	}
	return s.update(id, func(st *status) { st.surveyed, st.digest, st.replicas = now, sum, replicas })
}

// hasNames reports whether have contains all wanted segments, ignoring sizes. This is the only way to confirm a copy on
// a node that runs an earlier Rotunda version.
func hasNames(have, wanted []segmentInfo) bool {
	found := map[segmentInfo]bool{}
	for _, p := range have {
		found[segmentInfo{Track: p.Track, Label: p.Label, Begun: p.Begun}] = true
	}
	return !slices.ContainsFunc(wanted, func(p segmentInfo) bool { return !found[segmentInfo{Track: p.Track, Label: p.Label, Begun: p.Begun}] })
}

func (s *Store) requestCopy(ctx context.Context, id rotunda.RoomID, node rotunda.NodeID) {
	if _, err := s.call(ctx, node, request{Room: id, Copy: true}); err != nil && ctx.Err() == nil {
		s.cfg.Logger.Info("cannot request a copy of a recording", "room", id, "peer", node, "error", err)
	}
}

func (s *Store) queueCopy(id rotunda.RoomID) {
	s.update(id, func(st *status) {
		if st.queued {
			return
		}
		select {
		case s.copying <- id:
			st.queued = true
		default:
		}
	})
}

func (s *Store) serveCopies(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case id := <-s.copying:
			s.copy(ctx, id)
		}
	}
}

// copy fetches the audio that other holders have and this node lacks, and records this node as a holder.
func (s *Store) copy(ctx context.Context, id rotunda.RoomID) {
	if err := s.copyRoom(ctx, id); err != nil && ctx.Err() == nil {
		s.cfg.Logger.Warn("cannot copy a recording", "room", id, "error", err)
	}
	s.update(id, func(st *status) { st.queued, st.version, st.synced = false, "", "" })
}

func (s *Store) copyRoom(ctx context.Context, id rotunda.RoomID) error {
	room, err := s.room(ctx, id)
	if err != nil || room.Delete != "" || room.Unknown {
		return err
	}
	v, err := s.survey(ctx, id, room.withoutBucket(), slowLimits)
	if err != nil {
		return err
	}
	for _, node := range sortedKeys(v.peers) {
		l := v.peers[node]
		theirs := speech(v.valid(l))
		if sum := digest(speech(l.Segments)); v.own.held().Covers[node] != sum {
			if err := s.copyFrom(ctx, id, v, node, theirs); err != nil {
				return fmt.Errorf("from %s: %w", node, err)
			}
			err := s.editState(id, func(st *state) {
				covers := map[rotunda.NodeID]string{}
				maps.Copy(covers, l.held().Covers)
				maps.Copy(covers, st.Covers)
				covers[node] = sum
				delete(covers, s.cfg.Node)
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
	return s.cfg.Copied(ctx, id)
}

// copyFrom copies those of a peer's segments that have a packet which this node lacks.
func (s *Store) copyFrom(ctx context.Context, id rotunda.RoomID, v *view, node rotunda.NodeID, theirs []segmentInfo) error {
	type packetID struct {
		epoch  rotunda.Epoch
		seq    rotunda.Seq
		origin int64
	}
	speakers := map[rotunda.SSRC][]segmentInfo{}
	for _, p := range theirs {
		speakers[p.SSRC] = append(speakers[p.SSRC], p)
	}
	for ssrc, segments := range speakers {
		own, err := s.scanSpeaker(id, ssrc)
		if err != nil {
			return err
		}
		have := map[packetID]bool{}
		for _, g := range own {
			// If a local segment is unreadable, its packets count as missing and are copied from the peer.
			key, sealed, _ := s.load(ctx, id, g.segmentInfo)
			_, packets, _ := segment.Read(key, sealed)
			for _, p := range packets {
				have[packetID{g.Epoch, p.Seq, p.Origin}] = true
			}
		}
		for _, from := range s.peerSources(ctx, id, v, node, segments, slowLimits) {
			packets, err := from.Read()
			if err != nil && !damaged(err) {
				return err
			}
			if slices.ContainsFunc(packets, func(p segment.Packet) bool { return !have[packetID{from.Epoch, p.Seq, p.Origin}] }) {
				if err := s.storeCopy(id, v.known, infoOf(from), packets); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// storeCopy encrypts a peer's segment with this node's key and stores it. known holds the withdrawals that the segment
// was checked against; storeCopy fails if one of its speakers has withdrawn since then.
func (s *Store) storeCopy(id rotunda.RoomID, known state, p segmentInfo, packets []segment.Packet) error {
	if s.shortage(1) > 0 {
		return errDiskLow
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	held, err := s.readState(id)
	if err != nil {
		return err
	}
	if held.generation(p) != known.generation(p) {
		return errors.New("a speaker withdrew consent during the copy")
	}
	// Block the recorder's writes, because it creates keys and segments in the same directories.
	if t, _ := s.recorder(id); t != nil {
		t.writing.Lock()
		defer t.writing.Unlock()
	}
	dir := s.speakerDir(id, p.SSRC)
	key, err := s.makeKey(dir)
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
	return s.seal(id, p, key, pointers)
}
