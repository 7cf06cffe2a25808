package store

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/english"
	"rotunda/node/feature/recording/segment"
)

// BackUp collects a recording from all holders, and passes add the files of one holder that has everything. Their names are
// relative to the room's directory. BackUp adds what it can, and returns an error for what it cannot read. It does not call
// add again after add has failed.
//
// inBucket means that nothing was added because the bucket has the whole recording. lostHolder means that a holder was removed
// before its audio was copied.
func (s *Store) BackUp(ctx context.Context, id rotunda.RoomID, add func(name string, data []byte) error) (inBucket, lostHolder bool, err error) {
	b := roomBackup{sv: s.surveyor, id: id, to: add}
	inBucket, err = b.write(ctx)
	return inBucket, b.lostHolder, err
}

// roomBackup writes one recording to a backup.
type roomBackup struct {
	sv     *surveyor
	id     rotunda.RoomID
	to     func(name string, data []byte) error
	failed error // of the archive

	lostHolder bool // a holder was removed before its audio was copied
}

func (b *roomBackup) add(data []byte, name ...string) {
	if b.failed == nil {
		b.failed = b.to(path.Join(name...), data)
	}
}

// write writes what it can, and returns an error for what it cannot read. It writes nothing if the bucket has the whole recording.
func (b *roomBackup) write(ctx context.Context) (inBucket bool, err error) {
	room, err := b.sv.catalog.room(ctx, b.id)
	if err != nil {
		return false, err
	}
	b.sv.disk.scrub(time.Now(), b.id) // a damaged copy must not stand for those of other holders
	v, err := b.sv.survey(ctx, b.id, room, slowLimits)
	if err != nil {
		return false, err
	}
	b.lostHolder = len(v.lost) > 0
	listings := maps.Clone(v.peers)
	listings[b.sv.cfg.Node] = v.own
	if room.Ended && slices.Contains(v.complete, bucketHolder) {
		return true, nil
	}
	held := state{Withdrawn: v.known.Withdrawn, Renewed: v.known.Renewed, Attachment: v.known.Attachment, Covers: map[rotunda.NodeID]string{}}
	sources := b.sv.ownSources(ctx, b.id, v)
	for _, node := range sortedKeys(listings) {
		maps.Copy(held.Covers, listings[node].State.Covers)
	}
	for _, node := range sortedKeys(v.peers) {
		l := v.peers[node]
		if held.Covers[node] = l.digest(); !slices.Contains(v.of[node], b.sv.cfg.Node) {
			sources = append(sources, b.sv.peerSources(ctx, b.id, v, node, speech(v.valid(l)), slowLimits)...)
		}
	}
	delete(held.Covers, b.sv.cfg.Node)
	speakers := map[rotunda.SSRC][]segment.Source{}
	for _, s := range sources {
		speakers[s.SSRC] = append(speakers[s.SSRC], s)
	}
	delete(speakers, premixSSRC)
	for _, ssrc := range sortedKeys(speakers) {
		err = errors.Join(err, b.writeSpeaker(ssrc, speakers[ssrc]))
	}
	if _, reviewErr := b.sv.review(ctx, b.id, room, v); reviewErr != nil {
		err = errors.Join(err, reviewErr)
	}
	if held.Losses = v.known.Losses; err != nil {
		held.Covers = nil // the restored recording must not count as complete
	}
	b.add(held.encode(), stateName)
	if len(v.missing) > 0 {
		err = errors.Join(err, fmt.Errorf("cannot reach %s", english.List(v.missing)))
	}
	return false, errors.Join(err, b.writeAttachment(ctx, held.Attachment, listings))
}

// writeSpeaker writes those of a speaker's segments that add a packet, encrypted with a new key.
func (b *roomBackup) writeSpeaker(ssrc rotunda.SSRC, sources []segment.Source) (failure error) {
	var key [segment.KeySize]byte
	rand.Read(key[:])
	dir, have, taken := fmt.Sprint(uint32(ssrc)), map[packetID]bool{}, map[string]bool{}
	b.add(key[:], dir, keyName)
	for _, from := range sources {
		packets, err := from.Read()
		if err != nil {
			failure = err
		}
		if b.failed != nil || !slices.ContainsFunc(packets, func(p segment.Packet) bool { return !have[packetID{from.Epoch, p.Seq, p.Origin}] }) {
			continue
		}
		pointers := make([]*segment.Packet, len(packets))
		for i, p := range packets {
			pointers[i], have[packetID{from.Epoch, p.Seq, p.Origin}] = &packets[i], true
		}
		info := infoOf(from)
		for taken[info.name()] {
			info.Begun--
		}
		taken[info.name()] = true
		b.add(sealPackets(key, info.Track, pointers), dir, info.name())
	}
	return failure
}

func (b *roomBackup) writeAttachment(ctx context.Context, version int64, listings map[rotunda.NodeID]listing) error {
	if version == 0 {
		return nil
	}
	holders := slices.DeleteFunc(sortedKeys(listings), func(n rotunda.NodeID) bool { return listings[n].Attachment != version || n == b.sv.cfg.Node })
	if b.sv.cfg.Bucket != nil {
		holders = append(holders, bucketHolder)
	}
	data, err := b.sv.loadAttachment(ctx, b.id, version, holders)
	if err != nil {
		return fmt.Errorf("transcript: %w", err)
	}
	b.add(data, attachmentName(version))
	return nil
}
