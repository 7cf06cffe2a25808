package settings

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/internal/peercall"
	"rotunda/internal/wait"
	"rotunda/node/config"
	"rotunda/node/ops/join"
)

// Mode says where a node's settings come from.
type Mode string

// The modes.
const (
	Versioned Mode = "versioned" // the mesh's settings; a pool's node gets them through a core node
	Copying   Mode = "copying"   // its inviter
	First     Mode = "first"     // its generated files, which are about to become the first version
	Files     Mode = "files"     // the operator
	Older     Mode = "older"     // unknown, because it is starting
)

// Status describes a node's use of the settings.
type Status struct {
	join.Applied
	Mode      Mode      `json:"mode"`
	Began     time.Time `json:"began,omitzero"`
	Ready     bool      `json:"ready"`
	Refusal   string    `json:"refusal,omitempty"`   // which settings do not work there, and why
	Error     string    `json:"error,omitempty"`     // why it is behind
	Restart   []string  `json:"restart,omitempty"`   // the keys that need a restart
	Overrides []string  `json:"overrides,omitempty"` // the shared keys in its own file, environment or flags
	OwnKeys   []string  `json:"ownKeys,omitempty"`   // the settings there that name key files
	OldTrust  bool      `json:"oldTrust,omitempty"`  // its control log has not loaded the current CAs
	Declined  string    `json:"declined,omitempty"`  // why it has not followed the order
}

// Order asks a node for its Status, and for work that it does in the background.
type Order struct {
	Fetch   time.Time `json:"fetch,omitzero"`   // fetch the settings if yours are older than this
	Trust   bool      `json:"trust,omitempty"`  // make the control log load the current CAs
	Restart time.Time `json:"restart,omitzero"` // restart if this is your Status.Began
}

// keySettings are the settings whose files a rotation replaces or relies on.
var keySettings = []string{"gossip.key_file", "tls.ca", "tls.ca_key", "tls.cert", "tls.key", "tls.region", "tokens.signing_key"}

func (s *Service) overridesKey(key string) bool {
	name := (*s.own.Load())[key]
	generated := []string{gossipFile, tokenFile, config.AutoscaledCA, config.AutoscaledCAKey, config.AutoscaledCert, config.AutoscaledKey, config.AutoscaledRegion}
	return name != "" && (filepath.Dir(name) != s.cfg.Dir.path || !slices.Contains(generated, filepath.Base(name)))
}

func (s *Service) applied() join.Applied {
	if s.cfg.Pool != nil {
		return s.cfg.Pool.Applied()
	}
	return s.progress.Load().Applied
}

func (s *Service) status() Status {
	p := s.progress.Load()
	out := Status{
		Applied: s.applied(), Mode: Versioned, Began: s.began, Ready: s.cfg.Ready(), Refusal: p.refusal, Error: p.err, Restart: *s.restart.Load(),
		Overrides: s.own.Load().Where(func(key, _ string) bool { return config.Shared(key, "") }).Keys(),
		OwnKeys:   s.ownKeys(), OldTrust: s.cfg.LogTrustStale() || s.trusting.Load(),
	}
	if f := s.failure.Load(); f != nil && out.Error == "" {
		out.Error = oneLine(f.err)
	}
	switch {
	case out.Version > 0:
	case s.cfg.Pool != nil || s.cfg.Dir != nil && s.cfg.Dir.invited(nil).WasInvited():
		out.Mode = Copying
	case s.cfg.Dir != nil:
		out.Mode = First
	default:
		out.Mode = Files
	}
	return out
}

func (s *Service) ownKeys() []string {
	return slices.DeleteFunc(slices.Clone(keySettings), func(key string) bool { return !s.overridesKey(key) })
}

// Problems returns what an operator should know about this node's settings.
func (s *Service) Problems() (all []string) {
	add := func(when bool, format string, a ...any) {
		if when {
			all = append(all, fmt.Sprintf(format, a...))
		}
	}
	applied, p, restart := s.applied(), s.progress.Load(), *s.restart.Load()
	add(s.ignored.Load(), "invited nodes follow the mesh's settings (`rotunda config`), and not this node's files")
	add(p.refusal != "", "%s: fix the machine and restart the node, or run `rotunda config undo`", p.refusal)
	add(p.err != "", "the settings are behind, at version %d: %s", applied.Version, p.err)
	if f := s.failure.Load(); f != nil && p.err == "" {
		overdue := time.Since(f.since) > gracePeriod || s.lacksWanted()
		add(overdue, "the settings may be behind, at version %d: %s", applied.Version, oneLine(f.err))
	}
	add(applied.Version > 0 && len(restart) > 0, "needs a restart for %s: run `rotunda restart --all`", strings.Join(restart, ", "))
	state := s.state.Load()
	if state == nil {
		return all
	}
	own := s.ownKeys()
	add(len(own) > 0 && state.Import == nil, "its own file replaces the mesh's %s: delete that setting, and use `rotunda rotate`", strings.Join(own, ", "))
	if s.age() > gracePeriod && s.table.Load() != nil { // an edge's copy may be a minute old
		add(state.Rotation != nil, "a rotation was interrupted: run `rotunda rotate %s`", state.Rotation)
		for _, n := range state.Nodes {
			add(n.Leaving, "a removal is not finished: run `rotunda remove %s`", n.ID)
		}
	}
	return all
}

// restartKeys is like config.Restart, but ignores a file that has only been renamed.
func restartKeys(running, fresh config.Config) []string {
	was, is := running.Values(), fresh.Values()
	return slices.DeleteFunc(config.Restart(running, fresh), func(key string) bool {
		s := State{Files: map[string][]byte{}}
		a, errA := s.pack(config.Values{key: was[key]}, os.ReadFile)
		b, errB := s.pack(config.Values{key: is[key]}, os.ReadFile)
		return errA == nil && errB == nil && (a[key] == b[key] || len(s.Files) == 2 && slices.Equal(s.Files[a[key]], s.Files[b[key]]))
	})
}

// follow carries out an order on this node.
func (s *Service) follow(o Order) Status {
	status := s.status()
	if o.Fetch.After(status.Time) {
		s.wanted.Store(&o.Fetch)
		s.Wake()
	}
	if o.Trust && !s.trusting.Load() && status.OldTrust {
		wait.Notify(s.trust)
	}
	if o.Restart.Equal(s.began) {
		if err := s.prepareRestart(); err != nil {
			status.Declined = oneLine(err)
		} else {
			s.cfg.Restart()
		}
	}
	return status
}

func (s *Service) prepareRestart() error {
	if s.cfg.Check == nil || !wait.Closed(s.cfg.Started) {
		return errors.New("the node cannot restart itself now")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.cfg.Check(); err != nil || s.cfg.Dir == nil || len(s.cfg.Dir.local.Failed) == 0 {
		return err
	}
	return s.cfg.Dir.forgetFailure() // the operator may have removed the cause
}

var orderCall = peercall.Method[Order, Status]{Protocol: peercall.Settings, Timeout: logTimeout}

// Calls returns the handler of other nodes' orders.
func (s *Service) Calls() peercall.Table {
	return orderCall.Serve(func(_ context.Context, o Order) (Status, error) { return s.follow(o), nil })
}

// Order sends an order to a node, which may be this one.
func (s *Service) Order(ctx context.Context, id rotunda.NodeID, o Order) (Status, error) {
	if id == s.id {
		return s.follow(o), nil
	}
	status, err := orderCall.Call(ctx, s.cfg.Mesh.Call, id, o)
	if err != nil {
		status.Mode = Older
	}
	if peercall.Responded(err) {
		return status, nil
	}
	return status, err
}
