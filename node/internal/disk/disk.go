// Package disk checks that a node's directories are writable and have free space.
package disk

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"rotunda/control/atomicfile"
	"rotunda/internal/dependency"
)

// A disk is nearly full if less than warnMax is free, or less than a fifth of a small disk. Recording needs half of that at most.
const warnMax = 2 << 30

// NearlyFull reports whether a disk is nearly full. One of unknown size never is.
func NearlyFull(free, total int64) bool { return total > 0 && free < min(warnMax, total/5) }

// writeMax is the time after which a trial write has failed.
const writeMax = 10 * time.Second

// Disks examines the file systems of a machine. A directory that does not exist yet is on the file system of its parent.
type Disks interface {
	// Space returns the available and the total bytes of the file system that holds dir, or zeros if they are unknown.
	Space(dir string) (free, total int64)
	// TryWrite writes a file in dir and removes it.
	TryWrite(dir string) error
}

// System is the Disks of the real machine.
type System struct{}

// TryWrite implements Disks.
func (System) TryWrite(dir string) error {
	f, err := os.CreateTemp(existing(dir), ".probe-")
	if err != nil {
		return err
	}
	_, err = f.Write(make([]byte, 4096)) // some file systems store a smaller file without allocating a block
	return errors.Join(err, f.Sync(), f.Close(), os.Remove(f.Name()))
}

// existing returns dir, or its nearest parent that exists.
func existing(dir string) string {
	for {
		if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			return dir
		}
		dir = filepath.Dir(dir)
	}
}

// Separate reports whether the directory sub needs a probe besides that of its parent: it is a link, has another file system, or
// is not writable.
func Separate(d Disks, sub string) bool {
	info, err := os.Lstat(sub)
	if err != nil {
		return false
	}
	return info.Mode()&fs.ModeSymlink != 0 || otherDevice(sub, filepath.Dir(sub)) || d.TryWrite(sub) != nil && d.TryWrite(filepath.Dir(sub)) == nil
}

// Shared reports whether two directories use the same storage. The volumes of one pool are different devices, but have the same free space.
func Shared(d Disks, a, b string) bool {
	const writtenMeanwhile = 4 << 20
	freeA, totalA := d.Space(a)
	freeB, totalB := d.Space(b)
	return totalA == totalB && (!otherDevice(existing(a), existing(b)) || max(freeA-freeB, freeB-freeA) < writtenMeanwhile)
}

// Probe returns a probe that fails if dir is not writable, or if its disk is stalled, full or nearly full.
func Probe(d Disks, dir string) dependency.Probe {
	var timeout atomicfile.Timeout
	return dependency.Probe{Kind: dependency.Disk, Name: dir, Try: func(context.Context) (string, error) {
		if err := timeout.Do(writeMax, func() error { return d.TryWrite(dir) }); err != nil {
			return "", diagnose(err)
		}
		free, total := d.Space(dir)
		if total == 0 {
			return "wrote and removed a file", nil
		}
		space := fmt.Sprintf("%d MiB of %d MiB are free", free>>20, total>>20)
		if NearlyFull(free, total) {
			return "", &dependency.Fault{Cause: dependency.Full, Key: "data", Remedy: freeSpace, Err: errors.New("the disk is nearly full: " + space)}
		}
		return "wrote and removed a file; " + space, nil
	}}
}

const freeSpace = "free space on this disk, enlarge it, or move data to a larger one"

// diagnose returns the likely cause of a failed write.
func diagnose(err error) error {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		err = path.Err // the name of the temporary file says nothing
	}
	f := &dependency.Fault{Cause: dependency.Failing, Key: "data", Remedy: "check the disk and the kernel's log", Err: fmt.Errorf("cannot write: %w", err)}
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		f.Cause, f.Remedy = dependency.Full, freeSpace
	case errors.Is(err, syscall.EROFS):
		f.Cause, f.Remedy = dependency.Configuration, "check the kernel's log for disk errors and make this mount writable, or move the directory to another disk"
	case errors.Is(err, fs.ErrPermission):
		f.Cause, f.Remedy = dependency.Credentials, "allow the node's user to write to this directory, or set data to another one"
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		f.Cause, f.Remedy = dependency.Configuration, "check data, and that its links point to directories"
	}
	return f
}
