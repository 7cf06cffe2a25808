package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/auth/oidc"
	"rotunda/control/auth/token"
	"rotunda/control/avatar"
	"rotunda/control/eventlog"
	"rotunda/control/people"
	"rotunda/internal/dependency"
	"rotunda/internal/network"
	"rotunda/internal/textfile"
	"rotunda/internal/wait"
	"rotunda/node/config"
	"rotunda/node/internal/floods"
	"rotunda/node/ops/hostlink"
)

// banSweepEvery is how often a node removes banned users from the rooms that it is the home of.
const banSweepEvery = 2 * time.Second

// openPeople opens the users' profiles, bans and avatars, and the operator's identity provider.
func (n *Node) openPeople(s *services) (err error) {
	s.people = people.New(people.Config{
		Contact: n.cfg.Branding.ContactURL(),
		Log:     s.log, Logger: n.logger, Outage: n.outbox("refusals", floods.Refusal), Disk: n.env.Files, Jobs: n.jobs, Now: n.mesh.Now,
		Horizon:        func() time.Time { return s.expiry.Horizon().Time },
		Announce:       func(t eventlog.Tail) { s.control.Announce(t) },
		Available:      func() bool { return s.control.ProbeError() == nil },
		Responsible:    func() bool { return !n.isEdge && s.control.Maintains(people.Chain) },
		HasRooms:       s.hasRooms,
		PictureRemoved: func(h avatar.Hash) { s.avatars.Recheck(h) },
	})
	s.avatars, err = avatar.Open(avatar.Config{
		Folder: filepath.Join(n.cfg.Data, "avatars"), Self: n.cfg.ID, Members: n.mesh.Cores, Shown: s.people.Shown, Network: n.env.Network,
		Jobs: n.jobs,
	})
	if err != nil {
		return err
	}
	if !n.isEdge {
		n.tasks.Start(n.hostLinks(s).Prune)
	}
	if s.signIn, err = openSignIn(n.cfg.OIDC, n.env.Network, n.dependencies, n.logger); s.signIn != nil {
		n.tasks.Start(func(ctx context.Context) { n.dependencies.Monitor(ctx, s.signIn.Probe(), signInProbeEvery) })
	}
	return err
}

// signInProbeEvery is how often an unused identity provider is probed. The provider may log each probe as a failed sign-in.
const signInProbeEvery = 24 * time.Hour

// openSignIn returns the operator's identity provider, or nil if there is none.
func openSignIn(cfg config.OIDC, n network.Network, board *dependency.Board, logger *slog.Logger) (*oidc.Provider, error) {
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
		OperatorGroup: cfg.OperatorGroup, GroupsClaim: cfg.GroupsClaim, Network: n, Dependencies: board,
	})
}

// hasRooms implements people.Config.HasRooms.
func (s *services) hasRooms(ctx context.Context, u rotunda.UserID) bool {
	index, complete := s.control.Directory.RoomsOf(ctx, u, 1)
	return !complete || len(index.Entries()) > 0
}

// userGone implements control.Config.UserGone.
func (s *services) userGone(u rotunda.UserID, since time.Time) bool {
	deleted, _ := s.people.Forgotten(u)
	return deleted.After(since) || errors.Is(s.people.Refused(token.Claims{User: u}), people.ErrBanned)
}

// removeBanned periodically removes banned users from stages and queues, until ctx ends.
func (s *services) removeBanned(ctx context.Context) error {
	for wait.Sleep(ctx, banSweepEvery) {
		s.api.RemoveBanned(ctx)
	}
	return nil
}

// hostLinks returns the links of `rotunda invite --host`.
func (n *Node) hostLinks(s *services) hostlink.Links {
	return hostlink.Links{
		Rows: s.log.Table(hostlink.Table), People: s.people, PublicURL: n.cfg.HTTP.Public(), HasRooms: s.hasRooms,
		Keys: func() (*token.Signer, []string) { k := n.settings.Load().keys; return k.signer, k.ids },
	}
}
