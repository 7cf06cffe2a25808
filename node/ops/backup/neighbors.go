package backup

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"rotunda/control/eventlog/etcd"
)

// neighbors reads the backups in a directory, whatever their names. It refuses those that any user could have written.
type neighbors struct {
	directory
	keys string // content of the key file
}

func isRegular(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

func (n neighbors) list(context.Context) (all []stored, err error) {
	entries, err := readDir(n.path)
	for _, e := range entries {
		b, ok := parseName(e.Name())
		if path := filepath.Join(n.path, e.Name()); !ok && isRegular(path) && !strings.HasSuffix(path, partialSuffix) {
			b, ok = n.identify(path)
		}
		if b.file = e.Name(); ok {
			all = append(all, b)
		}
	}
	return all, err
}

// identify reports whether a file is a backup. If its beginning does not give the node and the time, the result has only the modification time.
func (n neighbors) identify(path string) (b stored, ok bool) {
	if info, err := os.Stat(path); err == nil {
		b.at = info.ModTime()
	}
	named := filepath.Ext(path) == nameSuffix // it is reported if it cannot be read
	f, err := os.Open(path)
	if err != nil {
		return b, named
	}
	defer f.Close()
	in := bufio.NewReader(f)
	start, _ := in.Peek(64) // a tar archive begins with the name of its first entry
	if !bytes.HasPrefix(start, []byte(ageMagic)) && !bytes.Contains(start, []byte(aboutEntry)) && !etcd.IsBackup(start) {
		return b, named
	}
	if c := new(contents); c.open(in, n.keys, false) == nil && c.archive != nil {
		b.node, b.at = c.About.Node, c.About.Taken
	}
	return b, true
}

func (n neighbors) open(_ context.Context, b stored) (io.ReadCloser, error) {
	path := filepath.Join(n.path, b.file)
	for _, name := range []string{n.path, path} {
		if info, err := os.Stat(name); err == nil && info.Mode().Perm()&0o002 != 0 {
			return nil, fmt.Errorf("skipped, because any user can write to %s; if you trust this backup, restore it too", absolute(name))
		}
	}
	return os.Open(path)
}
