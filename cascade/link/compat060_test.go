package link

import (
	"reflect"
	"testing"

	"rotunda"
	"rotunda/cascade/wire"
)

func TestOnlyAudioIsSubscribedBeforeHello(t *testing.T) {
	subscribe := func(a wire.Alias, track rotunda.Track, epoch rotunda.Epoch) wire.Message {
		return wire.Subscribe{Alias: a, Stream: rotunda.StreamID{Room: "r", Track: track, Epoch: epoch}}
	}
	presence, audio := subscribe(1, rotunda.Presence, 0), subscribe(2, rotunda.Program, 1)
	for revision, form := range map[uint8]wire.Message{wire.RevisionMin: subscribe(1, rotunda.Program, 0), wire.Revision: presence} {
		var tr translator
		var sent []wire.Message
		put := func(m wire.Message) { sent = append(sent, m) }
		for _, m := range []wire.Message{presence, audio, wire.Priority{Alias: 1}, wire.Priority{Alias: 2}, wire.Unsubscribe{Alias: 1}} {
			tr.send(m, put)
		}
		tr.greet(revision, put)
		tr.send(presence, put)
		want := []wire.Message{audio, wire.Priority{Alias: 2}, form, wire.Priority{Alias: 1}, wire.Unsubscribe{Alias: 1}, form}
		if !reflect.DeepEqual(sent, want) || !reflect.DeepEqual(tr.incoming(form), presence) {
			t.Errorf("revision %d: sent %v, want %v; received %v", revision, sent, want, tr.incoming(form))
		}
	}
}
