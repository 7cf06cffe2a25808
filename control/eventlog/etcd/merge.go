package etcd

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"rotunda"
	"rotunda/control/eventlog"
)

// Merged is a backup in which some streams have been replaced by their newer versions.
type Merged struct {
	Backup  []byte // nil if no stream was replaced
	Newer   int    // the number of streams that were replaced
	Skipped int    // the number of newer streams that are damaged, have another history, or were not allowed
}

// Merge selects the streams that are updated from a directory.
type Merge struct {
	Wanted, Allowed func(rotunda.RoomID) bool
	// Index names a table in which each key ends with the name of a stream. Those rows are replaced with their stream.
	Index rotunda.RoomID
}

// Dir updates a backup from the data directory of a stopped control node. It replaces each wanted stream of the backup that the directory
// continues, if it is allowed and intact. A stream's own rows stay as they are in the backup, because they may refer to files that were
// backed up with it. They are dropped if the newer stream has none left.
func (o Merge) Dir(ctx context.Context, backup io.Reader, dir string) (m Merged, err error) {
	disk, err := readDir(dir)
	if err != nil {
		return m, err
	}
	values := map[string][]byte{}
	if err := readBackup(backup, func(key string, value []byte) error { values[key] = value; return nil }); err != nil {
		return m, err
	}
	newer, hasRows := map[rotunda.RoomID]bool{}, map[rotunda.RoomID]bool{}
	for _, r := range disk {
		id := streamOf(r.key)
		hasRows[id] = hasRows[id] || strings.HasPrefix(r.key, rowPrefix)
		if r.key != headKey(id) || !o.Wanted(id) {
			continue
		}
		old, _, errOld := cutPosition(values[r.key])
		switch head, _, err := cutPosition(r.value); {
		case errOld != nil || err == nil && head.Seq <= old.Seq:
		case o.Allowed(id) && disk.continues(ctx, id, old):
			newer[id] = true
		default:
			m.Skipped++
		}
	}
	if m.Newer = len(newer); m.Newer == 0 || ctx.Err() != nil {
		return m, ctx.Err()
	}
	replaced := func(key string) bool {
		if strings.HasPrefix(key, tablePrefix(o.Index)) {
			return newer[rotunda.RoomID(path.Base(key))]
		}
		return newer[streamOf(key)] && (!strings.HasPrefix(key, rowPrefix) || !hasRows[streamOf(key)])
	}
	maps.DeleteFunc(values, func(key string, _ []byte) bool { return replaced(key) })
	for _, r := range disk {
		if replaced(r.key) {
			values[r.key] = r.value
		}
	}
	m.Backup = encodeBackup(values)
	return m, nil
}

// continues reports whether a stream is intact, and contains a position unless that has been compacted.
func (f folder) continues(ctx context.Context, id rotunda.RoomID, at eventlog.Position) bool {
	if report, err := eventlog.Verify(ctx, reader{f}, id); err != nil || report.Err != nil {
		return false
	}
	_, _, err := reader{f}.Read(ctx, id, at, 1)
	return err == nil || errors.Is(err, eventlog.ErrPruned)
}

// encodeBackup returns a backup with the given keys and values.
func encodeBackup(values map[string][]byte) []byte {
	var b bytes.Buffer
	b.WriteString(backupMagic)
	for _, key := range slices.Sorted(maps.Keys(values)) {
		b.Write(appendField(appendField(b.AvailableBuffer(), []byte(key)), values[key]))
	}
	b.Write(appendField(nil, nil))
	sum := sha256.Sum256(b.Bytes())
	return append(b.Bytes(), sum[:]...)
}

// appendField appends a key or a value of a backup.
func appendField(b, field []byte) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(field))), field...)
}
