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
	return errors.Join(err, chownAll(data, uid, gid))
}

// chownAll changes the owner of a tree. It follows no symbolic link out of the tree, because the node's user may have made one.
func chownAll(dir string, uid, gid int) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	return fs.WalkDir(root.FS(), ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return root.Lchown(filepath.FromSlash(path), uid, gid)
	})
}
