package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rotunda/internal/network"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/identity"
	"rotunda/node/join"
)

const envDomain = "ROTUNDA_DOMAIN"

// refreshAtStart limits how long an invited node waits for a newer configuration before it starts.
const refreshAtStart = 3 * time.Second

// setupOptions are the flags of `rotunda node` that create a permanent node's files.
type setupOptions struct {
	domain              string
	service, skipChecks bool
}

func (o *setupOptions) addFlags(c *cobra.Command) {
	c.Flags().StringVar(&o.domain, "domain", "", "domain name of this node, for the first start; accepts the terms of Let's Encrypt ("+envDomain+")")
	c.Flags().BoolVar(&o.service, "service", false, "enable and start the systemd service instead of running in the foreground")
	c.Flags().BoolVar(&o.skipChecks, "no-port-checks", false, "join without trying the ports of both machines first")
}

// storedKeys are the settings that the first start stores in the generated files.
var storedKeys = []string{"id", "region", "host"}

// checkService refuses the flags that the service would not get.
func (o *setupOptions) checkService(s join.Source, pool bool) error {
	for _, key := range slices.Sorted(maps.Keys(s.Flags)) {
		if o.service && !slices.Contains(storedKeys, key) {
			return usagef("--service: the service would not get %s; set it in %s", key, join.DefaultFile)
		}
	}
	if o.service && (pool || s.File != "" && s.File != join.DefaultFile) {
		return usagef("--service is for a permanent node that reads %s; see deploy/cloud-init for a pool", join.DefaultFile)
	}
	return nil
}

// generate creates the node's files if it has a domain or an invitation and they do not exist yet. It reports whether the node begins a new mesh.
func (o *setupOptions) generate(ctx context.Context, s join.Source, invitation *join.Invitation, log *slog.Logger) (first bool, err error) {
	domain := cmp.Or(o.domain, strings.TrimSpace(os.Getenv(envDomain)))
	if domain == "" && invitation == nil {
		return false, nil
	}
	if domain != "" {
		if domain, err = join.CleanDomain(domain); err != nil {
			return false, usagef("--domain: %v", err)
		}
	}
	if s.Generated() {
		return false, checkSameNode(s, domain, invitation)
	}
	own := s.WithDefaultFile()
	given := own.Given()
	if err := cmp.Or(s.CheckUnused(), checkName(ctx, cmp.Or(given.Host, domain))); err != nil {
		return false, err
	}
	if invitation == nil {
		return true, errors.Join(s.First(domain, time.Now()), adopt(given.Data, o.service))
	}
	application := join.Application{Invitation: *invitation, Domain: domain, Host: given.Host, ID: given.ID}
	if !o.skipChecks {
		application.Ports = func(file string) []config.Port {
			cfg, _ := config.LoadOver(file, own.File, own.Environ, own.Flags) // the files that it names do not exist yet
			return cfg.Ports()
		}
	}
	if err := invited(s, log).Join(ctx, application); err != nil {
		return false, fmt.Errorf("cannot join the mesh: %w", err)
	}
	return false, adopt(given.Data, o.service)
}

func invited(s join.Source, log *slog.Logger) *join.Invited {
	return &join.Invited{Dir: s.Dir(), Network: network.System(), Logger: log}
}

// checkName returns an error if other machines could not reach this one at a name.
func checkName(ctx context.Context, name string) error {
	if name == "" {
		return nil
	}
	ips, err := network.System().LookupIP(ctx, strings.Trim(name, "[]"))
	if err != nil {
		return fmt.Errorf("cannot resolve %s: create a DNS record that points to this machine, and repeat the command", name)
	}
	if ip := ips[0].Unmap(); ip.IsLoopback() && ip.String() != strings.Trim(name, "[]") {
		return fmt.Errorf("%s resolves only to %s: create a DNS record that points to this machine, or set --host to the public address", name, ip)
	}
	return nil
}

// checkSameNode returns an error if the command asks for another node than the one in the data directory. Repeating the first command is fine.
func checkSameNode(s join.Source, domain string, invitation *join.Invitation) error {
	cfg, _ := s.Load() // the caller reports its problems
	const remedy = "to set up a new node, move that directory away or choose another with --data"
	if domain != "" && !slices.Contains(cfg.ACME.Hosts, domain) && cfg.HTTP.URL != "https://"+domain {
		return usagef("%s has the node at %s; %s", filepath.Dir(s.Dir()), cfg.HTTP.URL, remedy)
	}
	if id, err := identity.FilesOf(cfg).LoadExpired(time.Now()); err == nil && invitation != nil && !invitation.For(id.Root) {
		return usagef("%s has a node of another mesh than the invitation's; %s", filepath.Dir(s.Dir()), remedy)
	}
	return nil
}

// catchUp renews the certificate of a permanent node and fetches its configuration, which may both have changed while it was stopped.
func catchUp(ctx context.Context, s join.Source, log *slog.Logger) error {
	cfg, err := s.Load()
	if err != nil {
		return nil // the caller loads it again, and reports all problems together
	}
	if err := node.RenewExpired(ctx, cfg, nil, log); err != nil || !s.Generated() {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, refreshAtStart)
	defer cancel()
	if _, err := invited(s, log).Refresh(ctx, cfg); err != nil {
		log.Warn("starting with the stored configuration", "error", err)
	}
	return nil
}
