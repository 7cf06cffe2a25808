//go:build unix

package serve

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// Only root can give files away, so for any other user nothing may change.
func TestAdoptFollowsLinksToTheNodesDisks(t *testing.T) {
	root, self := t.TempDir(), os.Geteuid()
	user := map[bool]int{true: 990, false: self}[self == 0]
	links := map[string]struct{ link, disk, want int }{"log": {user, user, user}, "recordings": {self, self, user}, "avatars": {user, self, self}}
	data := filepath.Join(root, "data")
	err := errors.Join(os.Mkdir(data, 0o700), os.Chown(data, user, -1))
	for name, owner := range links {
		disk, link := filepath.Join(root, name), filepath.Join(data, name)
		err = errors.Join(err, os.Mkdir(disk, 0o700), os.WriteFile(filepath.Join(disk, "file"), nil, 0o600), os.Symlink(disk, link),
			os.Chown(disk, owner.disk, -1), os.Lchown(link, owner.link, -1))
	}
	if err := errors.Join(err, adopt(data, false)); err != nil {
		t.Fatal(err)
	}
	for name, owner := range links {
		if info, err := os.Stat(filepath.Join(data, name, "file")); err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != owner.want {
			t.Errorf("the file in %s does not belong to user %d: %v", name, owner.want, err)
		}
	}
}
