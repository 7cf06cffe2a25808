package compat060

import "rotunda"

const (
	// A stamp is the last three decimal digits of a frame's Origin: its time, times stampSources, plus its source.
	stampSources = 5
	stampValues  = 1000
	// captionsBit marks the captions in the epoch of the program's track. Presence is that track with the epoch 0.
	captionsBit rotunda.Epoch = 1 << 31
)

// OldFrame returns f without fields. A frame that is too late gets the source 0, and a stamp lowers Origin by less than a millisecond.
func OldFrame(f *rotunda.Frame) rotunda.Frame {
	old := *f
	old.TooLate, old.Loudness, old.Stamp, old.Unknown = false, 0, rotunda.Stamp{}, rotunda.Unknown{}
	switch {
	case f.TooLate:
		old.Sources = rotunda.SourcesOf(0)
	case f.Stamp.Valid && f.Stamp.Source < stampSources:
		old.Origin -= (f.Origin - int64(f.Stamp.Units)*stampSources - int64(f.Stamp.Source)) % stampValues
	}
	return old
}

// UpgradeFrame reverses OldFrame. It does not change a frame that a newer node has sent, because that has a stamp if it has sources.
func UpgradeFrame(f *rotunda.Frame) {
	switch {
	case f.Sources.Len() == 0 || f.Stamp.Valid:
	case f.Sources.Len() == 1 && f.Sources.At(0) == 0:
		f.TooLate, f.Sources = true, rotunda.Sources{}
	default:
		stamp := uint64(f.Origin) % stampValues
		f.Stamp = rotunda.Stamp{Valid: true, Source: uint8(stamp % stampSources), Units: uint8(stamp / stampSources)}
	}
}

// OldStream returns the name of a stream in release 0.6.0.
func OldStream(s rotunda.StreamID) rotunda.StreamID {
	switch s.Track {
	case rotunda.Presence:
		s.Track, s.Epoch = rotunda.Program, 0
	case rotunda.Captions:
		s.Track, s.Epoch = rotunda.Program, s.Epoch|captionsBit
	}
	return s
}

// NewStream reverses OldStream.
func NewStream(s rotunda.StreamID) rotunda.StreamID {
	switch {
	case s.Track != rotunda.Program:
	case s.Epoch == 0:
		s.Track = rotunda.Presence
	case s.Epoch&captionsBit != 0:
		s.Track, s.Epoch = rotunda.Captions, s.Epoch&^captionsBit
	}
	return s
}
