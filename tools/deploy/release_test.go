package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// The container file's build in a folder of its own and a release's in the tree make the same binary; two releases are the same files.
func TestReproducible(t *testing.T) {
	root, err := image()
	if err != nil {
		t.Fatal(err)
	}
	first, files := released(t)
	image, err := os.ReadFile(filepath.Join(root, "usr/bin/rotunda"))
	if err != nil {
		t.Fatal(err)
	}
	if sha256.Sum256(image) != sha256.Sum256(files[name+"/rotunda"]) {
		t.Errorf("a build in another folder is another binary: %d and %d bytes", len(image), len(files[name+"/rotunda"]))
	}
	second := t.TempDir()
	if err := testRelease.write(second, here); err != nil {
		t.Fatal(err)
	}
	var sums [2][]byte
	for i, of := range []string{first, second} {
		if sums[i], err = os.ReadFile(filepath.Join(of, "SHA256SUMS")); err != nil || strings.Count(string(sums[i]), "\n") != 5 {
			t.Fatalf("%s, %v", sums[i], err)
		}
	}
	if !bytes.Equal(sums[0], sums[1]) {
		t.Errorf("two releases differ:\n%s\n%s", sums[0], sums[1])
	}
	licences := string(files[name+"/LICENSES.txt"])
	for _, must := range []string{"github.com/pion/dtls/v3 ", "Bitstream", "preact ", "std 1."} {
		if !strings.Contains(licences, must) {
			t.Errorf("LICENSES.txt has nothing of %q", must)
		}
	}
	for _, must := range []string{"LICENSE", "NOTICE", "deploy/compose/keys.sh", "deploy/helm/rotunda/Chart.yaml", "deploy/helm/rotunda/files/grafana", "deploy/helm/rotunda/files/rules.yml", "deploy/systemd/rotunda.service"} {
		if len(files[name+"/"+must]) == 0 {
			t.Errorf("%s is not in the archive", must)
		}
	}
	checkBill(t, filepath.Join(first, name+".cdx.json"))
}

// testRelease is what the tests release, for this machine alone.
var (
	testRelease = release{root: repository, version: mustReadVersion(repository), revision: "test", at: time.Unix(1_700_000_000, 0).UTC()}
	here        = []string{"linux/" + runtime.GOARCH}
	name        = "rotunda-" + testRelease.version + "-linux-" + runtime.GOARCH
	releaseOnce = sync.OnceValues(func() (folder string, err error) {
		if releaseFolder, err = os.MkdirTemp("", "rotunda-released-"); err == nil {
			err = testRelease.write(releaseFolder, here)
		}
		return releaseFolder, err
	})
	releaseFolder string // removed at the end
)

// released makes a release, once for all tests, and returns its folder and what is in its archive.
func released(t *testing.T) (folder string, files map[string][]byte) {
	t.Helper()
	folder, err := releaseOnce()
	if err != nil {
		t.Fatal(err)
	}
	archive, err := os.ReadFile(filepath.Join(folder, name+".tar.gz"))
	if err != nil {
		t.Fatal(err)
	}
	return folder, unpack(t, archive)
}

// The archive for Windows is one that Windows opens, with a program that it runs. Those for macOS are made as those for Linux are.
func TestWindowsArchive(t *testing.T) {
	for _, platform := range []string{"linux/amd64", "linux/arm64", "darwin/amd64", "darwin/arm64", "windows/amd64", "windows/arm64"} {
		if !slices.Contains(platforms, platform) {
			t.Errorf("nothing is released for %s", platform)
		}
	}
	folder := t.TempDir()
	if err := testRelease.write(folder, []string{"windows/amd64"}); err != nil {
		t.Fatal(err)
	}
	archive, err := zip.OpenReader(filepath.Join(folder, "rotunda-"+testRelease.version+"-windows-amd64.zip"))
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	for name, begin := range map[string]string{"rotunda.exe": "MZ", "README.md": "# Rotunda"} {
		f, err := archive.Open("rotunda-" + testRelease.version + "-windows-amd64/" + name)
		if err != nil {
			t.Error(err)
			continue
		}
		got := make([]byte, len(begin))
		if _, err := io.ReadFull(f, got); err != nil || string(got) != begin {
			t.Errorf("%s begins with %q, %v, want %q", name, got, err, begin)
		}
		f.Close()
	}
}

var link = regexp.MustCompile(`\]\(([^)\s#]+)[^)]*\)`)

// anyCodeBlock also matches indented fences. In code, a call of a generic function looks like a link.
var anyCodeBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```")

// Everything that a page of the archive links is in the archive: who unpacks a release has nothing else.
func TestLinksLeadSomewhere(t *testing.T) {
	_, files := released(t)
	there := map[string]bool{}
	for f := range files {
		for ; f != "."; f = path.Dir(f) {
			there[f] = true
		}
	}
	links := 0
	for f, data := range files {
		if path.Ext(f) != ".md" {
			continue
		}
		for _, m := range link.FindAllStringSubmatch(anyCodeBlock.ReplaceAllString(string(data), ""), -1) {
			if strings.Contains(m[1], ":") {
				continue // of the web
			}
			links++
			if to := path.Join(path.Dir(f), m[1]); !there[to] {
				t.Errorf("%s links %s, which is not in the archive", f, m[1])
			}
		}
	}
	if links < 50 {
		t.Errorf("only %d links were found", links)
	}
}

// checkBill looks whether the SBOM names what go.mod asks for, and what the page is made of.
func checkBill(t *testing.T, file string) {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var bill struct {
		BOMFormat  string `json:"bomFormat"`
		Components []struct{ Name, Version, Purl string }
	}
	if err := json.Unmarshal(b, &bill); err != nil || bill.BOMFormat != "CycloneDX" {
		t.Fatalf("%v, format %q", err, bill.BOMFormat)
	}
	have := map[string]bool{}
	for _, c := range bill.Components {
		have[c.Purl] = true
	}
	wanted, err := os.ReadFile(filepath.Join(repository, "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for line := range strings.Lines(string(wanted)) {
		if f := strings.Fields(line); len(f) == 2 && strings.HasPrefix(f[0], "github.com/pion/") && have["pkg:golang/"+f[0]+"@"+f[1]] {
			found++
		}
	}
	if found < 8 || len(bill.Components) < 80 {
		t.Errorf("%d of pion's modules, %d in all", found, len(bill.Components))
	}
}

func unpack(t *testing.T, archive []byte) map[string][]byte {
	t.Helper()
	z, err := gzip.NewReader(bytes.NewReader(archive))
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		if h.Typeflag == tar.TypeSymlink {
			files[h.Name] = []byte(h.Linkname)
			continue
		}
		if files[h.Name], err = io.ReadAll(r); err != nil {
			t.Fatal(err)
		}
	}
}
