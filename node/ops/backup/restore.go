package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"rotunda/control/eventlog"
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

// Restore checks or restores a backup.
type Restore struct {
	Keys string // content of the key file, for an encrypted backup
	Data string // absolute path of the data directory; if empty, that of the backup's node
	Host string // the node's new address or name; if empty, it keeps the old one
	// StopsNode means that the caller stops this machine's node after Stage, and then calls Staged.CheckStopped. It requires Local.
	StopsNode bool
	// Confirmed accepts Staged.Risks.
	Confirmed bool
	// LocalData is the data directory that a node on this machine would use. Like the directory of DefaultConfig, it needs no confirmation.
	LocalData string
	// NewLog restores the log although the backup's node shared it with other control nodes.
	NewLog bool
	// Rollback restores the backup as it is, and notes what that undoes.
	Rollback bool
	// Local describes the node that is configured on this machine. A backup of the log alone needs it.
	Local func() (About, error)
	// DefaultConfig is a file that the node would read if it existed. It is moved aside if the backup's node had no configuration file.
	DefaultConfig string
	Network       network.Network
	// Origin is the place of the backup, where later backups may be. It may be the zero value.
	Origin Origin
}

// Check verifies a backup by loading its log into a temporary directory. It changes nothing else, and contacts no other machine. The result
// only describes the backup.
func (r Restore) Check(ctx context.Context, in io.Reader) (*Staged, error) {
	s := &Staged{r: r}
	defer s.Discard()
	err := s.open(in, r.Keys, false)
	if s.About.Data = cmp.Or(r.Data, s.About.Data); err == nil {
		err = s.unpack(ctx, true)
	}
	if err == nil {
		err = s.loadLog(ctx)
	}
	return s, err
}

// Stage unpacks and checks the whole backup below the data directory. The machine's node may still be running.
func (r Restore) Stage(ctx context.Context, in io.Reader) (*Staged, error) {
	s := &Staged{r: r}
	err := s.open(in, r.Keys, false)
	if s.About.Data = cmp.Or(r.Data, s.About.Data); err == nil && s.archive == nil {
		s.About, err = r.Local()
	}
	if err == nil {
		err = s.prepare(ctx)
	}
	if err != nil {
		s.Discard()
	}
	return s, err
}

func (s *Staged) prepare(ctx context.Context) error {
	if s.archive == nil && s.r.Host != "" {
		return errors.New("--host: this backup has only the log, and no address to change")
	}
	if err := s.unpack(ctx, s.foreignData() && !s.r.Confirmed); err != nil { // an inspection lists all risks without writing to that directory
		return err
	}
	if len(s.Risks) > 0 && !s.r.Confirmed {
		return fmt.Errorf("the restore would\n  %s\nIf you expect this and know who wrote the backup, repeat the command with --yes", strings.Join(s.Risks, "\n  "))
	}
	if !s.r.StopsNode || !s.mayBeLocal() || !s.nodeRuns(ctx) {
		if err := s.checkConflicts(ctx, !s.r.StopsNode); err != nil {
			return err
		}
	}
	loadLog, note, err := s.r.plan(ctx, s.About)
	if err == nil && s.archive != nil {
		err = cmp.Or(s.writeJSON(originFile, s.About), s.placeNode(ctx))
	}
	switch a := s.About; {
	case err != nil:
	case loadLog && a.Grow:
		err = s.writeJSON(MembersFile, []config.ControlNode{a.Self})
	case loadLog:
	case s.r.Rollback:
		err = errors.New("--rollback: the node gets its log from elsewhere; stop all control nodes and add --new-log, or use `rotunda log restore --rollback`")
	case a.External || !a.Grow && !slices.ContainsFunc(a.Control, func(c config.ControlNode) bool { return c.ID == a.Node }):
		err = move(s.path(LogEntry), s.path(DataPrefix, keptLog))
	}
	s.Notes, s.loadsLog = append(s.Notes, note), loadLog
	return err
}

// nodeRuns reports whether any node is running on this machine.
func (s *Staged) nodeRuns(ctx context.Context) bool {
	return etcd.InUse(logDir(s.About.Data)) || s.r.answers(ctx, s.About.Admin)
}

// mayBeLocal reports whether the node that is configured on this machine may be the backup's.
func (s *Staged) mayBeLocal() bool {
	if s.r.Local == nil {
		return true
	}
	local, err := s.r.Local()
	return err != nil || local.Node == s.About.Node
}

// CheckStopped returns an error if a node is running on this machine, or the original is running anywhere.
func (s *Staged) CheckStopped(ctx context.Context) error { return s.checkConflicts(ctx, true) }

func (s *Staged) checkConflicts(ctx context.Context, local bool) error {
	if local && s.nodeRuns(ctx) {
		return errors.New("a node is running on this machine: stop it or its container first, or use --service if systemd runs it")
	}
	return cmp.Or(checkOriginal(ctx, s.r.Network, s.About), ctx.Err())
}

// plan decides whether the log is loaded from the backup, and returns a note about that.
func (r Restore) plan(ctx context.Context, a About) (loadLog bool, note string, err error) {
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

// survivesRestore reports whether a restore leaves an entry of the data directory in place.
func survivesRestore(name string) bool {
	return name == stagingDir || name == "lost+found" || name == "backups" || name == localDir || strings.HasPrefix(name, asidePrefix)
}

// Install merges the stopped node's log, and moves the staged files into place. It deletes nothing: what is in the way is moved aside. A whole
// backup replaces all data of another node.
func (s *Staged) Install(ctx context.Context) (err error) {
	if s.loadsLog {
		if err := s.stageLog(ctx); err != nil {
			return err
		}
	}
	a, staging, whole := s.About, s.dir, s.archive != nil && s.About.Format == format && (!s.sameNode || s.r.Rollback)
	aside := filepath.Join(a.Data, asidePrefix+time.Now().UTC().Format("20060102T150405.000Z"))
	if !whole {
		err = s.chooseRecordings(aside)
	}
	entries, unreadable := os.ReadDir(a.Data)
	for _, e := range entries {
		name := e.Name()
		_, unstaged := os.Lstat(filepath.Join(staging, DataPrefix, name))
		if err == nil && (whole && !survivesRestore(name) || name == localDir && !s.sameMesh || name == "log" || unstaged == nil && name != recordingsDir) {
			err = move(filepath.Join(a.Data, name), filepath.Join(aside, name))
		}
	}
	if err = cmp.Or(err, unreadable); err == nil {
		err = move(filepath.Join(staging, DataPrefix), a.Data)
	}
	if err != nil {
		return err
	} else if s.loadsLog && !s.copies.Log.Seen.Covers(readSource(a.Data).Seen) {
		s.Missing = append(s.Missing, "the changes in the newest local backup, which could not be read")
		_ = os.Remove(filepath.Join(a.Data, localDir, sourceFile)) // otherwise the node refuses the log, and names the cause
	}
	if _, err := os.Stat(s.r.DefaultConfig); whole && a.ConfigFile == "" && err == nil {
		if err := move(s.r.DefaultConfig, filepath.Join(aside, "files", s.r.DefaultConfig)); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.files)) {
		if filepath.IsAbs(name) && !s.files[name].isAt(name) {
			s.restoreFile(name, aside)
		}
	}
	if _, err := os.Stat(aside); err == nil {
		s.note("What was on this machine before is in %s. Delete it when you no longer need it.", aside)
	}
	return nil
}

// stageLog creates the log that replaces the one on the disk.
func (s *Staged) stageLog(ctx context.Context) error {
	if s.gatherDisk(ctx); s.r.Rollback {
		s.copies.Log.Seen = s.copies.Log.Seen.Join(readSource(s.About.Data).Seen)
		s.Notes = append(s.Notes, s.copies.RollBack(ctx, s.log)...)
	}
	s.Notes = append(s.Notes, s.copies.Notes()...)
	err := s.loadLog(ctx)
	if errors.Is(err, eventlog.ErrBroken) {
		s.Missing, err = append(s.Missing, fmt.Sprintf("an intact copy of all streams, which `rotunda verify` lists: %v", err)), nil
	}
	return cmp.Or(err, ctx.Err())
}

// restoreFile puts a staged file at its original path. If that fails, as on a read-only mount, it keeps the file in the data directory.
func (s *Staged) restoreFile(name, aside string) {
	want, err := readFile(s.staged(name))
	if info, missing := os.Lstat(name); err == nil && missing == nil && !info.IsDir() {
		err = move(name, filepath.Join(aside, "files", name))
	}
	if err == nil {
		err = errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), want.write(name))
	}
	if err == nil {
		s.Written = append(s.Written, name)
		return
	}
	kept := filepath.Join(s.About.Data, "restored-files", name)
	if move(s.staged(name), kept) == nil {
		err = fmt.Errorf("%w; the file is in %s", err, kept)
	}
	s.Missing = append(s.Missing, fmt.Sprintf("%s: %v", name, err))
}

// ImportAvatars passes each avatar that a restore has left in a data directory to keep, and then removes them.
func ImportAvatars(data string, keep func(picture []byte) error) error {
	dir := filepath.Join(data, avatarsDir)
	entries, err := readDir(dir)
	for _, e := range entries {
		picture, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err == nil {
			err = keep(picture)
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(err, os.RemoveAll(dir))
}
