package membership

import (
	"cmp"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"rotunda"
)

// GET /v1/targets lists the mesh's nodes for Prometheus's HTTP service discovery. Each node includes the address of its
// metrics listener in its gossip record, so discovery adds no messages.

// joiningMax is how long after its start a node may refuse to list targets because it does not know them all.
const joiningMax = 10 * time.Second

// rememberScrapes stores the members' metrics addresses, and forgets those of the nodes that are not even listed as missing.
func (p *Peers) rememberScrapes(members []rotunda.Member, list func() []rotunda.Member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range members {
		p.scrapes[m.ID] = cmp.Or(m.Info.Metrics, p.scrapes[m.ID])
	}
	if len(p.scrapes) > len(members) {
		listed := map[rotunda.NodeID]bool{}
		for _, m := range list() {
			listed[m.ID] = true
		}
		maps.DeleteFunc(p.scrapes, func(id rotunda.NodeID, _ string) bool { return !listed[id] })
	}
}

// TargetGroup is an entry of the response, in the format of Prometheus's http_sd_configs.
type TargetGroup struct {
	Targets []string          `json:"targets"`
	Labels  map[string]string `json:"labels"`
}

// scrapeTargets returns one group for each member that has not left, sorted by node. A member
// that has not announced an address is assumed to use the same port as self.
//
// A loopback address is useful only to a scraper on the same machine, so it is listed only if local is set and the
// member shares this node's host. Otherwise the member is listed under its own host, where the scrape fails visibly
// instead of reaching some other process on the scraper's machine.
func scrapeTargets(self rotunda.Member, members []rotunda.Member, local bool) []TargetGroup {
	groups := []TargetGroup{}
	for _, m := range members {
		host, source := memberHost(m), "announced"
		if m.State == rotunda.Left || host == "" {
			continue
		}
		at, err := netip.ParseAddrPort(m.Info.Metrics)
		switch ip := at.Addr().Unmap(); {
		case err != nil:
			at, _ = netip.ParseAddrPort(self.Info.Metrics)
			source = "assumed"
		case ip.IsLoopback() && !(local && (host == memberHost(self) || isLoopback(host))):
			source = "loopback"
		case !ip.IsUnspecified():
			host = ip.String()
		}
		groups = append(groups, TargetGroup{
			Targets: []string{net.JoinHostPort(host, strconv.Itoa(int(at.Port())))},
			Labels:  map[string]string{"node": string(m.ID), "region": string(m.Region), "__meta_rotunda_address": source},
		})
	}
	slices.SortFunc(groups, func(a, b TargetGroup) int { return cmp.Compare(a.Labels["node"], b.Labels["node"]) })
	return groups
}

// memberHost returns the host at which the other nodes reach a member, or "" if it is unknown.
func memberHost(m rotunda.Member) string {
	host, _, _ := net.SplitHostPort(cmp.Or(m.Addresses.Cascade, m.Addresses.Gossip))
	return host
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.Unmap().IsLoopback()
}

// Targets returns the nodes for a scraper at the given host. It fails while this node is joining the mesh.
func (p *Peers) Targets(scraper string) ([]TargetGroup, error) {
	members := slices.Clone(p.cfg.Members.List())
	p.mu.Lock()
	for i, m := range members {
		members[i].Info.Metrics = cmp.Or(m.Info.Metrics, p.scrapes[m.ID])
	}
	p.mu.Unlock()
	// Prometheus keeps its previous list after an error, which is better than the partial list of a node that is joining.
	joining := len(members) == 1 && len(p.cfg.Config.Gossip.Seeds) > 0 || slices.ContainsFunc(members, func(m rotunda.Member) bool {
		return m.State.Up() && m.Info.Metrics == ""
	})
	if joining && time.Since(p.began) < joiningMax {
		return nil, errors.New("the node is still joining the mesh")
	}
	return scrapeTargets(p.cfg.Self, members, isLoopback(scraper)), nil
}
