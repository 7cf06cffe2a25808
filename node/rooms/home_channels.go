package rooms

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
	"rotunda/node/rooms/desired"
)

// channel produces the program of one interpretation language: the floor speakers, mixed with that language's
// interpreters. It shares its home's epoch, timer, subscriptions and failover state.
type channel struct {
	language string
	pub      *cascade.Publication
	mixer    *mix.Mixer // guarded by home.mixMu
	wanted   bool       // pub has subscribers; written with both home.mu and home.mixMu held
}

// add adds a speaker to the channel's mixer, if the channel carries that speaker.
func (c *channel) add(p desired.Pull) {
	switch p.Language {
	case "":
		c.mixer.Add(p.SSRC)
	case c.language:
		c.mixer.AddInterpreter(p.SSRC)
	}
}

// setLanguages opens and closes channels so that there is one for each language. The caller holds h.mu.
func (h *home) setLanguages(languages []string) {
	var open []*channel
	for _, language := range languages {
		if c := h.channel(language); c != nil {
			open = append(open, c)
		} else if c, err := h.openChannel(language); err == nil {
			open = append(open, c)
		} else {
			h.logger.Error("cannot publish an interpretation channel", "room", h.stream.Room, "language", language, "error", err)
		}
	}
	h.mixMu.Lock()
	previous := h.channels
	h.channels = open
	h.mixMu.Unlock()
	for _, c := range previous {
		if !slices.Contains(open, c) {
			c.pub.Close()
		}
	}
}

// channel returns the channel of a language, or nil. The caller holds h.mu or h.mixMu.
func (h *home) channel(language string) *channel {
	for _, c := range h.channels {
		if c.language == language {
			return c
		}
	}
	return nil
}

// openChannel publishes the program of a language. The caller holds h.mu.
func (h *home) openChannel(language string) (*channel, error) {
	stream := h.stream
	stream.Track = rotunda.ProgramIn(language)
	pub, err := h.mesh.Publish(stream)
	if err != nil {
		return nil, err
	}
	// A language can be removed and added again within one epoch. Its sequence numbers must then continue above the
	// earlier ones, or a relay that still has the stream would drop the frames as duplicates.
	c, base := &channel{language: language, pub: pub}, h.lastChannelSeq()
	c.mixer = mix.New(mix.Options{}, opus.Codecs(), rotunda.FrameWriterFunc(func(f *rotunda.Frame) {
		if h.role.MayWrite(h.now, f.Sources.Len() == 0) {
			f.Seq, f.Origin = f.Seq+base, rotunda.Micros(h.timeline.at(h.now))
			h.channelSeq = max(h.channelSeq, f.Seq)
			h.metrics.MixedFrames.Inc()
			pub.Write(f)
		}
	}))

	for _, p := range h.pulls.have {
		if p.voice.audible() {
			c.add(p.Pull)
		}
	}
	pub.OnWanted(func() { h.timer.schedule(time.Now()) })
	return c, nil
}

func (h *home) lastChannelSeq() rotunda.Seq {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	return h.channelSeq
}

// updateChannels starts the channels that have subscribers and pauses the others. It reports whether any channel is
// running, and whether one has started or paused. The caller holds h.mu.
func (h *home) updateChannels() (running, changed bool) {
	for _, c := range h.channels {
		if wanted := c.pub.Wanted(); wanted != c.wanted {
			h.mixMu.Lock()
			c.wanted, changed = wanted, true
			c.mixer.Pause()
			h.mixMu.Unlock()
		}
		running = running || c.wanted
	}
	return running, changed
}

// mixedSources returns the floor speakers and the interpreters of the running channels. The caller holds h.mu.
func (h *home) mixedSources() []desired.Pull {
	return slices.DeleteFunc(slices.Clone(h.sources), func(p desired.Pull) bool {
		c := h.channel(p.Language)
		return p.Language != "" && (c == nil || !c.wanted)
	})
}

// mixers iterates over the floor's mixer and those of the running channels, with their languages. The caller holds
// h.mixMu.
func (h *home) mixers(yield func(language string, m *mix.Mixer) bool) {
	if !yield("", h.mixer) {
		return
	}
	for _, c := range h.channels {
		if c.wanted && !yield(c.language, c.mixer) {
			return
		}
	}
}

// pauseMixers discards the buffered input of all mixers. The caller holds h.mixMu.
func (h *home) pauseMixers() {
	for _, m := range h.mixers {
		m.Pause()
	}
}

// hasSubscribers reports whether the floor or any channel has subscribers.
func (h *home) hasSubscribers() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.pub.Wanted() || slices.ContainsFunc(h.channels, func(c *channel) bool { return c.pub.Wanted() })
}
