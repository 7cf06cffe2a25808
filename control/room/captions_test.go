package room

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"rotunda/control/caption"
)

func TestCaptionSettings(t *testing.T) {
	s := cast(t)
	do := func(actor string, cmd Command) error {
		events, err := s.Decide(time.Unix(1e9, 0), who(actor), cmd)
		for _, e := range events {
			s.Apply(e)
			if s.Captions.KeyHash != "" && strings.Contains(shownTo(t, s, e, "lou"), s.Captions.KeyHash) {
				t.Error("a listener sees the hash of the caption URL's key")
			}
		}
		return err
	}
	if s.View().Captions != nil || s.AcceptsCaptionKey("") {
		t.Error("a new room has captions")
	}
	if err := errors.Join(do("ada", SetCaptionKey{linkKey}), do("cole", SetCaptions{Language: new("pt_br")})); err != nil {
		t.Fatal(err)
	}
	if !s.AcceptsCaptionKey(linkKey) || s.AcceptsCaptionKey(s.Captions.KeyHash) || s.CaptionLanguage() != "pt-BR" {
		t.Errorf("settings = %+v", s.Captions)
	}
	for i := range caption.LanguagesMax + 1 {
		if err := do("node", AddCaptionLanguage{fmt.Sprint("en-x-", i)}); errors.Is(err, ErrFull) != (i == caption.LanguagesMax) {
			t.Errorf("adding language %d: %v", i, err)
		}
	}
	b, err := s.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if decoded, err := Decode(b); err != nil || !reflect.DeepEqual(decoded.Captions, s.Captions) {
		t.Errorf("the snapshot %s lost the caption settings (error: %v)", b, err)
	}
	if err := do("ada", SetCaptionKey{}); err != nil || s.AcceptsCaptionKey(linkKey) {
		t.Errorf("the key was not revoked (error: %v)", err)
	}
}

func TestSpeakerHasOneRecognizer(t *testing.T) {
	s := cast(t)
	for _, c := range []struct {
		cmd  SetCaptions
		want Captions
	}{
		{SetCaptions{Devices: new(true)}, Captions{Devices: true}},
		{SetCaptions{Recognizer: new(true)}, Captions{Recognizer: true}},
		{SetCaptions{Devices: new(true)}, Captions{Devices: true}},
	} {
		events, err := s.Decide(time.Unix(1e9, 0), who("ada"), c.cmd)
		for _, e := range events {
			s.Apply(e)
		}
		if err != nil || !reflect.DeepEqual(s.Captions, c.want) {
			t.Errorf("settings = %+v (%v), want %+v", s.Captions, err, c.want)
		}
	}
}
