package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	_ "github.com/goreleaser/nfpm/v2/rpm"
)

// Installation paths.
const (
	packageBinary = "/usr/bin/rotunda"
	packageUnit   = "/usr/lib/systemd/system/rotunda.service"
	packageSysctl = "/usr/lib/sysctl.d/60-rotunda.conf"
	packageKeys   = "/etc/rotunda"
	packagePages  = "/usr/share/doc/rotunda"
)

// formats maps each package format to its dependencies. They provide useradd, and /bin/kill for the unit's ExecReload.
var formats = map[string][]string{"deb": {"passwd", "procps"}, "rpm": {"shadow-utils", "util-linux"}}

// ffmpeg names the package that encodes podcast episodes. Its name differs between RPM distributions, so there it is the program's path.
var ffmpeg = map[string]string{"deb": "ffmpeg", "rpm": "/usr/bin/ffmpeg"}

// packages builds the packages for systemd distributions. Each has the binary, its unit and user, an example
// configuration, man pages, shell completions and the documentation.
func (r release) packages(arch, binary string, all []entry) (map[string][]byte, error) {
	stage, err := os.MkdirTemp("", "rotunda-package-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(stage)
	installed, err := r.packageFiles(all)
	if err != nil {
		return nil, err
	}
	contents := files.Contents{
		{Source: binary, Destination: packageBinary, FileInfo: &files.ContentFileInfo{Mode: 0o755, MTime: r.at}},
		{Destination: packageKeys, Type: files.TypeDir, FileInfo: &files.ContentFileInfo{Mode: 0o750, MTime: r.at}},
	}
	for i, e := range installed {
		c := &files.Content{Destination: e.name, FileInfo: &files.ContentFileInfo{Mode: e.mode, MTime: r.at}}
		switch {
		case e.link != "":
			c.Type, c.Source = files.TypeSymlink, e.link
		default:
			c.Source = filepath.Join(stage, fmt.Sprint(i))
			if err := os.WriteFile(c.Source, e.data, 0o644); err != nil {
				return nil, err
			}
		}
		contents = append(contents, c)
	}
	made := map[string][]byte{}
	for format, depends := range formats {
		info := nfpm.WithDefaults(&nfpm.Info{
			Name: "rotunda", Arch: arch, Platform: "linux", Version: packageVersion(r.version), VersionSchema: "none", Section: "net", Priority: "optional",
			Maintainer: "Rotunda <rotunda@localhost>", License: "Apache-2.0", Description: "Live audio rooms on a mesh of nodes\nOne static binary: node, web client, operator's tools, and a speaker and a listener for the terminal.",
			MTime: r.at, DisableGlobbing: true,
			Contents: contents, Depends: depends, Recommends: []string{ffmpeg[format]}, Deb: nfpm.Deb{Compression: compression},
			RPM:     nfpm.RPM{BuildHost: "localhost", Summary: "Live audio rooms on a mesh of nodes", Compression: compression},
			Scripts: nfpm.Scripts{PostInstall: filepath.Join(r.root, "deploy/package/installed.sh"), PreRemove: filepath.Join(r.root, "deploy/package/removing.sh")},
		})
		if err := nfpm.PrepareForPackager(info, format); err != nil {
			return nil, err
		}
		packager, err := nfpm.Get(format)
		if err != nil {
			return nil, err
		}
		var out bytes.Buffer
		if err := packager.Package(info, &out); err != nil {
			return nil, fmt.Errorf("%s: %w", format, err)
		}
		made[format] = out.Bytes()
	}
	return made, nil
}

// compression is the gzip level of the packages. It is three times as fast as the highest level, and its output is 1 %
// larger.
const compression = "gzip:6"

// packageFiles returns the files of a package except the binary, named by their installation paths.
func (r release) packageFiles(all []entry) ([]entry, error) {
	var installed []entry
	for _, e := range all {
		switch e.name {
		case "deploy/systemd/rotunda.service":
			unit := e
			unit.name, unit.data = packageUnit, bytes.ReplaceAll(e.data, []byte("/usr/local/bin/rotunda"), []byte(packageBinary))
			installed = append(installed, unit)
		case "deploy/systemd/60-rotunda.conf":
			settings := e
			settings.name = packageSysctl
			installed = append(installed, settings)
		case "deploy/systemd/node.yaml":
			example := e
			example.name = packageKeys + "/node.yaml.example"
			installed = append(installed, example)
		}
		e.name = path.Join(packagePages, e.name)
		installed = append(installed, e)
	}
	manual, err := r.manual(r.native)
	if err != nil {
		return nil, err
	}
	for name, page := range manual {
		packed, err := gzipPage(page)
		if err != nil {
			return nil, err
		}
		installed = append(installed, entry{name: "/usr/share/man/man" + path.Ext(name)[1:] + "/" + name + ".gz", data: packed, mode: 0o644})
	}
	completion, err := exec.Command(r.native, "completion", "bash").Output()
	installed = append(installed, entry{name: "/usr/share/bash-completion/completions/rotunda", data: completion, mode: fs.FileMode(0o644)})
	return installed, err
}

// gzipPage compresses a man page with gzip.
func gzipPage(page []byte) ([]byte, error) {
	var out bytes.Buffer
	z, err := gzip.NewWriterLevel(&out, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	_, err = z.Write(page)
	err = errorsOf(err, z.Close()) // Close flushes the remaining data
	return out.Bytes(), err
}

// packageVersion converts a version for package managers, which sort 1.2.0~rc.1 before 1.2.0.
func packageVersion(v string) string { return strings.ReplaceAll(v, "-", "~") }
