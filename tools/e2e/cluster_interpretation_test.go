package e2e

import (
	"context"
	"net/http"
	"testing"
	"time"

	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/client/rtc"
)

// hearChannel listens to a language at c's node. The meter counts only the packets in which the given tone is much louder
// than the rest of the audio.
func (c *caller) hearChannel(room, language string, hertz float64) *voiceMeter {
	c.t.Helper()
	dec, err := opus.NewDecoder()
	if err != nil {
		c.t.Fatal(err)
	}
	meter, samples := &voiceMeter{}, make([]float32, opus.SamplesMax)
	config := rtc.ClientConfig{URL: c.url + "/v1/rooms/" + room + "/whep?pin&lang=" + language, Token: c.Token}
	until(c.t, "the listener is admitted", func() bool {
		p, err := rtc.DialPlayer(c.t.Context(), config, func(r rtc.Received) {
			n, err := dec.Decode(r.Payload, samples)
			if err != nil {
				return
			}
			if a := pcm.ToneAmplitude(samples[:n], hertz); a > loud && a*a/2 > 0.8*pcm.Power(samples[:n]) {
				meter.take(r)
			}
		})
		if err != nil {
			c.t.Log(err)
			return false
		}
		c.t.Cleanup(func() { _ = p.Close(context.Background()) })
		return true
	})
	return meter
}

// The floor and two languages each have their own tone. After the home is killed, each listener hears the chosen tone
// again within a second.
func TestChannelsSurviveTheHome(t *testing.T) {
	trials(t, func(t *testing.T, r *trial) {
		mesh := startMesh(t)
		ada, bob := newCaller(t, mesh.urls[0], "Ada"), newCaller(t, mesh.urls[1], "Bob")
		room := ada.room("Three languages")
		speak := func(c *caller, hertz string) {
			terminal(t, "speak", c.url+"/r/"+room, "--pin", "--token", c.Token, "--tone", hertz, "--duration", "180s")
		}
		bob.stage(ada, room)
		for language, hertz := range map[string]string{"es": "700", "fr": "1500"} {
			interpreter := newCaller(t, mesh.urls[2], language)
			ada.call("PUT", "/v1/rooms/"+room+"/languages/"+language, "", http.StatusOK, nil)
			ada.call("PUT", "/v1/rooms/"+room+"/interpreters/"+interpreter.User, `{"language":"`+language+`"}`, http.StatusOK, nil)
			speak(interpreter, hertz)
		}
		speak(bob, "450")
		lou, cyd := newCaller(t, mesh.urls[1], "Lou"), newCaller(t, mesh.urls[2], "Cyd")
		meters := map[string]*voiceMeter{"floor": cyd.hearChannel(room, "", 450), "es": lou.hearChannel(room, "es", 700), "fr": cyd.hearChannel(room, "fr", 1500)}
		awaitTones := func() {
			for name, m := range meters {
				until(t, "two seconds of "+name, func() bool { _, packets := m.gap(); return packets > 100 })
			}
		}
		until(t, "the room has a standby", func() bool { _, standby := cyd.placed(room); return standby != "" })
		awaitTones()
		if home, _ := cyd.placed(room); home != regions[0]+"-1" {
			r.miss(100*time.Millisecond, "a stall moved the room to %s before its home was killed", home)
		}

		for _, m := range meters {
			m.reset()
		}
		mesh.kill(t, 0)
		awaitTones()
		for name, m := range meters {
			gap, _ := m.gap()
			r.within("channel_"+name+"_gap", gap, time.Second)
		}
	})
}
