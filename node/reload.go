package node

import (
	"errors"
	"fmt"
	"time"

	"rotunda/control/api"
	"rotunda/node/config"
	"rotunda/node/identity"
)

// Reload applies the settings of cfg that may change while the node runs, and reads their files again: the web and node
// certificates, the mesh's CAs, the gossip and token keys, the limits and the GeoIP file. cfg must come from config.Load. Open
// connections and sessions are not affected. If a file or a setting is invalid, nothing changes.
func (n *Node) Reload(cfg config.Config) error {
	n.certificates.mu.Lock()
	defer n.certificates.mu.Unlock()
	id, err := n.loadIdentity(cfg.TLS)
	if err != nil {
		return err
	}
	gossipKeys, err := identity.LoadGossipKeys(cfg.Gossip.KeyFile)
	if err != nil {
		return fmt.Errorf("gossip.key_file: %w", err)
	}
	k, err := loadKeys(cfg.Tokens)
	if err != nil {
		return fmt.Errorf("tokens: %w", err)
	}
	if k.signer == nil && (n.cfg.Tokens.Guests || n.cfg.OIDC.Issuer != "") {
		if !id.Autoscaled() {
			return errors.New("tokens.signing_key: cannot be removed while the node runs, because guests and sign-in need it")
		}
		k.signer = n.keys.Load().signer // the key is no longer sent, but the renewed certificate must take effect
	}
	if _, err := apiLimits(cfg.Limits); err != nil {
		return err
	}
	if _, problems := openTargets(cfg.Webhooks); len(problems) > 0 {
		return problems
	}
	locator, err := openGeoIP(cfg.GeoIP)
	if err != nil {
		return err
	}
	if n.cfg.HTTP.Cert != "" && cfg.HTTP.Cert != "" { // an open port cannot switch between plain HTTP and TLS
		if err := n.loadWebCertificate(cfg.HTTP); err != nil {
			return err
		}
	}
	n.certificates.reloaded = &cfg
	n.applyGeoIP(locator)
	if was := n.cfg.TLS; (cfg.TLS.Cert != was.Cert || cfg.TLS.Key != was.Key || cfg.TLS.CA != was.CA) && len(n.cfg.Log.Control)+len(n.cfg.Log.Endpoints) > 0 {
		n.logger.Warn("the control log keeps using the TLS files that were configured at startup", "cert", was.Cert, "ca", was.CA)
	}
	return errors.Join(n.take(id, gossipKeys, k), n.takeLimits(cfg.Limits), n.applyTargets(cfg.Webhooks))
}

// takeLimits makes limits good, for whoever comes next.
func (n *Node) takeLimits(l config.Limits) error {
	limits, err := apiLimits(l)
	if err != nil {
		return err
	}
	n.limits.Store(&l)
	n.media.SetMax(l.Listeners, l.Speakers)
	if door := n.door.Load(); door != nil {
		return door.SetLimits(limits)
	}
	return nil
}

// apiLimits are those that the API keeps.
func apiLimits(l config.Limits) (api.Limits, error) {
	out := api.Limits{Streams: l.AddressStreams, UserStreams: l.UserStreams, StreamsTotal: l.Streams}
	for _, r := range []struct {
		key  string
		from config.Rate
		to   *api.Rate
	}{
		{"sessions", l.Sessions, &out.Sessions}, {"reads", l.Reads, &out.Reads}, {"commands", l.Commands, &out.Commands},
		{"user_commands", l.UserCommands, &out.UserCommands}, {"guests", l.Guests, &out.Guests}, {"rooms", l.Rooms, &out.Rooms},
	} {
		var err error
		if r.to.PerSecond, r.to.Burst, err = r.from.Values(); err != nil {
			return out, fmt.Errorf("limits.%s: %w", r.key, err)
		}
	}
	return out, nil
}

// take makes what was read from files good. Nothing in it fails that was checked before.
func (n *Node) take(id *identity.Node, gossipKeys [][]byte, k keys) error {
	if err := n.applyIdentity(id); err != nil {
		return err
	}
	if err := n.mesh.SetGossipKeys(gossipKeys); err != nil {
		return fmt.Errorf("gossip.key_file: %w", err)
	}
	n.keys.Store(&k)
	if door := n.door.Load(); door != nil {
		if err := door.SetKeys(k.keyring, k.signer); err != nil {
			return fmt.Errorf("tokens: %w", err)
		}
	}
	n.logger.Info("keys in use", "certificate", id.Fingerprint(), "good_until", id.NotAfter().UTC(), "gossip_keys", len(gossipKeys), "token_keys", k.ids)
	return nil
}

// Reloaded tells the metrics how the last reload ended.
func (n *Node) Reloaded(err error) {
	if err != nil {
		n.metrics.ConfigGood.Set(0)
		return
	}
	n.metrics.ConfigGood.Set(1)
	n.metrics.ConfigLoaded.Set(unix(time.Now()))
}

func unix(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }
