package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rotunda/node/client/api"
	"rotunda/node/client/participant"
	"rotunda/node/client/source"
)

type speakOptions struct {
	file, token, name, title string
	tone                     float64
	regions                  []string // of a new room; none: it may be anywhere
	hitless                  string   // of a new room; empty: as each node is configured
	visibility               string   // of a new room; empty: the mesh's default
	duration                 time.Duration
	keep, pin, agree         bool
}

func newSpeak(t *terminal) *cobra.Command {
	var o speakOptions
	c := &cobra.Command{
		Use:   "speak ROOM_URL (--file talk.wav | --tone 440)",
		Short: "Speak in a room from the terminal",
		Long: `Speak in a room: a WAV or Ogg Opus file, a pipe, or a tone.

  rotunda speak http://127.0.0.1:8080/r/k3v9 --file talk.wav --name Ada
  ffmpeg -i talk.mp3 -f wav - | rotunda speak http://127.0.0.1:8080/r/k3v9 --file -
  rotunda speak http://127.0.0.1:8080 --tone 440 --duration 30s
  rotunda speak http://127.0.0.1:8080 --tone 440 --regions eu-west,eu-central

Whoever is not on the room's stage asks to speak and waits for a host's approval; with the room's link
for speakers (ROOM_URL#speak=KEY) they come on stage at once. With a node's bare address a new room is
opened, you are its host, its link is printed, and it ends when you are done (unless --keep); with
--regions its sound and its content never leave these. Without a token, by --token or in the link, you
are a guest, where the node takes guests.

In a recorded room your audio is left out of the recording unless you give --agree.

Speaking starts at the link's node and moves to the nearest one without a gap, unless --pin is given.`,
		Args: oneArgument,
		RunE: func(c *cobra.Command, args []string) error {
			if o.duration < 0 {
				return usagef("--duration %v is negative", o.duration)
			}
			return speak(c.Context(), t, args[0], o)
		},
	}
	c.Flags().StringVar(&o.file, "file", "", "WAV or Ogg Opus file or pipe to say, heard while it comes; - is stdin")
	c.Flags().Float64Var(&o.tone, "tone", 0, "tone to hold, in Hz")
	c.Flags().DurationVar(&o.duration, "duration", 0, "how long to speak at most (default: to the end of the file; a tone, until Ctrl-C)")
	c.Flags().StringVar(&o.token, "token", "", "your token; without one you are a guest")
	c.Flags().StringVar(&o.name, "name", "Terminal", "your name, as a guest")
	c.Flags().StringVar(&o.title, "title", "A room from the terminal", "title of a new room")
	c.Flags().StringVar(&o.hitless, "hitless", "", "program or off: the new room's sound goes by two ways between nodes, or by one (default: as each node is configured)")
	c.Flags().StringVar(&o.visibility, "visibility", "", "public, unlisted or private, for a new room; a private room's link is its invitation (default: as the mesh is configured)")
	c.Flags().StringSliceVar(&o.regions, "regions", nil, "regions that a new room is kept in for good, the node's own among them (default: it may be anywhere)")
	c.Flags().BoolVar(&o.keep, "keep", false, "leave a room that was opened here open at the end")
	c.Flags().BoolVar(&o.agree, "agree", false, "consent to be recorded; the recording's owner may publish the recording")
	c.Flags().BoolVar(&o.pin, "pin", false, pinUsage)
	c.MarkFlagsMutuallyExclusive("file", "tone")
	c.MarkFlagsOneRequired("file", "tone")
	return c
}

func speak(ctx context.Context, t *terminal, link string, o speakOptions) error {
	at, err := api.ReadLink(link)
	if err != nil {
		return usageError{err}
	}
	switch {
	case at.Room != "" && len(o.regions) > 0:
		return usagef("--regions is for a new room: where room %s is kept was decided when it was made", at.Room)
	case at.Room != "" && o.visibility != "":
		return usagef("--visibility is for a new room, and %s exists", at.Room)
	case at.Room != "" && o.hitless != "":
		return usagef("--hitless is for a new room: by how many ways room %s travels was decided when it was made", at.Room)
	}
	at.Token = cmp.Or(o.token, at.Token)
	err = participant.Speak(ctx, participant.SpeakOptions{
		At: at, Name: o.name, Log: t.logger(), Placement: placement(o.pin || at.Pin),
		Sound: source.Options{File: o.file, Stdin: t.in, Tone: o.tone, Duration: o.duration},
		Title: o.title, Regions: o.regions, Hitless: o.hitless, Visibility: strings.ToLower(o.visibility), Keep: o.keep, Agree: o.agree,
		Opened: func(link string) { fmt.Fprintln(t.out, link) },
	})
	if errors.Is(err, source.ErrTone) {
		return usagef("--tone %v: want 20 to 20000 Hz", o.tone)
	}
	return err
}
