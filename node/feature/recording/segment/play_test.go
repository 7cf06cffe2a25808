package segment_test

import (
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/recording/segment"
)

var began = time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)

// tone returns 20 ms packets of a tone that starts at from.
func tone(t testing.TB, hertz float64, from, length time.Duration) []segment.Packet {
	t.Helper()
	enc, err := opus.NewEncoder(opus.EncoderConfig{})
	if err != nil {
		t.Fatal(err)
	}
	source, samples, buf := pcm.Tone{Hertz: hertz, Amplitude: .3}, make([]float32, rotunda.FrameTicks), make([]byte, opus.PacketMax)
	var out []segment.Packet
	for i := range int(length / rotunda.FrameDuration) {
		source.Fill(samples)
		n, err := enc.Encode(samples, buf)
		if err != nil {
			t.Fatal(err)
		}
		at := from + time.Duration(i)*rotunda.FrameDuration
		out = append(out, segment.Packet{
			Seq: rotunda.Seq(i + 1), Timestamp: uint32(i * rotunda.FrameTicks), Origin: began.Add(at).UnixMicro(), Level: pcm.Level(samples), Payload: append([]byte(nil), buf[:n]...),
		})
	}
	return out
}

func sourceOf(ssrc rotunda.SSRC, epoch rotunda.Epoch, packets []segment.Packet) segment.Source {
	return segment.Source{SSRC: ssrc, Epoch: epoch, Begun: packets[0].Origin, Read: func() ([]segment.Packet, error) { return packets, nil }}
}

// play mixes and joins all spans, and returns the number of unreadable sources.
func play(sources []segment.Source, codecs mix.Codecs, out func(at time.Time, f *rotunda.Frame) error) (unread int, err error) {
	spans := segment.NewSpans(sources, 0)
	for span, ok := spans.Next(); ok && err == nil; span, ok = spans.Next() {
		err = span.Mix(codecs, func(at segment.Ticks, f *rotunda.Frame) error { return out(at.Time(), f) })
	}
	return spans.Unread, err
}

// toneLevels plays the sources and returns a tone's amplitude in each second, relative to its original amplitude.
func toneLevels(t *testing.T, hertz float64, sources ...segment.Source) (loud []float64) {
	t.Helper()
	dec, err := opus.NewDecoder()
	if err != nil {
		t.Fatal(err)
	}
	var sound []float32
	var first time.Time
	buf := make([]float32, opus.SamplesMax)
	unread, err := play(sources, opus.Codecs(), func(at time.Time, f *rotunda.Frame) error {
		if first.IsZero() {
			first = at
		}
		n, err := dec.Decode(f.Payload, buf)
		place := int(at.Sub(first).Seconds() * pcm.Rate)
		for len(sound) < place+n {
			sound = append(sound, 0)
		}
		copy(sound[place:], buf[:n])
		return err
	})
	if err != nil || unread > 0 {
		t.Fatalf("%d unreadable segments, error %v", unread, err)
	}
	for ; len(sound) >= pcm.Rate; sound = sound[pcm.Rate:] {
		loud = append(loud, pcm.ToneAmplitude(sound[:pcm.Rate], hertz)/.3)
	}
	return loud
}

// Each speaker is audible at the right time, alone or overlapping. A speaker without segments is not audible, and
// duplicate packets are played once.
func TestPlay(t *testing.T) {
	ada, bob, cyd := tone(t, 440, 0, 4*time.Second), tone(t, 700, 2*time.Second, 4*time.Second), tone(t, 1000, 6*time.Second, 2*time.Second)
	first, second := sourceOf(1, 1, ada[:120]), sourceOf(1, 1, ada[80:]) // two nodes each recorded a part
	again := sourceOf(2, 1, bob)
	for _, c := range []struct {
		who     string
		hertz   float64
		sources []segment.Source
		when    []bool // by second
	}{
		{"Ada", 440, []segment.Source{second, again, first, again}, []bool{true, true, true, true, false, false}},
		{"Bob", 700, []segment.Source{first, again, second}, []bool{false, false, true, true, true, true}},
		{"Bob, withdrawn", 700, []segment.Source{first, second, sourceOf(3, 1, cyd)}, []bool{false, false, false, false, false, false, false}},
		{"Cyd, after a pause", 1000, []segment.Source{first, sourceOf(3, 1, cyd)}, []bool{false, false, false, false, false, false, true, true}},
	} {
		loud := toneLevels(t, c.hertz, c.sources...)
		if len(loud) < len(c.when) {
			t.Errorf("%s: %d seconds, want %d", c.who, len(loud), len(c.when))
			continue
		}
		for i, want := range c.when {
			if is := loud[i] > .75; is != want || !is && loud[i] > .2 {
				t.Errorf("%s in second %d: relative amplitude %.2f, want audible = %v", c.who, i, loud[i], want)
			}
		}
	}
}

// An unreadable segment does not affect the other segments.
func TestPlaySkipsUnreadableSegment(t *testing.T) {
	broken := sourceOf(1, 1, tone(t, 440, 0, time.Second))
	broken.Read = func() ([]segment.Packet, error) { return nil, errors.New("damaged") }
	frames := 0
	unread, err := play([]segment.Source{broken, sourceOf(2, 1, tone(t, 700, 0, time.Second))}, opus.Codecs(), func(time.Time, *rotunda.Frame) error { frames++; return nil })
	if unread != 1 || err != nil || frames < 45 {
		t.Errorf("got %d frames, %d unreadable segments, error %v; want at least 45 frames and 1 unreadable segment", frames, unread, err)
	}
}

// BenchmarkHour builds one hour of program, with one speaker and with two overlapping speakers.
func BenchmarkHour(b *testing.B) {
	minute := func(hertz float64) []segment.Packet { return tone(b, hertz, 0, time.Minute) }
	voices := [][]segment.Packet{minute(440), minute(700)}
	for name, many := range map[string]int{"one": 1, "two": 2} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				var sources []segment.Source
				for v := range many {
					for m := range 60 {
						sources = append(sources, sourceOf(rotunda.SSRC(v+1), 1, later(voices[v], m)))
					}
				}
				if unread, err := play(sources, opus.Codecs(), func(time.Time, *rotunda.Frame) error { return nil }); err != nil || unread > 0 {
					b.Fatal(unread, err)
				}
			}
		})
	}
}

// later returns a copy of one minute of packets, shifted by the given number of minutes.
func later(packets []segment.Packet, minutes int) []segment.Packet {
	all := slices.Clone(packets)
	for i := range all {
		n := minutes * len(packets)
		all[i].Seq += rotunda.Seq(n)
		all[i].Timestamp += uint32(n * rotunda.FrameTicks)
		all[i].Origin += int64(minutes) * time.Minute.Microseconds()
	}
	return all
}

// Playback stays in sync for three hours despite pauses, mutes, new sessions that restart their sequence numbers, a
// drifting sender clock and an occasional second speaker. The short form plays half an hour, in which that clock drifts
// by 144 ms.
func TestLongRecordingStaysInSync(t *testing.T) {
	const ppm, most = 80, 40 * time.Millisecond
	minutes := 30
	if os.Getenv("ROTUNDA_THOROUGH") != "" {
		minutes = 180
	}
	said, other := tone(t, 440, 0, time.Minute), tone(t, 700, 0, 5*time.Second)
	var sources []segment.Source
	spoken := map[string][]int64{} // the Origins of each payload
	add := func(ssrc rotunda.SSRC, epoch rotunda.Epoch, packets []segment.Packet, from time.Duration, seq, stamp uint32) {
		var all []segment.Packet
		for i, p := range packets {
			second := i / 50 % 60
			if ssrc == 1 && (second >= 20 && second < 25 && i%20 > 0 || second >= 40 && second < 50) { // a pause, in which DTX sends one packet in 20, and a mute
				continue
			}
			at := from + time.Duration(i)*rotunda.FrameDuration
			p.Seq, p.Timestamp = rotunda.Seq(seq+uint32(i)), stamp+uint32(i*rotunda.FrameTicks)
			p.Origin = began.Add(at + at*ppm/1_000_000).UnixMicro()
			if ssrc == 1 && second >= 20 && second < 25 {
				p.Payload, p.Level = p.Payload[:1], pcm.Silence
			}
			all, spoken[string(p.Payload)] = append(all, p), append(spoken[string(p.Payload)], p.Origin)
		}
		sources = append(sources, sourceOf(ssrc, epoch, all))
	}
	for minute := range minutes {
		session := uint32(minute / 7)
		within := uint32(minute%7) * 3000
		add(1, rotunda.Epoch(session+1), said, time.Duration(minute)*time.Minute, 1+within, session*0x3333_3333+within*rotunda.FrameTicks)
		if minute%10 == 3 {
			add(2, rotunda.Epoch(minute), other, time.Duration(minute)*time.Minute+10*time.Second, 1, uint32(minute))
		}
	}
	worst, frames := time.Duration(0), 0
	unread, err := play(sources, opus.Codecs(), func(at time.Time, f *rotunda.Frame) error {
		if origins := spoken[string(f.Payload)]; f.Sources.Len() > 0 && len(origins) > 0 {
			nearest := time.Hour
			for _, origin := range origins {
				nearest = min(nearest, at.Sub(time.UnixMicro(origin)).Abs())
			}
			worst, frames = max(worst, nearest), frames+1
		}
		return nil
	})
	if err != nil || unread > 0 || frames < minutes*300_000/180 || worst > most {
		t.Errorf("%d frames, up to %v out of sync, want at most %v; %d unreadable segments, error %v", frames, worst, most, unread, err)
	}
}

// The interpreter sends nothing in a pause that contains the start of a span, as an audio socket does, and later mutes.
func TestChannelDucksAcrossSpans(t *testing.T) {
	cell := segment.TicksOf(began.UnixMicro()).Cell().Add(segment.SpanCell).Time().Sub(began) // when the second span starts
	from := cell - 8*time.Second
	packets := tone(t, 1300, from+time.Second, 10*time.Second)
	interpreter := sourceOf(9, 1, slices.Concat(packets[:4*50], packets[9*50:]))
	interpreter.Label = "es_1"
	levels := toneLevels(t, 440, sourceOf(1, 1, tone(t, 440, from, 15*time.Second)), interpreter)
	for second, level := range levels[:14] {
		switch {
		case second >= 2 && second <= 11 && (level < .1 || level > .2):
			t.Errorf("second %d: the floor has the gain %.2f, want 0.16", second, level)
		case (second == 0 || second == 13) && level < .8:
			t.Errorf("second %d: the floor has the gain %.2f, want 1", second, level)
		}
	}
}
