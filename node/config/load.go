package config

import (
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"

	"rotunda/internal/textfile"
)

// envPrefix starts the name of every environment variable of the configuration.
const envPrefix = "ROTUNDA_"

// Key is one setting, for help texts and flags.
type Key struct {
	Name string // in the file, dotted: "http.listen"
	Env  string // "ROTUNDA_HTTP_LISTEN"
	Flag string // "http-listen"
	Help string // one line

	Example string // a value as the file has it (YAML in one line)
	Reload  bool   // a new value is taken over while the node runs (SIGHUP)
}

// Keys lists every setting, in the order of the Config type.
func Keys() []Key { return slices.Clone(allKeys()) }

var allKeys = sync.OnceValue(func() (keys []Key) {
	for _, f := range configFields() {
		flat := strings.ReplaceAll(f.key, ".", "_")
		keys = append(keys, Key{
			Name: f.key, Env: envPrefix + strings.ToUpper(flat), Flag: strings.ReplaceAll(flat, "_", "-"),
			Help: f.tag.Get("help"), Example: f.tag.Get("example"), Reload: f.tag.Get("reload") == "true",
		})
	}
	return keys
})

// field is one setting and where its value is kept.
type field struct {
	key   string
	tag   reflect.StructTag
	index []int // in Config
	value reflect.Value
}

// leaves returns the settings of c, in the order of the Config type.
func leaves(c *Config) []field {
	all, v := slices.Clone(configFields()), reflect.ValueOf(c).Elem()
	for i := range all {
		all[i].value = v.FieldByIndex(all[i].index)
	}
	return all
}

// configFields returns the settings without values. Parsing their tags would take most of the time of each load.
var configFields = sync.OnceValue(func() []field { return fieldsOf(reflect.TypeFor[Config](), "", nil) })

// fieldsOf returns the settings in a section of Config, including those in its subsections.
func fieldsOf(section reflect.Type, prefix string, index []int) (all []field) {
	for i := range section.NumField() {
		f := section.Field(i)
		key, at := prefix+f.Tag.Get("yaml"), slices.Concat(index, f.Index)
		if f.Type.Kind() == reflect.Struct {
			all = append(all, fieldsOf(f.Type, key+".", at)...)
		} else {
			all = append(all, field{key: key, tag: f.Tag, index: at})
		}
	}
	return all
}

// place is where a value was given.
type place struct {
	source       string
	line, column int
}

// loader gathers one configuration and what is wrong with it.
type loader struct {
	cfg      Config
	fields   map[string]reflect.Value // leaf key → its place in cfg
	sections map[string]bool
	path     string
	lines    []string
	places   map[string]place // key → where its present value comes from
	problems Problems
}

func newLoader(path string) *loader {
	l := &loader{path: path, fields: map[string]reflect.Value{}, sections: map[string]bool{}, places: map[string]place{}}
	for _, f := range leaves(&l.cfg) {
		l.fields[f.key] = f.value
		if section, _, ok := strings.Cut(f.key, "."); ok {
			l.sections[section] = true
		}
	}
	return l
}

// Load reads the configuration file at path (none if ""), then the variables of environ (as os.Environ gives them), then
// flags (by Key.Name), each overriding the ones before. An empty variable counts as unset. It fills in the defaults and checks the result, the files that it
// names included, and then by the caller's checks, whose problems need no more than key and text. Of a key that has a
// problem already no further ones are reported. A non-nil error is of type Problems, and has them all.
func Load(path string, environ []string, flags map[string]string, checks ...func(Config) Problems) (Config, error) {
	return LoadOver("", path, environ, flags, checks...)
}

// LoadOver is like Load, but first reads the file at base, unless that is "". base must be an absolute path.
func LoadOver(base, path string, environ []string, flags map[string]string, checks ...func(Config) Problems) (Config, error) {
	l := newLoader(base)
	if base != "" {
		if l.readFile(); slices.ContainsFunc(l.problems, func(p Problem) bool { return p.Key == "" }) {
			return l.cfg, l.problems.err()
		}
		l.cfg.resolve(filepath.Dir(base))
		for key := range l.places {
			l.places[key] = place{source: base} // l.lines is about to be replaced
		}
	}
	l.path = path
	if path != "" {
		l.readFile()
		if slices.ContainsFunc(l.problems, func(p Problem) bool { return p.Key == "" }) { // no configuration at all: what it lacks is no news
			return l.cfg, l.problems.err()
		}
	}
	l.readEnvironment(environ)
	l.readFlags(flags)
	l.cfg.normalize()
	l.cfg.resolve(filepath.Dir(path))
	l.cfg = l.cfg.WithDefaults()
	spoken := map[string]bool{} // of these keys a problem is known already; one that follows from it would only confuse
	for _, p := range l.problems {
		spoken[p.Key] = true
	}
	checks = append([]func(Config) Problems{(Config).check, (Config).checkFiles}, checks...)
	for _, check := range checks {
		found := check(l.cfg)
		for _, p := range found {
			if !spoken[p.Key] {
				l.problems = append(l.problems, l.placed(p))
			}
		}
		for _, p := range found {
			spoken[p.Key] = true
		}
	}
	return l.cfg, l.problems.err()
}

func (l *loader) readFile() {
	data, err := textfile.Read(l.path)
	if err != nil {
		l.problems = append(l.problems, Problem{Text: err.Error()})
		return
	}
	l.decode(data)
}

func (l *loader) readEnvironment(environ []string) {
	keys := Keys()
	for _, variable := range slices.Sorted(slices.Values(environ)) {
		name, value, _ := strings.Cut(variable, "=")
		value = strings.TrimSpace(value) // an environment file with CRLF line endings leaves a CR
		// Compose and systemd pass variables that are not set as empty ones.
		if value == "" || !strings.HasPrefix(name, envPrefix) || fromKubernetes(name) {
			continue
		}
		i := slices.IndexFunc(keys, func(k Key) bool { return k.Env == name })
		if i < 0 {
			var names []string
			for _, k := range keys {
				names = append(names, k.Env)
			}
			l.problems = append(l.problems, Problem{Source: name, Text: "unknown variable" + meant(nearest(name, names))})
			continue
		}
		l.setText(keys[i].Name, value, place{source: name})
	}
}

// fromKubernetes reports whether the variable is one that Kubernetes sets in every container beside a service whose name
// starts with "rotunda": …_SERVICE_HOST, …_SERVICE_PORT[_NAME], …_PORT, …_PORT_8080_TCP[_ADDR].
func fromKubernetes(name string) bool {
	return strings.Contains(name, "_SERVICE_HOST") || strings.Contains(name, "_SERVICE_PORT") ||
		strings.HasSuffix(name, "_PORT") || strings.Contains(name, "_PORT_")
}

func (l *loader) readFlags(flags map[string]string) {
	for _, k := range Keys() {
		if value, ok := flags[k.Name]; ok {
			l.setText(k.Name, value, place{source: "--" + k.Flag})
		}
	}
}

// placed adds to a problem where its key's value was given.
func (l *loader) placed(p Problem) Problem {
	at, ok := l.places[p.Key]
	if !ok { // of a list's or a map's entry, or a section: what encloses it
		if outer := strings.LastIndexAny(p.Key, ".["); outer > 0 {
			if at, ok = l.places[p.Key[:outer]]; !ok {
				at.source = ""
			}
		}
	}
	p.Source, p.Line, p.Column = at.source, at.line, at.column
	if !ok && l.path != "" {
		p.Source = l.path
	}
	if p.Line > 0 && !namesSecret(p.Key) && !l.inWebhooks(p.Line) {
		p.excerpt = l.lines[p.Line-1]
	}
	return p
}

// namesSecret reports whether people may paste a secret itself where the key wants the name of its file.
func namesSecret(key string) bool {
	return mayHoldWebhookSecret(key) || strings.HasPrefix(key, "backup.") || strings.HasPrefix(key, "admin.keys") ||
		strings.HasSuffix(key, "password") || strings.HasSuffix(key, "secret") ||
		slices.ContainsFunc(new(Config).files(), func(f file) bool { return f.key == key && f.secret })
}

func meant(word string) string {
	if word == "" {
		return ""
	}
	return fmt.Sprintf(" (did you mean %q?)", word)
}

// file is a setting that names a file, or an entry of one that names several.
type file struct {
	key    string
	name   *string
	secret bool // others must not read it
	own    bool // it belongs to this node alone
}

// files lists the settings that name files, as their tags say.
func (c *Config) files() (all []file) {
	for _, f := range leaves(c) {
		kind := f.tag.Get("file")
		if kind == "" {
			continue
		}
		one := file{key: f.key, secret: kind == "secret", own: f.tag.Get("own") == "true"}
		switch names := f.value.Addr().Interface().(type) {
		case *string:
			one.name = names
			all = append(all, one)
		case *[]string:
			for i := range *names {
				one.key, one.name = fmt.Sprintf("%s[%d]", f.key, i), &(*names)[i]
				all = append(all, one)
			}
		case *[]Webhook:
			for i := range *names {
				all = append(all, (*names)[i].files(fmt.Sprintf("%s[%d]", f.key, i))...)
			}
		}
	}
	return all
}

// Files returns the names of all files that c refers to.
func (c Config) Files() (names []string) {
	for _, f := range c.files() {
		names = appendNew(names, *f.name)
	}
	return names
}

// resolve makes the names of files in c absolute or relative to the process, from relative to folder.
func (c *Config) resolve(folder string) {
	for _, f := range append(c.files(), file{name: &c.Data}) {
		if *f.name != "" && !filepath.IsAbs(*f.name) && !inlineSecret(*f.name) {
			*f.name = filepath.Join(folder, *f.name)
		}
	}
}

// Restart lists the keys that differ between two configurations and that a running node does not take over.
func Restart(running, fresh Config) []string {
	was, is := leaves(&running), leaves(&fresh)
	var keys []string
	for i, f := range was {
		if running.Log.Grow && f.key == "log.control" { // the node has followed the change
			continue
		}
		// A running node can replace its certificate, but cannot switch between plain HTTP and TLS.
		switchesTLS := (f.key == "http.cert" || f.key == "http.key") && f.value.IsZero() != is[i].value.IsZero()
		if (f.tag.Get("reload") != "true" || switchesTLS) && !reflect.DeepEqual(f.value.Interface(), is[i].value.Interface()) {
			keys = append(keys, f.key)
		}
	}
	return keys
}
