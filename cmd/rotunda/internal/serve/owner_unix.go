//go:build unix

package serve

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
)

// adopt gives the files that root has written in a data directory to the node's user: the service's if forService is set, and otherwise
// the directory's owner. That user's group may read the other files.
func adopt(data string, forService bool, others ...string) error {
	info, err := os.Stat(data)
	if err != nil || os.Geteuid() != 0 {
		return nil // nothing was written, or it already belongs to this user
	}
	owner := info.Sys().(*syscall.Stat_t)
	uid, gid := int(owner.Uid), int(owner.Gid)
	if u, err := user.Lookup(serviceName); err == nil && (forService || uid == 0 && len(others) > 0) {
		uid, _ = strconv.Atoi(u.Uid) // they are numbers on Unix
		gid, _ = strconv.Atoi(u.Gid)
	} else if forService {
		return fmt.Errorf("--service needs the package or its user and unit (see docs/operate/install.md): %w", err)
	}
	if uid == 0 {
		return nil
	}
	for _, name := range others {
		err = errors.Join(err, os.Chown(name, 0, gid), os.Chmod(name, 0o640))
	}
	entries, unreadable := os.ReadDir(data)
	for _, e := range entries {
		if e.Type() == fs.ModeSymlink {
			err = errors.Join(err, chownLinked(filepath.Join(data, e.Name()), uid, gid, chownAll))
		}
	}
	root, unopened := os.OpenRoot(data)
	if unopened != nil {
		return unopened
	}
	defer root.Close()
	return errors.Join(err, unreadable, chownAll(root, uid, gid))
}

// chownLinked changes the owner of the tree that a symbolic link leads to. The node's user may have made the link, so the directory must
// already be theirs, unless root has linked it as the place of the log or the recordings.
func chownLinked(link string, uid, gid int, chown func(root *os.Root, uid, gid int) error) error {
	ownerOf := func(info fs.FileInfo, err error) int {
		if err != nil {
			return -1
		}
		return int(info.Sys().(*syscall.Stat_t).Uid)
	}
	before, _ := os.Lstat(link)
	root, err := os.OpenRoot(link)
	if err != nil {
		return nil // it is not a directory, so nothing was written below it
	}
	defer root.Close()
	after, err := os.Lstat(link)
	bulk := filepath.Base(link) == "log" || filepath.Base(link) == "recordings"
	if ownerOf(root.Stat(".")) == uid || bulk && ownerOf(after, err) == 0 && os.SameFile(before, after) {
		return chown(root, uid, gid)
	}
	entries, _ := fs.ReadDir(root.FS(), ".")
	for _, e := range entries {
		if bulk && e.Name() != "lost+found" && ownerOf(e.Info()) == 0 {
			return fmt.Errorf("%s leads to files that belong to root: run `chown -R %d:%d %[1]s/` before you start the node", link, uid, gid)
		}
	}
	return nil
}

// chownAll changes the owner of a tree. It follows no symbolic link out of the tree, because the node's user may have made one.
func chownAll(root *os.Root, uid, gid int) error {
	return fs.WalkDir(root.FS(), ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return root.Lchown(filepath.FromSlash(path), uid, gid)
	})
}
