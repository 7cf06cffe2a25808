package store

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"rotunda"
	"rotunda/node/feature/recording/segment"
)

// receiptInfix is part of the name of a receipt, an empty file that records the upload of a segment:
// SEGMENT.stored-SIZE-BUCKET.
const receiptInfix = ".stored-"

// segmentFile is one of this node's segments.
type segmentFile struct {
	segmentInfo
	modified     time.Time // zero if the segment was evicted and is only in the bucket
	uploadedSize int64     // how much of it is in the configured bucket
	receipts     []string  // paths of the upload receipts
	entry        entry
}

func (g segmentFile) uploaded() bool { return g.uploadedSize > 0 && g.uploadedSize >= g.Size }

func (g segmentFile) onDisk() bool { return !g.modified.IsZero() }

// rescanPause returns how long a periodic job waits before it scans the given number of segments again. A scan takes some
// microseconds per segment, so the job's share of a core does not grow with the age of a recording.
func rescanPause(segments int) time.Duration {
	return min(time.Duration(segments)*time.Millisecond, 10*time.Minute)
}

// scan lists this node's segments of a room, in a stable order.
func (d *disk) scan(id rotunda.RoomID) (all []segmentFile, err error) {
	entries, err := os.ReadDir(d.dir(id))
	if err != nil {
		return nil, ignoreError(fs.ErrNotExist, err)
	}
	for _, e := range entries {
		ssrc, err := strconv.ParseUint(e.Name(), 10, 32)
		if !e.IsDir() || err != nil && e.Name() != mixedName {
			continue
		}
		some, err := d.scanSpeaker(id, rotunda.SSRC(ssrc))
		if err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	return d.withEntries(id, all), nil
}

func (d *disk) scanSpeaker(id rotunda.RoomID, ssrc rotunda.SSRC) (all []segmentFile, err error) {
	dir := d.speakerDir(id, ssrc)
	entries, err := os.ReadDir(dir) // sorted, so a segment comes directly before its receipts
	if err != nil {
		return nil, ignoreError(fs.ErrNotExist, err)
	}
	for _, e := range entries {
		name, receipt, isReceipt := strings.Cut(e.Name(), receiptInfix)
		p, ok := parseSegmentName(ssrc, name)
		if !ok {
			continue
		}
		if len(all) == 0 || all[len(all)-1].name() != name {
			all = append(all, segmentFile{segmentInfo: p})
		}
		g := &all[len(all)-1]
		if !isReceipt {
			info, err := e.Info()
			if err == nil {
				g.Size, g.modified = info.Size(), info.ModTime()
			} else if !errors.Is(err, fs.ErrNotExist) {
				return nil, err
			}
			continue
		}
		text, bucket, _ := strings.Cut(receipt, "-")
		size, _ := strconv.ParseInt(text, 10, 64)
		if !g.onDisk() {
			g.Size = max(g.Size, size)
		}
		if bucket == d.cfg.bucketID() {
			g.uploadedSize = max(g.uploadedSize, size)
		}
		g.receipts = append(g.receipts, filepath.Join(dir, e.Name()))
	}
	return all, nil
}

func splitByLabel(all []segmentInfo) (floor, channels []segmentInfo) {
	for _, p := range all {
		if p.Label == "" {
			floor = append(floor, p)
		} else {
			channels = append(channels, p)
		}
	}
	return floor, channels
}

// speech returns the segments that are not premixes. Only they are replicated, because premixes can be rebuilt.
func speech(all []segmentInfo) []segmentInfo {
	return slices.DeleteFunc(slices.Clone(all), func(p segmentInfo) bool { return p.SSRC == premixSSRC })
}

// readSegment reads an encrypted segment and its key from the disk. A missing key is zero, so that the segment counts as damaged.
func (d *disk) readSegment(id rotunda.RoomID, p segmentInfo) (key [segment.KeySize]byte, sealed []byte, err error) {
	if key, err = readKey(d.speakerDir(id, p.SSRC)); ignoreError(fs.ErrNotExist, err) != nil {
		return key, nil, err
	}
	sealed, err = os.ReadFile(d.path(id, p))
	return key, sealed, err
}

// sealed is like readSegment, but verifies a segment that looks damaged.
func (d *disk) sealed(id rotunda.RoomID, p segmentInfo) (key [segment.KeySize]byte, sealed []byte, err error) {
	if key, sealed, err = d.readSegment(id, p); err != nil || p.SSRC == premixSSRC {
		return key, sealed, err
	}
	if _, intact := segment.Salvage(key, sealed); intact && int64(len(sealed)) >= p.Size {
		return key, sealed, nil
	}
	if _, err := d.verify(id, func(q segmentInfo) bool { return q.unsized() == p.unsized() }); err != nil {
		return key, nil, err
	}
	return d.readSegment(id, p) // it is gone if the bucket has a better copy
}

// Digest returns a short hash of the values. The hash of a map does not depend on its iteration order.
func Digest(values ...any) string {
	sum := sha256.Sum256(fmt.Appendln(nil, values...))
	return hex.EncodeToString(sum[:8])
}

// segmentInfo identifies a segment.
type segmentInfo struct {
	segment.Track
	Begun int64         `json:"begun"` // Origin of its first packet, or slightly earlier
	Size  int64         `json:"size"`
	Label segment.Label `json:"label,omitempty"`
}

func (p segmentInfo) unsized() segmentInfo {
	p.Size = 0
	return p
}

// String returns the form of p that digest hashes. Nodes store and exchange those digests, so it must not change.
func (p segmentInfo) String() string {
	return fmt.Sprintf("{%v %d %d}%s", p.Track, p.Begun, p.Size, p.Label)
}

// speakers returns the speakers whose consent the segment needs: its own, and then those in its label.
func (p segmentInfo) speakers() []rotunda.SSRC {
	if p.SSRC == premixSSRC {
		return p.Label.Speakers()
	}
	return append([]rotunda.SSRC{p.SSRC}, p.Label.Speakers()...)
}

func (p segmentInfo) involves(ssrc rotunda.SSRC) bool { return slices.Contains(p.speakers(), ssrc) }

// consented reports whether all of the segment's speakers consent.
func (p segmentInfo) consented(consenting map[rotunda.SSRC]bool) bool {
	return !slices.ContainsFunc(p.speakers(), func(ssrc rotunda.SSRC) bool { return !consenting[ssrc] })
}

func infoOf(s segment.Source) segmentInfo {
	return segmentInfo{Track: s.Track, Label: s.Label, Begun: s.Begun}
}

// name returns the segment's file name.
func (p segmentInfo) name() string {
	suffix := segmentSuffix
	if p.SSRC == premixSSRC {
		suffix = mixedSuffix
	}
	if p.Label != "" {
		suffix = "_" + string(p.Label) + suffix
	}
	return strconv.FormatUint(uint64(p.Epoch), 10) + "-" + strconv.FormatInt(p.Begun, 10) + suffix
}

// parseSegmentName is the inverse of segmentInfo.name.
func parseSegmentName(ssrc rotunda.SSRC, name string) (segmentInfo, bool) {
	epoch, begun, _ := strings.Cut(strings.TrimSuffix(name, filepath.Ext(name)), "-")
	begun, label, _ := strings.Cut(begun, "_")
	e, err1 := strconv.ParseUint(epoch, 10, 64)
	at, err2 := strconv.ParseInt(begun, 10, 64)
	p := segmentInfo{SSRC: ssrc, Epoch: rotunda.Epoch(e), Begun: at}
	err3 := p.Label.UnmarshalText([]byte(label))
	return p, errors.Join(err1, err2, err3) == nil && p.name() == name
}
