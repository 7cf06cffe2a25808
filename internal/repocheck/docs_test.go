package repocheck

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	markdownFence   = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	markdownCode    = regexp.MustCompile("`[^`\n]*`")
	markdownLink    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	markdownHeading = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	notInAnchor     = regexp.MustCompile(`[^\pL\pN_ -]`)
	manualPath      = regexp.MustCompile(`(?:^|[^\w/])(docs/[\w/-]+\.md)`)
)

// TestDocumentationLinks checks the relative links and anchors in Markdown files, and the pages that source files name.
func TestDocumentationLinks(t *testing.T) {
	t.Chdir(root)
	err := filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			if slices.Contains([]string{".git", "node_modules", "dist", "bin", "artefacts"}, entry.Name()) {
				return fs.SkipDir
			}
			return nil
		}
		switch filepath.Ext(name) {
		case ".md":
			checkMarkdownLinks(t, name)
		case ".go", ".ts", ".tsx", ".yml", ".yaml":
			checkManualPaths(t, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func checkManualPaths(t *testing.T, name string) {
	t.Helper()
	for line := range strings.Lines(readWithoutFences(t, name)) {
		if !strings.Contains(line, "docs/") { // much faster than the regular expression
			continue
		}
		for _, match := range manualPath.FindAllStringSubmatch(line, -1) {
			if _, err := os.Stat(match[1]); err != nil {
				t.Errorf("%s names %s, which does not exist", name, match[1])
			}
		}
	}
}

func checkMarkdownLinks(t *testing.T, name string) {
	t.Helper()
	text := markdownCode.ReplaceAllString(readWithoutFences(t, name), "")
	for _, match := range markdownLink.FindAllStringSubmatch(text, -1) {
		if strings.Contains(match[1], ":") {
			continue // an absolute URL
		}
		path, anchor, _ := strings.Cut(match[1], "#")
		target := name
		if path != "" {
			target = filepath.Join(filepath.Dir(name), path)
		}
		if _, err := os.Stat(target); err != nil {
			t.Errorf("%s links to %s, which does not exist", name, match[1])
		} else if anchor != "" && filepath.Ext(target) == ".md" && !slices.Contains(headingAnchors(t, target), anchor) {
			t.Errorf("%s links to %s, but the page has no such heading", name, match[1])
		}
	}
}

// headingAnchors returns the anchors that GitHub generates for a page's headings.
func headingAnchors(t *testing.T, name string) []string {
	t.Helper()
	var anchors []string
	for _, match := range markdownHeading.FindAllStringSubmatch(readWithoutFences(t, name), -1) {
		anchors = append(anchors, strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(match[1]), ""), " ", "-"))
	}
	return anchors
}

// readWithoutFences returns a file's text without its fenced code blocks.
func readWithoutFences(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(text), "```") {
		return string(text)
	}
	return markdownFence.ReplaceAllString(string(text), "")
}
