package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/internal/dependency"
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
	// probeEvery is how long the bucket may be unused before it is probed.
	probeEvery = 15 * time.Minute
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
	return Digest(c.Bucket.String())
}

// uploader copies segments and state files to the bucket, and applies deletions to it.
type uploader struct {
	cfg       *Config
	disk      *disk
	catalog   *catalog
	recorders *recorderSet
	eraser    *eraser

	rooms       perRoom[uploadStatus]
	failing     atomic.Bool               // see Stats.BucketFailing
	fault       atomic.Pointer[error]     // the bucket's error in the latest round of run; may be nil
	probeFailed atomic.Bool               // the latest probe has failed
	used        bool                      // a segment was uploaded in this round; owned by run
	enforced    map[rotunda.RoomID]string // digest of the withdrawals last applied to the bucket; owned by run
}

// uploadStatus is the progress of a room's upload.
type uploadStatus struct {
	backlog  int64
	uploaded string    // the state file that was last uploaded
	synced   string    // Config.Version when the room last had nothing to upload
	rescan   time.Time // a live room with many segments is not scanned before then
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
		u.report(err)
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

// report passes the result of a round to the dependency board. Successful uploads do not hide a probe's failure, because they
// do not show that listing and deleting work.
func (u *uploader) report(err error) {
	if _, ok := errors.AsType[*dependency.Fault](err); !ok {
		err = nil // the disk has its own status
	}
	if u.fault.Store(&err); err != nil || u.used && !u.probeFailed.Load() {
		u.cfg.Dependencies.Record(dependency.Bucket, u.cfg.Bucket.String(), err)
	}
	u.used = false
}

// monitor probes the bucket until ctx ends. A successful probe does not hide failing uploads or deletions.
func (u *uploader) monitor(ctx context.Context) {
	defer u.cfg.Bucket.Close()
	p := u.cfg.Bucket.Probe()
	try := p.Try
	p.Try = func(ctx context.Context) (string, error) {
		done, err := try(ctx)
		if was := u.probeFailed.Swap(err != nil); err != nil && !was && !errors.Is(err, context.Canceled) {
			u.cfg.Logger.Warn("the bucket for recordings fails its probe", "bucket", p.Name, "error", dependency.Diagnose(err).Explain())
		}
		if fault := u.fault.Load(); err == nil && fault != nil {
			err = *fault
		}
		return done, err
	}
	u.cfg.Dependencies.Monitor(ctx, p, probeEvery)
}

// upload uploads the closed segments of all rooms. After the first failure it stops uploading and only updates the
// backlog of the remaining rooms.
func (u *uploader) upload(ctx context.Context, now time.Time) (failure error) {
	failure = u.uploadOverflow(ctx)
	for _, id := range u.disk.stored() {
		version := u.cfg.Version(id)
		t, _ := u.recorders.get(id)
		if t == nil && u.rooms.get(id).synced == version {
			continue
		}
		if t != nil && now.Before(u.rooms.get(id).rescan) && !u.stateChanged(id) {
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
			u.rooms.update(id, func(st *uploadStatus) {
				st.backlog, st.rescan = backlog(segments), time.Time{}
				if pause := rescanPause(len(segments)); pause > uploadEvery && err == nil {
					st.rescan = now.Add(pause)
				}
			})
		}
		if err != nil || t != nil || room.Unknown {
			u.recheck(id)
		}
	}
	return failure
}

// stateChanged reports whether the bucket lacks a change to the room's state file, such as a withdrawal.
func (u *uploader) stateChanged(id rotunda.RoomID) bool {
	b, _, err := u.bucketState(id)
	return err != nil || u.rooms.get(id).uploaded != string(b)
}

func (g segmentFile) needsUpload() bool {
	return g.SSRC != premixSSRC && g.Size > 0 && g.onDisk() && !g.uploaded()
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
	u.used = true
	u.disk.changing.Lock()
	defer u.disk.changing.Unlock()
	held, err := u.disk.readState(o.room)
	if err != nil || held.generation(o.segmentInfo) != o.generation {
		return err
	}
	receipt := u.disk.path(o.room, o.segmentInfo) + receiptInfix + strconv.Itoa(len(sealed)) + "-" + u.cfg.bucketID()
	if err := os.WriteFile(receipt, nil, 0o600); err != nil {
		return ignoreError(fs.ErrNotExist, err)
	}
	return u.disk.files.SyncDir(filepath.Dir(receipt)) // the receipt allows the segment's eviction
}

// bucketState returns the state file to upload, and whether all of this node's segments are uploaded. Only then does
// the file list this node in state.Covers.
func (u *uploader) bucketState(id rotunda.RoomID) (b []byte, complete bool, err error) {
	st, err := u.disk.readState(id)
	if err != nil {
		return nil, false, err
	}
	covers := st.Covers
	st.Covers = nil
	if t, _ := u.recorders.get(id); t != nil {
		return st.encode(), false, nil
	}
	segments, err := u.disk.scan(id)
	if err != nil {
		return nil, false, err
	}
	if complete = backlog(segments) == 0; complete {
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
	rooms := u.eraser.pending.inBucket()
	folders, unavailable := u.cfg.Bucket.Folders(ctx)
	if unavailable == nil {
		older, _ := u.cfg.Bucket.VersionFolders(ctx) // the probe reports a store that does not list versions
		folders = append(folders, older...)
	} else {
		rooms = append(rooms, u.disk.stored()...)
	}
	for _, folder := range folders {
		rooms = append(rooms, rotunda.RoomID(folder))
	}
	failure := unavailable
	for _, id := range slices.Compact(slices.Sorted(slices.Values(rooms))) {
		if id.Valid() == nil && ctx.Err() == nil {
			failure = cmp.Or(failure, u.sweepRoom(ctx, id, unavailable))
		}
	}
	return failure
}

// sweepRoom applies a room's deletions to the bucket. If the bucket is unavailable, it only notes that they are pending.
func (u *uploader) sweepRoom(ctx context.Context, id rotunda.RoomID, unavailable error) error {
	room, err := u.catalog.room(ctx, id)
	if err != nil {
		return nil // the log is unavailable, or the room is confined to other regions
	}
	held, err := u.disk.readState(id)
	if err != nil {
		return err
	}
	known := held.merge(room.withdrawals())
	applied := Digest(known.Withdrawn, known.Cutoffs, known.Attachment)
	done := u.enforced[id] == applied || len(known.Withdrawn)+len(known.Cutoffs) == 0 && known.Attachment == 0
	if done && room.Delete == "" {
		return u.eraser.pending.record(deletion{id, true}, nil)
	}
	if unavailable != nil {
		if room.Delete != "" || u.cfg.usesBucket(room) {
			return u.eraser.pending.record(deletion{id, true}, unavailable)
		}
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
	return u.eraser.pending.record(deletion{id, true}, err)
}
