package config

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rotunda"
)

const referenceFile = "../../docs/reference/config.md"

var update = flag.Bool("update", false, "write "+referenceFile)

// source returns the declarations of all the package's files as one file.
func source(t *testing.T) string {
	t.Helper()
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	all := "package config\n"
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(name, "_test.go") {
			all += string(text[file.End()-1:])
		}
	}
	return all
}

// comments returns the comment of each setting and each section, by key. A section's key ends with a dot.
func comments(t *testing.T) map[string]string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), "", source(t), parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	structs, docs := map[string]*ast.StructType{}, map[string]string{}
	for _, d := range file.Decls {
		g, ok := d.(*ast.GenDecl)
		if !ok {
			continue
		}
		for _, spec := range g.Specs {
			if ts, ok := spec.(*ast.TypeSpec); ok {
				if st, ok := ts.Type.(*ast.StructType); ok {
					structs[ts.Name.Name], docs[ts.Name.Name] = st, g.Doc.Text()
				}
			}
		}
	}
	all := map[string]string{}
	var walk func(name, prefix string)
	walk = func(name, prefix string) {
		for _, f := range structs[name].Fields.List {
			key := prefix + reflect.StructTag(strings.Trim(f.Tag.Value, "`")).Get("yaml")
			if kind, ok := f.Type.(*ast.Ident); ok && structs[kind.Name] != nil {
				all[key+"."] = strings.TrimPrefix(docs[kind.Name], kind.Name+" ")
				walk(kind.Name, key+".")
				continue
			}
			text := strings.Join(strings.Fields(f.Doc.Text()), " ")
			_, text, found := strings.Cut(text, "("+key+") ")
			if !found {
				t.Errorf("the comment of %s does not begin with the field's name and (%s)", f.Names[0], key)
			}
			all[key] = text
		}
	}
	walk("Config", "")
	return all
}

// kind describes the type of a setting.
func kind(key string, tag reflect.StructTag, v reflect.Value) string {
	switch v.Interface().(type) {
	case bool:
		return "boolean"
	case int, Megabytes:
		return "integer"
	case Rate:
		return "rate limit, such as `5/s burst 200`"
	case Span:
		return "duration, such as `36h`, `30d`, `8w` or `1y`"
	case time.Duration:
		return "duration, such as `90s` or `10m`"
	case []string:
		return "list of strings, comma-separated in a variable or flag"
	case []ControlNode:
		return "list of {id, peer, client}"
	case []Webhook:
		return "list of {url, secret_files, events, networks, headers_file, proxy, ca}"
	case map[rotunda.Region]time.Duration:
		return "map from region to duration"
	}
	switch {
	case strings.HasSuffix(key, ".listen") || strings.HasPrefix(key, "log.listen"):
		return "host:port or :port"
	case strings.HasSuffix(key, "advertise"):
		return "host:port"
	case key == "data":
		return "directory path"
	case tag.Get("file") != "":
		return "file path"
	}
	return "string"
}

var (
	leadingVerb   = regexp.MustCompile(`^(is|are) (the )?`)
	quotedDefault = regexp.MustCompile(`Default: "([^"]*)"`)
)

// description turns the rest of a field's comment, such as "is the TCP address", into a sentence: "TCP address".
func description(comment string) string {
	text := quotedDefault.ReplaceAllString(leadingVerb.ReplaceAllString(comment, ""), "Default: `$1`")
	return strings.ToUpper(text[:1]) + text[1:]
}

func reference(t *testing.T) string {
	said := comments(t)
	var b strings.Builder
	b.WriteString(`# Configuration

<!-- Generated from node/config by "make reference". Do not edit. -->

A node reads one YAML file, given with ` + "`rotunda node --config FILE`" + `. Every key also has an environment variable and a
flag. Flags override variables, and variables override the file. An empty variable counts as unset. Booleans, keywords
such as log levels, and origins may be written in any letter case. Spellings such as ` + "`yes`, `off`, `1,000` and `30 days`" + ` work too.

Keys and secrets are always given as file paths. Relative paths are resolved against the directory of the configuration
file. To list all errors with their line numbers without starting the node, add ` + "`--check`" + `.

SIGHUP reloads the file and the certificates without dropping sessions. Keys marked *reload* take effect immediately for
new requests. Changes to other keys are logged and require a restart. If the file is invalid, the node logs the errors
and keeps its current configuration.
`)
	var c Config
	section := ""
	for _, f := range leaves(&c) {
		if name, _, nested := strings.Cut(f.key, "."); nested && name != section {
			section = name
			text := strings.Join(strings.Fields(said[name+"."]), " ")
			fmt.Fprintf(&b, "\n## %s\n\n%s\n", name, strings.ToUpper(text[:1])+text[1:])
		} else if !nested && section != "the node" {
			section = "the node"
			if f.key == "id" {
				b.WriteString("\n## Node\n")
			} else { // what stands behind the sections
				b.WriteString("\n## Other keys\n")
			}
		}
		flat := strings.ReplaceAll(f.key, ".", "_")
		mark := ""
		if f.tag.Get("reload") != "" {
			mark = " (*reload*)"
		}
		fmt.Fprintf(&b, "\n### `%s`%s\n\n%s\n\n", f.key, mark, description(said[f.key]))
		fmt.Fprintf(&b, "- Type: %s\n- Example: `%s: %s`\n- Variable `%s%s`, flag `--%s`\n", kind(f.key, f.tag, f.value), f.key[strings.LastIndex(f.key, ".")+1:],
			f.tag.Get("example"), envPrefix, strings.ToUpper(flat), strings.ReplaceAll(flat, "_", "-"))
	}
	return b.String()
}

// docs/reference/config.md is what the Config type says today, and each key in it says its default or that it is required.
func TestReference(t *testing.T) {
	want := reference(t)
	for key, text := range comments(t) {
		if !strings.HasSuffix(key, ".") && !strings.Contains(text, "Default") && !strings.Contains(text, "Required") {
			t.Errorf("%s has no default and is not marked as required", key)
		}
	}
	if *update {
		if err := os.WriteFile(referenceFile, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	have, err := os.ReadFile(referenceFile)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(want, string(have)); d != "" {
		t.Errorf("%s is stale; run make reference:\n%s", referenceFile, d)
	}
}

// The defaults that the comments name in quotes are those that WithDefaults fills in.
func TestReferenceDefaults(t *testing.T) {
	said := comments(t)
	c := Config{ID: "a", Host: "192.0.2.7", Log: Log{Control: []ControlNode{{ID: "a"}, {ID: "b"}, {ID: "c"}}}}.WithDefaults()
	checked := 0
	for _, f := range leaves(&c) {
		_, named, ok := strings.Cut(said[f.key], `Default: "`)
		end := `"`
		if strings.HasPrefix(f.key, "limits.") {
			_, named, ok = strings.Cut(said[f.key], "Default: ")
			end = "."
		}
		if !ok {
			continue
		}
		checked++
		if named, _, _ = strings.Cut(named, end); named != fmt.Sprint(f.value) {
			t.Errorf("%s: the comment says %q, the default is %q", f.key, named, f.value)
		}
	}
	if checked < 21 {
		t.Errorf("only %d defaults were found in the comments", checked)
	}
}

// Every example can be given as it stands: in a file, and one by one beside a good configuration.
func TestReferenceExamples(t *testing.T) {
	excludes := map[string]bool{"log.endpoints": true, "log.ca": true, "log.cert": true, "log.key": true, "log.user": true, "log.password_file": true, "log.quota_mib": true, "log.join": true, "acme.hosts": true, "acme.email": true, "acme.roots": true, "acme.eab_key_id": true, "acme.eab_key_file": true,
		"turn.username": true, "turn.password_file": true, "captions.command": true} // of log.control, of a node that keeps a log for itself, of http.cert, of turn.secret_file and of captions.url
	var all strings.Builder
	section := ""
	dir := filepath.Dir(folder(t, good))
	here := strings.NewReplacer("/etc/rotunda/backend.pub", "token.pub", "/etc/rotunda/fra-1.crt", "node.crt", "/etc/rotunda/fra-1.key", "node.key",
		"/etc/rotunda/fra-1.region", "node.key", "/etc/rotunda/web.crt", "node.crt", "/etc/rotunda/web.key", "node.key", "/etc/rotunda/oidc.secret", "node.key",
		"/etc/rotunda/turn.secret", "node.key", "/etc/rotunda/store.secret", "node.key", "/etc/rotunda/speech.key", "node.key", "/etc/rotunda/webhook.secret", "node.key", "/etc/rotunda/city.mmdb", "ca.crt", "/etc/rotunda/store-ca.crt", "ca.crt",
		"/etc/rotunda/logo.svg", "ca.crt", "/etc/rotunda/logo-dark.svg", "ca.crt", "/etc/rotunda/logo.png", "ca.crt",
		"/etc/rotunda/ca.key", "node.key", "/etc/rotunda/translation.key", "node.key",
		"/etc/rotunda/eu-central.issuer", "node.key", "/etc/rotunda/edge.crt", "node.crt", "/etc/rotunda/edge.key", "node.key", "/etc/rotunda/", "") // the files that folder has made
	var c Config
	for _, f := range leaves(&c) {
		if excludes[f.key] {
			continue
		}
		example := f.tag.Get("example")
		if example == "" {
			t.Errorf("%s has no example", f.key)
		}
		example = here.Replace(example)
		name, key, nested := strings.Cut(f.key, ".")
		if !nested {
			fmt.Fprintf(&all, "%s: %s\n", name, example)
			continue
		}
		if name != section {
			section = name
			fmt.Fprintf(&all, "%s:\n", name)
		}
		fmt.Fprintf(&all, "  %s: %s\n", key, example)
	}
	path := filepath.Join(dir, "all.yaml")
	if err := os.WriteFile(path, []byte(all.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Load(path, nil, nil); err != nil {
		t.Errorf("the examples together:\n%v\nin\n%s", err, all.String())
	}
	for _, alone := range []string{"log:\n  endpoints: ['etcd-1.example.org:2379']\n  ca: ca.crt\n  cert: node.crt\n  key: node.key\n  user: rotunda\n  password_file: node.key\n  quota_mib: 8192\n", "log:\n  join: true\n", "http: {url: 'https://fra-1.example.org'}\nacme: {hosts: [fra-1.example.org], email: ops@example.org, roots: ca.crt, eab_key_id: kid-1, eab_key_file: node.key}\n",
		"turn: {urls: ['turns:turn.example.org:443?transport=tcp'], username: rotunda, password_file: node.key}\n", "captions: {command: [pocketsphinx_continuous, -infile, /dev/stdin]}\n"} {
		if _, err := Load(folder(t, good+alone), nil, nil); err != nil {
			t.Errorf("%s: %v", alone, err)
		}
	}
}

// What a reload cannot take over is named, and nothing else.
func TestRestart(t *testing.T) {
	running := Config{ID: "a", LogLevel: "info", HTTP: HTTP{Listen: ":1", Cert: "a.crt", Key: "a.key"}}
	fresh := running
	fresh.LogLevel, fresh.HTTP.Cert, fresh.HTTP.Key, fresh.Gossip.Seeds = "debug", "b.crt", "b.key", []string{"b:1"}
	if keys := Restart(running, fresh); len(keys) > 0 {
		t.Errorf("%v wait for a restart", keys)
	}
	fresh.HTTP.Listen, fresh.Media.Advertise, fresh.HTTP.Cert, fresh.HTTP.Key = ":2", []string{"192.0.2.7"}, "", ""
	if d := cmp.Diff([]string{"http.listen", "http.cert", "http.key", "media.advertise"}, Restart(running, fresh)); d != "" {
		t.Error(d)
	}
}

func TestAddingOrRemovingACDNNeedsNoRestart(t *testing.T) {
	with := Config{HTTP: HTTP{CDNURL: "https://cdn.example.org"}}
	if keys := Restart(Config{}, with); len(keys) > 0 {
		t.Errorf("adding a CDN requires a restart for %v", keys)
	}
	if keys := Restart(with, Config{}); len(keys) > 0 {
		t.Errorf("removing a CDN requires a restart for %v", keys)
	}
}
