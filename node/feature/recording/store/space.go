package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"rotunda"
)

// reserveMax is the free disk space that is left for the control log. On a small disk the reserve is a tenth of the disk.
const reserveMax = 512 << 20

var errDiskLow = errors.New("the disk is nearly full; the remaining space is reserved for the control log")

// measure returns the total size of the files at or below path, in two parts: used counts segments and keys, and cached
// counts files that can be rebuilt.
func measure(path string) (used, cached int64, err error) {
	err = filepath.WalkDir(path, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return ignoreError(fs.ErrNotExist, err)
		}
		info, err := d.Info()
		switch name := d.Name(); {
		case err != nil:
		case strings.HasPrefix(name, filePrefix):
			cached += info.Size()
		case name == keyName || strings.HasPrefix(name, attachmentPrefix) || strings.HasSuffix(name, segmentSuffix) || strings.HasSuffix(name, mixedSuffix):
			used += info.Size()
		}
		return ignoreError(fs.ErrNotExist, err)
	})
	return used, cached, err
}

// remove deletes files and directories in order, and syncs the deletions. The caller holds d.changing.
func (d *disk) remove(paths ...string) error {
	parents := map[string]bool{}
	for _, path := range paths {
		used, cached, err := measure(path)
		if err = errors.Join(err, os.RemoveAll(path)); err != nil {
			return err
		}
		d.used.Add(-used)
		d.cached.Add(-cached)
		parents[filepath.Dir(path)] = true
	}
	for _, dir := range sortedKeys(parents) {
		if err := ignoreError(fs.ErrNotExist, d.files.SyncDir(dir)); err != nil {
			return err
		}
	}
	return nil
}

// removeCached deletes the room's cached files, except those whose path starts with keep. If keep is empty, it deletes
// all of them and the caller must hold d.changing; otherwise the caller must not hold it.
func (d *disk) removeCached(id rotunda.RoomID, keep string) error {
	if keep != "" {
		d.changing.Lock()
		defer d.changing.Unlock()
	}
	for _, name := range names(d.dir(id), filePrefix) {
		if path := filepath.Join(d.dir(id), name); keep == "" || !strings.HasPrefix(path, keep) {
			if err := d.remove(path); err != nil {
				return err
			}
		}
	}
	return nil
}

// shortage returns how many bytes must be freed for the free disk space to reach the given multiple of the reserve (see
// reserveMax). The result is negative if more than that is free.
func (d *disk) shortage(reserves int64) int64 {
	free, total := d.diskSpace(d.cfg.Dir)
	return reserves*reserveOf(total) - free
}

// reserved returns the bytes that are left free for the control log.
func (d *disk) reserved() int64 {
	_, total := d.diskSpace(d.cfg.Dir)
	return reserveOf(total)
}

func reserveOf(diskSize int64) int64 { return min(reserveMax, diskSize/10) }

// freeSpace evicts cached files, then segments that are in the bucket. While the disk is still nearly full, it fails the recorders
// that cannot use the bucket instead.
func (s *Store) freeSpace(now time.Time) {
	if excess := max(s.disk.used.Load()+s.disk.cached.Load()-s.cfg.Max, s.disk.shortage(2)); excess > 0 && s.disk.cached.Load() > 0 {
		s.disk.evict(s.disk.cachedFiles(now), excess)
	}
	// Evict uploaded segments down to three quarters of the limit, which leaves room to keep recording while the bucket
	// is unavailable. Evict a little more, so that the next write does not cause another scan of all segments.
	if excess := max(s.disk.used.Load()-s.cfg.Max/4*3, s.disk.shortage(2)); excess > 0 && s.cfg.Bucket != nil {
		s.disk.evict(s.uploadedSegments(now), excess+s.disk.used.Load()/100)
	}
	low := s.disk.shortage(1) > 0
	s.disk.low.Store(low)
	for _, t := range s.recorders.all() {
		t.noteSpace(now, low, s.disk.atLimit(1))
	}
}

// evictable is a set of files that can be restored from elsewhere.
type evictable struct {
	paths []string
	size  int64
	used  time.Time
}

// evict removes the least recently used candidates until it has freed the given number of bytes.
func (d *disk) evict(candidates []evictable, bytes int64) {
	slices.SortFunc(candidates, func(a, b evictable) int { return a.used.Compare(b.used) })
	d.changing.Lock()
	defer d.changing.Unlock()
	for _, c := range candidates {
		if bytes <= 0 {
			return
		}
		if err := d.remove(c.paths...); err != nil {
			d.cfg.Logger.Warn("cannot evict a cached file", "error", err)
			continue
		}
		bytes -= c.size
	}
}

// cacheGrace protects a cached file from eviction while the request that built or opened it still needs its path.
const cacheGrace = 2 * time.Second

// cachedFiles returns the cached recordings, each with its index, and the files derived from them.
func (d *disk) cachedFiles(now time.Time) (all []evictable) {
	for _, id := range d.stored() {
		for _, name := range names(d.dir(id), filePrefix) {
			path := filepath.Join(d.dir(id), name)
			if info, err := os.Stat(path); err == nil && !strings.HasSuffix(name, indexSuffix) && now.Sub(info.ModTime()).Abs() > cacheGrace {
				all = append(all, evictable{[]string{path, path + indexSuffix}, info.Size(), info.ModTime()})
			}
		}
	}
	return all
}

// premixKeep is the age from which the premixes of a live room may be evicted.
const premixKeep = 3 * time.Hour

// uploadedSegments returns the closed segments that are both on the disk and in the bucket, and the premixes that are old
// or whose room is no longer recorded.
func (s *Store) uploadedSegments(now time.Time) (all []evictable) {
	for _, id := range s.disk.stored() {
		t, _ := s.recorders.get(id)
		segments, _ := s.disk.scan(id) // segments that cannot be listed are not evicted
		for _, g := range segments {
			age := now.Sub(g.modified) // it is wrong after a step of the clock
			if g.onDisk() && !s.disk.isOpen(id, g.segmentInfo) && (g.uploaded() || g.SSRC == premixSSRC) &&
				(t == nil || g.uploaded() && age > 2*time.Minute || age > premixKeep) {
				all = append(all, evictable{[]string{s.disk.path(id, g.segmentInfo)}, g.Size, g.modified})
			}
		}
	}
	return all
}
