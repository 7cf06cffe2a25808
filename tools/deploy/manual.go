package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// manual generates the man pages: rotunda(1) from the command's help, and rotunda.yaml(5) from the configuration
// reference.
func (r release) manual(binary string) (map[string][]byte, error) {
	command, err := r.commandPage(binary)
	if err != nil {
		return nil, err
	}
	config, err := os.ReadFile(filepath.Join(r.root, "docs/reference/config.md"))
	if err != nil {
		return nil, err
	}
	return map[string][]byte{"rotunda.1": command, "rotunda.yaml.5": r.configPage(string(config))}, nil
}

// verb matches a line of `rotunda --help` that names a command.
var verb = regexp.MustCompile(`(?m)^  ([a-z]+)  +\S`)

func (r release) commandPage(binary string) ([]byte, error) {
	help := func(args ...string) (string, error) {
		out, err := exec.Command(binary, append(args, "--help")...).Output()
		return string(out), err
	}
	all, err := help()
	if err != nil {
		return nil, err
	}
	about, list, _ := strings.Cut(all, "\nUsage:\n")
	var b strings.Builder
	r.writeHeader(&b, "ROTUNDA", "1", "rotunda", "live audio rooms on a mesh of nodes")
	b.WriteString(".SH SYNOPSIS\n.B rotunda\n.I command\n[argument ...]\n.SH DESCRIPTION\n" + verbatim(about) + ".SH COMMANDS\n")
	for _, m := range verb.FindAllStringSubmatch(list, -1) {
		if m[1] == "help" {
			continue
		}
		said, err := help(m[1])
		if err != nil {
			return nil, fmt.Errorf("rotunda %s --help: %w", m[1], err)
		}
		b.WriteString(".SS rotunda " + m[1] + "\n" + verbatim(said))
	}
	b.WriteString(".SH SEE ALSO\n.BR rotunda.yaml (5),\n/usr/share/doc/rotunda/docs/operate/cluster.md\n")
	return []byte(b.String()), nil
}

// writeHeader writes the header of a man page.
func (r release) writeHeader(b *strings.Builder, title, section, name, what string) {
	fmt.Fprintf(b, ".TH %s %s %s \"rotunda %s\"\n.SH NAME\n%s \\- %s\n", title, section, r.at.Format("2006-01-02"), r.version, name, what)
}

// verbatim formats text as a troff block that keeps its line breaks.
func verbatim(text string) string {
	var b strings.Builder
	b.WriteString(".nf\n")
	for line := range strings.Lines(strings.TrimRight(text, "\n") + "\n") {
		b.WriteString(escapeTroff(line))
	}
	return b.String() + ".fi\n"
}

// escapeTroff escapes a line for troff, so that it contains no requests and its hyphens can be copied into a shell.
func escapeTroff(line string) string {
	line = strings.NewReplacer(`\`, `\e`, "-", `\-`, "“", "\\(lq", "”", "\\(rq", "…", "...", "–", "\\(en").Replace(line)
	if strings.HasPrefix(line, ".") || strings.HasPrefix(line, "'") {
		line = `\&` + line
	}
	return line
}

var (
	emphasisPattern = regexp.MustCompile(`\*([a-z]+)\*`)
	linkPattern     = regexp.MustCompile(`\[([^]]+)\]\([^)]+\)`)
	codePattern     = regexp.MustCompile("`([^`]+)`")
	commentPattern  = regexp.MustCompile(`(?s)<!--.*?-->\n`)
)

// configPage converts the configuration reference to troff. It supports headings, lists, code and paragraphs.
func (r release) configPage(page string) []byte {
	_, page, _ = strings.Cut(commentPattern.ReplaceAllString(page, ""), "\n") // drop the title
	var b strings.Builder
	r.writeHeader(&b, "ROTUNDA.YAML", "5", "rotunda.yaml", "configuration of a node")
	b.WriteString(".SH DESCRIPTION\n")
	code := false
	for line := range strings.Lines(page) {
		line = emphasisPattern.ReplaceAllString(linkPattern.ReplaceAllString(line, "$1"), "$1")
		switch {
		case strings.HasPrefix(line, "```"):
			code = !code
			b.WriteString(map[bool]string{true: ".nf\n", false: ".fi\n"}[code])
		case code:
			b.WriteString(escapeTroff(line))
		case strings.HasPrefix(line, "## "):
			b.WriteString(".SH " + strings.ToUpper(escapeTroff(line[3:])))
		case strings.HasPrefix(line, "### "):
			b.WriteString(".SS " + escapeTroff(strings.ReplaceAll(line[4:], "`", "")))
		case strings.HasPrefix(line, "- "):
			b.WriteString(".br\n\\(bu " + codePattern.ReplaceAllString(escapeTroff(line[2:]), `\fB$1\fP`))
		case strings.TrimSpace(line) == "":
			b.WriteString(".PP\n")
		default:
			b.WriteString(codePattern.ReplaceAllString(escapeTroff(line), `\fB$1\fP`))
		}
	}
	return []byte(b.String())
}
