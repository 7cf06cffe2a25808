package desired

import (
	"testing"

	"rotunda"
)

func TestStaleHomeDoesNotReceiveAnInterpreter(t *testing.T) {
	r := Room{ID: "r", Live: true, Home: "home", Epoch: 1, Speakers: []Speaker{{User: "bob", SSRC: 2, Node: "edge", Epoch: 1}}}
	stale := Of(r, Local{Node: "home"}).Mix[0].Stream
	r.Languages, r.Speakers[0].Language = []string{"es"}, "es"
	current := Of(r, Local{Node: "home"}).Mix[0].Stream
	sent := Of(r, Local{Node: "edge", Mics: []Mic{{User: "bob", Epoch: 1}}}).Mics["bob"].Stream
	if u, _ := sent.Track.Speaker(); sent == stale || sent != current || sent.Valid() != nil || u != "bob" {
		t.Errorf("the interpreter sends on %v; a stale home subscribes to %v, and a current one to %v", sent, stale, current)
	}
}

func TestInLanguage(t *testing.T) {
	r := Room{ID: "r", Live: true, Home: "home", Epoch: 1, Standby: "standby", Next: 2, Languages: []string{"es"}}
	floor := Of(r, Local{Node: "edge", Players: []rotunda.UserID{"lou"}}).Listen
	for language, want := range map[string]rotunda.Track{"": "program", "es": "program/es", "fr": "program"} {
		got := r.InLanguage(floor, language)
		if len(got) != 2 || got[0].Stream.Track != want || got[1].Stream.Track != want || got[1].Origin != "standby" {
			t.Errorf("InLanguage(%q) = %v, want %s from the home and the standby", language, got, want)
		}
	}
}
