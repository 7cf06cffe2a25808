package main

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/cascade/link"
	"rotunda/cascade/wire"
	"rotunda/node"
)

// versions is what a binary is and speaks.
type versions struct {
	Version  string `json:"version"`
	Revision string `json:"revision"` // commit
	Go       string `json:"go"`
	OS       string `json:"os"`
	Arch     string `json:"arch"`
	Links    struct {
		ALPN     string `json:"alpn"`
		Revision uint8  `json:"revision"` // of the messages between nodes
		Oldest   uint8  `json:"oldest"`   // that a peer may speak
	} `json:"links"`
}

func newVersion(t *terminal) *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "version",
		Short: "Print the version, commit and protocol revision",
		Long: `Print the version, the commit, and the revision of the protocol between nodes. Two nodes are compatible if
each one's revision is at least the oldest revision that the other supports.

  rotunda version
  rotunda version --json`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			v := versions{Version: rotunda.Version(), Revision: build().Revision, Go: runtime.Version(), OS: runtime.GOOS, Arch: runtime.GOARCH}
			v.Links.ALPN, v.Links.Revision, v.Links.Oldest = link.ALPN, wire.Revision, wire.RevisionMin
			if asJSON {
				return t.printJSON(v)
			}
			fmt.Fprintf(t.out, "rotunda %s (%s, %s, %s/%s)\n", v.Version, v.Revision, v.Go, v.OS, v.Arch)
			fmt.Fprintf(t.out, "links   %s, revision %d, supports %d and later\n", v.Links.ALPN, v.Links.Revision, v.Links.Oldest)
			return nil
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return c
}

// linkedRevision is set by the Makefile with -X. Other builds have the commit in their build information, if at all.
var linkedRevision string

// build returns what this binary was built from.
func build() node.Build {
	b := node.Build{Version: rotunda.Version(), Revision: cmp.Or(linkedRevision, node.UnknownRevision)}
	if info, ok := debug.ReadBuildInfo(); ok && linkedRevision == "" {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				b.Revision = fmt.Sprintf("%.12s", s.Value)
			}
		}
	}
	return b
}
