package backup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
)

// contents is a backup that is being read, and then what it has besides recordings and avatars.
type contents struct {
	About About // empty for a backup of the log alone
	Summary
	plain   io.Reader
	archive *Reader // nil for a backup of the log alone
	log     *eventlog.Image
	files   map[string]file // by their entry, or by their absolute path if they are outside the data directory
}

// open reads the beginning of a backup. A trusted one need not be encrypted.
func (c *contents) open(in io.Reader, keys string, trusted bool) error {
	plain, err := decrypt(in, keys, trusted)
	if err != nil {
		return err
	}
	c.plain, c.files = plain, map[string]file{}
	if start, err := plain.Peek(64); err != nil && err != io.EOF {
		return fmt.Errorf("%w: %v", ErrDamaged, err)
	} else if etcd.IsBackup(start) {
		return nil
	}
	if c.archive, err = NewReader(plain); err != nil {
		return err
	}
	c.About = c.archive.About
	invalid := func(name string) bool { return !filepath.IsAbs(name) || filepath.Clean(name) != name }
	if c.About.Node.Valid() != nil || invalid(c.About.Data) || slices.ContainsFunc(c.About.Files, invalid) {
		return fmt.Errorf("%w: it has an invalid node or an invalid path", ErrDamaged)
	}
	return nil
}

// read reads and verifies the rest. It copies the backup of the log to raw, and passes each avatar and each file of a recording to bulk.
func (c *contents) read(raw io.Writer, bulk func(entry string, f file) error) (err error) {
	log, pieces := io.Pipe()
	done := make(chan error, 1)
	go func() {
		avatars := 0
		image, err := etcd.ReadImage(io.TeeReader(log, raw), func(_ string, content []byte) error {
			avatars++
			return bulk(fmt.Sprint(DataPrefix, avatarsDir, "/", avatars), file{data: content})
		})
		if err == nil {
			_, err = io.Copy(io.Discard, log) // such as a line end that a script has added
		}
		log.CloseWithError(err)
		c.log = image
		done <- err
	}()
	if c.archive == nil {
		_, err = io.Copy(pieces, c.plain)
	} else {
		c.Summary, err = c.archive.each(func(entry string, f file) error { return c.add(entry, f, pieces, bulk) })
	}
	pieces.Close()
	if err = cmp.Or(err, <-done); err == nil && c.log.Undated {
		c.log.Taken = c.About.Taken
	}
	return err
}

func (c *contents) add(entry string, f file, log io.Writer, bulk func(string, file) error) (err error) {
	inData, isData := strings.CutPrefix(entry, DataPrefix)
	top, _, _ := strings.Cut(inData, "/")
	switch i, unnumbered := strconv.Atoi(strings.TrimPrefix(entry, filePrefix)); {
	case entry == LogEntry:
		_, err = log.Write(f.data)
	case unnumbered == nil && i >= 0 && i < len(c.About.Files):
		c.files[c.About.Files[i]] = f
	case !isData || !filepath.IsLocal(inData) || path.Clean(entry) != entry || top == "log" || survivesRestore(top):
		return fmt.Errorf("%w: invalid name %.80q", ErrDamaged, entry)
	case top == recordingsDir && !isYAML(entry):
		return bulk(entry, f)
	default:
		c.files[entry] = f
	}
	return err
}

// readStored reads and verifies a stored backup.
func readStored(ctx context.Context, place store, b stored, keys string, trusted bool) (c contents, err error) {
	in, err := place.open(ctx, b)
	if err != nil {
		return c, err
	}
	defer in.Close()
	if err = c.open(in, keys, trusted); err == nil {
		err = c.read(io.Discard, func(string, file) error { return ctx.Err() })
	}
	return c, err
}
