package mix_test

import (
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
)

// An overloaded mixer forwards only the loudest speaker and decodes nothing. A much louder speaker takes over. When the
// overload ends, all speakers are mixed again.
func TestOverloadForwardsLoudestSpeaker(t *testing.T) {
	t.Parallel()
	const length = 6 * time.Second
	soft, loud, louder := talker{ssrc: 1, audio: tone(300, .02, length)}, talker{ssrc: 2, audio: tone(500, .1, length)}, talker{ssrc: 3, audio: tone(700, .6, time.Second)}
	var in [3][]arrival
	for i, k := range []talker{soft, loud, louder} {
		in[i] = k.arrivals(t, nil)
	}
	m := tap(mix.Options{}, opus.Codecs())
	for id := range rotunda.SSRC(3) {
		m.Add(id + 1)
	}
	var decoded uint64
	for i := range in[0] {
		now := start.Add(in[0][i].at)
		switch i {
		case 50:
			m.SetOverloaded(true)
		case 60:
			decoded = m.Stats().Decoded
		case 200:
			if n := m.Stats().Decoded - decoded; n > 0 {
				t.Errorf("%d packets were decoded during overload", n)
			}
			m.SetOverloaded(false)
		}
		for k := range in {
			if at := i - 120; k == 2 && (at < 0 || at >= len(in[k])) {
				continue
			} else if k == 2 {
				m.Push(now, 3, &in[k][at].frame)
			} else {
				m.Push(now, rotunda.SSRC(k+1), &in[k][i].frame)
			}
		}
		f, ok := m.Tick(now)
		if !ok {
			continue
		}
		want := rotunda.SourcesOf(2, 1)
		switch {
		case i > 55 && i < 118:
			want = rotunda.SourcesOf(2)
		case i > 125 && i < 165:
			want = rotunda.SourcesOf(3)
		case i < 45 || i > 45 && i < 230:
			continue
		}
		if f.Sources != want {
			t.Fatalf("packet %d: sources = %v, want %v", i, f.Sources, want)
		}
	}
}
