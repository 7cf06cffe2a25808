package settings

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"time"

	"rotunda"
	"rotunda/internal/textfile"
	"rotunda/node/config"
	"rotunda/node/ops/join"
	"rotunda/node/ops/pki"
)

// Before versioned settings, each node copied the configuration of its inviter. Nodes still do so until their mesh has a first version,
// which it never gets while a core node is configured by hand.

// orphanedAfter is how long the first node must be absent before another core node creates the first version.
const orphanedAfter = 5 * time.Minute

var errUnversioned = refusef("this mesh is configured by files: see docs/operate/manual-setup.md")

// Import follows the file of a migrated mesh's first node, because its operator may still edit that file to change all nodes.
type Import struct {
	Node rotunda.NodeID  `json:"node"`
	File config.Values   `json:"file"` // the file's settings when they were last imported
	Base config.Values   `json:"base"` // what applies after a line is deleted
	Keys map[Kind]string `json:"keys"` // hashes of the keys that the file names
}

// Found creates the files and the first version of a new mesh. Of the node's own settings, only those for ACME become the mesh's, because
// every node needs them to start.
func Found(source join.Source, domain string) error {
	if err := source.First(domain, time.Now()); err != nil {
		return err
	}
	d := &Dir{path: source.Dir(), source: source.Resolve()}
	cfg, _ := d.source.Load() // the caller reports its problems
	s, err := d.first(cfg, func(key, _ string) bool { return config.Section(key) == "acme" })
	if err != nil {
		return errors.Join(err, os.RemoveAll(d.path)) // so that the command can be repeated
	}
	return d.writeJSON(join.SettingsFile, s)
}

// first returns version 1, with this node's keys, its generated settings, and those of its own that include selects.
func (d *Dir) first(cfg config.Config, include func(key, value string) bool) (*State, error) {
	generated, err1 := d.generated()
	own, err2 := d.own()
	keys, err3 := readKeys(cfg)
	id, err4 := pki.FilesOf(cfg).LoadExpired(time.Now())
	if err := cmp.Or(err1, err2, err3, err4); err != nil {
		return nil, err
	}
	return (&State{Keys: keys, Salt: rand.Text()}).next(cfg.ID, time.Now(), func(s *State) (Change, error) {
		self, err1 := nodeOf(id.Certificate.Leaf, s.Time)
		self.Join, self.Gossip = cfg.JoinAddress(), cfg.Gossip.Advertise
		values, err2 := s.pack(sharedOf(generated.With(own.Where(include)), generated.With(own)), d.read)
		s.Nodes, s.Values = []Node{self}, values
		return Change{What: "create the settings", After: values}, cmp.Or(err1, err2)
	})
}

// sharedOf returns those of a node's settings v that the other nodes need. all holds all of its settings.
func sharedOf(v, all config.Values) config.Values {
	c, _ := all.Config() // they have been parsed before
	shared := v.Where(config.Shared)
	if _, ok := shared["acme.hosts"]; ok {
		shared["acme.hosts"] = config.Config{ACME: config.ACME{Hosts: c.SharedHosts()}}.Values()["acme.hosts"]
	}
	return shared.With(nil)
}

// readKeys reads the keys that a core node uses.
func readKeys(cfg config.Config) (_ map[Kind][]Key, err error) {
	read := func(name string) []byte {
		text, failure := textfile.Read(name)
		err = errors.Join(err, failure)
		return append(bytes.TrimSpace(text), '\n')
	}
	public, err := pki.PublicKeysPEM(cfg.Tokens.SigningKey)
	keys := map[Kind][]Key{
		Token: {{Private: read(cfg.Tokens.SigningKey), Public: public}}, Gossip: {{Private: read(cfg.Gossip.KeyFile)}},
		CA: {{Private: read(cfg.TLS.CAKey), Public: read(cfg.TLS.CA)}},
	}
	return keys, err
}

// migrate creates the first version if this is the first node, or if that node is gone. Unless forced, it first waits for its return.
func (s *Service) migrate(ctx context.Context, force bool) error {
	d := s.cfg.Dir
	if d.invited(nil).WasInvited() {
		if err := s.checkOrphaned(ctx); err != nil {
			s.orphaned.Store(nil)
			return err
		}
		if s.orphaned.CompareAndSwap(nil, new(time.Now())); !force && time.Since(*s.orphaned.Load()) < orphanedAfter {
			return nil
		}
	}
	first, err := d.first(s.cfg.Latest(), config.Shared)
	if err == nil {
		err = s.write(ctx, first, 0)
	}
	if err != nil {
		return fmt.Errorf("create the mesh's settings: %w", err)
	}
	return nil
}

// checkOrphaned returns an error unless all running core nodes were invited.
func (s *Service) checkOrphaned(ctx context.Context) error {
	for _, m := range s.cfg.Mesh.Cores() {
		if m.Ephemeral || !m.State.Up() {
			continue
		}
		switch status, err := s.Order(ctx, m.ID, Order{}); {
		case err != nil:
			return fmt.Errorf("%s: %w", m.ID, err)
		case status.Mode == Older:
			return refusef("%s is starting: wait until it is ready", m.ID)
		case status.Mode == Files:
			return errUnversioned
		case status.Mode != Copying:
			return fmt.Errorf("this node has not received the settings from %s yet", m.ID)
		}
	}
	return nil
}

// importFile publishes the edits of the first node's own file.
func (s *Service) importFile(next *State) (Change, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d, own := s.cfg.Dir, *s.own.Load()
	if d.local.Base == nil {
		return Change{}, nil
	}
	old := cmp.Or(next.Import, &Import{Base: d.local.Base})
	generated, err1 := d.generated()
	file, err2 := next.pack(sharedOf(own, generated.With(own)), d.read)
	keys, err3 := readKeys(s.cfg.Latest())
	if err := cmp.Or(err1, err2, err3); err != nil {
		return Change{}, err
	}
	hashes := map[Kind]string{}
	for kind, key := range map[Kind]string{Token: "tokens.signing_key", Gossip: "gossip.key_file"} {
		if !s.overridesKey(key) || next.Rotation != nil {
			continue
		}
		if hashes[kind] = fmt.Sprintf("%x", sha256.Sum256(keys[kind][0].Private)); hashes[kind] != old.Keys[kind] {
			next.Keys[kind] = keys[kind]
		}
	}
	changes := old.File.ChangesTo(file)
	if next.Import != nil && len(changes) == 0 && maps.Equal(hashes, old.Keys) {
		return Change{}, nil
	}
	for key, value := range changes {
		changes[key] = cmp.Or(value, old.Base[key])
	}
	next.Import = &Import{Node: s.id, File: file, Base: old.Base, Keys: hashes}
	c := next.set("", changes)
	c.What = "import the file of " + string(s.id)
	return c, nil
}
