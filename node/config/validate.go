package config

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// wanDelayMax bounds a configured one-way delay: four times what a geostationary satellite adds.
const wanDelayMax = 2 * time.Second

// labelLenMax is memberlist's bound of half a label, and plenty.
const labelLenMax = 64

// checker gathers problems by key.
type checker struct {
	problems Problems
	bad      string // host, where it is none: what was made of it is not named as well
}

func (k *checker) fail(key, format string, a ...any) {
	k.problems = append(k.problems, Problem{Key: key, Text: fmt.Sprintf(format, a...)})
}

func (c Config) check() Problems {
	k := &checker{}
	k.name("id", string(c.ID), c.ID.Valid(), "the name of this node")
	k.name("region", string(c.Region), c.Region.Valid(), `the region of this node, for example "eu-west"`)
	k.host(c.Host)
	c.checkHTTP(k)
	c.checkACME(k)
	c.checkPorts(k)
	c.checkLog(k)
	c.checkSecrets(k)
	c.checkOIDC(k)
	c.checkTURN(k)
	c.checkLimits(k)
	c.checkRooms(k)
	c.checkRecording(k)
	c.checkGeoIP(k)
	c.checkAutoscale(k)
	c.checkRenewal(k)
	c.checkBackup(k)
	c.checkWebhooks(k)
	c.checkPush(k)
	c.checkPlayback(k)
	c.Captions.check(k)
	c.Translation.check(k)
	c.Branding.parse(k)
	for _, region := range slices.Sorted(maps.Keys(c.WAN)) {
		key := "wan." + string(region)
		if err := region.Valid(); err != nil {
			k.fail(key, "%v", err)
		}
		if d := c.WAN[region]; d < 0 || d > wanDelayMax {
			k.fail(key, "%v is not between 0 and %v", d, wanDelayMax)
		}
	}
	k.oneOf("cascade.hitless", c.Cascade.Hitless, "program", "off")
	k.oneOf("log_level", c.LogLevel, "debug", "info", "warn", "error")
	k.oneOf("log_format", c.LogFormat, "auto", "text", "json")
	return k.problems
}

func (c *Config) checkPorts(k *checker) {
	k.listen("media.listen", c.Media.Listen)
	k.listen("cascade.listen", c.Cascade.Listen)
	k.listen("gossip.listen", c.Gossip.Listen)
	k.listen("admin.listen", c.Admin.Listen)
	c.checkAdminKeys(k)
	if c.Admin.MetricsListen != "" {
		k.listen("admin.metrics_listen", c.Admin.MetricsListen)
	}
	for i, a := range c.Media.Advertise {
		if _, err := netip.ParseAddr(a); err == nil {
			continue
		}
		if ap, err := netip.ParseAddrPort(a); err != nil || ap.Port() == 0 {
			k.fail(fmt.Sprintf("media.advertise[%d]", i), "%.80q is not an IP address with an optional port", a)
		}
	}
	k.advertise("cascade", c.Host, c.Cascade.Listen, c.Cascade.Advertise)
	k.advertise("gossip", c.Host, c.Gossip.Listen, c.Gossip.Advertise)
	for i, seed := range c.Gossip.Seeds {
		k.reach(fmt.Sprintf("gossip.seeds[%d]", i), seed)
	}
	c.checkConflicts(k)
}

// checkSecrets refuses to run a node that anybody could join or talk to.
func (c *Config) checkSecrets(k *checker) {
	for _, f := range c.files() {
		if inlineSecret(*f.name) {
			k.fail(f.key, "must be a file path, not the key itself")
		}
	}
	k.needed("gossip.key_file", c.Gossip.KeyFile, "gossip is always encrypted (create one with: rotunda keygen gossip)")
	if c.Gossip.Label == "" {
		k.fail("gossip.label", "required: the name of the mesh, the same on all nodes")
	} else if len(c.Gossip.Label) > labelLenMax || strings.ContainsFunc(c.Gossip.Label, func(r rune) bool { return !unicode.IsPrint(r) }) {
		k.fail("gossip.label", "must be 1 to %d printable characters", labelLenMax)
	}
	const made = "nodes authenticate each other with mutual TLS (create one with: rotunda certs)"
	k.needed("tls.ca", c.TLS.CA, made)
	k.needed("tls.cert", c.TLS.Cert, made)
	k.needed("tls.key", c.TLS.Key, made)
	switch {
	case c.Tokens.SigningKey != "":
	case c.Tokens.Guests:
		k.fail("tokens.signing_key", "required when tokens.guests is on, to sign guest tokens (create one with: rotunda keygen token)")
	case len(c.Tokens.Verify) == 0:
		k.fail("tokens.verify", "required unless tokens.signing_key is set, to verify tokens (create one with: rotunda keygen token)")
	}
	k.oneOf("tokens.create_rooms", c.Tokens.CreateRooms, "backend", "scope", "accounts", "everyone")
	if c.Tokens.CreateRooms == "accounts" && c.OIDC.Issuer == "" {
		k.fail("tokens.create_rooms", "accounts requires oidc.issuer (use scope to allow only tokens with room:create)")
	}
}

// limitMax bounds each of the limits that count something: more has no machine.
const limitMax = 1_000_000

func (c *Config) checkLimits(k *checker) {
	for _, f := range leaves(c) {
		if !strings.HasPrefix(f.key, "limits.") {
			continue
		}
		switch v := f.value.Interface().(type) {
		case int:
			if v < 0 || v > limitMax { // 0 means the default
				k.fail(f.key, "%d is not between 1 and %d", v, limitMax)
			}
		case Rate:
			if _, _, err := v.Values(); err != nil {
				k.fail(f.key, "%v", err)
			}
		}
	}
}

func (c *Config) checkTURN(k *checker) {
	t := c.TURN
	for i, s := range t.URLs {
		u, err := url.Parse(s)
		if err != nil || u.Scheme != "turn" && u.Scheme != "turns" || u.Opaque == "" || strings.ContainsAny(s, "<>\" \t") {
			k.fail(fmt.Sprintf("turn.urls[%d]", i), "%.80q is not a URL like turns:turn.example.org:443?transport=tcp", s)
		}
	}
	shared, fixed := t.SecretFile != "", t.Username != "" || t.PasswordFile != ""
	switch {
	case len(t.URLs) == 0 && (shared || fixed):
		k.fail("turn.urls", "required when TURN credentials are set")
	case len(t.URLs) == 0:
	case shared == fixed:
		k.fail("turn.secret_file", "set either this or turn.username and turn.password_file, but not both")
	case fixed && (t.Username == "" || t.PasswordFile == ""):
		k.fail("turn.username", "turn.username and turn.password_file must be set together")
	case strings.ContainsAny(t.Username, "\"\\"):
		k.fail("turn.username", "must not contain quotes or backslashes")
	}
}

// url checks an address that browsers or this node go to.
func (k *checker) url(key, raw string) {
	if k.madeOfHost(raw) {
		return
	}
	u, err := url.Parse(raw)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		k.fail(key, "%.80q is not a URL like https://accounts.example.org", raw)
	}
}

// host checks the name or address of this node: a port belongs to each of the listen addresses.
func (k *checker) host(host string) {
	if host == "" || reachable(host) {
		return
	}
	k.bad = host
	name, port, err := net.SplitHostPort(host)
	if _, number := strconv.ParseUint(port, 10, 16); err == nil && number == nil && reachable(name) {
		k.fail("host", "%.80q has a port: use %s here, and put the port in http.listen (%q) or http.url", host, name, ":"+port)
		return
	}
	k.fail("host", "%.80q is neither a host name nor an IP address", host)
}

// reachable reports whether host is a name or an IP address, an IPv6 one with or without brackets.
func reachable(host string) bool {
	if _, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		return true
	}
	return host != "" && !strings.ContainsAny(host, "/:[]@ \t")
}

// madeOfHost reports whether an address has a bad host in it.
func (k *checker) madeOfHost(address string) bool {
	return k.bad != "" && strings.Contains(address, k.bad)
}

func (k *checker) name(key, value string, err error, what string) {
	if value == "" {
		k.fail(key, "required: %s", what)
	} else if err != nil {
		k.fail(key, "%.80q must be 1 to 63 characters from a–z, 0–9 and '-'", value)
	}
}

// listen checks an address to listen on.
func (k *checker) listen(key, address string) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		k.fail(key, "%.80q is not host:port or :port", address)
		return
	}
	if host != "" && host != "localhost" {
		if _, err := netip.ParseAddr(host); err != nil {
			k.fail(key, "%.80q is not an IP address of this machine", host)
		}
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		k.fail(key, "port %.20q is not between 0 and 65535", port)
	}
}

// advertise checks a section's advertised address. If that inherits port 0 from the listen address, it reports the
// listen address, because that is the setting that the user wrote.
func (k *checker) advertise(section, host, listen, address string) {
	if strings.HasSuffix(address, ":0") && address == advertised(host, listen) {
		k.fail(section+".listen", "port 0 cannot be advertised to other nodes: choose a fixed port")
		return
	}
	k.reach(section+".advertise", address)
}

// reach checks an address that others connect to.
func (k *checker) reach(key, address string) {
	host, port, err := net.SplitHostPort(address)
	n, portErr := strconv.ParseUint(port, 10, 16)
	switch {
	case k.madeOfHost(address):
	case address == "":
		k.fail(key, "required: the host:port that other nodes connect to (host sets it for the advertise keys)")
	case err != nil || !reachable(host):
		k.fail(key, "%.80q is not host:port", address)
	case portErr != nil || n == 0:
		k.fail(key, "port %.20q is not between 1 and 65535", port)
	}
}

func (k *checker) oneOf(key, value string, allowed ...string) {
	if !slices.Contains(allowed, value) {
		k.fail(key, "%.40q is not one of %s", value, strings.Join(allowed, ", "))
	}
}

func (k *checker) needed(key, value, why string) {
	if value == "" {
		k.fail(key, "required: %s", why)
	}
}

// inlineSecret reports whether somebody put a key where the name of its file belongs: such a text is never shown.
func inlineSecret(name string) bool {
	if strings.Contains(name, "-----BEGIN") || strings.Contains(name, "\n") {
		return true
	}
	if strings.HasPrefix(name, "whsec_") || strings.HasPrefix(name, "whsk_") {
		return true
	}
	raw, err := base64.StdEncoding.DecodeString(strings.TrimSpace(name))
	return err == nil && len(raw) >= 32 && !strings.HasPrefix(name, "/")
}

// checkFiles looks whether the files that c names can be read, and whether the secret ones are secret.
func (c Config) checkFiles() Problems {
	k := &checker{}
	for _, f := range c.files() {
		if *f.name != "" && !inlineSecret(*f.name) {
			k.look(f)
		}
	}
	return k.problems
}

func (k *checker) look(at file) {
	name := *at.name
	f, err := os.Open(name)
	if err != nil {
		if bare, ok := errors.AsType[*fs.PathError](err); ok { // says the name, which we say ourselves, and the system call, which helps nobody
			err = bare.Err
		}
		k.fail(at.key, "%s: %v", name, err)
		return
	}
	defer f.Close()
	info, err := f.Stat()
	switch {
	case err != nil:
		k.fail(at.key, "%v", err)
	case info.IsDir():
		k.fail(at.key, "%s is a directory", name)
	case at.secret && !secretEnough(info.Mode()) && !onReadOnlyMount(name):
		k.fail(at.key, "%s is accessible to other users (mode %04o): run chmod 600 %[1]s, or in a container mount it read-only", name, info.Mode().Perm())
	}
}
