package store

import (
	"errors"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/recording/podcast"
)

// expectTrack checks the tones of a speaker's track, and returns the file's description and its length in samples.
func (c *cluster) expectTrack(id rotunda.NodeID, ssrc rotunda.SSRC, want ...float64) (CachedFile, int) {
	c.Helper()
	f, err := c.stores[id].Track(c.Context(), testRoom, ssrc, podcast.Tags{})
	must(c.T, err)
	defer f.File.Close()
	audio, err := opus.DecodeFile(f.File, 200*pcm.Rate)
	must(c.T, err)
	found := map[float64]bool{}
	for part := range slices.Chunk(audio, pcm.Rate/4) {
		for _, hertz := range []float64{450, 700, 1000, 1300} {
			if len(part) == pcm.Rate/4 && pcm.ToneAmplitude(part, hertz) > .15 {
				found[hertz] = true
			}
		}
	}
	if got := sortedKeys(found); !slices.Equal(got, want) {
		c.Errorf("%s: the track of %d has the tones %v, want %v", id, ssrc, got, want)
	}
	return f, len(audio)
}

func TestTimelineOf(t *testing.T) {
	const s = time.Second
	floor := Index{Began: time.Unix(100, 0), Length: 10 * s, Skips: []Skip{{At: 2 * s, Length: 20 * s}, {At: 5 * s, Length: 30 * s}}}
	channel := Index{Began: time.Unix(101, 0), Length: 4 * s}
	want := timeline{{100 * 48000, 105 * 48000}, {122 * 48000, 125 * 48000}, {155 * 48000, 160 * 48000}}
	if got := timelineOf(floor, channel); !slices.Equal(got, want) {
		t.Errorf("timeline = %v, want %v", got, want)
	}
}

// The interpreter speaks while the floor is muted, which the floor's file skips. A withdrawal removes the speaker's track,
// their interpretation and all cached tracks.
func TestTracksOfInterpreters(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.grantConsent(9)
	c.grantConsent(7) // never speaks
	c.perform("a", twoTurns...)
	c.end()
	speakers, err := c.stores["b"].Speakers(t.Context(), testRoom)
	if want := map[rotunda.SSRC]string{1: "", 2: "", 9: "es"}; err != nil || !maps.Equal(speakers, want) {
		t.Errorf("speakers = %v (%v), want %v", speakers, err, want)
	}
	_, first := c.expectTrack("b", 1, 450)
	_, second := c.expectTrack("b", 2, 700)
	remote, interpreter := c.expectTrack("b", 9, 1000, 1300)
	if first != second || first != interpreter {
		t.Errorf("the tracks have %d, %d and %d samples", first, second, interpreter)
	}
	if local, _ := c.expectTrack("a", 9, 1000, 1300); local.ETag != remote.ETag || !local.Complete {
		t.Errorf("the holder serves %+v, and another node %+v", local, remote)
	}

	c.withdraw(2)
	c.maintain()
	if _, err := os.Stat(remote.File.Name()); err == nil {
		t.Error("the cached track with the withdrawn interpretation remains")
	}
	c.expectTrack("b", 9, 1000)
	for _, ssrc := range []rotunda.SSRC{2, 7} {
		if _, err := c.stores["b"].Track(t.Context(), testRoom, ssrc, podcast.Tags{}); !errors.Is(err, ErrNoTrack) {
			t.Errorf("the track of %d returns %v, want ErrNoTrack", ssrc, err)
		}
	}
}

func TestTrackIsRebuiltWhenItsHolderReturns(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.perform("a", utterance{1, "", 450, 0, 2})
	c.perform("b", utterance{1, "", 700, 2, 4}, utterance{2, "", 1000, 2, 4})
	c.end()
	_, _, err := c.stores["c"].Index(t.Context(), testRoom, "")
	must(t, err)
	c.partitioned["b"] = true
	if f, _ := c.expectTrack("c", 1, 450); f.Complete {
		t.Error("the track is complete without one of its holders")
	}
	if _, err := c.stores["c"].Track(t.Context(), testRoom, 2, podcast.Tags{}); !errors.Is(err, ErrUnavailable) {
		t.Errorf("a track without a reachable copy returns %v, want ErrUnavailable", err)
	}
	c.partitioned["b"] = false
	if f, _ := c.expectTrack("c", 1, 450, 700); !f.Complete {
		t.Error("the track is still incomplete")
	}
}

func TestTracksFromTheBucket(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.useBucket(fakeBucket(t, false))
	c.perform("a", utterance{1, "", 450, 0, 2}, utterance{2, "", 700, 2, 4})
	c.end()
	c.partitioned["a"] = true
	c.maintain("a")
	if f, _ := c.expectTrack("b", 2, 700); !f.Complete {
		t.Error("the track is incomplete")
	}
}
