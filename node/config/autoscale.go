package config

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"time"

	"rotunda"
)

// Autoscale lets this node admit autoscaled nodes, which join with a token from `rotunda invite --pool`.
type Autoscale struct {
	// Issuers (autoscale.issuers) are files from `rotunda certs issuer`, one for each region whose autoscaled nodes this
	// node admits. They keep the CA's key offline, and are unnecessary with tls.ca_key. Default: none.
	Issuers []string `yaml:"issuers" help:"issuer files of the regions whose autoscaled nodes this node admits" example:"[/etc/rotunda/eu-central.issuer]" file:"secret" own:"true"`
	// Listen (autoscale.listen) is the TCP address at which other nodes join and renew their certificates. The port
	// is open only if tls.ca_key or autoscale.issuers is set. Default: port 7444.
	Listen string `yaml:"listen" help:"TCP address at which other nodes join" example:"192.0.2.7:7444"`
	// URL (autoscale.url) is the template for http.url of autoscaled nodes. `{ip}` stands for the node's IP address with
	// dashes, `{id}` for its ID and `{region}` for its region. The nodes listen on the URL's port. For https, they
	// use autoscale.cert or, without it, ACME. Default: none; plain HTTP at the node's address.
	URL string `yaml:"url" help:"URL template of autoscaled nodes, with {ip} or {id}" example:"'https://{ip}.edge.example.org'" reload:"true"`
	// Cert (autoscale.cert) is a PEM wildcard certificate for autoscale.url. Autoscaled nodes receive it and its key, and
	// pick up a renewed one within a minute. Default: none.
	Cert string `yaml:"cert" help:"PEM wildcard certificate for the pages of autoscaled nodes" example:"/etc/rotunda/edge.crt" reload:"true" file:"public" own:"true"`
	// Key (autoscale.key) is the PEM private key for autoscale.cert. Default: none.
	Key string `yaml:"key" help:"PEM private key file for autoscale.cert" example:"/etc/rotunda/edge.key" reload:"true" file:"secret" own:"true"`
	// CertLife (autoscale.cert_life) is the validity period of an autoscaled node's certificate, from 10s to 168h. A node
	// whose token is revoked keeps its access for at most this long. Default: six hours.
	CertLife time.Duration `yaml:"cert_life" help:"validity period of autoscaled nodes' certificates" example:"1h" reload:"true"`
}

// Bounds of autoscale.cert_life.
const certLifeMin, certLifeMax = 10 * time.Second, 7 * 24 * time.Hour

// Address returns autoscale.listen or its default.
func (a Autoscale) Address() string { return cmp.Or(a.Listen, ":"+JoinPort) }

// Life returns autoscale.cert_life or its default.
func (a Autoscale) Life() time.Duration { return cmp.Or(a.CertLife, 6*time.Hour) }

// JoinPort is the default TCP port at which autoscaled nodes join.
const JoinPort = "7444"

func (c *Config) checkAutoscale(k *checker) {
	a := c.Autoscale
	if a.Listen != "" {
		k.listen("autoscale.listen", a.Listen)
	}
	if a.Life() < certLifeMin || a.Life() > certLifeMax {
		k.fail("autoscale.cert_life", "%v is not between %v and %v", a.CertLife, certLifeMin, certLifeMax)
	}
	if (a.Cert == "") != (a.Key == "") {
		k.fail("autoscale.cert", "autoscale.cert and autoscale.key must be set together")
	}
	if len(a.Issuers) > 0 && len(c.Log.Control)+len(c.Log.Endpoints) == 0 {
		k.fail("autoscale.issuers", "requires log.control, because autoscaled nodes cannot use a private control log: set log: %s", c.LogSection())
	}
	u, err := a.page(AutoscaledNode{ID: "edge", Region: "region", IP: netip.IPv4Unspecified()})
	switch {
	case a.URL != "" && err != nil:
		k.fail("autoscale.url", "%.80q %v", a.URL, err)
	case a.Cert != "" && (a.URL == "" || u.Scheme != "https"):
		k.fail("autoscale.url", "must be an https URL when autoscale.cert is set")
	}
}

// AutoscaledNode describes a node that fetches its files from this one.
type AutoscaledNode struct {
	ID     rotunda.NodeID
	Region rotunda.Region
	Host   string     // advertised host name or IP address
	IP     netip.Addr // replaces {ip} in autoscale.url

	Domain  string   // name of its web page, certified through ACME; if empty, autoscale.url applies
	Servers []string // where the node can renew its files

	Permanent    bool   // the node joins with an invitation, and not with a pool's token
	RegionKey    []byte // its region's key, for a core node in another region than this one; may be nil
	Edge         bool   // the node gets no secret except the gossip key and autoscale.key
	HasRegionKey bool   // the node already has its region's key in AutoscaledRegion
	VerifyKey    []byte // a public key in PEM to add to tokens.verify, or nil
}

// page expands autoscale.url for a node.
func (a Autoscale) page(n AutoscaledNode) (*url.URL, error) {
	if !strings.Contains(a.URL, "{ip}") && !strings.Contains(a.URL, "{id}") {
		return nil, errors.New("must contain {ip} or {id}, because every node needs its own URL")
	}
	ip := strings.NewReplacer(".", "-", ":", "-").Replace(n.IP.StringExpanded())
	text := strings.NewReplacer("{ip}", ip, "{id}", string(n.ID), "{region}", string(n.Region)).Replace(a.URL)
	u, err := url.Parse(strings.ToLower(strings.TrimSuffix(text, "/")))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.String() != u.Scheme+"://"+u.Host {
		return nil, errors.New("is not a URL like https://{ip}.edge.example.org")
	}
	return u, nil
}

// Names of an autoscaled node's own files.
const (
	AutoscaledCA     = "ca.crt"
	AutoscaledCert   = "node.crt"
	AutoscaledKey    = "node.key"
	AutoscaledConfig = "node.yaml"
	AutoscaledRegion = "node.region"

	AutoscaledTokenKey = "node-token.pub"
	AutoscaledWebCert  = "node-web.crt"
	AutoscaledWebKey   = "node-web.key"
)

// ForAutoscaled derives an autoscaled node's configuration from c, which must come from Load. It returns all of the
// node's files by name, except for its certificate and private key. They include the region key only if the node is in
// c's region or n has it, and never the issuers or the credentials for an external etcd.
func (c Config) ForAutoscaled(n AutoscaledNode) (map[string][]byte, error) {
	from := c
	c.relocate(NewNode{ID: n.ID, Region: n.Region, Host: n.Host})
	c.Data, c.GeoIP.File = "", "" // the database is too large to send
	c.Log = Log{Control: c.Log.Control, Grow: c.Log.Grow, Endpoints: c.Log.Endpoints, CA: c.Log.CA, QuotaMiB: c.Log.QuotaMiB}
	if c.Admin.Listen = withHost("127.0.0.1", c.Admin.Listen); ofOneMachine(c.Admin.MetricsListen) {
		c.Admin.MetricsListen = withHost("127.0.0.1", c.Admin.MetricsListen) // all addresses would include a public one
	}
	if n.Edge {
		c, n.HasRegionKey = c.forEdge(), false
		from.TLS.Region, from.HTTP.PublicURL = "", "" // so that it gets neither the region's key nor the public name's
	}
	files, err := c.sharedFiles()
	if err != nil {
		return nil, err
	}
	c.TLS = TLS{CA: AutoscaledCA, Cert: AutoscaledCert, Key: AutoscaledKey, RenewAt: n.Servers}
	own := map[string]string{AutoscaledCA: from.TLS.CA}
	if n.Region == from.Region && from.TLS.Region != "" {
		own[AutoscaledRegion] = from.TLS.Region
	}
	if own[AutoscaledRegion] == "" && n.RegionKey != nil && !n.Edge {
		files[AutoscaledRegion] = n.RegionKey
	}
	if own[AutoscaledRegion] != "" || n.HasRegionKey || files[AutoscaledRegion] != nil {
		c.TLS.Region = AutoscaledRegion
	}
	if n.Permanent {
		c.setInvited(from, n, own)
	}
	if n.VerifyKey != nil {
		c.Tokens.Verify, files[AutoscaledTokenKey] = append(c.Tokens.Verify, AutoscaledTokenKey), n.VerifyKey
	}
	if err := c.setPage(from, n, own); err != nil {
		return nil, err
	}
	for name, path := range own {
		if files[name], err = os.ReadFile(path); err != nil {
			return nil, err
		}
	}
	if n.Edge {
		var withheld Problems
		if files, withheld = c.edgeFiles(files, from.coreSecrets(os.ReadFile)); len(withheld) > 0 {
			return nil, withheld
		}
	}
	files[AutoscaledConfig], err = c.sparse().YAML()
	return files, err
}

// setPage applies autoscale.url of from to an autoscaled node's configuration. It adds the files that the node needs for
// HTTPS to own, which maps their names to their paths on this machine.
func (c *Config) setPage(from Config, n AutoscaledNode, own map[string]string) error {
	a := from.Autoscale
	u, err := a.page(n)
	switch {
	case n.Domain != "":
		a, u = Autoscale{}, &url.URL{Scheme: "https", Host: n.Domain}
	case a.URL == "":
		return nil
	case err != nil:
		return err
	}
	if c.HTTP.URL = u.String(); u.Scheme != "https" {
		c.HTTP.Listen = ":" + cmp.Or(u.Port(), "80")
		return nil
	}
	c.HTTP.Listen = ":" + cmp.Or(u.Port(), "443")
	hosts := from.SharedHosts()
	if a.Cert == "" {
		hosts = append([]string{u.Hostname()}, hosts...)
	} else {
		c.HTTP.Cert, c.HTTP.Key = AutoscaledWebCert, AutoscaledWebKey
		own[c.HTTP.Cert], own[c.HTTP.Key] = a.Cert, a.Key
	}
	if len(hosts) == 0 {
		return nil
	}
	c.ACME = from.ACME
	if c.ACME.Hosts = hosts; c.ACME.Roots != "" {
		c.ACME.Roots = "node-acme.crt"
		own[c.ACME.Roots] = from.ACME.Roots
	}
	if c.ACME.EABKeyFile != "" {
		c.ACME.EABKeyFile = "node-acme.key"
		own[c.ACME.EABKeyFile] = from.ACME.EABKeyFile
	}
	return nil
}

// withHost replaces the host of a listen address. It returns "" for an empty address.
func withHost(host, address string) string {
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return ""
	}
	return net.JoinHostPort(host, port)
}
