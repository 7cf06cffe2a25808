package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"rotunda/internal/network"
	"rotunda/node/config"
	"rotunda/node/ops/join"
	"rotunda/node/ops/pki"
)

// inviterFile, among the generated files, has the names with which the node joined.
const inviterFile = "inviter.json"

// placeNode applies Restore.Host to the staged files. Without it, it checks that the node's address leads to this machine.
func (s *Staged) placeNode(ctx context.Context) error {
	old, host := strings.Trim(s.About.Host, "[]"), strings.Trim(strings.ToLower(s.r.Host), "[]")
	generated := Generated(s.path(DataPrefix))
	const byHand = "change host in its configuration, and issue a certificate for the new address with `rotunda certs node`"
	switch {
	case host != "" && host == old:
		return nil
	case host != "" && !generated:
		return errors.New("--host: this node was configured by hand; restore it without --host, " + byHand)
	case host != "":
		return s.changeHost(old, host)
	}
	n := network.OrSystem(s.r.Network)
	own, _ := n.InterfaceAddrs() // without them, the address counts as another machine's
	switch ip, err := netip.ParseAddr(old); {
	case err != nil || ip.IsLoopback() || slices.Contains(own, ip):
	case !generated:
		s.note("The node advertises %s. If that address does not lead to this machine, %s.", old, byHand)
	case resolvesTo(ctx, n, s.About.URL, ip): // the machine may be behind NAT
		s.note("The node advertises %s. If that address does not lead to this machine, repeat the restore with --host ADDRESS.", old)
	default:
		return fmt.Errorf("the node advertises %s, which this machine does not have: add --host with this machine's public address, even if it is the same", old)
	}
	return nil
}

// resolvesTo reports whether a URL has a domain name that resolves to ip.
func resolvesTo(ctx context.Context, n network.Network, address string, ip netip.Addr) bool {
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == ip.String() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	all, _ := n.LookupIP(ctx, u.Hostname())
	return slices.ContainsFunc(all, func(a netip.Addr) bool { return a.Unmap() == ip })
}

// changeHost rewrites the staged configuration for another host, and issues a certificate for that host and the node's own key.
func (s *Staged) changeHost(old, host string) error {
	dir := s.path(DataPrefix, join.Dir)
	cert, err1 := certify(dir, old, host)
	text, err2 := config.WithHost(filepath.Join(dir, config.AutoscaledConfig), host)
	if err := errors.Join(err1, err2); err != nil {
		return fmt.Errorf("--host: %w", err)
	}
	if own, _ := config.Load(s.configFile(), nil, nil); own.Host != "" && own.Host != host || len(own.Media.Advertise) > 0 {
		s.Missing = append(s.Missing, fmt.Sprintf("the new address in %s, which overrides --host: change host or media.advertise there, and restart the node",
			s.About.ConfigFile))
	}
	s.About.Self = s.About.Self.At(host)
	s.note("The node now advertises %s. Invite again any node that knows the mesh only at %s.", host, old)
	files, inviter := map[string][]byte{config.AutoscaledCert: cert, config.AutoscaledConfig: text}, map[string]any{}
	if text, _ := os.ReadFile(filepath.Join(dir, inviterFile)); json.Unmarshal(text, &inviter) == nil && inviter != nil {
		inviter["host"] = host
		files[inviterFile], _ = json.Marshal(inviter) // it was decoded from JSON
	}
	_, err := pki.Replace(dir, files)
	return errors.Join(err, os.RemoveAll(s.path(DataPrefix, renewedCert)))
}

// certify returns a certificate like the one among the generated files in dir, with host instead of old.
func certify(dir, old, host string) ([]byte, error) {
	in := func(name string) string { return filepath.Join(dir, name) }
	node, err1 := pki.Files{CA: in(config.AutoscaledCA), Cert: in(config.AutoscaledCert), Key: in(config.AutoscaledKey)}.LoadExpired(time.Now())
	ca, err2 := pki.LoadAuthorityKey(in(config.AutoscaledCA), in(config.AutoscaledCAKey))
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	leaf := node.Certificate.Leaf
	names := slices.DeleteFunc(slices.Clone(leaf.DNSNames), func(name string) bool { return name == old || name == host })
	request := pki.NodeRequest{ID: node.ID, Region: node.Region, Hosts: append([]string{host}, names...), Life: node.Lifetime()}
	return ca.Certify(request, leaf.PublicKey, time.Now())
}
