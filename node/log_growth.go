package node

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/eventlog/etcd"
	"rotunda/internal/wait"
	"rotunda/node/backup"
	"rotunda/node/config"
)

// With log.grow, etcd's own member list replaces log.control. Each core node follows that list, and asks to be added while it is short.

const (
	// grownMembers is the size to which the log grows. Two members would tolerate no failure, so it waits for a third core node.
	grownMembers = 3
	// growthCheckEvery is how often a node reads the member list. A client of a complete log does so every settledCheckEvery.
	growthCheckEvery, settledCheckEvery = time.Second, 10 * time.Second
	growthCheckTimeout                  = 5 * time.Second
)

// withStoredControl returns cfg with the control nodes that the node knew when it last ran.
func withStoredControl(cfg config.Config) config.Config {
	if !cfg.Log.Grow {
		return cfg
	}
	var stored []config.ControlNode
	text, _ := os.ReadFile(filepath.Join(cfg.Data, backup.MembersFile)) // without the file, log.control applies
	if json.Unmarshal(text, &stored) == nil && len(stored) > 0 {
		configured := cfg.Log.Control
		if cfg.Log.Control = stored; !cfg.IsControl() { // the members may all have been replaced since then
			cfg.Log.Control = append(stored, slices.DeleteFunc(slices.Clone(configured), func(c config.ControlNode) bool {
				return c.ID == cfg.ID || slices.ContainsFunc(stored, func(s config.ControlNode) bool { return s.ID == c.ID })
			})...)
		}
	}
	if cfg.IsControl() {
		cfg.Log.Control = withOwnEntry(cfg, cfg.Log.Control) // it may have moved
	}
	cfg.SeedControlNodes()
	return cfg
}

// withOwnEntry returns a copy of list that has the current addresses of cfg's node.
func withOwnEntry(cfg config.Config, list []config.ControlNode) []config.ControlNode {
	return append(slices.DeleteFunc(slices.Clone(list), func(c config.ControlNode) bool { return c.ID == cfg.ID }), cfg.AsControlNode())
}

// withControl returns cfg with the current control nodes.
func (n *Node) withControl(cfg config.Config) config.Config {
	cfg.Log.Control = n.cfg.Log.Control
	if list := n.control.Load(); list != nil {
		cfg.Log.Control = *list
	}
	return cfg
}

// followLogMembers follows the members of a growing log until ctx ends.
func (n *Node) followLogMembers(ctx context.Context) error {
	log, ok := n.services.Load().log.(*etcd.Log)
	for pause := time.Duration(0); ok && n.cfg.Log.Grow && wait.Sleep(ctx, pause); {
		read, cancel := context.WithTimeout(ctx, growthCheckTimeout)
		voters, err := log.VoterAddresses(read)
		cancel()
		if pause = growthCheckEvery; err != nil || len(voters) == 0 {
			continue
		}
		cfg := n.cfg
		cfg.Log.Control = nil
		for _, v := range voters {
			cfg.Log.Control = append(cfg.Log.Control, config.ControlNode{ID: rotunda.NodeID(v.Name), Peer: v.Peer, Client: v.Client})
		}
		n.setControl(cfg)
		if cfg.IsControl() || len(voters) < grownMembers && n.mayStoreLog() {
			cfg.Log.Control = withOwnEntry(cfg, cfg.Log.Control)
		} else if len(voters) >= grownMembers {
			pause = settledCheckEvery
		}
		log.Reconfigure(n.logConfigOf(cfg))
	}
	return nil
}

// mayStoreLog reports whether this node is one of enough running permanent core nodes.
func (n *Node) mayStoreLog() bool {
	cores := slices.DeleteFunc(n.mesh.Cores(), func(m rotunda.Member) bool { return m.Ephemeral || m.State != rotunda.Alive })
	return len(cores) >= grownMembers && slices.ContainsFunc(cores, func(m rotunda.Member) bool { return m.ID == n.cfg.ID })
}

// setControl stores and announces the control nodes of cfg, if they have changed.
func (n *Node) setControl(cfg config.Config) {
	list := cfg.Log.Control
	if was := n.control.Load(); was != nil && slices.Equal(*was, list) {
		return
	}
	text, _ := json.Marshal(list) // strings always encode
	if err := n.env.Files.Replace(filepath.Join(cfg.Data, backup.MembersFile), text); err != nil {
		n.logger.Warn("cannot store the list of control nodes", "error", err)
	}
	n.control.Store(&list)
	n.mesh.SetControl(cfg.IsControl())
	n.logger.Info("control nodes", "count", len(list), "this_node", cfg.IsControl())
}
