package node

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"rotunda/control/api"
	"rotunda/control/auth/oidc"
	"rotunda/control/eventlog"
	"rotunda/control/people"
	"rotunda/internal/textfile"
	"rotunda/node/config"
)

// banSweepEvery is how often a node removes banned users from the rooms that it is the home of.
const banSweepEvery = 2 * time.Second

// openPeople opens this node's view of the people: who is refused, and what they say and show of themselves.
func (n *Node) openPeople(log eventlog.Log) (*people.Store, *people.Gallery, error) {
	store := people.New(people.Config{Log: log, Logger: n.logger, Outage: n.outage("refusals", floodRefusal)})
	n.onFlood(floodRefusal, store.Heard)
	pictures, err := people.OpenGallery(people.GalleryConfig{
		Folder: filepath.Join(n.cfg.Data, "avatars"), Self: n.cfg.ID, Members: n.mesh.Members, Shown: store.Shown,
	})
	return store, pictures, err
}

// CheckSignIn says what keeps people from signing in at a node of this configuration: the provider is asked what it is.
func CheckSignIn(ctx context.Context, cfg config.Config) error {
	p, err := openSignIn(cfg.OIDC, nil)
	if p == nil || err != nil {
		return err
	}
	defer p.Close()
	return p.Check(ctx)
}

// signIn is the operator's identity provider, asked at once: what is wrong with it is in the log before somebody wants to sign in. nil: there is none.
func (n *Node) signIn() (*oidc.Provider, error) {
	p, err := openSignIn(n.cfg.OIDC, n.logger)
	if p != nil {
		n.bg.Start(func(ctx context.Context) { _ = p.Check(ctx) }) // it logs what is wrong
	}
	return p, err
}

// openSignIn returns the operator's identity provider; nil: there is none.
func openSignIn(cfg config.OIDC, logger *slog.Logger) (*oidc.Provider, error) {
	if cfg.Issuer == "" {
		return nil, nil
	}
	var secret []byte
	if cfg.ClientSecretFile != "" {
		var err error
		if secret, err = textfile.Read(cfg.ClientSecretFile); err != nil {
			return nil, fmt.Errorf("oidc.client_secret_file: %w", err)
		}
	}
	return oidc.New(oidc.Config{
		Issuer: cfg.Issuer, ClientID: cfg.ClientID, ClientSecret: strings.TrimSpace(string(secret)), RedirectURL: cfg.RedirectURL, Scopes: cfg.Scopes, Logger: logger,
		OperatorGroup: cfg.OperatorGroup, GroupsClaim: cfg.GroupsClaim,
	})
}

// endRefused ends what those have open whose token is believed no more, as soon as the log says so.
func (n *Node) endRefused(ctx context.Context, store *people.Store, door *api.API) error {
	var removing sync.WaitGroup
	defer removing.Wait()
	removing.Go(func() { removeBanned(ctx, door) }) // it may wait for the log, which must not delay ending sessions
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			door.EndUnadmitted(ctx)
		case <-store.Changed():
			door.EndRefused()
			n.rooms.Load().EndRefused()
		}
	}
}

// removeBanned periodically removes banned users from stages and queues until ctx ends.
func removeBanned(ctx context.Context, door *api.API) {
	tick := time.NewTicker(banSweepEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			door.RemoveBanned(ctx)
		}
	}
}
