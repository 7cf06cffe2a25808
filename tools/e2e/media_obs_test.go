package e2e

import (
	"encoding/binary"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/client/rtc"
)

// TestOBSStylePublisher connects a program like OBS with a speaker's token. It is heard at another node without any user
// action. Its audio is forwarded without re-encoding, even though it sends no audio levels.
func TestOBSStylePublisher(t *testing.T) {
	mesh := startMesh(t)
	ada, bob, cyd := newCaller(t, mesh.urls[0], "Ada"), newCaller(t, mesh.urls[1], "Bob"), newCaller(t, mesh.urls[2], "Cyd")
	room := ada.room("From a studio")
	bob.stage(ada, room)
	port := freePorts(t, 1)
	c := exec.CommandContext(t.Context(), "node", "publish.mjs", mesh.urls[1]+"/v1/rooms/"+room+"/whip", bob.Token, fmt.Sprint(port))
	c.Dir = filepath.Join(root(t), "tools", "interop")
	said := &lines{}
	c.Stdout, c.Stderr = said, said
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Process.Kill(); _ = c.Wait() })
	sendTone(t, port)

	var mu sync.Mutex // guards payloads
	var payloads [][]byte
	cyd.playTo(room, func(r rtc.Received) {
		mu.Lock()
		defer mu.Unlock()
		payloads = append(payloads, slices.Clone(r.Payload))
	})
	decoder, err := opus.NewDecoder()
	if err != nil {
		t.Fatal(err)
	}
	samples := make([]float32, opus.SamplesMax)
	heard := func() bool {
		mu.Lock()
		defer mu.Unlock()
		clear := 0
		for _, p := range payloads {
			if n, err := decoder.Decode(p, samples); err == nil && pcm.ToneAmplitude(samples[:n], 440) > interopLoud {
				clear++
			}
		}
		payloads = nil
		return clear > 0
	}
	until(t, "Cyd hears the tone", heard)
	if p, _ := ada.member(room, bob.User); !p.Live || p.Muted {
		t.Errorf("Bob is %+v\n%s", p, said.tail(2000))
	}
	ada.call("POST", "/v1/rooms/"+room+"/participants/"+bob.User+"/mute", "", 200, nil) // a host can still mute it
	until(t, "Cyd no longer hears the tone", func() bool { time.Sleep(time.Second); return !heard() })
}

// sendTone sends RTP packets of a tone to a port on the loopback, until the test ends.
func sendTone(t *testing.T, port int) {
	t.Helper()
	enc, err := opus.NewEncoder(opus.EncoderConfig{Bitrate: 64000})
	if err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("udp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		t.Fatal(err)
	}
	quit, done := make(chan struct{}), make(chan struct{})
	t.Cleanup(func() { close(quit); <-done; _ = conn.Close() })
	go func() {
		defer close(done)
		tone, samples, packet := pcm.Tone{Hertz: 440, Amplitude: .5}, make([]float32, rotunda.FrameTicks), make([]byte, 12+rotunda.PayloadMax)
		tick := time.NewTicker(rotunda.FrameDuration)
		defer tick.Stop()
		for i := uint32(0); ; i++ {
			select {
			case <-quit:
				return
			case <-tick.C:
			}
			tone.Fill(samples)
			packet[0], packet[1] = 2<<6, 111 // RFC 3550 §5.1
			binary.BigEndian.PutUint16(packet[2:], uint16(i))
			binary.BigEndian.PutUint32(packet[4:], i*rotunda.FrameTicks)
			binary.BigEndian.PutUint32(packet[8:], 42)
			if n, err := enc.Encode(samples, packet[12:]); err == nil {
				_, _ = conn.Write(packet[:12+n]) // fails until publish.mjs listens on the port
			}
		}
	}()
}
