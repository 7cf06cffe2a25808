package room

import (
	"fmt"
	"reflect"
	"testing"
	"time"
	"unsafe"

	"github.com/google/go-cmp/cmp"

	"rotunda"
)

// writable returns v, even if it is an unexported field.
func writable(v reflect.Value) reflect.Value {
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
}

// fillFields gives everything in v a value that is not zero. Each map, slice and tree gets one item.
func fillFields(v reflect.Value) {
	switch p := v.Addr().Interface().(type) {
	case *time.Time:
		*p = time.Unix(1_800_000_000, 0).UTC()
	case *Skeletons:
		*p = skeletonsOf("x")
	case *speakerQueue:
		p.put(withAllFields[Ask]())
	case *removals:
		p.put("x", withAllFields[Removal]())
	case **tree[entrant]:
		*p = loadEntrants(withAllFields[Entrants]())
	case *Talk: // a voice has no user and name here
		*p = Talk{Spoke: 1, Turns: 1, Held: 1}
	default:
		fillByKind(v)
	}
}

func fillByKind(v reflect.Value) {
	item := func(t reflect.Type) reflect.Value {
		one := reflect.New(t).Elem()
		fillFields(one)
		return one
	}
	switch t := v.Type(); t.Kind() {
	case reflect.Struct:
		for _, field := range v.Fields() {
			fillFields(writable(field))
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(t))
		v.SetMapIndex(item(t.Key()), item(t.Elem()))
	case reflect.Slice:
		v.Set(reflect.Append(v, item(t.Elem())))
	case reflect.Pointer:
		v.Set(item(t.Elem()).Addr())
	case reflect.String:
		v.SetString("x")
	case reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(1).Convert(t))
	}
}

func withAllFields[T any]() (v T) {
	fillFields(reflect.ValueOf(&v).Elem())
	return v
}

// This test fails if two fields have the same key, or if a type with unexported fields is missing in snapshotOptions.
func TestSnapshotKeepsEveryField(t *testing.T) {
	checkSnapshot(t, new(withAllFields[State]()))
}

func TestCloneCopiesEveryMap(t *testing.T) {
	s := new(withAllFields[State]())
	clone := s.Clone()
	if diff := cmp.Diff(s, clone, whole); diff != "" {
		t.Errorf("the clone differs:\n%s", diff)
	}
	for _, f := range reflect.VisibleFields(reflect.TypeFor[State]()) {
		address := func(s *State) uintptr { return reflect.ValueOf(s).Elem().FieldByIndex(f.Index).Pointer() }
		if f.Type.Kind() == reflect.Map && address(s) == address(clone) {
			t.Errorf("the clone shares %s", f.Name)
		}
	}
}

func TestMapsOfAnyTypeAreCloned(t *testing.T) {
	type part struct{ unused, used map[int8]string }
	type state struct {
		seq int
		part
	}
	original := state{seq: 1, used: map[int8]string{1: "one"}}
	clone := original
	for _, m := range mapFields(reflect.TypeFor[state](), 0) {
		m.clone(unsafe.Add(unsafe.Pointer(&clone), m.offset))
	}
	clear(original.used)
	if clone.used[1] != "one" || clone.unused != nil {
		t.Errorf("the clone is %+v after a change of the original", clone)
	}
}

func BenchmarkClone(b *testing.B) {
	for _, speakers := range []int{1, StageUsual, StageMax} {
		s := New("room")
		for i := range speakers {
			u := rotunda.UserID(fmt.Sprint("user", i))
			put(&s.stage, u, Participant{User: u})
			put(&s.voices, u, voice{})
			put(&s.agreed, u, Consent{})
		}
		b.Run(fmt.Sprint(speakers, " speakers"), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				cloned = s.Clone()
			}
		})
	}
}

// cloned makes the benchmark's result escape to the heap, as real clones do.
var cloned *State
