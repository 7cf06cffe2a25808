package recording

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"rotunda"
	"rotunda/internal/english"
	"rotunda/node/feature"
	"rotunda/node/feature/recording/segment"
)

// backUp implements feature.Feature.BackUp. It collects each recording from all holders, and writes it as the directory of one holder that has everything.
func (c copies) backUp(ctx context.Context, to feature.Archive) error {
	uploaded, shortened := 0, 0
	for _, l := range c.locate(ctx) {
		switch l.State {
		case "deleting":
			continue
		case "unchecked":
			omit := to.Omit
			if l.Room.Fenced() {
				omit = to.Exclude
			}
			omit(fmt.Sprintf("the recording of room %s, which is restricted to other regions, or the log is unavailable", l.Room))
			continue
		case "unknown", "unavailable":
			to.Omit(fmt.Sprintf("the recording of room %s, which is %s", l.Room, l.State))
			continue
		}
		b := roomBackup{sv: c.store.surveyor, id: l.Room, to: to}
		inBucket, err := b.write(ctx)
		if b.failed != nil || ctx.Err() != nil {
			return errors.Join(b.failed, ctx.Err())
		}
		if err != nil {
			to.Omit(fmt.Sprintf("part of the recording of room %s: %v", l.Room, err))
		} else if inBucket {
			uploaded++
		}
		if b.lostHolder {
			shortened++
		}
	}
	if shortened > 0 {
		to.Note(fmt.Sprintf("%s may lack audio that only a removed node had. The backup has all that remains.", english.Count(shortened, "recording")))
	}
	if uploaded > 0 {
		to.Note(fmt.Sprintf("The bucket in recording.store has %s that the backup does not repeat.", english.Count(uploaded, "recording")))
	}
	return nil
}

// roomBackup writes one recording to a backup.
type roomBackup struct {
	sv     *surveyor
	id     rotunda.RoomID
	to     feature.Archive
	failed error // of the archive

	lostHolder bool // a holder was removed before its audio was copied
}

func (b *roomBackup) add(data []byte, name ...string) {
	if b.failed == nil {
		b.failed = b.to.Add(path.Join("recordings", string(b.id), path.Join(name...)), data)
	}
}

// write writes what it can, and returns an error for what it cannot read. It writes nothing if the bucket has the whole recording.
func (b *roomBackup) write(ctx context.Context) (inBucket bool, err error) {
	room, err := b.sv.catalog.room(ctx, b.id)
	if err != nil {
		return false, err
	}
	v, err := b.sv.survey(ctx, b.id, room, slowLimits)
	if err != nil {
		return false, err
	}
	b.lostHolder = len(v.lost) > 0
	listings := maps.Clone(v.peers)
	listings[b.sv.cfg.Node] = v.own
	if room.Ended && len(v.missing) == 0 && bucketHasAll(v, listings) {
		return true, nil
	}
	held := state{Withdrawn: v.known.Withdrawn, Renewed: v.known.Renewed, Attachment: v.known.Attachment, Covers: map[rotunda.NodeID]string{}}
	sources := b.sv.ownSources(ctx, b.id, v)
	for _, node := range sortedKeys(listings) {
		maps.Copy(held.Covers, listings[node].State.Covers)
	}
	for _, node := range sortedKeys(v.peers) {
		l := v.peers[node]
		if held.Covers[node] = digest(speech(l.Segments)); v.own.State.Covers[node] != held.Covers[node] {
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
	if err != nil {
		held.Covers = nil // the restored recording must not count as complete
	}
	b.add(held.encode(), stateName)
	if len(v.missing) > 0 {
		err = errors.Join(err, fmt.Errorf("cannot reach %s", english.List(v.missing)))
	}
	return false, errors.Join(err, b.writeAttachment(ctx, held.Attachment, listings))
}

// bucketHasAll reports whether the bucket has every segment that a holder lists.
func bucketHasAll(v *view, listings map[rotunda.NodeID]listing) bool {
	uploaded := map[rotunda.NodeID][]segmentInfo{}
	for _, o := range v.bucket.objects {
		uploaded[o.node] = append(uploaded[o.node], o.segmentInfo)
	}
	for node, l := range listings {
		if !hasNames(uploaded[node], speech(v.valid(l))) {
			return false
		}
	}
	return len(uploaded) > 0
}

// writeSpeaker writes those of a speaker's segments that add a packet, encrypted with a new key.
func (b *roomBackup) writeSpeaker(ssrc rotunda.SSRC, sources []segment.Source) (failure error) {
	var key [segment.KeySize]byte
	rand.Read(key[:])
	dir, have, taken := fmt.Sprint(uint32(ssrc)), map[packetID]bool{}, map[string]bool{}
	b.add(key[:], dir, keyName)
	for _, from := range sources {
		packets, err := from.Read()
		if err != nil && !damaged(err) {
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
