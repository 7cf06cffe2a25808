package conversation_test

import (
	"math"
	"testing"

	"rotunda"
	"rotunda/node/audio/conversation"
	"rotunda/node/audio/pcm"
)

// talking returns the share of frames in which 0, 1, 2 and more of the tracks carry a voice.
func talking(tracks [][]float32) (share [conversation.SpeakersMax + 1]float64) {
	frames := len(tracks[0]) / rotunda.FrameTicks
	for f := range frames {
		voices := 0
		for _, x := range tracks {
			if pcm.Level(x[f*rotunda.FrameTicks:][:rotunda.FrameTicks]) < 35 {
				voices++
			}
		}
		share[voices] += 1 / float64(frames)
	}
	return share
}

func TestWhoTalks(t *testing.T) {
	voice := make([]float32, pcm.Rate)
	(&pcm.Tone{Hertz: 440, Amplitude: .2}).Fill(voice)
	for _, c := range []struct {
		scene    conversation.Scene
		one, two float64
	}{
		{conversation.Scene{Speakers: 3}, .88, .12},
		{conversation.Scene{Speakers: 3, Noise: true}, .88, .12},
		{conversation.Scene{Speakers: 3, Lively: true}, .84, .16},
		{conversation.Scene{Speakers: 3, Monologue: true}, 1, 0},
		{conversation.Scene{Speakers: 1}, 1, 0},
	} {
		if got := talking(c.scene.Tracks(voice)); math.Abs(got[1]-c.one) > .005 || math.Abs(got[2]-c.two) > .005 {
			t.Errorf("%+v: one voice in %.3f of the frames and two in %.3f, want %.2f and %.2f", c.scene, got[1], got[2], c.one, c.two)
		}
	}
}

func TestNoisyMicrophone(t *testing.T) {
	tracks := conversation.Scene{Speakers: 3, Monologue: true, Noise: true}.Tracks([]float32{0})
	if quiet, noisy := pcm.Level(tracks[1]), pcm.Level(tracks[2]); quiet < 70 || noisy != conversation.NoisyRoom {
		t.Errorf("got backgrounds at -%d and -%d dBov, want at most -70 and -%d", quiet, noisy, conversation.NoisyRoom)
	}
}
