package config

// forEdge returns the settings of c that an edge may have. It starts from an empty configuration, so that a new setting does
// not reach edges unless it is listed here.
func (c Config) forEdge() Config {
	return Config{
		ID: c.ID, Region: c.Region, Host: c.Host, Data: c.Data, WAN: c.WAN, LogLevel: c.LogLevel, LogFormat: c.LogFormat,
		HTTP: c.HTTP, ACME: c.ACME, Media: c.Media, Cascade: c.Cascade, Gossip: c.Gossip, Admin: c.Admin, TLS: TLS{CA: c.TLS.CA},
		Tokens: Tokens{Verify: c.Tokens.Verify}, Limits: c.Limits, Branding: c.Branding, GeoIP: c.GeoIP,
	}
}

// EdgeProblems returns the settings that would put a secret of the mesh on an edge, or connect it to the control log.
func (c Config) EdgeProblems() (problems Problems) {
	for _, s := range []struct {
		key string
		set bool
	}{
		{"tokens.signing_key", c.Tokens.SigningKey != ""}, {"tls.region", c.TLS.Region != ""}, {"oidc.issuer", c.OIDC.Issuer != ""},
		{"log.control", len(c.Log.Control) > 0}, {"log.endpoints", len(c.Log.Endpoints) > 0}, {"webhooks", len(c.Webhooks) > 0},
		{"recording.store", c.Recording.Store != ""}, {"autoscale.issuers", len(c.Autoscale.Issuers) > 0},
		{"tls.ca_key", c.TLS.CAKey != ""}, {"backup.to", c.Backup.To != ""},
	} {
		if s.set {
			problems = append(problems, Problem{Key: s.key, Text: "must not be set, because this node's certificate makes it an edge"})
		}
	}
	return problems
}
