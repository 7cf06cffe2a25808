package backup

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"rotunda/control/atomicfile"
)

// files makes this package's changes to the disk durable.
var files = new(atomicfile.Disk)

// file is a version of a file.
type file struct {
	data     []byte
	modified time.Time
}

// readFile treats anything but a regular file as missing.
func readFile(path string) (file, error) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return file{}, cmp.Or(err, fmt.Errorf("%s is not a regular file: %w", path, fs.ErrNotExist))
	}
	data, err := os.ReadFile(path)
	return file{data, info.ModTime()}, err
}

// write writes a private file with f's modification time, and creates its directories.
func (f file) write(path string) error {
	return cmp.Or(files.Replace(path, f.data), os.Chtimes(path, f.modified, f.modified))
}

// move moves a file or a directory, and merges a directory into one that exists. A mount point or a symbolic link to a directory stays in
// place, and only its content moves.
func move(from, to string) error {
	if err := files.MakeDir(filepath.Dir(to)); err != nil {
		return err
	}
	own, err := os.Lstat(from)
	if err != nil {
		return err
	}
	target, err := os.Stat(from)
	isDir := err == nil && target.IsDir()
	if !isDir || own.IsDir() {
		if err := files.Move(from, to); !errors.As(err, new(*os.LinkError)) { // if the rename itself has failed, the content is copied
			return err
		}
	}
	if !isDir {
		f, err := os.Open(from)
		if err != nil {
			return err
		}
		if err := errors.Join(WriteFile(to, func(w io.Writer) error { _, err := f.WriteTo(w); return err }), f.Close()); err != nil {
			return err
		}
		return os.Remove(from)
	}
	entries, err := os.ReadDir(from)
	for _, e := range entries {
		if err == nil && e.Name() != "lost+found" {
			err = move(filepath.Join(from, e.Name()), filepath.Join(to, e.Name()))
		}
	}
	if own.IsDir() {
		_ = os.Remove(from) // it fails for a mount point
	}
	return err
}

// isAt reports whether path is a regular file with f's content.
func (f file) isAt(path string) bool {
	have, err := readFile(path)
	return err == nil && f.data != nil && bytes.Equal(f.data, have.data)
}
