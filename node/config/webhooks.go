package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
)

// Webhook is an endpoint that receives room events.
type Webhook struct {
	URL         string   `yaml:"url"`                // receives the POST requests
	SecretFiles []string `yaml:"secret_files"`       // one secret per file (whsec_… or whsk_…); several during a rotation
	Events      []string `yaml:"events,omitempty"`   // event types to send; empty means all
	Networks    []string `yaml:"networks,omitempty"` // private networks that the URL may resolve to

	Format      string `yaml:"format,omitempty"`       // discord, slack or mastodon for announcements; empty means Standard Webhooks
	HeadersFile string `yaml:"headers_file,omitempty"` // extra request headers, one "Name: value" per line
	Proxy       string `yaml:"proxy,omitempty"`        // a proxy's URL, or "direct"; empty means HTTPS_PROXY
	CA          string `yaml:"ca,omitempty"`           // PEM file of the authorities to trust instead of the system's
}

// webhookKeys are the keys of one entry in webhooks.
var webhookKeys = []string{"url", "format", "secret_files", "events", "networks", "headers_file", "proxy", "ca"}

// Prefixes returns Networks as prefixes. The configuration must be valid.
func (w Webhook) Prefixes() []netip.Prefix { return Networks(w.Networks) }

func (l *loader) webhook(key string, node ast.Node) (w Webhook) {
	for _, entry := range l.entries(key, node) {
		name := entry.Key.GetToken().Value
		at := key + "." + name
		l.mark(at, entry.Value.GetToken())
		into := map[string]*[]string{"secret_files": &w.SecretFiles, "events": &w.Events, "networks": &w.Networks}[name]
		field := map[string]*string{"url": &w.URL, "format": &w.Format, "headers_file": &w.HeadersFile, "proxy": &w.Proxy, "ca": &w.CA}[name]
		text, single := scalar(entry.Value)
		switch {
		case field != nil && single:
			*field = text
		case field != nil:
			l.add(at, entry.Value.GetToken(), "%s, want a string", kindOf(entry.Value))
		case into != nil:
			l.texts(at, into, entry.Value)
		default:
			l.add(at, entry.Key.GetToken(), "unknown key%s", meant(nearest(name, webhookKeys)))
		}
	}
	return w
}

// files lists the settings of w that name files. key is the key of w itself.
func (w *Webhook) files(key string) []file {
	var all []file
	for i := range w.SecretFiles {
		all = append(all, file{key: fmt.Sprintf("%s.secret_files[%d]", key, i), name: &w.SecretFiles[i], secret: true})
	}
	return append(all, file{key: key + ".headers_file", name: &w.HeadersFile, secret: true}, file{key: key + ".ca", name: &w.CA})
}

// WebhooksVariable is the environment variable of the key webhooks.
const WebhooksVariable = envPrefix + "WEBHOOKS"

// ParseWebhooks parses a value of WebhooksVariable, and resolves relative file names against dir. A non-nil error is of
// type Problems.
func ParseWebhooks(text, dir string) ([]Webhook, error) {
	l := newLoader("")
	l.setText("webhooks", strings.TrimSpace(text), place{source: WebhooksVariable})
	l.cfg.resolve(dir)
	return l.cfg.Webhooks, l.problems.err()
}

// FormatWebhooks returns hooks as a value of WebhooksVariable.
func FormatWebhooks(hooks []Webhook) (string, error) {
	text, err := yaml.MarshalWithOptions(hooks, yaml.JSON())
	return strings.TrimSpace(string(text)), err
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
			k.fail(key+".url", "the URL is in the list twice")
		}
		seen[w.URL] = true
		if len(w.SecretFiles) == 0 && w.Format == "" {
			k.fail(key+".secret_files", "required: messages are always signed (create a secret with: rotunda keygen webhook)")
		}
		for j, s := range w.Networks {
			if _, err := proxy(s); err != nil {
				k.fail(fmt.Sprintf("%s.networks[%d]", key, j), "%.80q is neither an address nor a network like 10.0.0.0/8", s)
			}
		}
	}
}

// mayHoldWebhookSecret reports whether the key's line may contain a secret, either in a URL or pasted in place of a file
// path. It also matches the misspelling webhook.
func mayHoldWebhookSecret(key string) bool {
	return strings.HasPrefix(key, "webhook")
}

// inWebhooks reports whether a line of the file, counted from 1, belongs to the key webhooks. It works on the text,
// because a syntax error has no key.
func (l *loader) inWebhooks(line int) bool {
	for _, text := range slices.Backward(l.lines[:line]) {
		if strings.Contains(text, "webhooks:") {
			return true
		}
		if text != "" && !strings.ContainsAny(text[:1], " \t-#") { // another top-level key
			return false
		}
	}
	return false
}
