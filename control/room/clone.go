package room

import (
	"maps"
	"reflect"
	"unsafe"

	"rotunda"
)

// Clone returns a copy that shares nothing that Apply changes.
func (s *State) Clone() *State {
	c := *s
	for _, m := range stateMaps {
		field := unsafe.Add(unsafe.Pointer(&c), m.offset)
		if *(*unsafe.Pointer)(field) != nil { // a map is a pointer, and most maps of most rooms are nil
			m.clone(field)
		}
	}
	return &c
}

// mapField is a map in a struct. Its function replaces the map at the given address with a copy.
type mapField struct {
	offset uintptr
	clone  func(unsafe.Pointer)
}

var stateMaps = mapFields(reflect.TypeFor[State](), 0)

// mapFields returns the maps of a struct that starts at the given offset, and those of the structs that it embeds.
func mapFields(t reflect.Type, offset uintptr) (all []mapField) {
	for f := range t.Fields() {
		switch {
		case f.Anonymous:
			all = append(all, mapFields(f.Type, offset+f.Offset)...)
		case f.Type.Kind() == reflect.Map:
			all = append(all, mapField{offset + f.Offset, mapCloner(f.Type)})
		}
	}
	return all
}

// mapCloner returns the function that clones maps of type t.
func mapCloner(t reflect.Type) func(unsafe.Pointer) {
	for _, fast := range fastCloners {
		clone := fast(t)
		if clone != nil {
			return clone
		}
	}
	return func(p unsafe.Pointer) {
		m := reflect.NewAt(t, p).Elem()
		if m.IsNil() {
			return
		}
		clone := reflect.MakeMapWithSize(t, m.Len())
		for key, value := range m.Seq2() {
			clone.SetMapIndex(key, value)
		}
		m.Set(clone)
	}
}

// fastCloners only saves time. A map of any other type is cloned by reflection, which is several times slower than maps.Clone.
var fastCloners = []func(reflect.Type) func(unsafe.Pointer){
	fastCloner[rotunda.UserID, Participant], fastCloner[rotunda.UserID, voice], fastCloner[rotunda.UserID, rotunda.Role],
	fastCloner[rotunda.UserID, Invitation], fastCloner[rotunda.UserID, Warning], fastCloner[rotunda.UserID, Consent], fastCloner[rotunda.UserID, Bot],
	fastCloner[rotunda.UserID, bool], fastCloner[rotunda.UserID, int], fastCloner[PinID, Pin], fastCloner[Credential, issue],
}

// fastCloner returns the function that clones maps of type t, or nil if t is not map[K]V.
func fastCloner[K comparable, V any](t reflect.Type) func(unsafe.Pointer) {
	if t != reflect.TypeFor[map[K]V]() {
		return nil
	}
	return func(p unsafe.Pointer) {
		m := (*map[K]V)(p)
		*m = maps.Clone(*m)
	}
}
