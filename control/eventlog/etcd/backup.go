package etcd

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"rotunda"
	"rotunda/control/eventlog"
)

// A backup holds the whole log at one revision:
//
//	22 bytes  "rotunda log backup 1\n" and 0
//	for each key, ascending: 4 bytes its length, the key, 4 bytes the value's length, the value
//	 4 bytes  0
//	32 bytes  SHA-256 of all preceding bytes
//
// The format is independent of etcd, so a backup can be restored to a cluster of any size. Restore verifies the hash
// chains.
const backupMagic = "rotunda log backup 1\n\x00"

// Size limits of a backup's fields and of one Restore transaction.
const (
	backupKeyMax      = 512
	backupValueMax    = 4 << 20
	restoreOpsMax     = 64
	restoreBytes      = 1 << 20
	backupPageTimeout = 15 * time.Second // timeout for one page of a backup; longer than an election
)

var (
	// ErrBackup means that the input is not a backup or is corrupt.
	ErrBackup = errors.New("not a valid backup of the log")
	// ErrNotEmpty means that the target log has a conflicting history for a room.
	ErrNotEmpty = errors.New("the log is not empty")
	// ErrNothingMissing means that the log already contains everything in the backup.
	ErrNothingMissing = errors.New("nothing was restored: the log already contains everything in the backup")
	// ErrCompacted means that etcd has compacted the revision being read.
	ErrCompacted = errors.New("the revision being read has been compacted")
)

// Backup writes a consistent copy of the log to w without blocking appends. It returns ErrCompacted if w is so slow
// that etcd compacts the revision; the output is then unusable. A member that has lost quorum writes its local data.
func (l *Log) Backup(ctx context.Context, w io.Writer) error {
	sum := sha256.New()
	out := bufio.NewWriter(io.MultiWriter(w, sum))
	if _, err := out.WriteString(backupMagic); err != nil {
		return err
	}
	own := l.server()
	alone := own != nil && own.Server.Leader() == 0
	var revision int64
	for from, more := prefix, true; more; {
		options := []clientv3.OpOption{clientv3.WithRange(end(prefix)), clientv3.WithLimit(headsMax)}
		if alone {
			options = append(options, clientv3.WithSerializable())
		}
		if revision > 0 {
			options = append(options, clientv3.WithRev(revision))
		}
		pctx, cancel := context.WithTimeout(ctx, backupPageTimeout)
		resp, err := ask(pctx, l, func(ctx context.Context) (*clientv3.GetResponse, error) {
			return l.client().Get(ctx, from, options...)
		})
		cancel()
		if err != nil {
			return fmt.Errorf("backup: %w", err)
		}
		revision = cmp.Or(revision, resp.Header.Revision)
		for _, kv := range resp.Kvs {
			for _, b := range [][]byte{kv.Key, kv.Value} {
				if _, err := out.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...)); err != nil {
					return err
				}
			}
			from = string(kv.Key) + "\x00"
		}
		more = resp.More
	}
	if _, err := out.Write(make([]byte, 4)); err != nil {
		return err
	}
	if err := out.Flush(); err != nil {
		return err
	}
	_, err := w.Write(sum.Sum(nil))
	return err
}

// Restore loads a backup into an empty log and then verifies every stream. It validates the whole backup before writing
// anything.
//
// A node that still has a room in memory writes it back to the log on its own. Restore therefore keeps existing streams
// that contain the backup's entries or were created after the backup. It returns ErrNothingMissing if no stream is
// missing, and ErrNotEmpty if the log has a different history for a stream. An interrupted restore can be repeated.
//
// automatic lists the streams that nodes write at startup. If the log already has such a stream, Restore keeps it.
func (l *Log) Restore(ctx context.Context, r io.ReadSeeker, automatic ...rotunda.RoomID) error {
	start, err := r.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	heads := map[rotunda.RoomID]eventlog.Position{}
	err = readBackup(r, func(key string, value []byte) error {
		if !strings.HasPrefix(key, headPrefix) {
			return nil
		}
		at, _, err := cutPosition(value)
		heads[streamOf(key)] = at
		return err
	})
	if err != nil {
		return err
	}
	missing, err := l.missing(ctx, heads, automatic)
	if err != nil {
		return err
	}
	// The first pass writes all other keys and the second writes the heads, because readers see a stream only once it
	// has a head. If a node restores or creates the stream in the meantime, the node's writes take precedence.
	for _, last := range []bool{false, true} {
		if _, err := r.Seek(start, io.SeekStart); err != nil {
			return err
		}
		puts := restoreBatch{log: l}
		err := readBackup(r, func(key string, value []byte) error {
			if !missing[streamOf(key)] || last != (strings.HasPrefix(key, headPrefix) || strings.HasPrefix(key, summaryPrefix)) {
				return nil
			}
			if last {
				return puts.put(ctx, key, value, key)
			}
			return puts.put(ctx, key, value, headKey(streamOf(key)))
		})
		if err == nil {
			err = puts.flush(ctx)
		}
		if err != nil {
			return err
		}
	}
	return eventlog.VerifyAll(ctx, l, func(r eventlog.Report) error { return r.Err })
}

// missing returns the streams of a backup that the log does not have.
func (l *Log) missing(ctx context.Context, heads map[rotunda.RoomID]eventlog.Position, automatic []rotunda.RoomID) (map[rotunda.RoomID]bool, error) {
	missing := map[rotunda.RoomID]bool{}
	for id := range heads {
		missing[id] = true
	}
	existing := 0
	for after := rotunda.RoomID(""); ; {
		rooms, err := l.Rooms(ctx, after)
		if err != nil {
			return nil, fmt.Errorf("restore: %w", err)
		}
		if len(rooms) == 0 {
			break
		}
		for _, id := range rooms {
			at, err := l.Head(ctx, id)
			if err != nil {
				return nil, fmt.Errorf("restore: %w", err)
			}
			if at.Seq == 0 || !missing[id] {
				continue // the stream has no head (an interrupted restore), or was created after the backup
			}
			delete(missing, id)
			if slices.Contains(automatic, id) {
				continue
			}
			existing++
			_, _, err = l.Read(ctx, id, heads[id], 1)
			if errors.Is(err, eventlog.ErrBroken) {
				return nil, fmt.Errorf("%w: it has a different history for %s", ErrNotEmpty, id)
			}
			if err != nil && !errors.Is(err, eventlog.ErrPruned) {
				return nil, fmt.Errorf("restore: %w", err)
			}
		}
		after = rooms[len(rooms)-1]
	}
	if existing > 0 && len(missing) == 0 {
		return nil, ErrNothingMissing
	}
	return missing, nil
}

// restoreBatch batches the writes of a restore into few transactions.
type restoreBatch struct {
	log   *Log
	puts  []clientv3.Op
	bytes int
}

// put queues a write of value to key. The write is skipped if the log contains the key given in the argument unless.
func (r *restoreBatch) put(ctx context.Context, key string, value []byte, unless string) error {
	if len(r.puts) == restoreOpsMax || r.bytes+len(value) > restoreBytes {
		if err := r.flush(ctx); err != nil {
			return err
		}
	}
	free := clientv3.Compare(clientv3.CreateRevision(unless), "=", 0)
	r.puts, r.bytes = append(r.puts, clientv3.OpTxn([]clientv3.Cmp{free}, []clientv3.Op{clientv3.OpPut(key, string(value))}, nil)), r.bytes+len(value)
	return nil
}

func (r *restoreBatch) flush(ctx context.Context) error {
	if len(r.puts) == 0 {
		return nil
	}
	if _, err := r.log.client().Txn(ctx).Then(r.puts...).Commit(); err != nil {
		return fmt.Errorf("restore: %w", appendError(err))
	}
	r.puts, r.bytes = nil, 0
	return nil
}

// readBackup calls fn with every key and value. The backup is known to be valid only once readBackup returns nil.
func readBackup(r io.Reader, fn func(key string, value []byte) error) error {
	in := &hashingReader{r: bufio.NewReader(r), sum: sha256.New()}
	if magic, err := in.read(len(backupMagic)); err != nil || string(magic) != backupMagic {
		return ErrBackup
	}
	for before := ""; ; {
		key, err := in.field(backupKeyMax)
		if err != nil {
			return err
		}
		if len(key) == 0 {
			break
		}
		value, err := in.field(backupValueMax)
		if err != nil {
			return err
		}
		if k := string(key); k <= before || !strings.HasPrefix(k, prefix) {
			return fmt.Errorf("%w: key %.100q", ErrBackup, k)
		}
		before = string(key)
		if err := fn(before, value); err != nil {
			return err
		}
	}
	want := in.sum.Sum(nil)
	if got, err := in.read(len(want)); err != nil || !bytes.Equal(got, want) {
		return fmt.Errorf("%w: checksum mismatch", ErrBackup)
	}
	return nil
}

// hashingReader is a reader that hashes the bytes it reads.
type hashingReader struct {
	r   *bufio.Reader
	sum hash.Hash
}

func (s *hashingReader) read(n int) ([]byte, error) {
	b := make([]byte, n)
	if _, err := io.ReadFull(s.r, b); err != nil {
		return nil, fmt.Errorf("%w: the file is truncated", ErrBackup)
	}
	s.sum.Write(b)
	return b, nil
}

func (s *hashingReader) field(sizeMax int) ([]byte, error) {
	size, err := s.read(4)
	if err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size)
	if uint64(n) > uint64(sizeMax) {
		return nil, fmt.Errorf("%w: a field of %d bytes is too large", ErrBackup, n)
	}
	return s.read(int(n))
}
