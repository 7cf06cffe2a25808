package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/audit"
	"rotunda/control/eventlog/etcd"
	"rotunda/control/residency"
	"rotunda/node/config"
)

// openLog opens the control log. It first records whether the local data directory is empty, because the node announces
// that to its peers.
func (n *Node) openLog(ctx context.Context) (*etcd.Log, error) {
	c := n.logConfig()
	if len(c.Endpoints) == 0 {
		empty, err := c.Empty()
		empty = empty && err == nil // etcd.Open reports any problem with the directory
		n.begins.Store(&empty)
		if len(c.Peers) > 1 {
			if err := n.awaitUnique(ctx, empty); err != nil {
				return nil, err
			}
		}
	}
	return etcd.Open(ctx, c)
}

// logConfig builds the etcd configuration from the node's configuration.
func (n *Node) logConfig() etcd.Config {
	c := etcd.Config{
		Name: string(n.cfg.ID), DataDir: filepath.Join(n.cfg.Data, "log"), AutoStreams: []rotunda.RoomID{audit.Stream, residency.Chain},
		Join: n.cfg.Log.Join, ListenPeer: n.cfg.Log.ListenPeer, ListenClient: n.cfg.Log.ListenClient,
		Endpoints: n.cfg.Log.Endpoints, TLS: etcd.TLS{CA: n.cfg.TLS.CA, Cert: n.cfg.TLS.Cert, Key: n.cfg.TLS.Key}, Logger: n.logger,
		OnWait: func(why string) { n.waits.Store(&why) }, MayCreate: n.bootstrapBlocker, Restricted: n.logAccess(),
	}
	if len(c.Endpoints) > 0 {
		c.Endpoints, c.TLS = externalEtcd(n.cfg)
		c.User, c.PasswordFile = n.cfg.Log.User, n.cfg.Log.PasswordFile
		return c
	}
	if len(n.cfg.Log.Control) > 0 {
		c.Peers = map[string]string{}
	}
	for _, m := range n.cfg.Log.Control {
		c.Peers[string(m.ID)] = "https://" + m.Peer
		switch {
		case !n.cfg.IsControl():
			c.Endpoints = append(c.Endpoints, "https://"+m.Client)
		case m.ID != n.cfg.ID:
			c.Clients = append(c.Clients, "https://"+m.Client)
		}
	}
	return c
}

// externalEtcd returns the endpoints of the operator's etcd cluster and the TLS files for connecting to it.
func externalEtcd(cfg config.Config) ([]string, etcd.TLS) {
	files := etcd.TLS{CA: cmp.Or(cfg.Log.CA, cfg.TLS.CA), Cert: cmp.Or(cfg.Log.Cert, cfg.TLS.Cert), Key: cmp.Or(cfg.Log.Key, cfg.TLS.Key)}
	endpoints := slices.Clone(cfg.Log.Endpoints)
	for i, e := range endpoints {
		e = strings.TrimSuffix(e, "/") // as etcd prints its addresses
		endpoints[i] = e
		if !strings.Contains(e, "://") && (cfg.Log.CA != "" || cfg.Log.Cert != "" || cfg.Log.User != "") {
			endpoints[i] = "https://" + e
		}
	}
	return endpoints, files
}

// checkLogTimeout is the timeout of CheckLog's requests.
const checkLogTimeout = 5 * time.Second

// CheckLog returns an error if log.endpoints names an etcd cluster that this machine cannot use. If etcd denies access,
// the error is of type config.Problems, because waiting does not help.
func CheckLog(ctx context.Context, cfg config.Config, logger *slog.Logger) error {
	if len(cfg.Log.Endpoints) == 0 {
		return nil
	}
	c := etcd.Config{User: cfg.Log.User, PasswordFile: cfg.Log.PasswordFile, Logger: logger}
	c.Endpoints, c.TLS = externalEtcd(cfg)
	log, err := etcd.Open(ctx, c)
	if err != nil {
		return fmt.Errorf("log.endpoints: %w", err)
	}
	defer log.Close()
	ctx, cancel := context.WithTimeout(ctx, checkLogTimeout)
	defer cancel()
	if err := log.CheckAccess(ctx); errors.Is(err, etcd.ErrDenied) {
		return config.Problems{{Key: "log.user", Text: err.Error()}}
	} else if err != nil {
		return fmt.Errorf("log.endpoints: %s", logErrorDetail(err))
	}
	return nil
}
