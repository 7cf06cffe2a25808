package store

import (
	"bytes"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/audio/opus"
	"rotunda/node/feature/recording/segment"
)

const (
	// jointTicks is the audio before a cut that is replaced: one frame fades out, and one is silent.
	jointTicks = 2 * rotunda.FrameTicks
	// jointHistory is how much audio before a joint is decoded to make its fade.
	jointHistory = time.Second
	// interpreterLag is how long after a cut an interpreter may still be translating it.
	interpreterLag = 5 * time.Second
)

// cutter removes the packets of cut passages from an Opus stream, and fades out before each. The other packets keep their
// positions, so a cut appears as a gap.
type cutter struct {
	cuts    []interval // those that have not ended, sorted by start
	playing bool       // a packet has been passed on since the last joint
	history [][]byte   // the packets just before the next joint
}

// newCutter returns a cutter for one stream. It extends the cuts to whole frames.
func newCutter(cuts room.Cuts) *cutter {
	c := new(cutter)
	for _, cut := range cuts {
		from, until := segment.TicksOf(cut.From.UnixMicro()), segment.TicksOf(cut.Until.UnixMicro())+rotunda.FrameTicks-1
		c.cuts = append(c.cuts, interval{from - from%rotunda.FrameTicks, until - until%rotunda.FrameTicks})
	}
	return c
}

// next processes the stream's next packet. It returns the packets of a joint, if one is due, and whether p follows them.
func (c *cutter) next(p segment.Placed) (joint []segment.Placed, keep bool) {
	for ; len(c.cuts) > 0 && p.Until > c.cuts[0].from-jointTicks; c.cuts = c.cuts[1:] {
		if c.playing {
			joint = c.joint(p)
			c.playing, c.history = false, nil
		}
		if p.At < c.cuts[0].until {
			return joint, false
		}
	}
	if c.playing = true; len(c.cuts) > 0 && p.At.Add(jointHistory) >= c.cuts[0].from {
		c.history = append(c.history, bytes.Clone(p.Payload))
	}
	return joint, true
}

// joint returns the packets that end the audio before the next cut. p is the first packet that does not end before the joint.
func (c *cutter) joint(p segment.Placed) []segment.Placed {
	frame := func(at segment.Ticks, payload []byte) segment.Placed {
		return segment.Placed{At: at, Until: at + rotunda.FrameTicks, Payload: payload}
	}
	if p.At <= c.cuts[0].from-jointTicks { // otherwise the joint is in a pause
		if faded, err := opus.FadeOut(c.history, p.Payload); err == nil { // a corrupt packet counts as a pause
			return []segment.Placed{frame(p.At, faded), frame(p.At+rotunda.FrameTicks, opus.Silence())}
		}
	}
	return []segment.Placed{frame(c.cuts[0].from-rotunda.FrameTicks, opus.Silence())}
}

// frames returns a sink that applies the cuts to a program and sends the result to out.
func (c *cutter) frames(out segment.Sink) segment.Sink {
	return func(at segment.Ticks, f *rotunda.Frame) error {
		joint, keep := c.next(segment.Placed{At: at, Until: at + rotunda.FrameTicks, Payload: f.Payload})
		for _, p := range joint {
			if err := out(p.At, &rotunda.Frame{Payload: p.Payload}); err != nil {
				return err
			}
		}
		if !keep {
			return nil
		}
		return out(at, f)
	}
}

// packets is like frames, for a speaker's track.
func (c *cutter) packets(out func(segment.Placed) error) func(segment.Placed) error {
	return func(p segment.Placed) error {
		joint, keep := c.next(p)
		for _, p := range joint {
			if err := out(p); err != nil {
				return err
			}
		}
		if !keep {
			return nil
		}
		return out(p)
	}
}

// withoutCutInterpretation returns sources that omit what interpreters said within interpreterLag after a cut.
func withoutCutInterpretation(sources []segment.Source, cuts room.Cuts) []segment.Source {
	var muted room.Cuts
	for _, c := range cuts { // starting inside the cut leaves the packets that its fade needs
		muted = append(muted, room.Cut{From: c.From.Add(c.Until.Sub(c.From) / 2), Until: c.Until.Add(interpreterLag)})
	}
	omit := func(p segment.Packet) bool { return muted.Overlap(time.UnixMicro(p.Origin), time.UnixMicro(p.Origin)) }
	sources = slices.Clone(sources)
	for i, s := range sources {
		if s.Label != "" && len(muted) > 0 {
			sources[i].Read = func() ([]segment.Packet, error) {
				packets, err := s.Read()
				return slices.DeleteFunc(slices.Clone(packets), omit), err
			}
		}
	}
	return sources
}
