package evidence

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"rotunda/control/atomicfile"
	"rotunda/internal/wait"
)

const (
	// bytesMax limits a node's evidence. Audio stops earlier, which leaves room for reports of danger and then for snapshots.
	bytesMax, dangerBytesMax, audioBytesMax = 1 << 30, 960 << 20, 768 << 20
	// blockBytes is added to the size of each file.
	blockBytes = 4096

	recordSuffix = ".json"
)

var errFull = errors.New("there is no space for evidence")

// blobID is the SHA-256 of a blob, in hexadecimal. It is also the name of its file.
type blobID string

func idOf(data []byte) blobID {
	sum := sha256.Sum256(data)
	return blobID(hex.EncodeToString(sum[:]))
}

// store is a directory of records and blobs. It is safe for concurrent use.
type store struct {
	dir      string
	disk     *atomicfile.Disk
	hasSpace func() bool
	used     atomic.Int64

	mu      wait.Mutex // guards what follows, and the files
	records map[string]record
	sizes   map[string]int64 // of every file
	damaged bool             // a record is unreadable, so it is unknown which blobs are in use
}

// openStore reads the records in dir. The store is usable even if there is an error.
func openStore(dir string, disk *atomicfile.Disk, hasSpace func() bool) (*store, error) {
	s := &store{dir: dir, disk: disk, hasSpace: hasSpace, records: map[string]record{}, sizes: map[string]int64{}}
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			s.setSize(e.Name(), info.Size()+blockBytes)
		}
		if strings.HasSuffix(e.Name(), recordSuffix) {
			err = errors.Join(err, s.load(e.Name()))
		}
	}
	s.damaged = err != nil
	return s, err
}

func (s *store) load(name string) error {
	var r record
	data, err := os.ReadFile(filepath.Join(s.dir, name))
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", filepath.Join(s.dir, name), err)
	}
	s.records[r.Report] = r
	return nil
}

func recordName(report string) string { return hex.EncodeToString([]byte(report)) + recordSuffix }

func (s *store) setSize(name string, size int64) {
	s.used.Add(size - s.sizes[name])
	if s.sizes[name] = size; size == 0 {
		delete(s.sizes, name)
	}
}

func (s *store) write(name string, data []byte) error {
	err := s.disk.Replace(filepath.Join(s.dir, name), data)
	if err == nil {
		s.setSize(name, int64(len(data))+blockBytes)
	}
	return err
}

func (s *store) remove(name string) error {
	if err := os.Remove(filepath.Join(s.dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	s.setSize(name, 0)
	return nil
}

func (s *store) putRecord(r record) error {
	data, err := json.Marshal(r)
	if err == nil {
		err = s.write(recordName(r.Report), data)
	}
	if err == nil {
		s.records[r.Report] = r
	}
	return err
}

// putBlob stores data unless the store would exceed limit. Empty data has the ID "".
func (s *store) putBlob(data []byte, limit int64) (blobID, error) {
	switch id := idOf(data); {
	case len(data) == 0:
		return "", nil
	case s.sizes[string(id)] > 0:
		return id, nil
	case s.used.Load()+int64(len(data)) > limit || !s.hasSpace():
		return "", errFull
	default:
		return id, s.write(string(id), data)
	}
}

// capture is the evidence that a node has collected for a report.
type capture struct {
	record                // without blobs
	snapshot, avatar, ogg []byte
	clip                  clip // describes ogg
}

// add stores a capture. If the report already has a record, it only adds the audio.
func (s *store) add(c capture) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, known := s.records[c.Report]
	if !known {
		if r = c.record; s.used.Load() >= bytesMax || !s.hasSpace() {
			return errFull
		}
		if r.Snapshot, err = s.putBlob(c.snapshot, bytesMax); err != nil {
			return err
		}
		if r.Avatar, err = s.putBlob(c.avatar, bytesMax); err != nil {
			return err
		}
	}
	if c.ogg != nil {
		if err := s.addClip(&r, c); err != nil {
			return err
		}
	}
	if known && r.equal(s.records[c.Report]) {
		return nil
	}
	return s.putRecord(r)
}

func (s *store) addClip(r *record, c capture) error {
	c.clip.Blob = idOf(c.ogg)
	chosen, limited := chooseClip(s.records, r.Room, r.User, c.clip)
	r.Limited = r.Limited || limited
	switch {
	case chosen.Blob == "" || slices.ContainsFunc(r.Clips, func(o clip) bool { return o.Blob == chosen.Blob }):
		return nil
	case len(r.Clips) >= reportClipsMax && !c.clip.Moderator && !c.clip.Danger:
		r.Limited = true
		return nil
	case chosen.Blob == c.clip.Blob:
		limit := int64(audioBytesMax)
		if c.clip.Danger {
			limit = dangerBytesMax
		}
		if _, err := s.putBlob(c.ogg, limit); errors.Is(err, errFull) {
			r.Limited = true
			return nil
		} else if err != nil {
			return err
		}
	}
	r.Clips = append(slices.Clone(r.Clips), chosen)
	return nil
}

func (s *store) get(report string) (record, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := s.records[report]
	return r, ok
}

// read returns a blob, or nil if it is missing or damaged.
func (s *store) read(id blobID) []byte {
	data, err := os.ReadFile(filepath.Join(s.dir, string(id)))
	if err != nil || idOf(data) != id {
		return nil
	}
	return data
}

// sweep replaces each record with the result of update, or deletes it. It then deletes the files that no record needs.
// update may only remove blobs, and set Erased, Erasure and Orphaned.
func (s *store) sweep(update func(record) (next record, keep bool)) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	needed, released := map[string]bool{}, map[string]bool{}
	for id, r := range s.records {
		for _, blob := range r.blobs() {
			released[string(blob)] = true
		}
		next, keep := update(r)
		if !keep {
			delete(s.records, id)
			released[recordName(id)] = true
			continue
		}
		if !next.equal(r) {
			err = errors.Join(err, s.putRecord(next)) // after an error, the blobs are deleted all the same
		}
		needed[recordName(id)] = true
		for _, blob := range next.blobs() {
			needed[string(blob)] = true
		}
	}
	for name := range s.sizes {
		if !needed[name] && (released[name] || !s.damaged) {
			err = errors.Join(err, s.remove(name))
		}
	}
	return err
}
