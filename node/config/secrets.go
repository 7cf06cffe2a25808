package config

import (
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"strings"
)

// secretEnough reports whether a secret file's mode excludes other users. The group may read it (mode 0640), because that
// is how Kubernetes and configuration management give secrets to a process that does not own them. Windows uses access
// control lists instead.
func secretEnough(mode fs.FileMode) bool { return mode.Perm()&0o037 == 0 || runtime.GOOS == "windows" }

// secretWarnings returns a warning for each secret file that was accepted only because its mount is read-only. A service
// manager may present the host's /etc in that way, and the host's other users can then still read the file. There is no
// warning for /run/secrets, where container runtimes mount secrets for one container.
func (c *Config) secretWarnings() (all []string) {
	for _, f := range c.files() {
		if !f.secret || *f.name == "" || strings.HasPrefix(strings.TrimPrefix(*f.name, "/var"), "/run/secrets/") {
			continue
		}
		if info, err := os.Stat(*f.name); err == nil && !secretEnough(info.Mode()) {
			all = append(all, fmt.Sprintf("%s: %s is accessible to other users (mode %04o) on a read-only mount: restrict the mode at the "+
				"mount's source (in Kubernetes, set defaultMode: 0440 and fsGroup)", f.key, *f.name, info.Mode().Perm()))
		}
	}
	return all
}
