package failover_test

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// wrongValues holds one value of each kind that a key may not expect.
var wrongValues = []string{"maybe", "yes", "-1", "2147483647", "1ns", "200 years", "[a", "a: #'\"\\\n ü", ":7946", "https://ada:password@example.invalid/a"}

// wrongFiles returns the paths of one file of each kind that a key may not expect, and the secrets in them.
func wrongFiles(t *testing.T, core *meshtest.Server, secretFile string) (paths, secrets []string) {
	dir := t.TempDir()
	paths = []string{dir, filepath.Join(dir, "missing"), secretFile, core.Path("token.pub"), core.Path("ca.crt")}
	secrets = []string{webhookSecret}
	for _, name := range []string{"token.key", "ca.key", "node.key", "node.region"} {
		paths, secrets = append(paths, core.Path(name)), append(secrets, strings.Split(fileOf(t, core, name), "\n")[1])
	}
	for name, content := range map[string]string{
		"empty": "", "binary": "\x89PNG\r\n\x1a\n\x00\xff", "truncated": fileOf(t, core, "token.pub")[:60],
		"certificate-and-key": fileOf(t, core, "ca.crt") + fileOf(t, core, "ca.key"),
		"public-and-private":  strings.Repeat(fileOf(t, core, "token.pub"), 2) + fileOf(t, core, "token.key"),
	} {
		paths = append(paths, filepath.Join(dir, name))
		noError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	return paths, secrets
}

const webhookSecret = "whsec_c2VjcmV0IG9mIHRoZSB3ZWJob29rIGZvciB0ZXN0cyE="

// companions returns the settings without which any value of a key would be refused.
func companions(key string, core *meshtest.Server, secretFile string) config.Values {
	for prefix, v := range map[string]config.Values{
		"acme.eab":        {"acme.eab_key_id": "id", "acme.eab_key_file": core.Path("gossip.key")},
		"autoscale.":      {"autoscale.url": "https://{id}.example.invalid"},
		"oidc.":           {"oidc.issuer": "https://example.invalid", "oidc.client_id": "id"},
		"turn.":           {"turn.urls": "turn:example.invalid", "turn.secret_file": secretFile},
		"recording.store": {"recording.store": "https://example.invalid/bucket", "recording.store_key_id": "id", "recording.store_secret_file": secretFile},
		"captions.":       {"captions.url": "https://example.invalid/v1"},
	} {
		switch {
		case !strings.HasPrefix(key, prefix) || key == "captions.command":
		case key == "autoscale.cert" || key == "autoscale.key":
			return v.With(config.Values{"autoscale.cert": core.Path("ca.crt"), "autoscale.key": core.Path("ca.key")})
		case key == "turn.username" || key == "turn.password_file":
			return v.With(config.Values{"turn.secret_file": "", "turn.username": "ada", "turn.password_file": secretFile})
		default:
			return v
		}
	}
	return config.Values{}
}

func wantNoSecret(t *testing.T, edge *meshtest.Server, secrets []string, after config.Values) {
	t.Helper()
	entries, err := os.ReadDir(edge.Path(""))
	noError(t, err)
	for _, e := range entries {
		text, _ := os.ReadFile(edge.Path(e.Name())) // the node may have deleted it
		for _, secret := range secrets {
			if bytes.Contains(text, []byte(secret)) {
				t.Fatalf("after %v, the edge has a secret in %s", after, e.Name())
			}
		}
	}
}

// Every key of the schema gets each kind of wrong value or file. What is accepted must pass the check of a start on each node, and must not
// send a secret to the edge. Both nodes then start with the last value of each key that was accepted, or with each value under ROTUNDA_THOROUGH.
func TestEveryKeyWithWrongValues(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, ctx := startSite(t, 1, 1), t.Context()
		core, edge, secretFile := s.cores[0], s.edges[0], filepath.Join(t.TempDir(), "webhook.secret")
		noError(t, os.WriteFile(secretFile, []byte(webhookSecret), 0o600))
		hook := func(file string) string {
			return fmt.Sprintf("[{url: 'https://example.invalid', secret_files: [%q]}]", file)
		}
		noError(t, core.Operate().Set(ctx, config.Values{"webhooks": hook(secretFile)}))
		files, secrets := wrongFiles(t, core, secretFile)
		reboot := func(after config.Values) {
			for _, n := range s.all() {
				s.Stop(n.Node())
				if err := n.Boot(); err != nil {
					t.Fatalf("after %v, %s does not start: %v", after, n.ID, err)
				}
			}
			s.awaitAlive(0)
		}
		for _, key := range config.Keys() {
			values := wrongValues
			if len(config.Values{key.Name: "a"}.Files()) > 0 {
				values = files
			} else if key.Name == "webhooks" {
				for _, file := range files {
					values = append(values, hook(file), strings.Replace(hook(secretFile), "}", fmt.Sprintf(", ca: %q}", file), 1))
				}
			}
			before, err := core.Operate().Stored(ctx)
			noError(t, err)
			var accepted config.Values
			for _, value := range values {
				changes := companions(key.Name, core, secretFile).With(config.Values{key.Name: value})
				if err := core.Operate().Set(ctx, changes); err != nil && strings.Contains(err.Error(), "has refused") {
					t.Errorf("%v was stored, but: %v", changes, err)
				} else if err != nil {
					continue
				}
				accepted = changes
				wantNoSecret(t, edge, secrets, changes)
				for _, n := range s.all() {
					if _, err := n.Source().Load(node.CheckFiles); err != nil {
						t.Fatalf("after %v, %s would not start: %v", changes, n.ID, err)
					}
				}
				if os.Getenv("ROTUNDA_THOROUGH") != "" {
					reboot(changes)
				}
			}
			after, err := core.Operate().Stored(ctx)
			if noError(t, err); accepted != nil {
				reboot(accepted)
				noError(t, core.Operate().Set(ctx, after.Values.ChangesTo(before.Values)))
			} else if !maps.Equal(before.Values, after.Values) {
				t.Fatalf("%s: a command failed, but changed the settings to %v", key.Name, after.Values)
			}
		}
	})
}

func TestConcurrentEdits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, ctx := startSite(t, 1, 0).cores[0].Operate(), t.Context()
		seen, err := m.Newest(ctx)
		noError(t, err)
		for range 2 { // a request may be repeated
			noError(t, m.Edit(ctx, seen.Values, config.Values{"limits.speakers": "7"}))
		}
		wantErrorText(t, m.Edit(ctx, seen.Values, config.Values{"limits.speakers": "8"}), fmt.Sprint("version ", seen.Version+1))
		noError(t, m.Edit(ctx, seen.Values, config.Values{"limits.players": "9"}))
		wantErrorText(t, m.Set(ctx, config.Values{"branding.terms": "https://ada:xxxxx@example.org"}), "placeholder")
	})
}

// A node cannot store new settings for a long time. It applies them soon after the repair, although its retries have slowed down.
func TestSettingsArriveSoonAfterADiskIsRepaired(t *testing.T) {
	t.Parallel()
	for _, outage := range []time.Duration{60 * time.Second, 80 * time.Second, 100 * time.Second} {
		meshtest.Scenario(t, outage.String(), func(t *testing.T) {
			s := startSite(t, 2, 0)
			s.wantAgreement()
			synctest.Wait() // no node is writing
			other := s.cores[1].Node()
			obstacle := filepath.Join(other.Data, "mesh", "settings.json.next")
			noError(t, os.MkdirAll(filepath.Join(obstacle, "directory"), 0o700))
			wantErrorText(t, s.cores[0].Operate().Set(t.Context(), config.Values{"branding.name": "Tides"}), "has not applied")
			time.Sleep(outage)
			received := other.Logged("received the mesh's settings")
			noError(t, os.RemoveAll(obstacle))
			time.Sleep(11 * time.Second)
			if other.Logged("received the mesh's settings") == received {
				t.Error("the node has not applied the settings 11 s after the repair")
			}
		})
	}
}
