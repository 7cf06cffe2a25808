package node

import (
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"rotunda/internal/network"
)

// openNames returns the network for the traffic within the mesh, which keeps working without DNS.
func (n *Node) openNames() *network.Cache {
	return network.NewCache(network.CacheConfig{
		Network: n.env.Network, Hosts: n.meshHosts, File: filepath.Join(n.cfg.Data, "addresses.json"), Write: n.env.Files.Replace, Logger: n.logger,
	})
}

// meshHosts lists the names of this node, its seeds, the servers of the log and the members.
func (n *Node) meshHosts() (hosts []network.Host) {
	for _, own := range []string{n.cfg.Host, n.cfg.Gossip.Advertise, n.cfg.Cascade.Advertise} {
		hosts = append(hosts, network.Host{Name: hostOf(own), Self: true})
	}
	cfg := n.withControl(n.cfg)
	others := slices.Concat(cfg.Gossip.Seeds, cfg.Log.Endpoints)
	for _, m := range cfg.Log.Control {
		others = append(others, m.Peer, m.Client)
	}
	for _, address := range others {
		hosts = append(hosts, network.Host{Name: hostOf(address)})
	}
	if n.mesh == nil { // gossip resolves this node's name while the mesh is being opened
		return hosts
	}
	for _, m := range n.mesh.Members() {
		h := network.Host{Name: hostOf(m.Addresses.Cascade)}
		if gossip, err := netip.ParseAddrPort(m.Addresses.Gossip); err == nil && m.State.Up() {
			h.At = gossip.Addr()
		}
		hosts = append(hosts, h)
	}
	return hosts
}

// hostOf returns the host of an address, whose scheme and port are optional.
func hostOf(address string) string {
	if _, rest, ok := strings.Cut(address, "://"); ok {
		address = rest
	}
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return address
}
