// Package atomicfile writes files so that a crash, of the process or of the machine, leaves each of them as it was or as it
// was to be, and never half of it.
//
// The invariant: what Replace and Box.Put have returned for without an error is found after a crash; what they have failed
// for may be found. Everything here may be used from any goroutine.
package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
)

// halfSuffix is of files that were not finished; nothing was said about them yet.
const halfSuffix = ".half"

// What a Step may be.
const (
	MakeFolder = "make folder"
	Open       = "open"
	Write      = "write"
	Sync       = "sync"
	Rename     = "rename"
	SyncFolder = "sync folder"
	Remove     = "remove"
)

// Step is one change: a crash may come before it, after it or halfway through.
type Step struct {
	Name string
	Path string // what it changes; of Rename what it changes to
	Data []byte // of Write: all of it
}

// Disk is where files are. The zero Disk is the machine's.
type Disk struct {
	// Around, where set, is called in place of every step, and carries it out by calling do. Tests end the process in it.
	Around func(s Step, do func() error) error
}

func (d *Disk) step(s Step, do func() error) error {
	if d.Around == nil {
		return do()
	}
	return d.Around(s, do)
}

// Replace writes a file, and the folders above it where there are none. When it has returned without an error the file is on
// the disk; until then there is either the old one or the new one.
func (d *Disk) Replace(path string, b []byte) error {
	if err := d.MakeDir(filepath.Dir(path)); err != nil {
		return err
	}
	return d.replace(path, b)
}

func (d *Disk) replace(path string, b []byte) error {
	return d.ReplaceFunc(path+halfSuffix, func(f *os.File) (string, error) {
		return path, d.step(Step{Name: Write, Path: f.Name(), Data: b}, func() error { _, err := f.Write(b); return err })
	})
}

// ReplaceFunc is like Replace, but calls write to fill the private file temp, and then renames it to the path that write returns.
// Both must be in the same directory, which must exist. A crash may leave temp behind.
func (d *Disk) ReplaceFunc(temp string, write func(*os.File) (path string, err error)) error {
	path, err := d.write(temp, write)
	if err == nil {
		err = d.step(Step{Name: Rename, Path: path}, func() error { return os.Rename(temp, path) })
	}
	if err != nil {
		return errors.Join(err, ignore(os.Remove(temp), fs.ErrNotExist))
	}
	return d.SyncDir(filepath.Dir(path))
}

// write creates, fills and syncs a temporary file.
func (d *Disk) write(temp string, fill func(*os.File) (string, error)) (path string, err error) {
	var f *os.File
	err = d.step(Step{Name: Open, Path: temp}, func() (err error) {
		_ = os.Remove(temp) // a leftover may have other permissions; OpenFile reports one that remains
		f, err = os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		return err
	})
	if err != nil {
		return "", err
	}
	if path, err = fill(f); err == nil {
		err = d.Sync(f)
	}
	return path, errors.Join(err, f.Close())
}

// Sync makes the content of a file durable.
func (d *Disk) Sync(f *os.File) error { return d.step(Step{Name: Sync, Path: f.Name()}, f.Sync) }

// Move renames a file or a directory whose content has been synced, and syncs both parent directories.
func (d *Disk) Move(from, to string) error {
	if err := d.step(Step{Name: Rename, Path: to}, func() error { return os.Rename(from, to) }); err != nil {
		return err
	}
	if filepath.Dir(from) == filepath.Dir(to) {
		return d.SyncDir(filepath.Dir(to))
	}
	return errors.Join(d.SyncDir(filepath.Dir(to)), d.SyncDir(filepath.Dir(from)))
}

// MakeDir creates a directory and its missing parents, and syncs their entries.
func (d *Disk) MakeDir(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	above := filepath.Dir(dir)
	if err := d.MakeDir(above); err != nil {
		return err
	}
	err := d.step(Step{Name: MakeFolder, Path: dir}, func() error { return ignore(os.Mkdir(dir, 0o700), fs.ErrExist) })
	if err != nil {
		return err
	}
	if err = d.SyncDir(above); err != nil {
		_ = os.Remove(dir) // otherwise the next call would find the directory and skip the sync
	}
	return err
}

// SyncDir makes the creations, renames and removals in a directory durable.
func (d *Disk) SyncDir(dir string) error {
	return d.step(Step{Name: SyncFolder, Path: dir}, func() error {
		f, err := os.Open(dir)
		if err != nil {
			return err
		}
		if runtime.GOOS == "windows" { // which syncs no folders
			return f.Close()
		}
		return errors.Join(ignore(ignore(f.Sync(), syscall.EINVAL), errors.ErrUnsupported), f.Close()) // some network shares cannot sync directories
	})
}

func ignore(err, what error) error {
	if errors.Is(err, what) {
		return nil
	}
	return err
}
