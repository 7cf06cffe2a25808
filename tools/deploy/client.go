package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// client returns the npm package of the browser client: the module that every node serves, with its type
// declarations.
func (r release) client() ([]byte, error) {
	about, err := json.MarshalIndent(map[string]any{
		"name": "rotunda-client", "version": npmVersion(r.version), "description": "Live audio rooms in your own page", "license": "Apache-2.0", "type": "module",
		"exports": map[string]any{".": map[string]string{"types": "./index.d.ts", "default": "./index.js"}},
	}, "", "  ")
	if err != nil {
		return nil, err
	}
	all := []entry{{name: "package.json", data: append(about, '\n'), mode: 0o644}}
	for _, f := range []struct{ from, to string }{
		{"node/web/dist/client/v1.js", "index.js"}, {"node/web/dist/client/v1.d.ts", "index.d.ts"}, {"docs/develop/client.md", "README.md"}, {"LICENSE", "LICENSE"},
	} {
		data, err := os.ReadFile(filepath.Join(r.root, f.from))
		if err != nil {
			return nil, err
		}
		all = append(all, entry{name: f.to, data: data, mode: 0o644})
	}
	return r.tarball("package", all)
}

var semantic = regexp.MustCompile(`^\d+\.\d+\.\d+([-+].*)?$`)

// npmVersion converts a version to npm's format. A development version sorts before all releases.
func npmVersion(version string) string {
	if v := strings.TrimPrefix(version, "v"); semantic.MatchString(v) {
		return v
	}
	return "0.0.0-" + regexp.MustCompile(`[^0-9A-Za-z.-]+`).ReplaceAllString(version, "-")
}
