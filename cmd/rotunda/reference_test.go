package main

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"

	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/cmd/rotunda/internal/serve"
	"rotunda/node/config"
)

const referenceFile = "../../docs/reference/cli.md"

var update = flag.Bool("update", false, "write "+referenceFile)

// writeCommand writes the section of c, followed by those of its subcommands.
func writeCommand(b *strings.Builder, c *cobra.Command, heading string) {
	fmt.Fprintf(b, "\n%s %s\n\n", heading, c.CommandPath())
	if !c.HasSubCommands() || c.HasAvailableLocalFlags() {
		fmt.Fprintf(b, "Usage: `%s`\n\n", c.UseLine())
	}
	if c.Long == "" {
		b.WriteString(c.Short + ".\n")
	} else {
		writeHelp(b, c.Long)
	}
	if c.CommandPath() == "rotunda "+serve.NodeVerb {
		for _, k := range config.Keys() {
			c.Flags().Lookup(k.Flag).Hidden = true
		}
		b.WriteString("\nEvery [configuration key](config.md) also has a flag.\n")
	}
	if c.HasAvailableLocalFlags() {
		fmt.Fprintf(b, "\nFlags:\n\n```text\n%s```\n", c.LocalFlags().FlagUsagesWrapped(120))
	}
	if c.Name() == "completion" { // its subcommands and their help come from cobra
		return
	}
	for _, sub := range c.Commands() {
		writeCommand(b, sub, heading+"#")
	}
}

// writeHelp writes a help text as Markdown. Indented lines become code blocks.
func writeHelp(b *strings.Builder, help string) {
	for i, paragraph := range strings.Split(help, "\n\n") {
		if i > 0 {
			b.WriteString("\n")
		}
		code := false
		for j, line := range strings.Split(paragraph, "\n") {
			text, indented := strings.CutPrefix(line, "  ")
			switch {
			case indented && !code && j > 0:
				b.WriteString("\n```text\n")
			case indented && !code:
				b.WriteString("```text\n")
			case !indented && code:
				b.WriteString("```\n\n")
			}
			code = indented
			b.WriteString(text + "\n")
		}
		if code {
			b.WriteString("```\n")
		}
	}
}

// The reference page matches the help of the commands.
func TestReference(t *testing.T) {
	root := newRoot(cli.NewTerminal(nil, nil, nil))
	var b strings.Builder
	b.WriteString("# Command line\n\n<!-- Generated from cmd/rotunda by \"make reference\". Do not edit. -->\n\n")
	writeHelp(&b, root.Long)
	b.WriteString("\n| Command | Description |\n|---|---|\n")
	for _, c := range root.Commands() {
		fmt.Fprintf(&b, "| [`%s`](#rotunda-%[1]s) | %s |\n", c.Name(), c.Short)
	}
	for _, c := range root.Commands() {
		writeCommand(&b, c, "##")
	}
	want := b.String()
	if *update {
		if err := os.WriteFile(referenceFile, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(referenceFile)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, string(got)); diff != "" {
		t.Errorf("%s is stale; run make reference (-want +got):\n%s", referenceFile, diff)
	}
}
