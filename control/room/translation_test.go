package room

import (
	"errors"
	"slices"
	"testing"
	"time"

	"rotunda"
)

func TestWhoTurnsOnTranslation(t *testing.T) {
	for _, c := range []struct {
		name             string
		actor            Actor
		private, standIn bool
		want             error
	}{
		{"a co-host", who("cole"), false, false, nil},
		{"a listener", who("lou"), false, false, ErrForbidden},
		{"the host of a private room", who("ada"), true, false, nil},
		{"its back end", Manager(), true, false, nil},
		{"its co-host", who("cole"), true, false, ErrForbidden},
		{"its stand-in", who("ada"), true, true, ErrForbidden},
	} {
		s := cast(t)
		if c.private {
			s.ID = rotunda.PrivateID("k3v9q7m2x4ab")
		}
		if c.standIn {
			s.StandIn.For = "owen"
		}
		if _, err := s.Decide(time.Unix(1e9, 0), c.actor, SetCaptions{Translations: &[]string{"es"}}); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, err, c.want)
		}
	}
}

func TestTranslationTargets(t *testing.T) {
	for _, c := range []struct {
		captions Captions
		want     []string
	}{
		{Captions{Language: "en", Languages: []string{"en"}}, nil},
		{Captions{Language: "en", Translations: []string{"es"}}, []string{"en", "es"}},
		{Captions{Language: "en", Languages: []string{"fr", "en-US"}, Translations: []string{"es"}}, []string{"en-US", "es"}},
		{Captions{Language: "zh", Translations: []string{"zh-Hant"}}, []string{"zh", "zh-Hant"}},
		{Captions{Language: "und", Translations: []string{"es"}}, []string{"es"}},
	} {
		s := cast(t)
		if s.Captions = c.captions; !slices.Equal(s.TranslationTargets(), c.want) {
			t.Errorf("%+v: got %q, want %q", c.captions, s.TranslationTargets(), c.want)
		}
	}
}

func TestTranslationNeedsKnownLanguages(t *testing.T) {
	for tag, want := range map[string]error{"ja": nil, "ZH_tw": nil, "yue": nil, "jp": ErrInvalid, "xx": ErrInvalid, "und": ErrInvalid} {
		_, err := cast(t).Decide(time.Unix(1e9, 0), who("ada"), SetCaptions{Translations: &[]string{tag}})
		if !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", tag, err, want)
		}
	}
}
