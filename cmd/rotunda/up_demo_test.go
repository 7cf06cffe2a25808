package main

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// With --demo, a listener at the third node hears two speakers from the other nodes, and can read what they say.
func TestUpDemo(t *testing.T) {
	t.Parallel()
	up, rows := startUp(t, "--demo")
	at, err := api.ParseLink(up.stdout.waitFor(t, `http\S+/r/\w+#token=\S+`)[0])
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if at.Base != rows[2].url {
		t.Errorf("the link leads to %s, want the third node, %s", at.Base, rows[2].url)
	}
	c := api.Connect(at)
	packets := make(chan rtc.Received, 1000)
	player, err := rtc.DialPlayer(ctx, rtc.ClientConfig{URL: c.URL(api.RoomPath(at.Room, "/whep?pin")), Token: at.Token}, func(r rtc.Received) {
		r.Payload = bytes.Clone(r.Payload)
		wait.TrySend(packets, r)
	})
	if err != nil {
		t.Fatal(err)
	}
	defer player.Close(ctx)
	v, err := c.Room(ctx, at.Room)
	if err != nil {
		t.Fatal(err)
	}
	ada, ben := v.Participants["demo-ada"], v.Participants["demo-ben"]
	if ada.Node != "us-east-1" || ben.Node != "eu-west-1" {
		t.Errorf("the speakers are at %q and %q, want us-east-1 and eu-west-1", ada.Node, ben.Node)
	}
	if !strings.Contains(v.Title, "Demonstration") || !strings.Contains(v.Description, "synthetic") || v.Policy.Requests != room.Closed {
		t.Errorf("got the room %q, %q with requests %q, want a marked demonstration without requests", v.Title, v.Description, v.Policy.Requests)
	}
	awaitSpeech(ctx, t, packets, ada.SSRC, ben.SSRC)
	if l := firstCaption(t, c, api.RoomPath(at.Room, "/captions")); l.Name != "Ada" || l.Text != "Welcome to Rotunda." {
		t.Errorf("the first caption is %q by %q, want Ada's welcome", l.Text, l.Name)
	}
	up.cancel()
	if status := up.ended(t); status != exitDone || strings.Contains(up.stderr.String(), "demonstration has stopped") {
		t.Errorf("status %d, want %d without a warning about the demonstration", status, exitDone)
	}
	if !strings.Contains(up.stderr.String(), "room ended") {
		t.Error("the room was not ended before the nodes stopped")
	}
}

// awaitSpeech decodes packets until each of two speakers has been audible for half a second.
func awaitSpeech(ctx context.Context, t *testing.T, packets <-chan rtc.Received, a, b rotunda.SSRC) {
	t.Helper()
	const framesMin, levelMax = 25, 40 // frames of 20 ms above -40 dBov
	decoder, err := opus.NewDecoder()
	if err != nil {
		t.Fatal(err)
	}
	audible, samples := map[rotunda.SSRC]int{}, make([]float32, opus.SamplesMax)
	for audible[a] < framesMin || audible[b] < framesMin {
		select {
		case p := <-packets:
			n, err := decoder.Decode(p.Payload, samples)
			if err != nil {
				t.Fatal(err)
			}
			if p.Sources.Len() > 0 && pcm.Level(samples[:n]) <= levelMax {
				audible[p.Sources.At(0)] += n / opus.FrameSamples
			}
		case <-ctx.Done():
			t.Fatalf("got %d and %d frames of speech, want %d from each speaker", audible[a], audible[b], framesMin)
		}
	}
}
