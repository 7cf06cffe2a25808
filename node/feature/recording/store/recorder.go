package store

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/internal/wait"
	"rotunda/node/feature/recording/segment"
	"rotunda/node/media/ingest"
)

const (
	// A segment is closed after segmentDuration, or earlier if it receives no packet for segmentIdleTimeout.
	segmentDuration, segmentIdleTimeout = time.Minute, 5 * time.Second
	// segmentSpanMax is the longest time from the Origin of a segment's first packet to that of its last.
	// It includes the delayed packets that follow a stall of the speaker's uplink.
	segmentSpanMax = segmentDuration + writeEvery + ingest.LateMax
	// syncEvery is how often an open segment is synced. A power cut loses at most this much, plus writeEvery and the disk's delay.
	syncEvery = 2 * time.Second
	// waitingMax is how many bytes of one track may be buffered while the disk is slow. It holds a minute of audio at
	// the usual bitrate and a few seconds at the highest.
	waitingMax = 256 << 10
	// retryFor is how long writes may fail before the recording is reported as failed. Until then no packet is lost.
	retryFor = 15 * time.Second
	// abandonAfter is how long writes may fail before the buffered packets are discarded.
	abandonAfter = 10 * time.Minute

	keyName = "key"
)

var errSlow = errors.New("the disk is too slow")

// Recorder records one room. It may be used concurrently, and Add never waits for the disk.
type Recorder struct {
	cfg     *Config
	disk    *disk
	id      rotunda.RoomID
	started time.Time
	stopped bool // Stop was called; guarded by recorderSet.mu

	attribution attribution

	writing    wait.Mutex // held during writes, and guards failing and diskFailed; taken before mu
	failing    time.Time  // when writes started to fail; zero if the last ones succeeded
	diskFailed time.Time  // when a write last failed

	mu        sync.Mutex // guards what follows
	segments  map[labeledTrack]*openSegment
	closing   []*openSegment                    // segments that accept no more packets and are not completely written
	failed    error                             // why packets are discarded
	transient bool                              // the failure is temporary: a successful write clears failed
	reported  time.Time                         // when Config.Failed was last called
	origin    int64                             // the last packet's Origin
	arrived   time.Time                         // when that packet was added
	consented map[rotunda.SSRC]int64            // see ConsentTimes
	coverage  map[rotunda.SSRC]*speakerCoverage // of the speakers who may upload missing audio
	timeline  func(time.Time) time.Time         // converts a local time to the room's timeline

	mayOverflow bool               // the room may be stored in the bucket
	overflow    []*overflowSegment // oldest first
	writeFailed bool               // the latest round of writes has failed
}

// labeledTrack identifies an open segment. An interpreter's track continues in another segment when its label changes.
type labeledTrack struct {
	segment.Track
	label segment.Label
	late  bool // holds the packets that are too old for the track's current segment; the next write closes it
}

// openSegment is a segment that is being written.
type openSegment struct {
	segmentInfo
	block   segment.Block // packets since the last write
	since   time.Time
	last    time.Time // arrival of the last packet
	newest  int64     // the latest Origin
	backlog int       // bytes that the track has added to earlier segments since the last write

	// The recorder's writing mutex guards the rest.
	blocks    []segment.Block // not encrypted yet
	unwritten []byte          // encrypted but not written; already counted in disk.used
	partial   segment.Block   // the packets of unwritten
	overflows bool            // the remaining blocks bypass the disk
	sealing   *segment.Writer // nil until the file is created
	file      *os.File
	name      segmentInfo // of the file
	sum       checksum    // of the encrypted blocks
	unsynced  []byte      // written since the last sync
	synced    time.Time   // zero until the file and its directory entry are synced
}

// fits reports whether a packet with this Origin may join the segment. Readers select segments by Begun, so they would miss a packet
// that is far from it.
func (v *openSegment) fits(origin int64) bool {
	return origin >= v.Begun-segment.OriginSkewMax && origin <= v.Begun+segmentSpanMax.Microseconds()
}

// Add records a copy of a floor speaker's packet that arrived at now.
func (t *Recorder) Add(now time.Time, id segment.Track, p *segment.Packet) {
	t.add(now, labeledTrack{Track: id}, p)
}

func (t *Recorder) add(now time.Time, id labeledTrack, p *segment.Packet) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failed != nil {
		return
	}
	v := t.segments[id]
	if v != nil && p.Origin < v.Begun && !v.fits(p.Origin) { // v stays open, because it marks where a crash interrupts the track
		id.late = true
		v = t.segments[id]
	}
	if v == nil || !v.fits(p.Origin) {
		next := &openSegment{Track: id.Track, Label: id.label, Begun: p.Origin, since: now}
		if v != nil { // the clock was stepped forward, or the disk has stalled
			t.closing, next.backlog = append(t.closing, v), v.backlog+v.block.Size()
		}
		v, t.segments[id] = next, next
	}
	v.block.Add(p)
	if c := t.coverage[id.SSRC]; c != nil {
		c.arrive(probedPacket{p.Origin, id.Epoch, p.Seq})
	}
	v.last, v.newest, t.origin, t.arrived = now, max(v.newest, p.Origin), p.Origin, now
	if v.backlog+v.block.Size() > waitingMax {
		t.failed = errSlow
	}
}

// now converts a local time to the clock that stamped the packets (Packet.Origin). It reports false before the first
// packet.
func (t *Recorder) now(now time.Time) (time.Time, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.UnixMicro(t.origin).Add(now.Sub(t.arrived)), !t.arrived.IsZero()
}

// write writes the buffered packets and closes finished segments, or all segments if over is set. It reports whether
// nothing is left to write.
func (t *Recorder) write(now time.Time, over bool) (done bool) {
	t.writing.Lock()
	defer t.writing.Unlock()
	overflows := t.overflows(now)
	closing, open := t.collect(now, over, overflows)
	abandon := !t.failing.IsZero() && now.Sub(t.failing) >= abandonAfter
	var failure error
	finished := map[*openSegment]bool{}
	for i, v := range slices.Concat(closing, open) {
		var err error
		if v.overflows = v.overflows || overflows; !v.overflows {
			if err = t.flush(v); err == nil || errors.Is(err, ErrFull) {
				err = cmp.Or(t.sync(now, v, i < len(closing)), err)
			}
		} else if i < len(closing) {
			t.queueOverflow(now, v)
		}
		if errors.Is(err, ErrFull) {
			failure = err
		}
		failure = cmp.Or(failure, err)
		if i < len(closing) && (err == nil || abandon || errors.Is(err, ErrFull)) {
			finished[v] = true
			failure = cmp.Or(failure, t.finish(v, err == nil))
		}
	}
	t.mu.Lock()
	t.closing = slices.DeleteFunc(t.closing, func(v *openSegment) bool { return finished[v] })
	t.checkOverflow(now)
	done = len(t.closing)+len(t.overflow) == 0
	t.mu.Unlock()
	if len(closing)+len(open) > 0 {
		t.noteResult(now, failure)
	}
	return done
}

// collect hands the buffered packets to the writer, and returns the segments that are finished and those that stay open.
func (t *Recorder) collect(now time.Time, over, overflows bool) (closing, open []*openSegment) {
	duration := segmentDuration
	if overflows {
		duration = overflowDuration
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, v := range t.segments {
		if over || id.late || t.failed != nil || now.Sub(v.since) >= duration || now.Sub(v.last) >= segmentIdleTimeout {
			delete(t.segments, id)
			t.closing = append(t.closing, v)
		} else {
			open = append(open, v)
		}
	}
	for _, v := range slices.Concat(t.closing, open) {
		if v.block.Size() > 0 {
			v.blocks, v.block, v.backlog = append(v.blocks, v.block), segment.Block{}, 0
		}
	}
	return slices.Clone(t.closing), open
}

// noteResult updates the state of the recording after a round of writes. The caller holds t.writing.
func (t *Recorder) noteResult(now time.Time, err error) {
	full := errors.Is(err, ErrFull)
	switch {
	case err == nil && !t.failing.IsZero():
		t.cfg.Logger.Info("writes to a recording have recovered", "room", t.id, "after", now.Sub(t.failing).Round(time.Second))
		t.failing = time.Time{}
	case err != nil && !full && t.failing.IsZero():
		t.cfg.Logger.Warn("cannot write a recording; buffering and retrying", "room", t.id, "error", err)
		t.failing = now
	}
	if err != nil {
		t.diskFailed = now
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.writeFailed = err != nil
	switch {
	case full:
		t.failed, t.transient = err, false
	case err == nil && t.transient:
		t.failed, t.transient, t.reported = nil, false, time.Time{}
	case err != nil && t.failed == nil && now.Sub(t.failing) >= retryFor:
		t.failed, t.transient = err, true
	}
}

// noteSpace fails the recording if the disk is low and the bucket is no alternative. Otherwise it resumes a failed recording that
// has no writes left to retry, because the room may have continued on other nodes.
func (t *Recorder) noteSpace(now time.Time, low, atLimit bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	undecided := t.cfg.Bucket != nil && now.Sub(t.started) < 2*uploadEvery // the uploader may not have seen the room yet
	switch {
	case low && !t.mayOverflow && !undecided:
		t.failed = cmp.Or(t.failed, errDiskLow)
	case t.failed != nil && t.failed != errNoStorage && len(t.segments)+len(t.closing) == 0 && (t.mayOverflow || !low && !atLimit):
		t.cfg.Logger.Info("recording of a room resumes on this node", "room", t.id)
		t.failed, t.transient, t.writeFailed, t.reported = nil, false, false, time.Time{}
	}
}

// troubled reports whether the recording has failed, or its writes are being retried.
func (t *Recorder) troubled() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failed != nil || t.writeFailed
}

// flush appends a segment's blocks to its file. After an error other than ErrFull, the next call continues at the byte
// where this one stopped. The caller holds t.writing.
func (t *Recorder) flush(v *openSegment) error {
	for len(v.unwritten) > 0 || len(v.blocks) > 0 {
		if v.sealing == nil {
			if err := t.create(v); err != nil {
				return err
			}
		}
		if len(v.unwritten) == 0 {
			sealed := v.sealing.Seal(nil, &v.blocks[0])
			if err := t.disk.reserve(len(sealed)); err != nil {
				v.blocks = nil
				return err
			}
			v.unwritten, v.partial, v.blocks, v.sum = sealed, v.blocks[0], v.blocks[1:], v.sum.add(sealed)
		}
		n, err := v.file.Write(v.unwritten)
		if v.unsynced, v.unwritten = append(v.unsynced, v.unwritten[:n]...), v.unwritten[n:]; err != nil {
			return err
		}
	}
	v.blocks, v.unwritten, v.partial = nil, nil, segment.Block{}
	return nil
}

// sync makes the written part of a segment durable if that is due, or if the segment is finished. The caller holds t.writing.
func (t *Recorder) sync(now time.Time, v *openSegment, finished bool) error {
	if len(v.unsynced) == 0 || !finished && !v.synced.IsZero() && now.Sub(v.synced) < syncEvery {
		return nil
	}
	if err := t.disk.files.Sync(v.file); err != nil {
		// Linux marks the pages as clean after a failed sync, so they must be written again.
		if _, seekErr := v.file.Seek(-int64(len(v.unsynced)), io.SeekCurrent); seekErr == nil {
			v.unwritten, v.unsynced, v.synced = v.unsynced, nil, time.Time{}
		}
		return err
	}
	if v.synced.IsZero() {
		if err := t.disk.files.SyncDir(filepath.Dir(v.file.Name())); err != nil {
			return err
		}
	}
	v.unsynced, v.synced = v.unsynced[:0], now
	return nil
}

// create creates a segment's file. The caller holds t.writing.
func (t *Recorder) create(v *openSegment) error {
	d := t.disk
	key, err := d.makeKey(d.speakerDir(t.id, v.SSRC))
	if err != nil {
		return err
	}
	// A segment copied from another node may already have this name. If so, lower Begun until the name is unused.
	v.name = v.segmentInfo
	for exists(d.path(t.id, v.name)) {
		v.name.Begun--
	}
	path := d.path(t.id, v.name)
	d.writing.Store(path, true)
	if err = d.commitEntry("", d.entryPath(t.id, v.name, nil)); err == nil {
		v.file, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	}
	if err != nil {
		_ = os.Remove(d.entryPath(t.id, v.name, nil)) // if it stays, it counts as an interruption
		d.writing.Delete(path)
		return err
	}
	var salt [segment.SaltSize]byte
	rand.Read(salt[:])
	v.sealing, v.sum = segment.NewWriter(key, salt, v.Track), checksumOf(key, nil, 0)
	return nil
}

// finish closes a segment that accepts no more packets. saved means that its last write has succeeded. The entry of a file that lacks
// packets stays open, like that of a crash. The caller holds t.writing.
func (t *Recorder) finish(v *openSegment, saved bool) (err error) {
	d := t.disk
	if v.file != nil && saved && len(v.unwritten) == 0 && t.sync(v.last, v, true) == nil {
		v.sum.last = v.newest
		err = d.commitEntry(d.entryPath(t.id, v.name, nil), d.entryPath(t.id, v.name, &v.sum))
	}
	return errors.Join(err, t.close(v))
}

// close closes a segment's file and discards what is not written. The caller holds t.writing.
func (t *Recorder) close(v *openSegment) error {
	t.disk.release(len(v.unwritten))
	if v.file == nil {
		return nil
	}
	t.disk.writing.Delete(t.disk.path(t.id, v.name))
	return v.file.Close()
}

// drop discards the open segments of a speaker and of their interpretation. The caller holds t.writing.
func (t *Recorder) drop(ssrc rotunda.SSRC) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, v := range t.segments {
		if v.involves(ssrc) {
			delete(t.segments, id)
			t.closing = append(t.closing, v)
		}
	}
	t.overflow = slices.DeleteFunc(t.overflow, func(o *overflowSegment) bool { return o.involves(ssrc) })
	t.closing = slices.DeleteFunc(t.closing, func(v *openSegment) bool {
		if v.involves(ssrc) {
			_ = t.close(v) // the file is about to be deleted
		}
		return v.involves(ssrc)
	})
}

// consentSlack allows for the path from a speaker's node, and for the difference between the nodes' clocks.
const consentSlack = 500 * time.Millisecond

// ConsentTimes returns the earliest Origin that may be stored for each consenting speaker. It keeps out audio that was spoken
// before a consent and delayed until after it. The result must not be changed.
func (t *Recorder) ConsentTimes(now time.Time, consenting map[rotunda.SSRC]bool) map[rotunda.SSRC]int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	times := map[rotunda.SSRC]int64{}
	for ssrc := range consenting {
		since, known := t.consented[ssrc]
		if !known && t.consented != nil {
			since = now.Add(-consentSlack).UnixMicro()
		}
		times[ssrc] = since
	}
	t.consented = times
	return times
}
