package meshtest

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/operate"
	"rotunda/control/auth/token"
	"rotunda/internal/network/memnet"
	"rotunda/node"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/backup"
	"rotunda/node/ops/drain"
	"rotunda/node/ops/join"
	"rotunda/node/ops/pki"
	"rotunda/node/ops/settings"
)

// Server is a machine whose node has generated files, as after the README's commands. Like `rotunda node`, it restarts on request.
type Server struct {
	*Instance
	ID      rotunda.NodeID
	File    string // the operator's configuration file
	byName  bool   // the other nodes know it by its name, and not by its address
	current atomic.Pointer[Node]
	done    chan struct{}
	err     error // set before done is closed
}

// NewSite returns a mesh without nodes, for Servers. Its log is in a region.
func NewSite(t *testing.T, region rotunda.Region) *Mesh { return newMesh(t, Options{}, region) }

// AddServer adds a machine for a node. It serves plain HTTP, because the mesh has no ACME server.
func (m *Mesh) AddServer(id rotunda.NodeID, region rotunda.Region) *Server {
	s := &Server{Instance: m.AddInstance(string(id), region), ID: id, File: m.path(string(id) + ".yaml")}
	s.WriteFile("")
	return s
}

// WriteFile replaces the operator's configuration file.
func (s *Server) WriteFile(text string) { s.mesh.check(os.WriteFile(s.File, []byte(text), 0o600)) }

// Path returns the path of a generated file.
func (s *Server) Path(name string) string { return filepath.Join(s.Data, join.Dir, name) }

// Host returns the machine.
func (s *Server) Host() *memnet.Host { return s.host }

// Source returns where the node's configuration comes from.
func (s *Server) Source() join.Source {
	addresses, _ := s.host.InterfaceAddrs() // never fails; the IPv4 address is the last, and Renumber changes it
	ip := addresses[len(addresses)-1].String()
	host := ip
	if s.byName {
		host = string(s.ID)
	}
	return join.Source{File: s.File, Flags: map[string]string{
		"data": s.Data, "region": string(s.region), "host": host, "acme.hosts": "", "http.listen": ":8080", "http.url": "http://" + ip + ":8080",
	}}
}

// Found starts the first node of a mesh.
func (s *Server) Found() *Server {
	s.mesh.t.Helper()
	s.mesh.check(settings.Found(s.Source(), string(s.ID)+".example.org"))
	s.mesh.check(s.Boot())
	return s
}

// Accept fetches the node's files with an invitation from another.
func (s *Server) Accept(from *Node, edge bool) {
	m := s.mesh
	m.t.Helper()
	created := CallAdmin(from, admin.CreateJoinToken, join.TokenRequest{Region: s.region, Life: "1h", Trusted: !edge, Permanent: true})
	invitation, err := join.ParseInvitation(created.Invitation)
	m.check(err)
	m.check((&join.Invited{Dir: s.Source().Dir(), Network: s.host}).Join(m.t.Context(), join.Application{Invitation: invitation, ID: s.ID}))
}

// Invite adds a machine and starts its node.
func (s *Server) Invite(id rotunda.NodeID, region rotunda.Region, edge bool) *Server {
	m := s.mesh
	m.t.Helper()
	invited := m.AddServer(id, region)
	invited.Accept(s.Node(), edge)
	m.check(invited.Boot())
	return invited
}

// Boot starts the node, and waits until it is ready or has failed.
func (s *Server) Boot() error {
	m := s.mesh
	m.t.Helper()
	if s.done != nil {
		<-s.done
		s.host.Reboot()
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	s.done = done
	s.current.Store(nil)
	go func() {
		defer close(done)
		for s.err = drain.ErrRestart; errors.Is(s.err, drain.ErrRestart); {
			s.err = s.run(ctx)
		}
	}()
	m.stops = append(m.stops, func() { cancel(); <-done })
	m.Await(string(s.ID)+" is ready", func() bool { n := s.Node(); return HasEnded(done) || n != nil && n.node.Started() })
	if HasEnded(done) {
		return s.err
	}
	return nil
}

func (s *Server) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	source := s.Source()
	dir, err := settings.OpenDir(source, node.CheckFiles)
	if err = errors.Join(err, dir.CatchUp(ctx, s.host, s.mesh.logger())); err != nil {
		return err
	}
	cfg, err := source.Load(node.CheckFiles)
	if err != nil {
		return err
	}
	n := &Node{
		ID: cfg.ID, Region: s.region, URL: cfg.HTTP.URL, Data: s.Data,
		cfg: cfg, machine: s.machine, mesh: s.mesh, cancel: cancel, done: make(chan struct{}), killed: make(chan struct{}),
	}
	defer close(n.done)
	opts := n.options(ctx)
	opts.Process = settings.Process{Dir: dir, Reload: s.Reload, Check: func() error { _, err := source.Load(node.CheckFiles); return err }}
	if n.node, err = node.New(cfg, opts); err == nil {
		s.current.Store(n)
		err = n.node.Run(ctx)
	}
	if err != nil && (n.node == nil || !n.node.Started()) && dir.FallBack(err) {
		return drain.ErrRestart
	}
	return err
}

// Reload has the effect of SIGHUP.
func (s *Server) Reload() error {
	cfg, err := s.Source().Load(node.CheckFiles)
	if err != nil {
		return err
	}
	return s.Node().ReloadWith(cfg)
}

// Node returns the node since its last start.
func (s *Server) Node() *Node { return s.current.Load() }

// Wait waits until the node has stopped, and returns its error.
func (s *Server) Wait() error {
	s.mesh.t.Helper()
	s.Node().await("stopped", s.done)
	return s.err
}

// SignIn returns a user whose token is signed with this core node's key, as by `rotunda token`. The token lasts a day.
func (s *Server) SignIn(user rotunda.UserID) *User {
	m := s.mesh
	m.t.Helper()
	id, key, err := pki.LoadSigningKey(s.Node().cfg.Tokens.SigningKey)
	m.check(err)
	signer, err := token.NewSigner(id, key)
	m.check(err)
	now := time.Now().Truncate(time.Second)
	raw, err := signer.Mint(token.Claims{ID: rand.Text(), User: user, Issued: now, Expires: now.Add(24 * time.Hour)})
	m.check(err)
	return s.Node().signIn(m.addClientMachine(string(user), s.region), string(user), raw)
}

// BackUp writes the features' part of a backup, and returns its summary and its size.
func (n *Node) BackUp() (backup.Summary, int) {
	m := n.mesh
	m.t.Helper()
	var out bytes.Buffer
	w, err := backup.NewWriter(&out, backup.About{}, nil)
	m.check(err)
	m.check(errors.Join(n.Parts().Features.BackUp(m.t.Context(), w), w.Close()))
	return w.Summary, out.Len()
}

// Operate returns the commands of an operator on this machine.
func (s *Server) Operate() operate.Mesh {
	client := s.Node().AdminTCP() // like the commands, it finds the local socket again after a restart
	client.HTTP.Transport = admin.Transport{TCP: client.HTTP.Transport, Local: localSockets{s.Node().network()}}
	return operate.Mesh{Admin: client, Progress: s.mesh.output}
}
