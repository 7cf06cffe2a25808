package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"rotunda/control/eventlog/etcd"
	"rotunda/node/config"
	"rotunda/node/ops/join"
)

// Staged is a backup that has been unpacked and checked, but not installed. Call Discard when it is no longer needed.
type Staged struct {
	contents
	Recordings, Avatars int
	Risks               []string // what needs the operator's confirmation, each as a verb phrase
	Written             []string // the files outside the data directory

	r      Restore
	dir    string // holds the entries under their names
	copies Copies
	// sameMesh and sameNode mean that this machine has data of the backup's mesh, and of its node.
	sameMesh, sameNode bool
	loadsLog           bool // otherwise the node gets its log from elsewhere
}

// Discard deletes what has not been installed.
func (s *Staged) Discard() { _ = os.RemoveAll(s.dir) } // the next restore tries again

func (s *Staged) path(name ...string) string { return filepath.Join(s.dir, filepath.Join(name...)) }

// staged returns the place of one of s.files.
func (s *Staged) staged(name string) string {
	if filepath.IsAbs(name) {
		return s.path(filePrefix, name)
	}
	return s.path(name)
}

func (s *Staged) note(format string, args ...any) {
	s.Notes = append(s.Notes, fmt.Sprintf(format, args...))
}

// unpack verifies the backup, merges the other copies, writes the result to s.dir, and lists the risks. With inspect, it uses a temporary
// directory and no other copies, and only counts the recordings.
func (s *Staged) unpack(ctx context.Context, inspect bool) (err error) {
	if s.dir = filepath.Join(s.About.Data, stagingDir); inspect {
		s.dir, err = os.MkdirTemp("", "rotunda-check-")
	} else {
		err = cmp.Or(os.RemoveAll(s.dir), files.MakeDir(s.path(DataPrefix)))
	}
	if err != nil {
		return err
	}
	raw, err := os.OpenFile(s.path(LogEntry), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	recordings := map[string]bool{}
	err = s.read(raw, func(entry string, f file) error { // avatars and recordings may arrive concurrently
		if parts := strings.Split(entry, "/"); parts[1] == avatarsDir {
			s.Avatars++
		} else if recordings[parts[min(2, len(parts)-1)]] = true; inspect {
			return nil
		}
		return f.write(s.path(entry))
	})
	if err = cmp.Or(err, files.Sync(raw), raw.Close()); err != nil {
		return err
	}
	name := filepath.Base(cmp.Or(strings.TrimPrefix(s.r.Origin.Name, "-"), "the backup"))
	if s.Recordings, s.copies = len(recordings), (Copies{Log: s.log, keys: s.r.Keys, names: []string{name}}); !inspect {
		s.gather(ctx)
	}
	for name, f := range s.files {
		if s.r.Rollback { // the version that is restored becomes the newest
			f.modified = time.Now()
		}
		err = cmp.Or(err, f.write(s.staged(name)))
	}
	if s.archive == nil {
		s.note("This backup has only the log and the avatars. It does not replace the keys, configuration and recordings on this machine.")
		return ctx.Err()
	}
	return cmp.Or(err, ctx.Err(), s.review())
}

func isYAML(name string) bool { return path.Ext(name) == ".yaml" || path.Ext(name) == ".yml" }

// within reports whether name is dir or is below it.
func within(dir, name string) bool {
	inside, err := filepath.Rel(dir, name)
	return err == nil && filepath.IsLocal(inside)
}

// foreignData reports whether only the backup has chosen the data directory.
func (s *Staged) foreignData() bool {
	return s.archive != nil && s.r.Data == "" && s.About.Data != s.r.LocalData
}

// review lists the risks of the staged files. Anyone who has the public key can write a backup, so encryption does not prove its origin.
func (s *Staged) review() error {
	risk := func(format string, arg any) {
		if text := fmt.Sprintf(format, arg); !slices.Contains(s.Risks, text) {
			s.Risks = append(s.Risks, text)
		}
	}
	checkCommand := func(file string, values map[string]string) {
		if cfg, _ := config.Load(file, nil, values); len(cfg.Captions.Command) > 0 { // the files that it names are not in place
			risk("let the node run the command %q (captions.command)", cfg.Captions.Command)
		}
	}
	if s.foreignData() {
		risk("replace the contents of the directory %q", s.About.Data)
	}
	if i := slices.IndexFunc(s.About.Files, func(name string) bool { return s.files[name].data == nil }); i >= 0 {
		return fmt.Errorf("%w: it lacks %.80q", ErrDamaged, s.About.Files[i])
	}
	for _, name := range slices.Sorted(maps.Keys(s.files)) {
		if filepath.IsAbs(name) && !within(s.About.Data, name) && !within(filepath.Dir(s.r.DefaultConfig), name) && !s.files[name].isAt(name) {
			risk("write the file %q", name)
		}
		if name == s.About.ConfigFile || isYAML(name) {
			checkCommand(s.staged(name), nil)
		}
	}
	for _, name := range []string{"settings.json", "local.json"} { // a node generates its configuration from these
		var settings struct{ Values, Working, Base map[string]string }
		_ = json.Unmarshal(s.files[path.Join(DataPrefix, join.Dir, name)].data, &settings) // the node cannot use an invalid file either
		checkCommand("", settings.Values)
		checkCommand("", settings.Working)
		checkCommand("", settings.Base)
	}
	if s.About.URL == "" { // earlier versions did not record the addresses
		base := ""
		if Generated(s.path(DataPrefix)) {
			base = s.path(DataPrefix, join.Dir, config.AutoscaledConfig)
		}
		cfg, _ := config.LoadOver(base, s.configFile(), nil, nil)
		s.About.Host, s.About.URL = cfg.Host, cfg.HTTP.URL
	}
	return nil
}

// configFile returns the staged copy of the operator's configuration file, or "".
func (s *Staged) configFile() string {
	if _, ok := s.files[s.About.ConfigFile]; ok {
		return s.staged(s.About.ConfigFile)
	}
	return ""
}

func (s *Staged) writeJSON(name string, v any) error {
	text, _ := json.Marshal(v) // it has only strings, numbers and a time
	return file{data: text}.write(s.path(DataPrefix, name))
}

// loadLog creates the staged log from the copies.
func (s *Staged) loadLog(ctx context.Context) error {
	log, err := etcd.Open(ctx, etcd.Config{Name: cmp.Or(string(s.About.Node), "check"), DataDir: logDir(s.path(DataPrefix))})
	if err != nil {
		return err
	}
	_, err = log.Restore(ctx, s.copies.Log)
	return cmp.Or(log.Close(), err)
}
