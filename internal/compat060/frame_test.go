package compat060

import (
	"testing"

	"rotunda"
)

func TestFrames(t *testing.T) {
	const origin = 1_700_000_000_000_500
	sources := rotunda.SourcesOf(7, 8)
	for _, c := range []struct {
		frame      rotunda.Frame
		oldOrigin  int64
		oldSources rotunda.Sources
	}{
		{rotunda.Frame{Origin: origin}, origin, rotunda.Sources{}},
		{rotunda.Frame{Origin: origin, TooLate: true}, origin, rotunda.SourcesOf(0)},
		{rotunda.Frame{Origin: origin, Sources: sources, Stamp: rotunda.StampOf(1, 3_020_000)}, origin - 500 + 21, sources},
		{rotunda.Frame{Origin: origin, Sources: sources, Stamp: rotunda.StampOf(0, 999_999)}, origin - 1500 + 995, sources},
	} {
		old := OldFrame(&c.frame)
		if old.Origin != c.oldOrigin || old.Sources != c.oldSources || old.TooLate || old.Stamp.Valid {
			t.Errorf("OldFrame(%+v) = %+v", c.frame, old)
		}
		for _, f := range []rotunda.Frame{old, c.frame} {
			if UpgradeFrame(&f); f.TooLate != c.frame.TooLate || f.Stamp != c.frame.Stamp || f.Sources != c.frame.Sources {
				t.Errorf("upgraded to %+v, want %+v", f, c.frame)
			}
		}
	}
}

func TestStreams(t *testing.T) {
	for current, old := range map[rotunda.StreamID]rotunda.StreamID{
		{Track: rotunda.Presence}:           {Track: rotunda.Program},
		{Track: rotunda.Captions, Epoch: 3}: {Track: rotunda.Program, Epoch: 0x80000003},
		{Track: rotunda.Program, Epoch: 3}:  {Track: rotunda.Program, Epoch: 3},
		{Track: "mic/ada", Epoch: 1 << 31}:  {Track: "mic/ada", Epoch: 1 << 31},
	} {
		if OldStream(current) != old || NewStream(old) != current {
			t.Errorf("%v and %v convert to %v and %v", current, old, OldStream(current), NewStream(old))
		}
	}
}
