package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
)

// Overrides returns the command-line flags that give the named keys their values in want, for those keys that have
// another value in the configuration file at path. It does not validate the file; Load reports its problems.
func Overrides(path string, want Config, names []string) (flags []string, err error) {
	l := newLoader(path)
	l.readFile()
	keys := Keys()
	for i, f := range leaves(&want) {
		if !slices.Contains(names, f.key) {
			continue
		}
		value, err1 := flagValue(f.value)
		have, err2 := flagValue(l.fields[f.key])
		if err1 != nil || err2 != nil {
			return nil, fmt.Errorf("%s: cannot encode the value", f.key)
		}
		if value != have {
			flags = append(flags, "--"+keys[i].Flag+"="+value)
		}
	}
	return flags, nil
}

// flagValue formats a setting's value as loader.setText reads it.
func flagValue(v reflect.Value) (string, error) {
	if v.Kind() != reflect.Slice && v.Kind() != reflect.Map {
		return fmt.Sprint(v.Interface()), nil
	}
	if v.Len() == 0 {
		return "", nil
	}
	text, err := yaml.MarshalWithOptions(v.Interface(), yaml.JSON())
	return strings.TrimSpace(string(text)), err
}
