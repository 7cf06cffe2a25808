// Command deploy builds a release in dist/. `make release` runs it. For each platform, it writes an archive with the binary, its licences
// and the manual, and a CycloneDX SBOM. It also writes deb and RPM packages for Linux, the client's npm package, and the checksums.
//
// Its tests are those of deploy/: the container file, the compose file and the Helm chart, by the libraries of the tools that read them, and by
// running the binary on what they hand it. It is a module of its own: these libraries need hundreds of others, and the versions that they choose
// must not become those of the end-to-end tests.
//
// The invariant: the same tree, the same version and the same Go make the same bytes, wherever and whenever.
package main

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

// platforms are the targets of a full release.
var platforms = []string{"linux/amd64", "linux/arm64", "darwin/amd64", "darwin/arm64", "windows/amd64", "windows/arm64"}

func main() {
	root := filepath.Join("..", "..")
	r := release{root: root, version: mustReadVersion(root), revision: "unknown"}
	var at int64
	flag.StringVar(&r.revision, "revision", r.revision, "the commit")
	flag.Int64Var(&at, "time", 0, "of the files in the archives, in seconds since 1970: the commit's")
	out := flag.String("out", filepath.Join("..", "..", "dist"), "folder to write to")
	only := flag.String("platforms", "", "platforms to build, such as linux/amd64, separated by spaces; the default is all")
	flag.Parse()
	targets := strings.Fields(*only)
	if len(targets) == 0 {
		targets = platforms
	}
	for _, target := range targets {
		if !slices.Contains(platforms, target) {
			fmt.Fprintf(os.Stderr, "release: the platform %q is not one of %s\n", target, strings.Join(platforms, ", "))
			os.Exit(2)
		}
	}
	r.at = time.Unix(at, 0).UTC()
	if err := r.write(*out, targets); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

// mustReadVersion returns the version of the tree at root. It exits if there is no such tree.
func mustReadVersion(root string) string {
	text, err := os.ReadFile(filepath.Join(root, "VERSION"))
	if err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
	return strings.TrimSpace(string(text))
}

// release is one version of the tree at root.
type release struct {
	root              string
	version, revision string
	at                time.Time
	native            string // the binary for this machine, which says what man pages are made of; of write
}

// write makes what is published, in folder out, which it empties first.
func (r release) write(out string, platforms []string) error {
	if err := os.RemoveAll(out); err != nil {
		return err
	}
	if err := os.MkdirAll(out, 0o755); err != nil {
		return err
	}
	var sums strings.Builder
	keep := func(name string, data []byte) error {
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(data), name)
		return os.WriteFile(filepath.Join(out, name), data, 0o644)
	}
	work, err := os.MkdirTemp("", "rotunda-release-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	r.native = filepath.Join(work, "native")
	if err := r.build(runtime.GOOS+"/"+runtime.GOARCH, r.native); err != nil {
		return err
	}
	for _, platform := range platforms {
		made, err := r.platform(platform, filepath.Join(work, "rotunda"))
		if err != nil {
			return fmt.Errorf("%s: %w", platform, err)
		}
		name := "rotunda-" + r.version + "-" + strings.ReplaceAll(platform, "/", "-")
		for _, suffix := range slices.Sorted(maps.Keys(made)) {
			if err := keep(name+suffix, made[suffix]); err != nil {
				return err
			}
		}
	}
	client, err := r.client()
	if err != nil {
		return fmt.Errorf("the client's package: %w", err)
	}
	if err := keep("rotunda-client-"+r.version+".tgz", client); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(out, "SHA256SUMS"), []byte(sums.String()), 0o644)
}

// platform makes what is published for one platform, by the ends of the files' names. The binary is built as that file.
func (r release) platform(platform, binary string) (map[string][]byte, error) {
	if platform == runtime.GOOS+"/"+runtime.GOARCH {
		binary = r.native
	} else if err := r.build(platform, binary); err != nil {
		return nil, err
	}
	program, err := os.ReadFile(binary)
	if err != nil {
		return nil, err
	}
	all, err := r.entries(binary)
	if err != nil {
		return nil, err
	}
	made := map[string][]byte{}
	if made[".cdx.json"], err = r.bill(binary); err != nil {
		return nil, err
	}
	system, arch, _ := strings.Cut(platform, "/")
	name := "rotunda-" + r.version + "-" + system + "-" + arch
	if system == "windows" {
		made[".zip"], err = r.zipArchive(name, append([]entry{{name: "rotunda.exe", data: program, mode: 0o755}}, all...))
		return made, err
	}
	if made[".tar.gz"], err = r.tarball(name, append([]entry{{name: "rotunda", data: program, mode: 0o755}}, all...)); err != nil || system != "linux" {
		return made, err
	}
	packages, err := r.packages(arch, binary, all)
	for format, data := range packages {
		made["."+format] = data
	}
	return made, err
}
