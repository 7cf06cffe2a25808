// Package filewatch detects changes to a group of small files by polling their contents. Unlike file system notifications,
// this also works for renamed files, replaced symbolic links such as those of Kubernetes volumes, and network file systems.
package filewatch

import (
	"crypto/sha256"
	"fmt"

	"rotunda/internal/textfile"
)

// reportAfter is the number of polls for which the files must stay unchanged and unusable before Poll returns an error.
const reportAfter = 10

// Watcher watches one group of files. The zero value is ready to use. It is not safe for concurrent use.
type Watcher struct {
	first  string // digest at the first poll; empty once the files have changed
	seen   string // digest at the last poll
	stable int    // number of polls since seen changed
	loaded bool   // the files that seen describes have been loaded
}

// Poll calls load if the files are the same as at the previous poll and have not been loaded yet. It therefore skips files
// that are still being written, and retries until load succeeds. changed reports that new contents were loaded. An error
// from load is returned once for each version of the files, after a delay that lets a writer finish the group.
func (w *Watcher) Poll(load func() error, files ...string) (changed bool, err error) {
	now := digest(files)
	if w.seen == "" {
		w.first = now // these are loaded too, because they may have changed since the caller read them
	}
	if now != w.seen {
		if now != w.first {
			w.first = ""
		}
		w.seen, w.stable, w.loaded = now, 0, false
		return false, nil
	}
	if w.loaded {
		return false, nil
	}
	w.stable++
	if err := load(); err != nil {
		if w.stable == reportAfter {
			return false, err
		}
		return false, nil
	}
	w.loaded = true
	return w.first == "", nil
}

// digest returns a hash of the files' contents and read errors.
func digest(files []string) string {
	h := sha256.New()
	for _, name := range files {
		data, err := textfile.Read(name)
		fmt.Fprintf(h, "%v %d %s", err, len(data), data)
	}
	return string(h.Sum(nil))
}
