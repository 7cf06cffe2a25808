package recording

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"rotunda"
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
func (c *Config) usesBucket(room Room) bool {
	return c.Bucket != nil && !room.Unknown && room.Delete == "" && room.Residency.Holds(c.BucketRegion)
}

func (r Room) withoutBucket() Room {
	r.Others = slices.DeleteFunc(slices.Clone(r.Others), func(n rotunda.NodeID) bool { return n == bucketHolder })
	return r
}

// bucketID identifies the bucket in receipts, so that segments are uploaded again when another bucket is configured.
func (c *Config) bucketID() string {
	if c.Bucket == nil {
		return "none"
	}
	return digest(c.Bucket.String())
}

// uploader copies segments and state files to the bucket, and applies deletions to it.
type uploader struct {
	cfg       *Config
	disk      *disk
	catalog   *catalog
	recorders *recorderSet
	eraser    *eraser

	rooms    perRoom[uploadStatus]
	failing  atomic.Bool               // see Stats.BucketFailing
	enforced map[rotunda.RoomID]string // digest of the withdrawals last applied to the bucket; owned by run
}

// uploadStatus is the progress of a room's upload.
type uploadStatus struct {
	backlog  int64
	uploaded string // the state file that was last uploaded
	synced   string // Config.Version when the room last had nothing to upload
}

// recheck makes the next upload look at the room even if its log has not changed.
func (u *uploader) recheck(id rotunda.RoomID) {
	u.rooms.update(id, func(st *uploadStatus) { st.synced = "" })
}

// run uploads segments and applies deletions to the bucket until ctx ends.
func (u *uploader) run(ctx context.Context) {
	defer u.cfg.Bucket.Close()
	var swept, reset time.Time
	var sweepErr error
	repeat(ctx, uploadEvery, uploadEvery, func() {
		now := time.Now()
		if now.Sub(reset) >= resweepEvery {
			reset = now
			clear(u.enforced)
		}
		err := u.upload(ctx, now)
		if since := now.Sub(swept); since >= compareEvery && (u.eraser.sweepDue.Swap(false) || sweepErr != nil || since >= sweepEvery) {
			sweepErr, swept = u.sweep(ctx), time.Now()
		}
		err = errors.Join(err, sweepErr)
		was := u.failing.Swap(err != nil)
		switch {
		case ctx.Err() != nil || was == (err != nil):
		case err != nil:
			u.cfg.Logger.Warn("the bucket for recordings fails; segments stay on the disk", "bucket", u.cfg.Bucket.String(), "error", err)
		default:
			u.cfg.Logger.Info("the bucket for recordings works again")
		}
	})
}

// upload uploads the closed segments of all rooms. After the first failure it stops uploading and only updates the
// backlog of the remaining rooms.
func (u *uploader) upload(ctx context.Context, now time.Time) (failure error) {
	for _, id := range u.disk.stored() {
		version := u.cfg.Version(id)
		t, _ := u.recorders.get(id)
		if t == nil && u.rooms.get(id).synced == version {
			continue
		}
		u.rooms.update(id, func(st *uploadStatus) { st.synced = version })
		room, err := u.catalog.room(ctx, id)
		if err == nil && u.cfg.usesBucket(room) {
			if err = failure; err == nil {
				err = u.uploadRoom(ctx, now, id, room)
				failure = err
			}
			segments, _ := u.disk.scan(id) // an error was reported by uploadRoom
			u.rooms.update(id, func(st *uploadStatus) { st.backlog = backlog(segments) })
		}
		if err != nil || t != nil || room.Unknown {
			u.recheck(id)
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

func (u *uploader) uploadRoom(ctx context.Context, now time.Time, id rotunda.RoomID, room Room) error {
	if err := u.eraser.adopt(id, room, room.withdrawals()); err != nil {
		return err
	}
	held, err := u.disk.readState(id)
	if err != nil {
		return err
	}
	t, _ := u.recorders.get(id)
	segments, err := u.disk.scan(id)
	if err != nil {
		return err
	}
	for _, g := range segments {
		closed := t == nil || now.Sub(g.modified).Abs() >= uploadAfter
		if g.needsUpload() && closed && !room.withdrawals().excludes(g.segmentInfo, held) {
			if err := u.uploadSegment(ctx, object{id, u.cfg.Node, held.generation(g.segmentInfo), g.segmentInfo}); err != nil {
				return err
			}
		}
	}
	if err := u.uploadAttachment(ctx, id, held); err != nil {
		return err
	}
	if room.Unlisted && len(segments) == 0 { // this node is not a holder; it only has a cached file
		return nil
	}
	b, _, err := u.bucketState(id)
	if err != nil || u.rooms.get(id).uploaded == string(b) {
		return err
	}
	if err := u.cfg.Bucket.Put(ctx, fmt.Sprintf("%s/%s/%s", id, u.cfg.Node, stateName), b); err != nil {
		return err
	}
	u.rooms.update(id, func(st *uploadStatus) { st.uploaded = string(b) })
	return nil
}

// uploadSegment uploads a segment and writes its receipt.
func (u *uploader) uploadSegment(ctx context.Context, o object) error {
	key, sealed, err := u.disk.sealed(o.room, o.segmentInfo)
	if err != nil {
		return ignoreError(fs.ErrNotExist, err) // a withdrawal has deleted the segment meanwhile
	}
	if err := u.cfg.Bucket.Put(ctx, o.key(), append(key[:], sealed...)); err != nil {
		return err
	}
	u.disk.changing.Lock()
	defer u.disk.changing.Unlock()
	held, err := u.disk.readState(o.room)
	if err != nil || held.generation(o.segmentInfo) != o.generation {
		return err
	}
	receipt := u.disk.path(o.room, o.segmentInfo) + receiptInfix + strconv.Itoa(len(sealed)) + "-" + u.cfg.bucketID()
	return ignoreError(fs.ErrNotExist, os.WriteFile(receipt, nil, 0o600))
}

// bucketState returns the state file to upload, and whether all of this node's segments are uploaded. Only then does
// the file list this node in state.Covers.
func (u *uploader) bucketState(id rotunda.RoomID) (b []byte, complete bool, err error) {
	st, err := u.disk.readState(id)
	if err != nil {
		return nil, false, err
	}
	t, _ := u.recorders.get(id)
	segments, err := u.disk.scan(id)
	if err != nil {
		return nil, false, err
	}
	covers := st.Covers
	st.Covers = nil
	if complete = t == nil && backlog(segments) == 0; complete {
		st.Covers = map[rotunda.NodeID]string{u.cfg.Node: "uploaded"}
		maps.Copy(st.Covers, covers)
	}
	return st.encode(), complete, nil
}

// inBucket reports whether the bucket has all of this node's audio of a room.
func (u *uploader) inBucket(id rotunda.RoomID, room Room) bool {
	if !u.cfg.usesBucket(room) {
		return false
	}
	b, complete, err := u.bucketState(id)
	held, heldErr := u.disk.readState(id)
	return err == nil && heldErr == nil && complete && u.rooms.get(id).uploaded == string(b) && !u.disk.attachmentNeedsUpload(id, held)
}

// sweep applies erasures, withdrawals and expiries to all rooms in the bucket, including those whose holders no longer
// exist.
func (u *uploader) sweep(ctx context.Context) error {
	folders, err := u.cfg.Bucket.Folders(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for _, folder := range folders {
		if id := rotunda.RoomID(folder); id.Valid() == nil && ctx.Err() == nil {
			errs = append(errs, u.sweepRoom(ctx, id))
		}
	}
	return errors.Join(errs...)
}

func (u *uploader) sweepRoom(ctx context.Context, id rotunda.RoomID) error {
	room, err := u.catalog.room(ctx, id)
	if err != nil {
		return nil // the log is unavailable, or the room is confined to other regions
	}
	held, err := u.disk.readState(id)
	if err != nil {
		return err
	}
	known := held.merge(room.withdrawals())
	applied := digest(known.Withdrawn, known.Cutoffs, known.Attachment)
	done := u.enforced[id] == applied || len(known.Withdrawn)+len(known.Cutoffs) == 0 && known.Attachment == 0
	if done && room.Delete == "" {
		return nil
	}
	n, err := u.cfg.Bucket.Delete(ctx, string(id)+"/", func(key string) bool {
		o, ok := parseObject(key)
		return room.Delete != "" || ok && o.excludedBy(known) || known.supersedes(path.Base(key))
	})
	if reason := room.Delete; n > 0 {
		if reason == "" {
			reason = Withdrawn
		}
		u.cfg.Logger.Info("deleted recorded audio from the bucket", "room", id, "reason", reason, "objects", n)
	}
	delete(u.enforced, id)
	if err == nil && room.Delete == "" {
		u.enforced[id] = applied
	}
	return err
}
