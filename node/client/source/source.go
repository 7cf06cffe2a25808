// Package source turns what is said from a terminal into Opus packets, sent as fast as they play: a WAV or Ogg Opus file, a pipe, or a
// tone.
//
// A sound is read while it is said, so a pipe is heard while somebody writes to it, and a long file takes no memory. A Sound belongs
// to one goroutine at a time.
package source

import (
	"context"
	"errors"
	"io"
	"time"
)

const (
	leadIn  = 200 * time.Millisecond // silence before the sound, while the gates along the way open
	leadOut = 200 * time.Millisecond // silence after it, so that no decoder stops in the middle of a word
)

// Options say what to say.
type Options struct {
	File     string        // WAV or Ogg Opus; "-": Stdin; empty: a tone
	Stdin    io.Reader     // needed for "-"
	Tone     float64       // Hz, 20 to 20000
	Duration time.Duration // at most; 0: to the sound's end
}

// Open opens a sound, with some silence around it. It waits for the first bytes of a pipe. The error for a bad tone is ErrTone.
func Open(ctx context.Context, o Options) (Sound, error) {
	var s Sound
	var err error
	if o.File != "" {
		s, err = openSound(ctx, o.Stdin, o.File)
	} else {
		s, err = newTone(o.Tone)
	}
	if err != nil {
		return nil, err
	}
	return newFramed(s, leadIn, o.Duration, leadOut)
}

// Microphone takes packets in real time. Skip says that time passes without one.
type Microphone interface {
	Write(opus []byte, duration time.Duration, level uint8, voice bool) error
	Skip(duration time.Duration)
}

// Play sends a sound as fast as it plays, and returns how much of it was sent. If a live source pauses, listeners hear the pause.
func Play(ctx context.Context, s Sound, to Microphone) (said time.Duration, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var pace pacer
	wait := time.NewTimer(0)
	defer wait.Stop()
	<-wait.C
	in := ahead(ctx, s)
	for {
		var u made
		select {
		case <-ctx.Done():
			return said, nil
		case u = <-in:
		}
		if errors.Is(u.err, io.EOF) {
			return said, nil
		}
		if u.err != nil {
			return said, u.err
		}
		now := time.Now()
		if pause := pace.behind(now); pause > 0 {
			to.Skip(pause)
		}
		wait.Reset(pace.wait(now, u.duration))
		select {
		case <-ctx.Done():
			return said, nil
		case <-wait.C:
		}
		if len(u.payload) == 0 {
			to.Skip(u.duration)
		} else if err := to.Write(u.payload, u.duration, u.level, u.level <= voiceLevel); err != nil {
			return said, err
		}
		said += u.duration
	}
}
