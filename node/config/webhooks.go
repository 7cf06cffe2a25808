package config

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/goccy/go-yaml/ast"
)

// Webhook is an endpoint that receives room events.
type Webhook struct {
	URL         string   `yaml:"url"`                // receives the POST requests
	SecretFiles []string `yaml:"secret_files"`       // one secret per file (whsec_… or whsk_…); several during a rotation
	Events      []string `yaml:"events,omitempty"`   // event types to send; empty means all
	Networks    []string `yaml:"networks,omitempty"` // private networks that the URL may resolve to
}

// webhookKeys are the keys of one entry in webhooks.
var webhookKeys = []string{"url", "secret_files", "events", "networks"}

// Prefixes returns Networks as prefixes. The configuration must be valid.
func (w Webhook) Prefixes() []netip.Prefix {
	var out []netip.Prefix
	for _, s := range w.Networks {
		if p, err := proxy(s); err == nil {
			out = append(out, p)
		}
	}
	return out
}

func (l *loader) webhook(key string, node ast.Node) (w Webhook) {
	for _, entry := range l.entries(key, node) {
		name := entry.Key.GetToken().Value
		at := key + "." + name
		l.mark(at, entry.Value.GetToken())
		into := map[string]*[]string{"secret_files": &w.SecretFiles, "events": &w.Events, "networks": &w.Networks}[name]
		text, single := scalar(entry.Value)
		switch {
		case name == "url" && single:
			w.URL = text
		case name == "url":
			l.add(at, entry.Value.GetToken(), "%s, want a string", kindOf(entry.Value))
		case into != nil:
			l.texts(at, into, entry.Value)
		default:
			l.add(at, entry.Key.GetToken(), "unknown key%s", meant(nearest(name, webhookKeys)))
		}
	}
	return w
}

// checkWebhooks checks the structure of the entries. URLs, event types and secrets are validated where they are used.
func (c *Config) checkWebhooks(k *checker) {
	seen := map[string]bool{}
	for i, w := range c.Webhooks {
		key := fmt.Sprintf("webhooks[%d]", i)
		switch {
		case w.URL == "":
			k.fail(key+".url", "required: the URL that receives the events")
		case seen[w.URL]:
			k.fail(key+".url", "%.80q is in the list twice", w.URL)
		}
		seen[w.URL] = true
		if len(w.SecretFiles) == 0 {
			k.fail(key+".secret_files", "required: messages are always signed (create a secret with: rotunda keygen webhook)")
		}
		for j, s := range w.Networks {
			if _, err := proxy(s); err != nil {
				k.fail(fmt.Sprintf("%s.networks[%d]", key, j), "%.80q is neither an address nor a network like 10.0.0.0/8", s)
			}
		}
	}
}

// mayHoldWebhookSecret reports whether the key's line may contain a webhook secret that was pasted in place of a file path.
func mayHoldWebhookSecret(key string) bool {
	return strings.HasPrefix(key, "webhooks")
}
