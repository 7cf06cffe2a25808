package etcd

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"rotunda"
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

// sourceKey is the first key of a backup. Its value identifies the log that the backup was taken from. It is not a key of
// the log, and older versions neither write nor restore it.
const sourceKey = prefix + "about/"

// filePrefix precedes the names of the files in a backup. It sorts after all keys of the log, and older versions ignore it.
const filePrefix = prefix + "~file/_files/"

// The last keys of a backup date it. originKey has an origin as JSON. The keys with revisionsPrefix have the revision of each key of the
// log in turn, as varints. Older versions ignore them.
const originKey, revisionsPrefix = prefix + "~origin/_origin/", prefix + "~revisions/_revisions/"

// Files calls add with files that belong into a backup although they are not in the log, in ascending order of their names.
type Files func(add func(name string, content []byte) error) error

// IsBackup reports whether data is the beginning of a backup of the log.
func IsBackup(data []byte) bool { return bytes.HasPrefix(data, []byte(backupMagic)) }

// ReadFiles calls visit with each file in a backup.
func ReadFiles(r io.Reader, visit func(name string, content []byte) error) error {
	return readBackup(r, func(key string, value []byte) error {
		if name, ok := strings.CutPrefix(key, filePrefix); ok {
			return visit(name, value)
		}
		return nil
	})
}

// sourceOf returns the value of sourceKey for the log with the given ID.
func sourceOf(logID string) []byte {
	sum := sha256.Sum256([]byte("rotunda backup source 1\n" + logID))
	return sum[:]
}

// Size limits of a backup's fields.
const (
	backupKeyMax   = 512
	backupValueMax = 4 << 20
)

var (
	// ErrBackup means that the input is not a backup or is corrupt.
	ErrBackup = errors.New("not a valid backup of the log")
	// ErrCompacted means that etcd has compacted the revision being read.
	ErrCompacted = errors.New("the revision being read has been compacted")
)

// Backup writes a consistent copy of the log to w without blocking appends. It returns ErrCompacted if w is so slow
// that etcd compacts the revision; the output is then unusable. A member that has lost quorum writes its local data.
func (l *Log) Backup(ctx context.Context, w io.Writer, files ...Files) error {
	sum := sha256.New()
	out := bufio.NewWriter(io.MultiWriter(w, sum))
	if _, err := out.WriteString(backupMagic); err != nil {
		return err
	}
	err := l.backUpKeys(ctx, files, func(key string, value []byte) error {
		_, err := out.Write(appendField(appendField(out.AvailableBuffer(), []byte(key)), value))
		return err
	})
	if err != nil {
		return fmt.Errorf("backup: %w", err)
	}
	if _, err := out.Write(make([]byte, 4)); err != nil {
		return err
	}
	if err := out.Flush(); err != nil {
		return err
	}
	_, err = w.Write(sum.Sum(nil))
	return err
}

// backUpKeys calls write with the keys of a backup, in order.
func (l *Log) backUpKeys(ctx context.Context, files []Files, write func(key string, value []byte) error) error {
	var options []clientv3.OpOption
	if own := l.server(); own != nil && own.Server.Leader() == 0 {
		options = append(options, clientv3.WithSerializable())
	}
	o, err := l.origin(ctx, options...)
	if source, _ := hex.DecodeString(o.log); err == nil && len(source) > 0 {
		err = write(sourceKey, source)
	}
	if err != nil {
		return err
	}
	var revisions []int64
	o.Revision, err = l.scan(ctx, prefix, func(page []*mvccpb.KeyValue) (err error) {
		for _, kv := range page {
			revisions, err = append(revisions, kv.ModRevision), cmp.Or(err, write(string(kv.Key), kv.Value))
		}
		return err
	}, options...)
	for _, each := range files {
		if err == nil {
			err = each(func(name string, content []byte) error { return write(filePrefix+name, content) })
		}
	}
	if err != nil || o.log == "" { // revisions mean nothing without the name of their log
		return err
	}
	text, _ := json.Marshal(o) // numbers and strings always encode
	err = write(originKey, text)
	for i, part := range slices.Collect(slices.Chunk(revisions, backupValueMax/binary.MaxVarintLen64)) {
		var value []byte
		for _, revision := range part {
			value = binary.AppendVarint(value, revision)
		}
		err = cmp.Or(err, write(numbered(revisionsPrefix, uint64(i)), value))
	}
	return err
}

// appendField appends a key or a value of a backup.
func appendField(b, field []byte) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(field))), field...)
}

// Version returns a number that changes with every write, except with those to the rows of one small table.
func (l *Log) Version(ctx context.Context, except rotunda.RoomID) (int64, error) {
	resp, err := ask(ctx, l, func(ctx context.Context) (*clientv3.GetResponse, error) {
		return l.client().Get(ctx, tablePrefix(except), clientv3.WithPrefix())
	})
	if err != nil {
		return 0, err
	}
	version := resp.Header.Revision
	for _, kv := range resp.Kvs {
		version -= kv.Version // the number of its writes
	}
	return version, nil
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
