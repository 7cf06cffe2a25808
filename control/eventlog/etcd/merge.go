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
	Backup  []byte           // nil if no stream was replaced
	Newer   []rotunda.RoomID // the streams that were replaced
	Skipped []rotunda.RoomID // the newer streams that are damaged, have another history, or were not allowed
}

// Merge selects the streams that are updated from a later copy of the log.
type Merge struct {
	Wanted, Allowed func(rotunda.RoomID) bool
	// Index names a table in which each key ends with the name of a stream. Those rows are replaced with their stream.
	Index rotunda.RoomID
	// Shared names a stream that every log has, and whose rows are replaced with it. The later copy must also have a wanted stream of the
	// backup, because otherwise it may be that of another mesh.
	Shared rotunda.RoomID
}

// Dir updates a backup from the data directory of a stopped control node. It replaces each wanted stream of the backup that the directory
// continues, if it is allowed and intact. A stream's own rows stay as they are in the backup, because they may refer to files that were
// backed up with it. They are dropped if the newer stream has none left.
func (o Merge) Dir(ctx context.Context, backup io.Reader, dir string) (Merged, error) {
	disk, err := readDir(dir)
	if err != nil {
		return Merged{}, err
	}
	return o.from(ctx, backup, disk)
}

// Later is like Dir, but takes the newer streams from a later backup.
func (o Merge) Later(ctx context.Context, backup, later io.Reader) (Merged, error) {
	var f folder
	err := readBackup(later, func(key string, value []byte) error {
		if !strings.HasPrefix(key, filePrefix) {
			f = append(f, row{key: key, value: value})
		}
		return nil
	})
	if err != nil {
		return Merged{}, err
	}
	return o.from(ctx, backup, f)
}

func (o Merge) from(ctx context.Context, backup io.Reader, disk folder) (m Merged, err error) {
	values := map[string][]byte{}
	if err := readBackup(backup, func(key string, value []byte) error { values[key] = value; return nil }); err != nil {
		return m, err
	}
	related := slices.ContainsFunc(disk, func(r row) bool {
		return strings.HasPrefix(r.key, headPrefix) && o.Wanted(streamOf(r.key)) && values[r.key] != nil
	})
	newer, hasRows := map[rotunda.RoomID]bool{}, map[rotunda.RoomID]bool{}
	for _, r := range disk {
		id := streamOf(r.key)
		hasRows[id] = hasRows[id] || strings.HasPrefix(r.key, rowPrefix)
		shared := id == o.Shared && related
		if r.key != headKey(id) || !o.Wanted(id) && !shared {
			continue
		}
		old, _, errOld := cutPosition(values[r.key])
		switch head, _, err := cutPosition(r.value); {
		case errOld != nil && (!shared || values[r.key] != nil), err == nil && head.Seq <= old.Seq: // the shared stream may have begun since
		case o.Allowed(id) && disk.continues(ctx, id, old):
			newer[id] = true
		default:
			m.Skipped = append(m.Skipped, id)
		}
	}
	if m.Newer = slices.Sorted(maps.Keys(newer)); len(newer) == 0 || ctx.Err() != nil {
		return m, ctx.Err()
	}
	replaced := func(key string) bool {
		if strings.HasPrefix(key, tablePrefix(o.Index)) {
			return newer[rotunda.RoomID(path.Base(key))]
		}
		id := streamOf(key)
		return newer[id] && (!strings.HasPrefix(key, rowPrefix) || !hasRows[id] || id == o.Shared)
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
