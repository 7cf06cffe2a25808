package membership

import (
	"cmp"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"rotunda"
	"rotunda/node/internal/httpserver"
)

// GET /v1/targets lists the mesh's nodes for Prometheus's HTTP service discovery. Each node includes the address of its
// metrics listener in its announcement, so discovery adds no messages.

// scrapeAddresses holds the announced address of each node's metrics listener. It keeps the address of a missing node.
type scrapeAddresses struct {
	mu        sync.Mutex // guards announced
	announced map[rotunda.NodeID]scrapeAddress
}

type scrapeAddress struct {
	bound    netip.AddrPort // as the node bound it; the host may be unspecified or loopback
	sent     int64          // the announcement's At
	received time.Time
}

// strangerTimeout limits the time to keep the address of a node that gossip does not list. An announcement may
// arrive before gossip reports its sender.
const strangerTimeout = time.Minute

// record stores the address in an announcement, unless a newer one is known. Older releases announce no address.
func (s *scrapeAddresses) record(node rotunda.NodeID, w logAnnouncement, now time.Time) {
	bound, err := netip.ParseAddrPort(w.Metrics)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil || w.At < s.announced[node].sent {
		return
	}
	if s.announced == nil {
		s.announced = map[rotunda.NodeID]scrapeAddress{}
	}
	s.announced[node] = scrapeAddress{bound, w.At, now}
}

// prune forgets the addresses of nodes that are no longer members.
func (s *scrapeAddresses) prune(members []rotunda.Member, now time.Time) {
	listed := make(map[rotunda.NodeID]bool, len(members))
	for _, m := range members {
		listed[m.ID] = true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.announced, func(id rotunda.NodeID, a scrapeAddress) bool {
		return !listed[id] && now.Sub(a.received) > strangerTimeout
	})
}

func (s *scrapeAddresses) snapshot() map[rotunda.NodeID]netip.AddrPort {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make(map[rotunda.NodeID]netip.AddrPort, len(s.announced))
	for id, a := range s.announced {
		all[id] = a.bound
	}
	return all
}

// targetGroup is an entry of the response, in the format of Prometheus's http_sd_configs.
type targetGroup struct {
	Targets []string          `json:"targets"`
	Labels  map[string]string `json:"labels"`
}

// scrapeTargets returns one group for each member that has not left, sorted by node. bound must include self. A member
// that has not announced an address is assumed to use the same port as self.
//
// A loopback address is useful only to a scraper on the same machine, so it is listed only if local is set and the
// member shares this node's host. Otherwise the member is listed under its own host, where the scrape fails visibly
// instead of reaching some other process on the scraper's machine.
func scrapeTargets(self rotunda.Member, members []rotunda.Member, bound map[rotunda.NodeID]netip.AddrPort, local bool) []targetGroup {
	groups := []targetGroup{}
	for _, m := range members {
		host, source := memberHost(m), "announced"
		if m.State == rotunda.Left || host == "" {
			continue
		}
		at, known := bound[m.ID]
		switch ip := at.Addr().Unmap(); {
		case !known:
			at, source = bound[self.ID], "assumed"
		case ip.IsLoopback() && !(local && (host == memberHost(self) || isLoopback(host))):
			source = "loopback"
		case !ip.IsUnspecified():
			host = ip.String()
		}
		groups = append(groups, targetGroup{
			Targets: []string{net.JoinHostPort(host, strconv.Itoa(int(at.Port())))},
			Labels:  map[string]string{"node": string(m.ID), "region": string(m.Region), "__meta_rotunda_address": source},
		})
	}
	slices.SortFunc(groups, func(a, b targetGroup) int { return cmp.Compare(a.Labels["node"], b.Labels["node"]) })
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

// ServeTargets serves GET /v1/targets.
func (p *Peers) ServeTargets(w http.ResponseWriter, r *http.Request) {
	members, bound := p.cfg.Members.List(), p.announced.scrape.snapshot()
	bound[p.cfg.Self.ID] = p.cfg.MetricsAddress
	// Prometheus keeps its previous list after an error, which is better than the partial list of a node that is joining.
	joining := len(members) == 1 && len(p.cfg.Config.Gossip.Seeds) > 0 || slices.ContainsFunc(members, func(m rotunda.Member) bool {
		return m.State.Up() && !bound[m.ID].IsValid()
	})
	if joining && time.Since(p.began) < silenceTimeout {
		httpserver.JSON(w, http.StatusServiceUnavailable, map[string]string{"error": "the node is still joining the mesh"})
		return
	}
	client, _, _ := net.SplitHostPort(r.RemoteAddr)
	httpserver.JSON(w, http.StatusOK, scrapeTargets(p.cfg.Self, members, bound, isLoopback(client)))
}
