package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
	"rotunda/node/config"
	"rotunda/node/ops/join"
)

// MembersFile, in the data directory, lists the control nodes of a log with log.grow.
const MembersFile = "log-members.json"

// ownData lists what a backup takes from the data directory as it is. The rest is the log, recordings, or can be recreated.
var ownData = []string{join.Dir, "acme", renewedCert, MembersFile}

const renewedCert, generatedCA, generatedKey = "renewed.crt", join.Dir + "/" + config.AutoscaledCA, join.Dir + "/" + config.AutoscaledKey

// Generated reports whether a data directory belongs to a node that was started with --domain or an invitation.
func Generated(data string) bool {
	_, err := os.Stat(filepath.Join(data, join.Dir, config.AutoscaledCert))
	return err == nil
}

// About describes a backup and its node. It has no secret.
type About struct {
	Format  int            `json:"format"`
	Version string         `json:"version"`
	Node    rotunda.NodeID `json:"node"`
	Taken   time.Time      `json:"taken"`
	Mesh    string         `json:"mesh,omitempty"` // the SHA-256 of tls.ca

	Data       string   `json:"data"`             // the data directory
	ConfigFile string   `json:"config,omitempty"` // the operator's configuration file
	Files      []string `json:"files,omitempty"`  // that file and those that the configuration names, unless they are in ownData
	Host       string   `json:"host,omitempty"`
	URL        string   `json:"url,omitempty"` // http.url
	Admin      string   `json:"admin"`
	Recipients []string `json:"recipients,omitempty"` // backup.recipients

	Self     config.ControlNode   `json:"self"`
	Control  []config.ControlNode `json:"control,omitempty"`
	Grow     bool                 `json:"grow,omitempty"`
	External bool                 `json:"external,omitempty"` // the log is in the operator's etcd
}

// Describe returns the About of a node whose configuration is from configFile, which may be empty.
func Describe(cfg config.Config, configFile, version string, now time.Time) About {
	a := About{
		Format: format, Version: version, Node: cfg.ID, Taken: now.UTC(), Data: absolute(cfg.Data), ConfigFile: absolute(configFile), Admin: cfg.Admin.Listen,
		Recipients: cfg.Backup.Recipients, Self: cfg.AsControlNode(), Control: cfg.Log.Control, Grow: cfg.Log.Grow, External: len(cfg.Log.Endpoints) > 0,
		Host: cfg.Host, URL: cfg.HTTP.URL,
	}
	if ca, err := os.ReadFile(cfg.TLS.CA); err == nil {
		a.Mesh = fmt.Sprintf("%x", sha256.Sum256(ca))
	}
	for _, name := range append([]string{configFile}, cfg.Files()...) {
		if name = absolute(name); name != "" && !within(filepath.Join(a.Data, join.Dir), name) {
			a.Files = append(a.Files, name)
		}
	}
	return a
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil && path != "" {
		return abs
	}
	return path
}

// eachFile calls visit with each of a node's keys and configuration files on this disk, also after an error. name is its key in contents.files.
func eachFile(a About, visit func(entry, name string, f file) error) error {
	_, failure := os.Stat(a.Data)
	read := func(entry, name, path string) {
		f, err := readFile(path)
		if err == nil {
			err = visit(entry, name, f)
		}
		if name == path || !errors.Is(err, fs.ErrNotExist) { // those in the data directory are optional
			failure = cmp.Or(failure, err)
		}
	}
	for _, name := range ownData {
		err := fs.WalkDir(os.DirFS(a.Data), name, func(path string, _ fs.DirEntry, err error) error {
			if read(DataPrefix+path, DataPrefix+path, filepath.Join(a.Data, path)); errors.Is(err, fs.ErrNotExist) {
				return nil
			}
			return err
		})
		failure = cmp.Or(failure, err)
	}
	for i, name := range a.Files {
		read(filePrefix+strconv.Itoa(i), name, name)
	}
	return failure
}

// Log is the control log, as partial backups use it.
type Log interface {
	ID() string
	Version(ctx context.Context, except rotunda.RoomID) (int64, error)
	Seen(context.Context) (eventlog.Clock, error)
	Backup(context.Context, io.Writer, ...etcd.Files) error
}

// Complete copies the archive from a node's admin port to out, and adds the node's files. It encrypts the backup to the node's
// backup.recipients and to more, and reports whether there are any.
func Complete(out io.Writer, fromNode io.Reader, more []string) (s Summary, encrypted bool, err error) {
	r, err := NewReader(fromNode)
	if err != nil {
		return s, false, err
	}
	recipients := slices.Concat(r.About.Recipients, more)
	w, err := NewWriter(out, r.About, recipients)
	if err != nil {
		return s, false, err
	}
	if err := eachFile(r.About, w.addFile); err != nil {
		return s, false, fmt.Errorf("cannot read the node's keys; run this command on its machine, as root or as its user: %w", err)
	}
	if w.Summary, err = r.each(func(entry string, f file) error { return w.add(entry, f.data) }); err != nil {
		return s, false, err
	}
	return w.Summary, len(recipients) > 0, w.Close()
}
