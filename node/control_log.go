package node

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/eventlog/etcd"
	"rotunda/control/residency"
	"rotunda/node/config"
)

// openLog opens the control log, and has the others know before whether there is anything in this node's folder.
func (n *Node) openLog(ctx context.Context) (*etcd.Log, error) {
	c := n.logConfig()
	if len(c.Endpoints) == 0 {
		empty, err := c.Empty()
		empty = empty && err == nil // what is wrong with the folder is said when it is opened
		n.begins.Store(&empty)
	}
	return etcd.Open(ctx, c)
}

// logConfig translates the configuration of the control log.
func (n *Node) logConfig() etcd.Config {
	c := etcd.Config{
		Name: string(n.cfg.ID), DataDir: filepath.Join(n.cfg.Data, "log"), Beside: []rotunda.RoomID{residency.Chain},
		Join: n.cfg.Log.Join, ListenPeer: n.cfg.Log.ListenPeer, ListenClient: n.cfg.Log.ListenClient,
		Endpoints: n.cfg.Log.Endpoints, TLS: etcd.TLS{CA: n.cfg.TLS.CA, Cert: n.cfg.TLS.Cert, Key: n.cfg.TLS.Key}, Logger: n.logger,
		Waits: func(why string) { n.waits.Store(&why) }, MayBegin: n.mayBegin,
	}
	if len(c.Endpoints) > 0 {
		c.Endpoints, c.TLS = ownEtcd(n.cfg)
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

// ownEtcd is where the operator's own etcd is, and what it and this node know each other by.
func ownEtcd(cfg config.Config) ([]string, etcd.TLS) {
	files := etcd.TLS{CA: cmp.Or(cfg.Log.CA, cfg.TLS.CA), Cert: cmp.Or(cfg.Log.Cert, cfg.TLS.Cert), Key: cmp.Or(cfg.Log.Key, cfg.TLS.Key)}
	endpoints := slices.Clone(cfg.Log.Endpoints)
	for i, e := range endpoints {
		e = strings.TrimSuffix(e, "/") // as etcd prints its addresses
		endpoints[i] = e
		if !strings.Contains(e, "://") && (cfg.Log.CA != "" || cfg.Log.Cert != "") {
			endpoints[i] = "https://" + e
		}
	}
	return endpoints, files
}

// checkEtcd bounds CheckLog.
const checkEtcd = 3 * time.Second

// CheckLog reports what keeps this machine from the operator's own etcd, where the configuration names one.
func CheckLog(ctx context.Context, cfg config.Config, logger *slog.Logger) error {
	if len(cfg.Log.Endpoints) == 0 {
		return nil
	}
	c := etcd.Config{Logger: logger}
	c.Endpoints, c.TLS = ownEtcd(cfg)
	log, err := etcd.Open(ctx, c)
	if err != nil {
		return fmt.Errorf("log.endpoints: %w", err)
	}
	defer log.Close()
	ctx, cancel := context.WithTimeout(ctx, checkEtcd)
	defer cancel()
	if _, err := log.Head(ctx, residency.Chain); err != nil {
		return fmt.Errorf("log.endpoints: %s", reason(err))
	}
	return nil
}
