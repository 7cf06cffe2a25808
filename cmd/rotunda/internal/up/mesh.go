package up

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"rotunda"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/cmd/rotunda/internal/keys"
	"rotunda/control/auth/token"
	"rotunda/internal/localsocket"
	"rotunda/internal/sockets"
	"rotunda/node/config"
	"rotunda/node/ops/pki"
)

// regionsMax is how many nodes `up` starts at most: each is a process.
const regionsMax = 24

// LocalMesh is a mesh on this machine: what `up` makes before it starts anything.
type LocalMesh struct {
	folder  string
	host    string // of the web pages and media
	wan     bool
	text    bool // nodes log for people: their lines end up on a terminal
	edges   int  // the last nodes are edges
	regions []rotunda.Region
	ids     []rotunda.NodeID
	ports   []ports

	webCert, webKey string   // absolute paths; empty for plain HTTP
	adminKeys       []string // set on a system without local sockets

	overrides map[int][]string // has an entry for each node whose configuration the user has edited; see writeConfig
}

// meshFile is what a data folder remembers of its mesh: the control log's members keep each other's addresses for ever.
type meshFile struct {
	Regions []rotunda.Region `json:"regions"`
	Edges   int              `json:"edges,omitempty"`
	WAN     bool             `json:"wan"`
	Ports   []ports          `json:"ports"`
}

const meshFileName = "up.json"

// parseRegions checks the regions that were asked for. With distances wanted, each must be one whose distances are known.
func parseRegions(names []string, wan bool) ([]rotunda.Region, error) {
	var regions []rotunda.Region
	for _, name := range names {
		r := rotunda.Region(name)
		if err := r.Valid(); err != nil {
			return nil, cli.Usagef("--regions: %v", err)
		}
		if wan && !slices.Contains(wanRegions, r) {
			return nil, cli.Usagef("--wan has no latency data for %q: `rotunda up --help` lists the supported regions", name)
		}
		regions = append(regions, r)
	}
	if len(regions) == 0 || len(regions) > regionsMax {
		return nil, cli.Usagef("--regions: %d regions, want 1 to %d", len(regions), regionsMax)
	}
	return regions, nil
}

// nodeIDs names a node in each region: us-east-1, and us-east-2 where the region comes twice.
func nodeIDs(regions []rotunda.Region) []rotunda.NodeID {
	seen := map[rotunda.Region]int{}
	var ids []rotunda.NodeID
	for _, r := range regions {
		seen[r]++
		ids = append(ids, rotunda.NodeID(fmt.Sprintf("%s-%d", r, seen[r])))
	}
	return ids
}

// controlNodes is how many of n nodes keep the control log, the first ones: five outlive two of them and three outlive
// one. Two would outlive none, so with two regions the first keeps the log alone.
func controlNodes(n int) int {
	switch {
	case n >= 5:
		return 5
	case n >= 3:
		return 3
	}
	return 1
}

// NewLocalMesh makes keys, certificates and configurations in folder, or takes those that are there from the last time.
func NewLocalMesh(folder, http string, regions []rotunda.Region, edges int, wan, text bool) (*LocalMesh, error) {
	host, port, err := net.SplitHostPort(http)
	first, portErr := strconv.Atoi(port)
	if err != nil || portErr != nil || first < 0 || first != 0 && first+len(regions) > 65536 {
		return nil, cli.Usagef("--http %q is not an address like 127.0.0.1:8080 with room for %d ports", http, len(regions))
	}
	if host == "localhost" { // a browser finds the page by either, and media needs an address
		host = loopback
	}
	m := &LocalMesh{folder: folder, host: host, wan: wan, text: text, edges: edges, regions: regions, overrides: map[int][]string{}}
	m.ids = nodeIDs(regions)
	for i := m.cores(); i < len(m.ids); i++ {
		m.ids[i] += "-edge"
	}
	var before meshFile
	data, err := os.ReadFile(filepath.Join(folder, meshFileName))
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, err
	default:
		if err := json.Unmarshal(data, &before); err != nil {
			return nil, fmt.Errorf("%s in %s: %w", meshFileName, folder, err)
		}
		if !slices.Equal(before.Regions, regions) || before.Edges != edges {
			return nil, cli.Usagef("%s holds a mesh of %v with %d edges: use the same --regions and --edges, or another --data", folder, before.Regions, before.Edges)
		}
	}
	if m.ports, err = pickPorts(len(regions), host, first, before.Ports); err != nil {
		return nil, err
	}
	if data, err = json.MarshalIndent(meshFile{regions, edges, wan, m.ports}, "", "  "); err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(folder, meshFileName), append(data, '\n'), 0o600); err != nil {
		return nil, err
	}
	return m, m.makeFiles()
}

// Len returns the number of nodes.
func (m *LocalMesh) Len() int { return len(m.ids) }

func (m *LocalMesh) cores() int        { return len(m.ids) - m.edges }
func (m *LocalMesh) isEdge(i int) bool { return i >= m.cores() }

func (m *LocalMesh) in(names ...string) string {
	return filepath.Join(append([]string{m.folder}, names...)...)
}

// sign returns a token that the mesh accepts.
func (m *LocalMesh) sign(c token.Claims) (string, error) {
	c.ID = rand.Text()
	return keys.SignToken(m.in("token.key"), c, keys.MaxTTL)
}

// ConfigFile is the configuration of node i.
func (m *LocalMesh) ConfigFile(i int) string { return m.in(string(m.ids[i]), "node.yaml") }

func (m *LocalMesh) makeFiles() error {
	authority, err := pki.LoadAuthority(m.folder)
	if errors.Is(err, fs.ErrNotExist) {
		authority, err = pki.CreateAuthority(m.folder, "rotunda up", time.Now())
	}
	if err != nil {
		return err
	}
	if _, err := pki.CreateGossipKey(m.in("gossip.key")); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if _, err := pki.CreateSigningKey(m.in("token.key"), m.in("token.pub")); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if !localsocket.Supported {
		hash, err := keys.EnsureAdminKey()
		if m.adminKeys = []string{hash}; err != nil {
			return err
		}
	}
	for i, id := range m.ids {
		if err := m.dropExpiring(string(id), time.Now()); err != nil {
			return err
		}
		request := pki.NodeRequest{ID: id, Region: m.regions[i], Hosts: []string{loopback, "localhost"}, Edge: m.isEdge(i)}
		if _, err := authority.CreateNode(m.in(string(id)), request, time.Now()); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		if !request.Edge { // a mesh of an earlier version has certificates, but no region keys
			if err := authority.CreateRegion(m.in(string(id)), id, m.regions[i], time.Now()); err != nil && !errors.Is(err, fs.ErrExist) {
				return err
			}
		}
		if err := m.writeConfig(i); err != nil {
			return err
		}
	}
	return nil
}

// renewWithin is how long before its end the certificate of a node is made anew: a mesh may run for weeks.
const renewWithin = 60 * 24 * time.Hour

// dropExpiring removes a node's certificate and keys from its folder where the certificate has run out or soon will: `up` made them, and makes new
// ones. The certificate goes last, so that a run that is cut short here is made up for by the next one.
func (m *LocalMesh) dropExpiring(id string, now time.Time) error {
	end, err := pki.Expiry(m.in(id, id+".crt"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || end.Sub(now) > renewWithin {
		return err
	}
	for _, suffix := range []string{pki.RegionSuffix, ".key", ".crt"} {
		if err := os.Remove(m.in(id, id+suffix)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// Config is the configuration of node i.
func (m *LocalMesh) Config(i int) config.Config {
	id, p := m.ids[i], m.ports[i]
	c := config.Config{
		ID: id, Region: m.regions[i], Data: "data",
		HTTP:      config.HTTP{Listen: address(m.host, p.HTTP), URL: m.URL(i), Cert: m.webCert, Key: m.webKey, Embed: []string{"*"}},
		Media:     config.Media{Listen: address(mediaHost(m.host), p.Media)},
		Cascade:   config.Cascade{Listen: address(loopback, p.Cascade)},
		Gossip:    config.Gossip{Listen: address(loopback, p.Gossip), KeyFile: "../gossip.key", Label: "rotunda-up"},
		Log:       config.Log{Control: m.control()},
		Admin:     config.Admin{Listen: address(loopback, p.Admin), Keys: m.adminKeys},
		TLS:       config.TLS{CA: "../" + pki.AuthorityCert, Cert: string(id) + ".crt", Key: string(id) + ".key", Region: string(id) + pki.RegionSuffix},
		Tokens:    config.Tokens{SigningKey: "../token.key", Guests: true, CreateRooms: "everyone"},
		Recording: config.Recording{Allowed: true},
	}
	if m.isEdge(i) {
		c.Log, c.Recording, c.TLS.Region, c.Tokens = config.Log{}, config.Recording{}, "", config.Tokens{Verify: []string{"../token.pub"}}
	}
	if mediaHost(m.host) == "" {
		c.Host = m.host
	}
	for j := range m.ids {
		if j != i {
			c.Gossip.Seeds = append(c.Gossip.Seeds, address(loopback, m.ports[j].Gossip))
		}
	}
	if i < len(c.Log.Control) {
		c.Log.ListenClient = address(loopback, p.Client)
		if m.delayed() {
			c.Log.ListenClient = address(loopback, p.ClientBehind)
		}
		if len(c.Log.Control) > 1 {
			c.Log.ListenPeer = address(loopback, p.Peer)
			if m.delayed() {
				c.Log.ListenPeer = address(loopback, p.PeerBehind)
			}
		}
	}
	if m.text {
		c.LogFormat = "text"
	}
	if m.wan {
		c.WAN = wanFrom(m.regions[i], m.regions)
	}
	return c
}

// control lists the nodes that keep the log for the others; none where there is only one node.
func (m *LocalMesh) control() []config.ControlNode {
	if m.cores() == 1 {
		return nil
	}
	var nodes []config.ControlNode
	for i := range controlNodes(m.cores()) {
		n := config.ControlNode{ID: m.ids[i], Client: address(loopback, m.ports[i].Client)}
		if controlNodes(m.cores()) > 1 {
			n.Peer = address(loopback, m.ports[i].Peer)
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// delayed reports whether the log's traffic passes through delays of ours.
func (m *LocalMesh) delayed() bool { return m.wan && m.cores() > 1 && sockets.Supported }

// URL is where people open node i's page. An address that means "any" is reached as localhost from here.
func (m *LocalMesh) URL(i int) string {
	host := m.host
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "localhost"
	}
	if m.webCert != "" {
		return "https://" + address(host, m.ports[i].HTTP)
	}
	return "http://" + address(host, m.ports[i].HTTP)
}

// Admin is the URL of the admin port of node i.
func (m *LocalMesh) Admin(i int) string { return "http://" + address(loopback, m.ports[i].Admin) }

func address(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
