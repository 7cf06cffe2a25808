package room

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"rotunda"
)

func bodyOf(t *testing.T, format string, args ...any) Body {
	t.Helper()
	var e Event
	if err := json.Unmarshal(fmt.Appendf(nil, format, args...), &e); err != nil {
		t.Fatal(err)
	}
	return e.Body
}

// shownTo returns all that a reader sees of an event, as JSON.
func shownTo(t *testing.T, s *State, e Event, reader rotunda.UserID) string {
	t.Helper()
	b, err := json.Marshal(e.For(s, reader))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// Entries in the format of earlier releases are understood, and encode to the same bytes.
func TestEntriesKeepTheirEncoding(t *testing.T) {
	for _, entry := range []string{
		`"type":"held"`,
		`"by":"ada","type":"muted","user":"bob","name":"Bob","fact":true,"reason":"Hush.","request":"r1","hold":true,"byName":"Ada"`,
		`"by":"ada","type":"removed","user":"bob","name":"Bob","ban":true,"bar":"ada","reason":"Spam.","byName":"Ada","confined":true`,
		`"by":"bob","type":"requested","user":"bob","bot":true,"note":"Hi.","avatar":"","network":"n","guestSince":"2026-11-23T11:00:00Z","newGuest":true`,
		`"type":"published","user":"bob","node":"n1","edge":true,"epoch":2,"fact":true,"note":"n2","device":"d","counted":true`,
		`"type":"ended","count":3,"totals":{"attended":2},"reason":"Spam.","operator":true`,
		`"type":"admission_changed","admission":{}`,
		`"type":"settled","ssrc":7,"node":"n1","from":"2026-11-23T11:00:00Z","until":"2026-11-23T11:01:00Z","reason":"unmixed","language":"es"`, // 0.8.0
	} {
		want := `{"seq":2,"id":"c-0","at":"2026-11-23T12:00:00Z",` + entry + "}"
		e, understood := DecodeEvent([]byte(want))
		got, err := json.Marshal(e)
		if !understood || err != nil || string(got) != want {
			t.Errorf("understood = %v, error = %v\n got %s\nwant %s", understood, err, got, want)
		}
	}
}

// What a newer version has written is not understood, but it reaches the feeds and the moderation record.
func TestEntriesOfANewerVersion(t *testing.T) {
	for entry, want := range map[string]string{
		`{"type":"sparkled","by":"ada","user":"bob","reason":"Yes.","count":2,"glitter":1}`: "sparkled bob Yes. 2 true",
		`{"type":"sparkled","user":"bob","ban":true}`:                                       "sparkled bob  0 true",
		`{"type":"warned","user":"bob","public":true,"count":1,"glitter":1}`:                "warned bob  1 false",
		`{"type":"muted","user":["bob"]}`:                                                   "unknown   0 false",
		`{"user":"bob"}`:                                                                    "unknown   0 false",
		`{"type":`:                                                                          "unknown   0 false",
		`{"seq":1,"ty`:                                                                      "unknown   0 false",
		`P2 sealed`:                                                                         "unknown   0 false",
	} {
		e, understood := DecodeEvent([]byte(entry))
		v := e.For(New("room"), "")
		got := fmt.Sprintf("%s %s %s %d %v", v.Type, v.User, v.Reason, v.Count, e.Recorded())
		if understood || got != want {
			t.Errorf("%s: understood = %v, got %q, want %q", entry, understood, got, want)
		}
	}
}

// Secrets that the log stores under the key "note" are not even shown to the operator.
func TestViewOmitsSecrets(t *testing.T) {
	for _, body := range []Body{EventLocked{Key: "secret"}, EventLinkOpened{Proof: "secret"}, EventRecordKey{Hash: "secret"}} {
		v := Event{Body: body}.View()
		if v.Note != "" {
			t.Errorf("%s shows the note %q", v.Type, v.Note)
		}
	}
}

// Every key of an event must be unique within the flat object, because package json silently drops a field otherwise.
func TestEventKeysAreUnique(t *testing.T) {
	for body, k := range kindByBody {
		seen := map[string]bool{"": true, "type": true}
		for _, f := range slices.Concat(reflect.VisibleFields(reflect.TypeFor[Header]()), reflect.VisibleFields(body)) {
			key, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if seen[key] && !f.Anonymous {
				t.Errorf("%s: the field %s needs a key of its own, not %q", k.name, f.Name, key)
			}
			seen[key] = true
		}
	}
}

// BenchmarkReplay decodes and applies the log of a random room, as a node does when it loads a room.
func BenchmarkReplay(b *testing.B) {
	events := history(3, 2000)
	var log [][]byte
	for _, e := range events {
		data, err := json.Marshal(e)
		if err != nil {
			b.Fatal(err)
		}
		log = append(log, data)
	}
	b.Run("decode", func(b *testing.B) {
		b.ReportAllocs()
		for i := 0; b.Loop(); i++ {
			if _, understood := DecodeEvent(log[i%len(log)]); !understood {
				b.Fatalf("%s is not understood", log[i%len(log)])
			}
		}
	})
	b.Run("apply", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			fold(New("room"), events)
		}
	})
}
