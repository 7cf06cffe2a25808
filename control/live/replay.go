package live

import (
	"context"
	"time"

	"rotunda"
	"rotunda/control/access"
)

// Replay is the last minute of the rooms' programs, as far as this node has heard them. Its methods may be called concurrently.
type Replay interface {
	// Rewind returns what the query asks for as an Ogg Opus file; no file where there is nothing. Call release when it has been
	// written. An error wraps ErrOverloaded.
	Rewind(ctx context.Context, id rotunda.RoomID, q RewindQuery) (r Rewound, release func(), err error)
	// CatchUp opens a catch-up stream. An error wraps ErrNothingKept, ErrOverloaded or room.ErrEnded.
	CatchUp(ctx context.Context, id rotunda.RoomID, q CatchUpQuery) (CatchUp, error)
}

// Reader is a client that requests a live room's buffered audio or captions.
type Reader struct {
	access.Holder
	Pass    string // from the event "stay"; may be empty
	Session string // its WHEP session at this node; catching up requires it once the room has ended
}

// RewindQuery asks for what was heard since an instant, or for the last seconds where that is zero.
type RewindQuery struct {
	Reader
	Since time.Time     // by the clock that sender reports tie to the room's sound
	Last  time.Duration // by this node's

	Recorded bool   // of the room's recording, from Since on; zero: from its beginning
	Language string // the interpretation channel; empty: the floor
}

// Rewound is part of a program.
type Rewound struct {
	Ogg         []byte    // nil: nothing was heard
	From, Until time.Time // when the sound of the first and the last packet entered the program
}

// CatchUpQuery selects the audio that a listener has missed.
type CatchUpQuery struct {
	Reader
	Since    time.Time // by this node's clock
	Language string    // the interpretation channel; empty: the floor
}

// CatchUp writes a catch-up stream with send, until ctx ends or send fails. It must be called exactly once.
type CatchUp func(ctx context.Context, send func([]byte) error)
