package recording

import (
	"context"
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
	modified time.Time // zero if the segment was evicted and is only in the bucket
	uploaded bool      // the whole segment is in the configured bucket
	receipts []string  // paths of the upload receipts
}

func (g segmentFile) onDisk() bool { return !g.modified.IsZero() }

// scan lists this node's segments of a room, in a stable order.
func (s *Store) scan(id rotunda.RoomID) (all []segmentFile, err error) {
	entries, err := os.ReadDir(s.dir(id))
	if err != nil {
		return nil, ignoreError(fs.ErrNotExist, err)
	}
	for _, e := range entries {
		ssrc, err := strconv.ParseUint(e.Name(), 10, 32)
		if !e.IsDir() || err != nil && e.Name() != mixedName {
			continue
		}
		some, err := s.scanSpeaker(id, rotunda.SSRC(ssrc))
		if err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

func (s *Store) scanSpeaker(id rotunda.RoomID, ssrc rotunda.SSRC) (all []segmentFile, err error) {
	dir := s.speakerDir(id, ssrc)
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
		g.uploaded = g.uploaded || size == g.Size && bucket == s.bucketID()
		g.receipts = append(g.receipts, filepath.Join(dir, e.Name()))
	}
	return all, nil
}

// listSegments flushes the room's recorder and lists this node's segments that are not empty. The floor's come first,
// as in a peer's listing, so that both nodes compute the same digest.
func (s *Store) listSegments(id rotunda.RoomID) (all []segmentInfo, err error) {
	if t, _ := s.recorder(id); t != nil {
		t.write(time.Now(), false)
	}
	segments, err := s.scan(id)
	for _, g := range segments {
		if g.Size > 0 {
			all = append(all, g.segmentInfo)
		}
	}
	floor, channels := splitByLabel(all)
	return append(floor, channels...), err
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

// sealed reads an encrypted segment and its key from the disk.
func (s *Store) sealed(id rotunda.RoomID, p segmentInfo) (key [segment.KeySize]byte, sealed []byte, err error) {
	if key, err = readKey(s.speakerDir(id, p.SSRC)); err != nil {
		return key, nil, err
	}
	sealed, err = os.ReadFile(s.path(id, p))
	return key, sealed, err
}

// load is like sealed, but downloads a segment that was evicted.
func (s *Store) load(ctx context.Context, id rotunda.RoomID, p segmentInfo) (key [segment.KeySize]byte, sealed []byte, err error) {
	key, sealed, err = s.sealed(id, p)
	if !errors.Is(err, fs.ErrNotExist) || s.cfg.Bucket == nil || p.SSRC == premixSSRC {
		return key, sealed, err
	}
	held, err := s.readState(id)
	if err != nil {
		return key, nil, err
	}
	return s.download(ctx, object{id, s.cfg.Node, held.generation(p), p})
}

// digest returns a short hash of the values. The hash of a map does not depend on its iteration order.
func digest(values ...any) string {
	sum := sha256.Sum256(fmt.Appendln(nil, values...))
	return hex.EncodeToString(sum[:8])
}
