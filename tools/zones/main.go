// Zones compiles the IANA time zone database into the archive that package zoneinfo embeds. It needs zic.
//
// Usage:
//
//	go run ./zones tzdata.zi zoneinfo.zip
package main

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io/fs"
	"log"
	"os"
	"os/exec"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: zones tzdata.zi zoneinfo.zip")
	}
	if err := compile(os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func compile(source, target string) error {
	text, err := os.ReadFile(source)
	if err != nil {
		return err
	}
	var version string
	if _, err := fmt.Sscanf(string(text), "# version %s", &version); err != nil {
		return fmt.Errorf("%s names no version: %w", source, err)
	}
	dir, err := os.MkdirTemp("", "zones")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if out, err := exec.Command("zic", "-b", "fat", "-d", dir, source).CombinedOutput(); err != nil {
		return fmt.Errorf("zic: %w: %s", err, out)
	}
	var archive bytes.Buffer
	w, zones := zip.NewWriter(&archive), os.DirFS(dir)
	err = fs.WalkDir(zones, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := fs.ReadFile(zones, name)
		if err != nil {
			return err
		}
		f, err := w.Create(name) // without a time, so that the archive is reproducible
		if err == nil {
			_, err = f.Write(data)
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := w.SetComment(version); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	fmt.Printf("%s has the time zone database %s.\n", target, version)
	return os.WriteFile(target, archive.Bytes(), 0o644)
}
