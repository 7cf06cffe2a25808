package config

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"rotunda"
)

// LogClientPort is the default port on which a control node serves the log to other nodes.
const LogClientPort = "2379"

// ControlNode is a node that stores a replica of the control log.
type ControlNode struct {
	ID     rotunda.NodeID `yaml:"id"`     // the node's id
	Peer   string         `yaml:"peer"`   // host:port that other control nodes connect to
	Client string         `yaml:"client"` // host:port that the other nodes connect to
}

// controlMax limits the number of control nodes, because every write waits for a majority of them.
const controlMax = 7

// VotersWanted returns log.voters or its default. WithDefaults leaves the key unset, because surplus voters are removed only if it is set.
func (l Log) VotersWanted() int { return cmp.Or(l.Voters, 3) }

func (c *Config) checkLog(k *checker) {
	if !slices.Contains([]int{3, 5, 7}, c.Log.VotersWanted()) {
		k.fail("log.voters", "%d is not 3, 5 or 7", c.Log.Voters)
	}
	if len(c.Log.Control) > 0 && len(c.Log.Endpoints) > 0 {
		k.fail("log.endpoints", "cannot be combined with log.control: use either control nodes or an external etcd")
	}
	if c.Log.Grow && len(c.Log.Endpoints) > 0 {
		k.fail("log.grow", "cannot be combined with log.endpoints: set it to false")
	}
	if n := len(c.Log.Control); n > controlMax {
		k.fail("log.control", "has %d nodes, but the maximum is %d", n, controlMax)
	}
	seen := map[rotunda.NodeID]bool{}
	for i, n := range c.Log.Control {
		key := fmt.Sprintf("log.control[%d]", i)
		if err := n.ID.Valid(); err != nil {
			k.fail(key+".id", "%v", err)
		} else if seen[n.ID] {
			k.fail(key+".id", "%q is in the list twice", n.ID)
		}
		seen[n.ID] = true
		if len(c.Log.Control) > 1 || n.Peer != "" {
			k.reach(key+".peer", n.Peer)
		}
		k.reach(key+".client", n.Client)
	}
	for i, e := range c.Log.Endpoints {
		scheme, address, found := strings.Cut(strings.TrimSuffix(e, "/"), "://")
		if strings.Contains(e, "@") { // do not print the password
			k.fail(fmt.Sprintf("log.endpoints[%d]", i), "must not contain credentials: use log.user and log.password_file")
			continue
		} else if !found {
			address = scheme
		} else if scheme != "https" && scheme != "http" {
			k.fail(fmt.Sprintf("log.endpoints[%d]", i), "%.80q is not an address like etcd-1.example.org:2379, https://… or http://…", e)
			continue
		}
		k.reach(fmt.Sprintf("log.endpoints[%d]", i), address)
	}
	if (c.Log.Cert == "") != (c.Log.Key == "") {
		k.fail("log.cert", "log.cert and log.key must be set together")
	}
	if len(c.Log.Endpoints) == 0 && (c.Log.CA != "" || c.Log.Cert != "") {
		k.fail("log.endpoints", "required when log.ca, log.cert or log.key is set")
	}
	if (c.Log.User == "") != (c.Log.PasswordFile == "") {
		k.fail("log.user", "log.user and log.password_file must be set together")
	} else if len(c.Log.Endpoints) == 0 && c.Log.User != "" {
		k.fail("log.user", "has no effect without log.endpoints")
	}
	if c.Log.QuotaMiB < 0 || c.Log.QuotaMiB > 1<<20 {
		k.fail("log.quota_mib", "%d is not between 0 and %d", c.Log.QuotaMiB, 1<<20)
	} else if len(c.Log.Endpoints) == 0 && c.Log.QuotaMiB != 0 {
		k.fail("log.quota_mib", "has no effect without log.endpoints")
	}
	if c.Log.ListenPeer != "" {
		k.listen("log.listen_peer", c.Log.ListenPeer)
	}
	if c.Log.ListenClient != "" {
		k.listen("log.listen_client", c.Log.ListenClient)
	}
}

// Warnings returns warnings about settings that are valid but probably unintended.
func (c *Config) Warnings() (all []string) {
	if c.seedsOthers() && len(c.Log.Control) == 0 && len(c.Log.Endpoints) == 0 {
		all = append(all, "log.control is not set, but gossip.seeds lists other nodes: each node would keep a separate control log and not see"+
			" the others' rooms. Set the same value on every node, for example log: "+c.LogSection())
	}
	if n := len(c.Log.Control); n > 0 && n%2 == 0 && !c.Log.Grow {
		all = append(all, fmt.Sprintf("log.control has %d nodes, which tolerate no more failures than %d: use an even number only while adding or removing a node", n, n-1))
	}
	if c.Log.Voters != 0 && !c.Log.Grow {
		all = append(all, "log.voters has no effect without log.grow")
	}
	return append(all, c.secretWarnings()...)
}

// LogSection returns, as one line of YAML, the log section that other nodes need to use this node's control log.
func (c *Config) LogSection() string {
	if len(c.Log.Endpoints) > 0 {
		quoted := make([]string, len(c.Log.Endpoints))
		for i, e := range c.Log.Endpoints {
			quoted[i] = fmt.Sprintf("%q", e)
		}
		return fmt.Sprintf("{endpoints: [%s]}", strings.Join(quoted, ", "))
	}
	control := c.Log.Control
	if len(control) == 0 { // a private log: suggest this node as the only control node
		host, _, _ := net.SplitHostPort(c.Gossip.Advertise)
		control = []ControlNode{{ID: c.ID, Client: net.JoinHostPort(host, LogClientPort)}}
	}
	nodes := make([]string, len(control))
	for i, n := range control {
		nodes[i] = fmt.Sprintf("{id: %s, client: %q}", n.ID, n.Client)
		if n.Peer != "" {
			nodes[i] = fmt.Sprintf("{id: %s, peer: %q, client: %q}", n.ID, n.Peer, n.Client)
		}
	}
	return fmt.Sprintf("{control: [%s]}", strings.Join(nodes, ", "))
}
