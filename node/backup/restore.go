package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"rotunda/control/eventlog/etcd"
	"rotunda/internal/english"
	"rotunda/internal/network"
	"rotunda/node/config"
)

const (
	// avatarsDir, in the data directory, holds the avatars of a restore until the node has imported them.
	avatarsDir = "restored-avatars"
	// keptLog, in the data directory, is the backup of a log that the restore could not load.
	keptLog = "restored-log.backup"
	// stagingDir holds a restore until it is complete. asidePrefix begins the name of the directory with what it has replaced.
	stagingDir, asidePrefix = "restoring", "replaced-"
	dialTimeout             = 3 * time.Second
)

// Restore restores a backup on a machine whose node is stopped.
type Restore struct {
	Keys string // content of the key file, for an encrypted backup
	Data string // absolute path of the data directory; if empty, that of the backup's node
	// NewLog restores the log although the backup's node shared it with other control nodes.
	NewLog bool
	// Local describes the node that is configured on this machine. A backup of the log alone needs it.
	Local func() (About, error)
	// DefaultConfig is a file that the node would read if it existed. It is moved aside if the backup's node had no configuration file.
	DefaultConfig string
	Network       network.Network
}

// Report is the outcome of a restore.
type Report struct {
	About About
	Summary
	Written []string // the files outside the data directory
}

// Run checks the whole backup, and only then changes the machine. It deletes nothing: what is in the way is moved aside.
func (r Restore) Run(ctx context.Context, in io.Reader) (report Report, err error) {
	plain, err := decrypt(in, r.Keys)
	if err != nil {
		return report, err
	}
	var archive *Reader
	if start, unread := plain.Peek(64); unread != nil && unread != io.EOF {
		err = fmt.Errorf("%w: %v", ErrDamaged, unread)
	} else if etcd.IsBackup(start) {
		report.About, err = r.Local()
	} else if archive, err = NewReader(plain); err == nil {
		report.About = archive.About
	}
	if err != nil {
		return report, err
	}
	report.About.Data = cmp.Or(r.Data, report.About.Data)
	a, staging := report.About, filepath.Join(report.About.Data, stagingDir)
	loadLog, note, err := r.plan(ctx, a)
	if err != nil {
		return report, err
	}
	if err := errors.Join(os.RemoveAll(staging), os.MkdirAll(filepath.Join(staging, DataPrefix), 0o700)); err != nil {
		return report, err
	}
	defer os.RemoveAll(staging)
	if archive != nil {
		report.Summary, err = archive.Each(func(name string, data []byte) error { return stage(staging, name, data) })
	} else {
		report.Notes = []string{"This backup has only the log and the avatars. The keys, configuration and recordings on this machine were kept."}
		err = writeFile(filepath.Join(staging, LogEntry), plain, os.O_TRUNC)
	}
	if err == nil {
		err = stageLog(ctx, a, staging, loadLog)
	}
	if err != nil {
		return report, err
	}
	if note != "" {
		report.Notes = append(report.Notes, note)
	}
	return report, r.install(&report, staging, archive != nil)
}

// plan decides whether the log is loaded from the backup, and returns a note about that.
func (r Restore) plan(ctx context.Context, a About) (loadLog bool, note string, err error) {
	if etcd.InUse(filepath.Join(a.Data, "log")) || r.answers(ctx, a.Admin) {
		return false, "", errors.New("a node is running on this machine: stop it first, or use --service if systemd runs it")
	}
	var others, running []string
	for _, c := range a.Control {
		if c.ID == a.Node {
			continue
		}
		if others = append(others, string(c.ID)); r.answers(ctx, c.Client) {
			running = append(running, string(c.ID))
		}
	}
	switch {
	case len(running) > 0 && r.NewLog:
		return false, "", fmt.Errorf("--new-log: the control log is still running on %s; stop the node there first", english.List(running))
	case len(running) > 0:
		return false, fmt.Sprintf("The log was not restored, because the node gets the current one from %s.", english.List(running)), nil
	case a.External || len(others) == len(a.Control) && len(others) > 0 && !a.Grow:
		return false, fmt.Sprintf("This node does not store the log. If that is lost too, run `rotunda log restore %s`; otherwise delete that file.",
			filepath.Join(a.Data, keptLog)), nil
	case len(others) > 0 && !r.NewLog:
		return false, "", fmt.Errorf("cannot reach the other control nodes (%s), which may have newer data: start them, or use --new-log if they are lost",
			english.List(others))
	case len(others) > 0:
		note = fmt.Sprintf("This node now has the only copy of the log. Empty the log directory of %s before you start them. ", english.List(others))
	}
	return true, note + "If the mesh has edges, restart them after this node has started.", nil
}

func (r Restore) answers(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	c, err := network.OrSystem(r.Network).Dial(ctx, address, network.DialOptions{})
	if err == nil {
		c.Close()
	}
	return err == nil
}

// stage writes one entry below the staging directory.
func stage(staging, name string, data []byte) error {
	if !filepath.IsLocal(name) {
		return fmt.Errorf("%w: invalid name %.80q", ErrDamaged, name)
	}
	mode := os.O_TRUNC
	if name == LogEntry {
		mode = os.O_APPEND
	}
	return writeFile(filepath.Join(staging, name), bytes.NewReader(data), mode)
}

// stageLog turns the staged backup of the log into the files of the data directory.
func stageLog(ctx context.Context, a About, staging string, load bool) error {
	data := filepath.Join(staging, DataPrefix)
	file, err := os.Open(filepath.Join(staging, LogEntry))
	if err != nil {
		return fmt.Errorf("%w: it has no log", ErrDamaged)
	}
	defer file.Close()
	count := 0
	err = etcd.ReadFiles(file, func(_ string, content []byte) error {
		count++
		return writeFile(filepath.Join(data, avatarsDir, strconv.Itoa(count)), bytes.NewReader(content), os.O_TRUNC)
	})
	if err != nil {
		return err
	}
	if !load && (a.External || !a.Grow && !slices.ContainsFunc(a.Control, func(c config.ControlNode) bool { return c.ID == a.Node })) {
		return os.Rename(file.Name(), filepath.Join(data, keptLog))
	} else if !load {
		return nil
	}
	if a.Grow {
		text, _ := json.Marshal([]config.ControlNode{a.Self}) // strings always encode
		if err := writeFile(filepath.Join(data, MembersFile), bytes.NewReader(text), os.O_TRUNC); err != nil {
			return err
		}
	}
	log, err := etcd.Open(ctx, etcd.Config{Name: string(a.Node), DataDir: filepath.Join(data, "log")})
	if err != nil {
		return err
	}
	if _, err = file.Seek(0, io.SeekStart); err == nil {
		_, err = log.Restore(ctx, file)
	}
	return errors.Join(err, log.Close())
}

// install moves the staged files into place. whole is false for a backup of the log alone, which replaces nothing else.
func (r Restore) install(report *Report, staging string, whole bool) error {
	a := report.About
	aside := filepath.Join(a.Data, asidePrefix+time.Now().UTC().Format("20060102T150405.000Z"))
	entries, err := os.ReadDir(a.Data)
	for _, e := range entries {
		name := e.Name()
		replaced := whole && name != stagingDir && name != "lost+found" && !strings.HasPrefix(name, asidePrefix) && name != "backups"
		if _, staged := os.Lstat(filepath.Join(staging, DataPrefix, name)); err == nil && (replaced || name == "log" || staged == nil) {
			err = move(filepath.Join(a.Data, name), filepath.Join(aside, name))
		}
	}
	if err == nil {
		err = move(filepath.Join(staging, DataPrefix), a.Data)
	}
	if err != nil {
		return err
	}
	if _, err := os.Stat(r.DefaultConfig); whole && a.ConfigFile == "" && err == nil {
		if err := move(r.DefaultConfig, filepath.Join(aside, "files", r.DefaultConfig)); err != nil {
			return err
		}
	}
	for i, name := range a.Files {
		if whole {
			report.restoreFile(filepath.Join(staging, filePrefix, strconv.Itoa(i)), name, aside)
		}
	}
	if _, err := os.Stat(aside); err == nil {
		report.Notes = append(report.Notes, fmt.Sprintf("What was on this machine before is in %s. Delete it when you no longer need it.", aside))
	}
	return nil
}

// restoreFile puts a staged file at its original path. If that fails, as on a read-only mount, it keeps the file in the data directory.
func (report *Report) restoreFile(staged, name, aside string) {
	want, err := os.ReadFile(staged)
	have, missing := os.ReadFile(name)
	if err == nil && missing == nil && slices.Equal(want, have) {
		return
	}
	if err == nil && missing == nil {
		err = move(name, filepath.Join(aside, "files", name))
	}
	if err == nil {
		err = errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), writeFile(name, bytes.NewReader(want), os.O_TRUNC))
	}
	if err == nil {
		report.Written = append(report.Written, name)
		return
	}
	kept := filepath.Join(report.About.Data, "restored-files", name)
	if move(staged, kept) == nil {
		err = fmt.Errorf("%w; the file is in %s", err, kept)
	}
	report.Missing = append(report.Missing, fmt.Sprintf("%s: %v", name, err))
}

// ImportAvatars passes each avatar that a restore has left in a data directory to keep, and then removes it.
func ImportAvatars(data string, keep func(picture []byte) error) error {
	dir := filepath.Join(data, avatarsDir)
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		picture, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err == nil {
			err = keep(picture)
		}
		if err == nil {
			err = os.Remove(filepath.Join(dir, e.Name()))
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(err, os.Remove(dir))
}
