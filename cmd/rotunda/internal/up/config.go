package up

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"

	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/node/config"
)

// checksumSuffix names the file that holds the checksum of the configuration that `up` last wrote.
const checksumSuffix = ".sha256"

// meshKeys are the keys that connect the nodes of a local mesh. Their values depend on the flags of `up` and on which
// ports are free, so they apply even if the user has edited the configuration.
var meshKeys = []string{
	"host", "http.listen", "http.url", "media.listen", "cascade.listen", "gossip.listen", "gossip.seeds", "admin.listen",
	"log.control", "log.listen_client", "log.listen_peer", "tls.region", "wan",
}

// writeConfig writes the configuration file of node i, unless the user has edited it. An edited file is left as it is,
// and m.overrides gets the flags that update its meshKeys.
func (m *LocalMesh) writeConfig(i int) error {
	want, name := m.Config(i), m.ConfigFile(i)
	text, err := want.YAML()
	if err != nil {
		return err
	}
	checksum := func(data []byte) []byte { return fmt.Appendf(nil, "%x\n", sha256.Sum256(data)) }
	current, err := os.ReadFile(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	written, _ := os.ReadFile(name + checksumSuffix) // without a checksum, a file that differs counts as edited
	if err == nil && !bytes.Equal(current, text) && !bytes.Equal(checksum(current), written) {
		m.overrides[i], err = config.Overrides(name, want, m.ownKeys())
		return err
	}
	if err := os.WriteFile(name, text, 0o600); err != nil {
		return err
	}
	return os.WriteFile(name+checksumSuffix, checksum(text), 0o600)
}

// mediaNotice explains why a node whose page is on loopback opens its media port on all interfaces. It returns "" for other nodes.
func mediaNotice(c config.Config) string {
	web, _, _ := net.SplitHostPort(c.HTTP.Listen) // both addresses are valid
	media, _, _ := net.SplitHostPort(c.Media.Listen)
	if web != "localhost" && !net.ParseIP(web).IsLoopback() || media != "" && !net.ParseIP(media).IsUnspecified() {
		return ""
	}
	return "The media ports are open on all interfaces, because Firefox sends no WebRTC audio to a loopback address.\n" +
		"They accept only sessions that were opened through the URLs above.\n"
}

// ownKeys returns the settings that apply even if the user has edited a node's file.
func (m *LocalMesh) ownKeys() []string {
	own := slices.Clone(meshKeys)
	if m.webCert != "" {
		own = append(own, "http.cert", "http.key")
	}
	if m.adminKeys != nil {
		own = append(own, "admin.keys")
	}
	return own
}

// useHTTPS configures every node to serve HTTPS with the given PEM files. It does nothing if both names are empty.
func (m *LocalMesh) useHTTPS(cert, key string) (err error) {
	if cert == "" && key == "" {
		return nil
	}
	if cert == "" || key == "" {
		return cli.Usagef("--cert and --key must be used together")
	}
	if m.webCert, err = filepath.Abs(cert); err != nil {
		return err
	}
	if m.webKey, err = filepath.Abs(key); err != nil {
		return err
	}
	return m.makeFiles()
}
