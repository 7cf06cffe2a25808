package room

import (
	"cmp"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"reflect"
	"strings"
	"unsafe"

	"rotunda"
)

// snapshotVersion increases when an older reader would misunderstand a newer writer. New fields alone do not need that, because a
// reader ignores the fields that it does not know, as it does with events.
const snapshotVersion = 1

// snapshot is stored as one JSON object with the fields of all parts.
type snapshot struct {
	version int
	State
}

// snapshotOptions says how the types with unexported fields are stored.
var snapshotOptions = withCodecs(
	storedWhole[snapshot](),
	storedWhole[voice](),
	storedWhole[former](),
	storedAs(speakerQueue.byUser, loadQueue),
	storedAs(removals.byUser, loadRemovals),
	storedAs(storeEntrants, loadEntrants),
)

// Encode returns the whole state, as a snapshot of the room's log stores it. Equal states have equal encodings.
func (s *State) Encode() ([]byte, error) {
	b, err := json.Marshal(&snapshot{snapshotVersion, *s}, snapshotOptions)
	if err != nil {
		return nil, fmt.Errorf("room %s at %d: encode: %w", s.ID, s.Seq, err)
	}
	return b, nil
}

// Decode returns the state that Encode was called on. It fails on malformed input and on an unknown version. The caller must verify
// that the bytes are authentic, which the log's hash chain does.
func Decode(b []byte) (*State, error) {
	var in snapshot
	err := json.Unmarshal(b, &in, snapshotOptions)
	if err != nil {
		return nil, fmt.Errorf("decode room: %w", err)
	}
	if in.version != snapshotVersion {
		return nil, fmt.Errorf("decode room %s: unsupported version %d; this node supports %d", in.ID, in.version, snapshotVersion)
	}
	s := &in.State
	s.given = max(s.given, s.Epoch, s.Standby.Epoch) // the oldest snapshots lack the field
	if s.Details.Policy != (Policy{}) {
		s.Details.Policy = s.Details.Policy.filled() // they also lack the settings that were added later
	}
	for u, p := range s.stage {
		p.Skeletons = skeletonsOf(p.Name) // snapshots store no skeletons
		s.stage[u] = p
	}
	return s, nil
}

func loadQueue(stored map[rotunda.UserID]Ask) speakerQueue {
	for u, a := range stored {
		a.Skeletons = skeletonsOf(a.Name)
		stored[u] = a
	}
	return newSpeakerQueue(stored)
}

func loadRemovals(stored map[rotunda.UserID]Removal) removals {
	for u, r := range stored {
		r.Skeletons = skeletonsOf(r.Name)
		stored[u] = r
	}
	return newRemovals(stored)
}

func storeEntrants(all *tree[entrant]) Entrants { return (&State{entrants: all}).allEntrants() }

func loadEntrants(stored Entrants) *tree[entrant] {
	var s State
	s.addEntrants(stored)
	return s.entrants
}

// snapshotCodec writes and reads one type.
type snapshotCodec struct {
	write *json.Marshalers
	read  *json.Unmarshalers
}

func withCodecs(codecs ...snapshotCodec) json.Options {
	var all snapshotCodec
	for _, c := range codecs {
		all.write = json.JoinMarshalers(all.write, c.write)
		all.read = json.JoinUnmarshalers(all.read, c.read)
	}
	return json.JoinOptions(jsonv1.DefaultOptionsV1(), json.WithMarshalers(all.write), json.WithUnmarshalers(all.read))
}

// storedAs returns the codec that stores a T as an S.
func storedAs[T, S any](store func(T) S, load func(S) T) snapshotCodec {
	write := func(out *jsontext.Encoder, v *T) error { return json.MarshalEncode(out, store(*v)) }
	read := func(in *jsontext.Decoder, v *T) error {
		var stored S
		err := json.UnmarshalDecode(in, &stored)
		*v = load(stored)
		return err
	}
	return snapshotCodec{json.MarshalToFunc(write), json.UnmarshalFromFunc(read)}
}

// storedWhole returns the codec that stores all fields of the struct T, including the unexported ones.
func storedWhole[T any]() snapshotCodec {
	t := withExportedFields(reflect.TypeFor[T]())
	exported := func(v *T) any { return reflect.NewAt(t, unsafe.Pointer(v)).Interface() }
	write := func(out *jsontext.Encoder, v *T) error { return json.MarshalEncode(out, exported(v)) }
	read := func(in *jsontext.Decoder, v *T) error { return json.UnmarshalDecode(in, exported(v)) }
	return snapshotCodec{json.MarshalToFunc(write), json.UnmarshalFromFunc(read)}
}

// withExportedFields returns a struct type that has the memory layout of t, and whose fields are exported and have JSON tags.
// The snapshot tag of a field is either its key or ",embed", which stores a struct as if it were embedded.
func withExportedFields(t reflect.Type) reflect.Type {
	var fields []reflect.StructField
	for f := range t.Fields() {
		key := cmp.Or(f.Tag.Get("snapshot"), strings.ToLower(f.Name[:1])+f.Name[1:])
		field := reflect.StructField{Name: "X" + f.Name, Type: f.Type}
		if f.Anonymous || key == ",embed" {
			field.Type = withExportedFields(f.Type)
			field.Anonymous = true
		} else {
			field.Tag = reflect.StructTag(`json:"` + key + `,omitempty,omitzero"`)
		}
		fields = append(fields, field)
	}
	return reflect.StructOf(fields)
}
