package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"rotunda/control/eventlog/etcd"
)

// gather merges the other copies of the backup's mesh into its log, and finds the newest version of each of its node's files.
func (s *Staged) gather(ctx context.Context) {
	onDisk := func(name string) bool { return s.files[DataPrefix+name].isAt(filepath.Join(s.About.Data, name)) }
	sameKey := onDisk(generatedKey)
	s.sameMesh = s.archive == nil || sameKey || onDisk(generatedCA) || filepath.Dir(s.r.Origin.Name) == localOf(s.About.Data).path
	accept := func(found contents, known bool) bool {
		ok := known || s.copies.Log.Seen.Related(found.log.Seen) || found.About.Mesh != "" && found.About.Mesh == s.About.Mesh
		for name, f := range found.files {
			if ok && found.About.Node == s.About.Node {
				s.takeNewer(name, f)
			}
		}
		return ok
	}
	s.copies.addStored(ctx, localOf(s.About.Data), time.Time{}, func(found contents) bool {
		s.sameMesh = accept(found, s.sameMesh)
		return s.sameMesh
	})
	if !etcd.InUse(logDir(s.About.Data)) {
		s.gatherDisk(ctx)
	}
	place := s.r.Origin.store
	if s.r.Origin.dir != "" {
		place = neighbors{directory{path: s.r.Origin.dir}, s.r.Keys}
	}
	if place != nil { // it may have the backups of other meshes
		taken := cmp.Or(s.About.Taken, s.log.Taken, time.Unix(0, 0)) // a log backup of an earlier release has no time
		s.copies.addStored(ctx, place, taken, func(found contents) bool { return accept(found, false) })
	}
	if s.sameNode = sameKey || s.sameMesh && !Generated(s.About.Data) && s.mayBeLocal(); s.sameNode {
		_ = eachFile(s.About, func(_, name string, f file) error { s.takeNewer(name, f); return nil }) // the backup replaces an unreadable file
	}
}

// gatherDisk merges the log of the stopped node, if that belongs to the backup's mesh.
func (s *Staged) gatherDisk(ctx context.Context) {
	const name = "the log on this disk"
	if slices.Contains(s.copies.names, name) {
		return
	}
	if im, err := etcd.DirImage(logDir(s.About.Data)); err == nil && (s.sameMesh || s.copies.Log.Seen.Related(im.Seen)) {
		s.sameMesh = true
		s.copies.add(ctx, name, im)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.copies.Unread = append(s.copies.Unread, err.Error())
	}
}

// takeNewer replaces a file of the backup by another version, unless that is older or damaged. A rollback only notes it.
func (s *Staged) takeNewer(name string, f file) {
	old, had := s.files[name]
	switch note := "Rolled back the keys or settings in " + strings.TrimPrefix(name, DataPrefix) + "."; {
	case s.archive == nil, had && (f.modified.Before(old.modified) || formOf(name, f.data) < formOf(name, old.data)):
	case !s.r.Rollback: // also if only the time differs, so that a version in between cannot replace it
		s.files[name] = f
	case had && !bytes.Equal(f.data, old.data) && !slices.Contains(s.Notes, note):
		s.Notes = append(s.Notes, note)
	}
}

// formOf ranks the content of a file, so that one that has been emptied or cut short ranks below its intact version. A YAML file or a
// numeric secret may be valid JSON by chance.
func formOf(name string, data []byte) int {
	if block, _ := pem.Decode(data); block != nil || json.Valid(data) && bytes.ContainsAny(data, "{[") && !isYAML(name) {
		return 2
	}
	return min(1, len(bytes.Trim(data, "\x00")))
}

// chooseRecordings moves aside the backup's copy of each recording that has gained audio on this disk since, and the disk's copy of each other.
// The files of two copies cannot be mixed, because they have different keys.
func (s *Staged) chooseRecordings(aside string) error {
	rooms, _ := os.ReadDir(s.path(DataPrefix, recordingsDir)) // the backup may have none
	for _, room := range rooms {
		staged, disk := s.path(DataPrefix, recordingsDir, room.Name()), filepath.Join(s.About.Data, recordingsDir, room.Name())
		segments, _ := fs.Glob(os.DirFS(disk), "*/*")
		grown := slices.ContainsFunc(segments, func(name string) bool {
			info, err := os.Stat(filepath.Join(disk, name))
			old, missing := os.Stat(filepath.Join(staged, name))
			return err == nil && info.ModTime().After(s.About.Taken) && (missing != nil || info.Size() > old.Size())
		})
		loser := map[bool]string{true: staged, false: disk}[grown]
		if err := move(loser, filepath.Join(aside, recordingsDir, room.Name())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
