package config

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"

	"rotunda"
)

// NewNode describes a node that is to be added to the mesh.
type NewNode struct {
	ID     rotunda.NodeID
	Region rotunda.Region
	Host   string // host name or IP address
	Domain string // domain name of its web page, certified through ACME; empty for plain HTTP at Host
	Dir    string // directory of the configuration that serves as the template
}

// ForNewNode derives a new node's configuration from c, which must come from Load, by replacing the node-specific
// settings. The returned YAML text refers to files in its own directory. shared maps the name of each file that all
// nodes share to its content.
func (c Config) ForNewNode(a NewNode) (text []byte, shared map[string][]byte, err error) {
	if len(c.Log.Control)+len(c.Log.Endpoints) == 0 {
		return nil, nil, fmt.Errorf("log.control: %s has a private control log, which the new node could not use. Add this to its configuration and restart it: log: {control: [{id: %s, client: %q}]}",
			c.ID, c.ID, advertised(c.Host, ":2379"))
	}
	c.relocate(a)
	if shared, err = c.sharedFiles(); err != nil {
		return nil, nil, err
	}
	id := string(a.ID)
	c.TLS = TLS{CA: "ca.crt", Cert: id + ".crt", Key: id + ".key", Region: id + ".region"}
	text, err = c.sparse().YAML()
	return text, shared, err
}

// relocate replaces the settings that belong to the existing node's machine.
func (c *Config) relocate(a NewNode) {
	seed, tls := c.Gossip.Advertise, c.HTTP.Cert != "" || len(c.ACME.Hosts) > 0
	shared := c.SharedHosts()
	c.ID, c.Region, c.Host = a.ID, a.Region, a.Host
	c.HTTP.URL, c.HTTP.Cert, c.HTTP.Key, c.OIDC.RedirectURL = "", "", "", ""
	c.ACME.Hosts = nil
	switch {
	case a.Domain != "":
		c.HTTP.URL, c.ACME.Hosts = "https://"+a.Domain, append([]string{a.Domain}, shared...)
	case tls:
		c.HTTP.Listen, c.ACME = "", ACME{}
	}
	if data, err := filepath.Rel(a.Dir, c.Data); err == nil && filepath.IsLocal(data) {
		c.Data = data
	}
	c.Media.Advertise, c.Cascade.Advertise, c.Gossip.Advertise = nil, "", ""
	for _, listen := range []*string{&c.HTTP.Listen, &c.Media.Listen, &c.Cascade.Listen, &c.Gossip.Listen} {
		if _, port, err := net.SplitHostPort(*listen); err == nil {
			*listen = ":" + port // the IP address belongs to the existing node
		}
	}
	c.Log.Join, c.Log.ListenPeer, c.Log.ListenClient = false, "", ""
	c.SeedControlNodes()
	if !slices.Contains(c.Gossip.Seeds, seed) {
		c.Gossip.Seeds = append(slices.Clone(c.Gossip.Seeds), seed)
	}
	c.Autoscale, c.Backup = Autoscale{}, Backup{}
}

// sharedFiles reads the files that all nodes share, and replaces their paths in c with their base names.
func (c *Config) sharedFiles() (map[string][]byte, error) {
	shared, reserved := map[string][]byte{}, []string{AutoscaledCA, AutoscaledCAKey, AutoscaledCert, AutoscaledKey, AutoscaledConfig}
	c.Tokens.Verify, c.Webhooks = slices.Clone(c.Tokens.Verify), slices.Clone(c.Webhooks)
	for i, w := range c.Webhooks {
		c.Webhooks[i].SecretFiles = slices.Clone(w.SecretFiles)
	}
	for _, f := range c.files() {
		name := f.name
		if *name == "" || f.own {
			continue
		}
		data, err := os.ReadFile(*name)
		if err != nil {
			return nil, err
		}
		*name = filepath.Base(*name)
		for was, taken := shared[*name]; taken && string(was) != string(data) || slices.Contains(reserved, *name); was, taken = shared[*name] {
			*name = "other-" + *name
		}
		shared[*name] = data
	}
	return shared, nil
}

// sparse returns c with every setting that has its default value cleared.
func (c Config) sparse() Config {
	defaults := Config{}.WithDefaults()
	is := leaves(&c)
	for i, f := range leaves(&defaults) {
		if reflect.DeepEqual(f.value.Interface(), is[i].value.Interface()) {
			is[i].value.SetZero()
		}
	}
	return c
}
