package logstate

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"rotunda/control/eventlog"
)

// A state that exceeds eventlog.SnapshotMax is stored in pages, which are rows of the stream's table:
//
//	snapshot/<seq, 16 hex digits>/<first 8 bytes of the checksum, in hex>/<page, 4 digits>
//
// The snapshot's data is then pagedMagic, the SHA-256 of the state's encoding, and the number of pages in 4 bytes.
const (
	pagedMagic = "rotunda paged snapshot 1\n"
	pagePrefix = "snapshot/"
	pageSize   = 512 << 10
)

func pagesAt(seq uint64) string { return fmt.Sprintf("%s%016x/", pagePrefix, seq) }

func pageKey(seq uint64, sum []byte, page int) string {
	return fmt.Sprintf("%s%x/%04d", pagesAt(seq), sum[:8], page)
}

// writePages stores an encoded state in pages, and returns the data of the snapshot that refers to them.
func writePages(ctx context.Context, t eventlog.Table, seq uint64, encoded []byte) ([]byte, error) {
	sum, pages := sha256.Sum256(encoded), 0
	for page := range slices.Chunk(encoded, pageSize) {
		if err := t.Update(ctx, eventlog.Update{Put: []eventlog.Row{{Key: pageKey(seq, sum[:], pages), Value: page}}}); err != nil {
			return nil, err
		}
		pages++
	}
	return binary.BigEndian.AppendUint32(append([]byte(pagedMagic), sum[:]...), uint32(pages)), nil
}

// readEncoded returns the encoded state of a valid snapshot, paged or not. The error wraps eventlog.ErrBroken if a page is
// missing or damaged.
func readEncoded(ctx context.Context, t eventlog.Table, s eventlog.Snapshot) ([]byte, error) {
	index, paged := bytes.CutPrefix(s.Data, []byte(pagedMagic))
	if !paged {
		return s.Data, nil
	}
	if len(index) != sha256.Size+4 {
		return nil, fmt.Errorf("malformed list of pages: %w", eventlog.ErrBroken)
	}
	var encoded []byte
	for page := range int(binary.BigEndian.Uint32(index[sha256.Size:])) {
		rows, err := t.Get(ctx, pageKey(s.At.Seq, index, page))
		if err != nil {
			return nil, err
		}
		if rows[0].Version == 0 {
			return nil, fmt.Errorf("page %d is missing: %w", page, eventlog.ErrBroken)
		}
		encoded = append(encoded, rows[0].Value...)
	}
	if sha256.Sum256(encoded) != [sha256.Size]byte(index) {
		return nil, fmt.Errorf("the pages do not match their checksum: %w", eventlog.ErrBroken)
	}
	return encoded, nil
}

// deletePages deletes the pages that are older than every stored snapshot.
func (s *Store[S]) deletePages(ctx context.Context) error {
	kept, err := s.cfg.Log.Snapshots(ctx, s.cfg.Stream)
	if err != nil || len(kept) == 0 {
		return err
	}
	t, oldest := s.cfg.Log.Table(s.cfg.Stream), pagesAt(kept[len(kept)-1].At.Seq)
	for {
		rows, err := t.Scan(ctx, pagePrefix, "", 1)
		if err != nil || len(rows) == 0 || rows[0].Key >= oldest {
			return err
		}
		if err := t.Update(ctx, eventlog.Update{Delete: []string{rows[0].Key}}); err != nil {
			return err
		}
	}
}
