package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// entry is a file of a release, named relative to the archive's top directory.
type entry struct {
	name string
	data []byte
	mode fs.FileMode
	link string // target of a symbolic link; empty for a regular file
}

// pages lists the documentation that ships with the binary, including every file that it links to.
var pages = []string{
	"LICENSE", "NOTICE", "README.md", "CHANGELOG.md", "ARCHITECTURE.md", "CONTRIBUTING.md", "SECURITY.md", "docs", "deploy", "examples",
	"control/lobby/FORMATS.md", "control/people/FORMATS.md", "node/feature/push/FORMATS.md", "node/feature/questions/FORMATS.md",
	"node/feature/transcript/FORMATS.md", "node/ops/join/FORMATS.md", "node/ops/settings/FORMATS.md", "client/web/DESIGN.md", "control/room/DESIGN.md",
}

// The two container files. fromSource builds an image from the sources, which a release does not include. fromRelease
// needs only the binary.
const (
	fromSource  = "deploy/container/Dockerfile"
	fromRelease = "deploy/container/release.Dockerfile"
)

// entries returns all files of a release except the binary.
func (r release) entries(binary string) ([]entry, error) {
	licences, err := r.licences(binary)
	if err != nil {
		return nil, err
	}
	all := []entry{{name: "LICENSES.txt", data: licences, mode: 0o644}}
	for _, from := range pages {
		err := filepath.WalkDir(filepath.Join(r.root, from), func(p string, d fs.DirEntry, err error) error {
			if err == nil && d.IsDir() && (d.Name() == "node_modules" || d.Name() == "dist") { // left by building an example
				return filepath.SkipDir
			}
			if err != nil || d.IsDir() {
				return err
			}
			name, err := filepath.Rel(r.root, p)
			if err != nil {
				return err
			}
			e := entry{name: filepath.ToSlash(name), mode: 0o644}
			switch {
			case e.name == fromSource:
				return nil
			case e.name == fromRelease:
				e.name = fromSource
			case d.Type()&fs.ModeSymlink != 0: // the chart links to the rules and dashboards
				e.mode = 0o777
				e.link, err = os.Readlink(p)
				all = append(all, e)
				return err
			case strings.HasSuffix(e.name, ".sh"):
				e.mode = 0o755
			}
			e.data, err = os.ReadFile(p)
			all = append(all, e)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// tarball returns a tar archive of the entries.
func (r release) tarball(name string, all []entry) ([]byte, error) {
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	w := tar.NewWriter(z)
	for _, e := range all {
		h := &tar.Header{Name: name + "/" + e.name, Mode: int64(e.mode.Perm()), Size: int64(len(e.data)), ModTime: r.at, Format: tar.FormatUSTAR}
		if e.link != "" {
			h.Typeflag, h.Linkname = tar.TypeSymlink, filepath.ToSlash(e.link)
		}
		if err := w.WriteHeader(h); err != nil {
			return nil, err
		}
		if _, err := w.Write(e.data); err != nil {
			return nil, err
		}
	}
	err := errorsOf(w.Close(), z.Close())
	return out.Bytes(), err
}

// zipArchive returns a zip archive for Windows. It omits symbolic links, which only the Helm chart uses.
func (r release) zipArchive(name string, all []entry) ([]byte, error) {
	var out bytes.Buffer
	z := zip.NewWriter(&out)
	for _, e := range all {
		if e.link != "" {
			continue
		}
		h := &zip.FileHeader{Name: name + "/" + e.name, Method: zip.Deflate, Modified: r.at}
		h.SetMode(e.mode)
		w, err := z.CreateHeader(h)
		if err != nil {
			return nil, err
		}
		if _, err := w.Write(e.data); err != nil {
			return nil, err
		}
	}
	err := z.Close()
	return out.Bytes(), err
}
