package room

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// Setting describes a field of Policy. Besides json, and doc, example and enum for the OpenAPI document, the field may have these tags:
//
//	range:"1,100"    the lowest and the highest value
//	oneOf:"a,b"      like enum, but the schema of responses does not list the values
//	reset:"default"  a word with which a request restores the zero value
//	editDoc:"..."    replaces doc in the schema of requests
//
// If the json tag has omitempty, the zero value is also valid, and means that the setting is not set.
type Setting struct {
	Field    reflect.StructField
	Name     string   // in JSON
	Values   []string // the valid values of a string; nil for other types
	Min, Max int64    // the range of a number; both 0 for other types
	Reset    string
	optional bool
}

var settings = parseSettings()

// Settings returns the fields of Policy, in order.
func Settings() []Setting { return slices.Clone(settings) }

func parseSettings() (all []Setting) {
	for f := range reflect.TypeFor[Policy]().Fields() {
		s := Setting{Field: f, Reset: f.Tag.Get("reset")}
		s.Name, s.optional = strings.CutSuffix(f.Tag.Get("json"), ",omitempty")
		if values := cmp.Or(f.Tag.Get("enum"), f.Tag.Get("oneOf")); values != "" {
			s.Values = strings.Split(values, ",")
		}
		if reflect.Zero(f.Type).CanInt() {
			if _, err := fmt.Sscanf(f.Tag.Get("range"), "%d,%d", &s.Min, &s.Max); err != nil {
				panic(fmt.Sprintf("room: the range of Policy.%s: %v", f.Name, err))
			}
		}
		all = append(all, s)
	}
	return all
}

// of returns the setting's field in p.
func (s Setting) of(p *Policy) reflect.Value {
	return reflect.ValueOf(p).Elem().FieldByIndex(s.Field.Index)
}

// check returns an error for the first invalid field of p.
func (p Policy) check() error {
	for _, s := range settings {
		switch v := s.of(&p); {
		case s.optional && v.IsZero():
		case v.CanInt() && (v.Int() < s.Min || v.Int() > s.Max):
			return fmt.Errorf("policy.%s: %w: %d to %d", s.Name, ErrInvalid, s.Min, s.Max)
		case s.Values != nil && !slices.Contains(s.Values, v.String()):
			last := len(s.Values) - 1
			return fmt.Errorf("policy.%s: %w: must be %s or %s", s.Name, ErrInvalid, strings.Join(s.Values[:last], ", "), s.Values[last])
		}
	}
	return nil
}

// PolicyEdit holds new values for some fields of Policy, by their JSON names. Each value must have its field's type or underlying type.
type PolicyEdit map[string]any

// UnmarshalJSON decodes a part of a Policy. It omits the members that are null or unknown.
func (e *PolicyEdit) UnmarshalJSON(data []byte) error {
	var p Policy
	var members map[string]any
	if err := cmp.Or(json.Unmarshal(data, &p), json.Unmarshal(data, &members)); err != nil {
		if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok { // encoding/json does not add the path to an Unmarshaler's error
			e.Field = strings.TrimSuffix("policy."+e.Field, ".")
		}
		return err
	}
	*e = PolicyEdit{}
	for name, member := range members {
		i := slices.IndexFunc(settings, func(s Setting) bool { return strings.EqualFold(s.Name, name) }) // as encoding/json matches fields
		if i < 0 || member == nil {
			continue
		}
		s := settings[i]
		if member == s.Reset {
			s.of(&p).SetZero()
		}
		(*e)[s.Name] = s.of(&p).Interface()
	}
	return nil
}

// With returns p with the values of e, without validating them. It panics if e names no field of Policy, which decoding never produces.
func (p Policy) With(e PolicyEdit) Policy {
	for name, value := range e {
		i := slices.IndexFunc(settings, func(s Setting) bool { return s.Name == name })
		if i < 0 {
			panic("room: Policy has no field " + name)
		}
		settings[i].of(&p).Set(reflect.ValueOf(value).Convert(settings[i].Field.Type))
	}
	return p
}
