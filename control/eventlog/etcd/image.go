package etcd

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"rotunda"
	"rotunda/control/eventlog"
)

// origin identifies the state of the log that a copy was taken from.
type origin struct {
	Revision int64     `json:"revision"` // 0 in the backups of earlier releases
	Taken    time.Time `json:"taken"`
	eventlog.Lineage

	log string
}

// LogName returns the name that a log with the given ID has in an eventlog.Clock.
func LogName(id string) string {
	if id == "" {
		return ""
	}
	return hex.EncodeToString(sourceOf(id))
}

// set decodes the value of idKey or lineageKey.
func (o *origin) set(key string, value []byte) error {
	switch {
	case key == idKey:
		o.log = LogName(string(value))
	case len(value) == 0: // an earlier release did not record what it restored
		o.Seen = eventlog.Clock{"": 1}
	case json.Unmarshal(value, &o.Lineage) != nil:
		return fmt.Errorf("%w: %s is damaged", eventlog.ErrBroken, key)
	}
	return nil
}

// origin reads the log's current state.
func (l *Log) origin(ctx context.Context, options ...clientv3.OpOption) (o origin, err error) {
	resp, err := ask(ctx, l, func(ctx context.Context) (*clientv3.TxnResponse, error) {
		return l.client().Txn(ctx).Then(clientv3.OpGet(idKey, options...), clientv3.OpGet(lineageKey, options...)).Commit()
	})
	if err != nil {
		return o, err
	}
	o.Revision, o.Taken = resp.Header.Revision, time.Now().UTC()
	for _, r := range resp.Responses {
		for _, kv := range r.GetResponseRange().Kvs {
			err = cmp.Or(err, o.set(string(kv.Key), kv.Value))
		}
	}
	return o, err
}

// Seen returns the writes that the log has: its own, and those of the copies that were restored into it.
func (l *Log) Seen(ctx context.Context) (eventlog.Clock, error) {
	o, err := l.origin(ctx)
	return o.image(nil).Seen, err
}

// image sorts the keys of a log into streams. The histories are readers of a folder.
func (o origin) image(keys folder) *eventlog.Image {
	im := eventlog.NewImage(o.log, max(o.Revision, 1), o.Lineage, o.Taken)
	im.Undated = o.Revision == 0
	histories := map[rotunda.RoomID]folder{}
	for _, r := range keys {
		id := streamOf(r.key)
		if key, ok := strings.CutPrefix(r.key, tablePrefix(id)); ok {
			im.AddRow(id, eventlog.Row{Key: key, Value: r.value, Version: r.changed})
		} else if id != "" {
			histories[id] = append(histories[id], r)
		}
	}
	for id, f := range histories {
		head := f.get(headKey(id))
		at, _, _ := cutPosition(head.value) // the merge verifies the stream
		im.AddHistory(id, reader{f}, at, head.changed)
	}
	return im
}

// ReadImage reads a backup. If file is not nil, it receives the files in the backup, before the checksum has been verified.
func ReadImage(backup io.Reader, file func(name string, content []byte) error) (*eventlog.Image, error) {
	var o origin
	var keys folder
	dated := 0 // the number of keys that have their revision
	err := readBackup(backup, func(key string, value []byte) error {
		switch name, isFile := strings.CutPrefix(key, filePrefix); {
		case key == sourceKey:
			o.log = hex.EncodeToString(value)
		case isFile && file != nil:
			return file(name, value)
		case key == originKey && json.Unmarshal(value, &o) != nil:
			return ErrBackup
		case strings.HasPrefix(key, revisionsPrefix):
			for revision, n := binary.Varint(value); n > 0 && dated < len(keys); revision, n = binary.Varint(value) {
				keys[dated].changed, value, dated = revision, value[n:], dated+1
			}
		case key < filePrefix:
			keys = append(keys, row{key: key, value: value})
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return o.image(keys), nil
}

// DirImage reads the store in the data directory of a stopped control node, even if etcd cannot start from it.
func DirImage(dir string) (*eventlog.Image, error) {
	var o origin
	keys, err := readDir(dir)
	if err != nil {
		return nil, err
	}
	err = walkFile(storePath(dir), "key", func(revision, value []byte) error { // readDir has checked the format
		o.Revision = int64(binary.BigEndian.Uint64(revision))
		if key, content, _ := keyValue(value); string(key) == idKey || string(key) == lineageKey {
			return o.set(string(key), content)
		}
		return nil
	})
	compacted, _ := storeNumber(storePath(dir), "finishedCompactRev") // the last write may be a deletion that has been compacted
	if info, err := os.Stat(storePath(dir)); err == nil {
		o.Revision, o.Taken = max(o.Revision, int64(compacted)), info.ModTime()
	}
	return o.image(keys), err
}

func storePath(dataDir string) string { return filepath.Join(dataDir, "etcd", "member", "snap", "db") }

// HasStore reports whether a data directory has a store, which may be damaged.
func HasStore(dataDir string) bool {
	_, err := os.Stat(storePath(dataDir))
	return !os.IsNotExist(err)
}

// storeNumber returns a number from the metadata of a store file, or 0 if it has none of that name.
func storeNumber(file, name string) (n uint64, err error) {
	err = walkFile(file, "meta", func(key, value []byte) error {
		if string(key) == name && len(value) >= 8 {
			n = binary.BigEndian.Uint64(value)
		}
		return nil
	})
	return n, err
}
