package recording

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"rotunda"
	"rotunda/node/feature/recording/segment"
)

const (
	// bucketHolder stands for the bucket in a list of holders. It is not a valid node ID.
	bucketHolder rotunda.NodeID = "(bucket)"

	// uploadEvery is the pause between uploads.
	uploadEvery = 2 * time.Second
	// uploadAfter is how long a segment of a live room must be unchanged before it is uploaded.
	uploadAfter = 6 * time.Second
	// sweepEvery is how often all rooms in the bucket are compared with the log. A deletion on this node starts a sweep
	// within compareEvery.
	sweepEvery = 5 * time.Minute
	// resweepEvery is how often all withdrawals are applied to the bucket again, even those that an earlier sweep
	// applied. This removes withdrawn audio that a node uploaded after that sweep and could not delete because it
	// crashed.
	resweepEvery = 6 * time.Hour
)

// object is a segment in the bucket. Its content is the key followed by the segment.
type object struct {
	room       rotunda.RoomID
	node       rotunda.NodeID // the uploader
	generation string         // the uploader's state.generation of the segment
	segmentInfo
}

func (o object) key() string {
	return fmt.Sprintf("%s/%s/%d/%s/%s", o.room, o.node, o.SSRC, o.generation, o.name())
}

// parseObject is the inverse of object.key.
func parseObject(key string) (o object, ok bool) {
	parts := strings.Split(key, "/")
	if len(parts) != 5 {
		return o, false
	}
	ssrc, _ := strconv.ParseUint(parts[2], 10, 32) // the comparison below catches errors
	o.generation = parts[3]
	o.room, o.node = rotunda.RoomID(parts[0]), rotunda.NodeID(parts[1])
	o.segmentInfo, ok = parseSegmentName(rotunda.SSRC(ssrc), parts[4])
	return o, ok && o.SSRC != premixSSRC && o.key() == key && o.held().generation(o.segmentInfo) == o.generation
}

// held returns the withdrawals that the uploader had applied to the segment's speakers.
func (o object) held() state {
	held, rest := state{Withdrawn: times{}}, o.generation
	for _, ssrc := range o.speakers() {
		var field string
		field, rest, _ = strings.Cut(rest, "_")
		held.Withdrawn[ssrc], _ = strconv.ParseInt(field, 10, 64) // parseObject rejects malformed generations
	}
	return held
}

func (o object) excludedBy(known state) bool {
	return known.excludes(o.segmentInfo, o.held())
}

// usesBucket reports whether the room may be stored in the bucket.
func (s *Store) usesBucket(room Room) bool {
	return s.cfg.Bucket != nil && !room.Unknown && room.Delete == "" && room.Residency.Holds(s.cfg.BucketRegion)
}

func (r Room) withoutBucket() Room {
	r.Others = slices.DeleteFunc(slices.Clone(r.Others), func(n rotunda.NodeID) bool { return n == bucketHolder })
	return r
}

// bucketID identifies the bucket in receipts, so that segments are uploaded again when another bucket is configured.
func (s *Store) bucketID() string {
	if s.cfg.Bucket == nil {
		return "none"
	}
	return digest(s.cfg.Bucket.String())
}

// bucketListing describes the segments and state files that the bucket stores for a room.
type bucketListing struct {
	objects []object
	states  []state
}

func (s *Store) listBucket(ctx context.Context, id rotunda.RoomID) (l bucketListing, err error) {
	entries, err := s.cfg.Bucket.List(ctx, string(id)+"/")
	if err != nil {
		return l, err
	}
	// Read the state files first, and then list the segments again. A state file may declare an upload complete whose
	// last segments arrived after the first listing.
	for _, e := range entries {
		if !strings.HasSuffix(e.Key, "/"+stateName) {
			continue
		}
		b, err := s.cfg.Bucket.Get(ctx, e.Key)
		if err != nil {
			return bucketListing{}, err
		}
		var st state
		if json.Unmarshal(b, &st) == nil {
			l.states = append(l.states, st)
		}
	}
	if len(l.states) > 0 {
		if entries, err = s.cfg.Bucket.List(ctx, string(id)+"/"); err != nil {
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

func (s *Store) download(ctx context.Context, o object) (key [segment.KeySize]byte, sealed []byte, err error) {
	b, err := s.cfg.Bucket.Get(ctx, o.key())
	if err != nil {
		return key, nil, err
	}
	return key, b[copy(key[:], b):], nil
}

// syncBucket uploads segments and applies deletions to the bucket until ctx ends.
func (s *Store) syncBucket(ctx context.Context) {
	defer s.cfg.Bucket.Close()
	var swept, reset time.Time
	var sweepErr error
	repeat(ctx, uploadEvery, uploadEvery, func() {
		now := time.Now()
		if now.Sub(reset) >= resweepEvery {
			reset = now
			s.mu.Lock()
			clear(s.enforced)
			s.mu.Unlock()
		}
		err := s.upload(ctx, now)
		if since := now.Sub(swept); since >= compareEvery && (s.sweepDue.Swap(false) || sweepErr != nil || since >= sweepEvery) {
			sweepErr, swept = s.sweep(ctx), time.Now()
		}
		err = errors.Join(err, sweepErr)
		s.mu.Lock()
		was := s.failing
		s.failing = err != nil
		s.mu.Unlock()
		switch {
		case ctx.Err() != nil || was == (err != nil):
		case err != nil:
			s.cfg.Logger.Warn("the bucket for recordings fails; segments stay on the disk", "bucket", s.cfg.Bucket.String(), "error", err)
		default:
			s.cfg.Logger.Info("the bucket for recordings works again")
		}
	})
}

// upload uploads the closed segments of all rooms. After the first failure it stops uploading and only updates the
// backlog of the remaining rooms.
func (s *Store) upload(ctx context.Context, now time.Time) (failure error) {
	for _, id := range s.stored() {
		version := s.cfg.Version(id)
		t, _ := s.recorder(id)
		if t == nil && s.update(id, nil).synced == version {
			continue
		}
		s.update(id, func(st *status) { st.synced = version })
		room, err := s.room(ctx, id)
		if err == nil && s.usesBucket(room) {
			if err = failure; err == nil {
				err = s.uploadRoom(ctx, now, id, room)
				failure = err
			}
			segments, _ := s.scan(id) // an error was reported by uploadRoom
			s.update(id, func(st *status) { st.backlog = backlog(segments) })
		}
		if err != nil || t != nil || room.Unknown {
			s.update(id, func(st *status) { st.synced = "" })
		}
	}
	return failure
}

func (g segmentFile) needsUpload() bool {
	return g.SSRC != premixSSRC && g.Size > 0 && g.onDisk() && !g.uploaded
}

func backlog(segments []segmentFile) (bytes int64) {
	for _, g := range segments {
		if g.needsUpload() {
			bytes += g.Size
		}
	}
	return bytes
}

func (s *Store) uploadRoom(ctx context.Context, now time.Time, id rotunda.RoomID, room Room) error {
	if err := s.adopt(id, room, room.withdrawals()); err != nil {
		return err
	}
	held, err := s.readState(id)
	if err != nil {
		return err
	}
	t, _ := s.recorder(id)
	segments, err := s.scan(id)
	if err != nil {
		return err
	}
	for _, g := range segments {
		closed := t == nil || now.Sub(g.modified).Abs() >= uploadAfter
		if g.needsUpload() && closed && !room.withdrawals().excludes(g.segmentInfo, held) {
			if err := s.uploadSegment(ctx, object{id, s.cfg.Node, held.generation(g.segmentInfo), g.segmentInfo}); err != nil {
				return err
			}
		}
	}
	if room.Unlisted && len(segments) == 0 { // this node is not a holder; it only has a cached file
		return nil
	}
	b, _, err := s.bucketState(id)
	if err != nil || s.update(id, nil).uploaded == string(b) {
		return err
	}
	if err := s.cfg.Bucket.Put(ctx, fmt.Sprintf("%s/%s/%s", id, s.cfg.Node, stateName), b); err != nil {
		return err
	}
	s.update(id, func(st *status) { st.uploaded = string(b) })
	return nil
}

// uploadSegment uploads a segment and writes its receipt.
func (s *Store) uploadSegment(ctx context.Context, o object) error {
	key, sealed, err := s.sealed(o.room, o.segmentInfo)
	if err != nil {
		return ignoreError(fs.ErrNotExist, err) // a withdrawal has deleted the segment meanwhile
	}
	if err := s.cfg.Bucket.Put(ctx, o.key(), append(key[:], sealed...)); err != nil {
		return err
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	held, err := s.readState(o.room)
	if err != nil || held.generation(o.segmentInfo) != o.generation {
		return err
	}
	receipt := s.path(o.room, o.segmentInfo) + receiptInfix + strconv.Itoa(len(sealed)) + "-" + s.bucketID()
	return ignoreError(fs.ErrNotExist, os.WriteFile(receipt, nil, 0o600))
}

// bucketState returns the state file to upload, and whether all of this node's segments are uploaded. Only then does
// the file list this node in state.Covers.
func (s *Store) bucketState(id rotunda.RoomID) (b []byte, complete bool, err error) {
	st, err := s.readState(id)
	if err != nil {
		return nil, false, err
	}
	t, _ := s.recorder(id)
	segments, err := s.scan(id)
	if err != nil {
		return nil, false, err
	}
	covers := st.Covers
	st.Covers = nil
	if complete = t == nil && backlog(segments) == 0; complete {
		st.Covers = map[rotunda.NodeID]string{s.cfg.Node: "uploaded"}
		maps.Copy(st.Covers, covers)
	}
	return st.encode(), complete, nil
}

// inBucket reports whether the bucket has all of this node's audio of a room.
func (s *Store) inBucket(id rotunda.RoomID, room Room) bool {
	if !s.usesBucket(room) {
		return false
	}
	b, complete, err := s.bucketState(id)
	return err == nil && complete && s.update(id, nil).uploaded == string(b)
}

// sweep applies erasures, withdrawals and expiries to all rooms in the bucket, including those whose holders no longer
// exist.
func (s *Store) sweep(ctx context.Context) error {
	folders, err := s.cfg.Bucket.Folders(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for _, folder := range folders {
		if id := rotunda.RoomID(folder); id.Valid() == nil && ctx.Err() == nil {
			errs = append(errs, s.sweepRoom(ctx, id))
		}
	}
	return errors.Join(errs...)
}

func (s *Store) sweepRoom(ctx context.Context, id rotunda.RoomID) error {
	room, err := s.room(ctx, id)
	if err != nil {
		return nil // the log is unavailable, or the room is confined to other regions
	}
	held, err := s.readState(id)
	if err != nil {
		return err
	}
	known := held.merge(room.withdrawals())
	applied := digest(known.Withdrawn, known.Cutoffs)
	s.mu.Lock()
	done := s.enforced[id] == applied || len(known.Withdrawn)+len(known.Cutoffs) == 0
	s.mu.Unlock()
	if done && room.Delete == "" {
		return nil
	}
	n, err := s.cfg.Bucket.Delete(ctx, string(id)+"/", func(key string) bool {
		o, ok := parseObject(key)
		return room.Delete != "" || ok && o.excludedBy(known)
	})
	if reason := room.Delete; n > 0 {
		if reason == "" {
			reason = Withdrawn
		}
		s.cfg.Logger.Info("deleted recorded audio from the bucket", "room", id, "reason", reason, "objects", n)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.enforced, id)
	if err == nil && room.Delete == "" {
		s.enforced[id] = applied
	}
	return err
}
