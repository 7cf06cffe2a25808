package config

import (
	"fmt"
	"regexp"
)

// Admin configures the endpoints for metrics, health checks and operator commands. Anyone who can reach them may read the metrics and the
// health checks. Everything else needs one of admin.keys, except for the commands of root and the node's user on the node's machine.
type Admin struct {
	// Listen (admin.listen) is the TCP address for metrics, health checks and operator commands. Default:
	// "127.0.0.1:9090".
	Listen string `yaml:"listen" help:"TCP address for metrics, health checks and operator commands" example:"127.0.0.1:9090"`
	// MetricsListen (admin.metrics_listen) is an additional TCP address that serves only /metrics, /v1/targets, /healthz
	// and /readyz. Expose it to your monitoring system and keep admin.listen on localhost. Default: none.
	MetricsListen string `yaml:"metrics_listen" help:"additional TCP address for metrics and health checks only" example:":9091"`
	// Keys (admin.keys) are the hashes of the keys with which other users and programs may run all operator commands. `rotunda keygen admin` prints one. Default: none.
	Keys []string `yaml:"keys" help:"hashes of admin keys" example:"[sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08]" reload:"true"`
}

var adminKeyHash = regexp.MustCompile(`^(?i)sha256:[0-9a-f]{64}$`)

func (c *Config) checkAdminKeys(k *checker) {
	for i, hash := range c.Admin.Keys {
		if !adminKeyHash.MatchString(hash) { // it may be the secret key, so it is not printed
			k.fail(fmt.Sprintf("admin.keys[%d]", i), "must be the hash that `rotunda keygen admin` prints, which begins with sha256:")
		}
	}
}
