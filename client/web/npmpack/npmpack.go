// Package npmpack builds the npm package of the JavaScript client. Nodes serve it at /client/v1.tgz, and releases
// include the same file.
//
// Lock files record a hash of the package, so its bytes depend only on the client's files and the release. They do not depend on the
// node's commit, its configuration, the time or the platform.
package npmpack

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	_ "embed"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"math"
	"slices"
	"time"
)

// license is a copy of the repository's LICENSE, which go:embed cannot reach.
//
//go:embed LICENSE
var license []byte

// manifest is package.json. Its arguments are the release and the hash of the other files, which invalidates bundlers' caches.
const manifest = `{
  "name": "rotunda-client",
  "version": "%s+h%x",
  "description": "Live audio rooms in your own page",
  "license": "Apache-2.0",
  "type": "module",
  "sideEffects": false,
  "types": "./v1.d.ts",
  "exports": {
    ".": { "types": "./v1.d.ts", "default": "./v1.js" },
    "./react": { "types": "./v1-react.d.ts", "default": "./v1-react.js" },
    "./package.json": "./package.json"
  },
  "peerDependencies": { "react": ">=18" },
  "peerDependenciesMeta": { "react": { "optional": true } }
}
`

const readme = `# rotunda-client

The JavaScript client for Rotunda's live audio rooms. Import the client from "rotunda-client" and its React hooks from
"rotunda-client/react". The guides are docs/develop/client.md and docs/develop/react.md in Rotunda's documentation.
`

// modTime is the time that npm itself gives to all files in a package.
var modTime = time.Date(1985, time.October, 26, 8, 15, 0, 0, time.UTC)

// Pack returns the package for the built client, which is the directory dist/client of the web bundle.
func Pack(client fs.FS, version string) ([]byte, error) {
	names, err := fs.Glob(client, "v1*")
	if err != nil {
		return nil, err
	}
	if !slices.Contains(names, "v1.js") {
		return nil, fmt.Errorf("the client has not been built: v1.js: %w", fs.ErrNotExist)
	}
	files := map[string][]byte{"LICENSE": license, "README.md": []byte(readme)}
	for _, name := range names {
		if files[name], err = fs.ReadFile(client, name); err != nil {
			return nil, err
		}
	}
	hash := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		fmt.Fprintf(hash, "%s %d\n%s", name, len(files[name]), files[name])
	}
	files["package.json"] = fmt.Appendf(nil, manifest, version, hash.Sum(nil)[:6])
	return archive(files)
}

// archive returns files as a .tgz file.
func archive(files map[string][]byte) ([]byte, error) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := w.WriteHeader(&tar.Header{Name: "package/" + name, Mode: 0o644, Size: int64(len(files[name])), ModTime: modTime, Format: tar.FormatUSTAR}); err != nil {
			return nil, err
		}
		if _, err := w.Write(files[name]); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return storedGzip(out.Bytes()), nil
}

// storedGzip returns data as a gzip file (RFC 1952) of uncompressed blocks (RFC 1951 §3.2.4). The output of package gzip changes
// between Go versions, even without compression, and so would the hash in the lock files of apps.
func storedGzip(data []byte) []byte {
	out := []byte{0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff}
	for block := range slices.Chunk(data, math.MaxUint16) {
		out = binary.LittleEndian.AppendUint16(append(out, 0), uint16(len(block)))
		out = binary.LittleEndian.AppendUint16(out, ^uint16(len(block)))
		out = append(out, block...)
	}
	out = append(out, 1, 0, 0, 0xff, 0xff) // an empty final block
	out = binary.LittleEndian.AppendUint32(out, crc32.ChecksumIEEE(data))
	return binary.LittleEndian.AppendUint32(out, uint32(len(data)))
}
