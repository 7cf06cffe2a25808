package system

import (
	"encoding/binary"
	"fmt"
	"net"
	"path/filepath"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/tools/e2e"
)

// libdatachannel, the WebRTC library of OBS, can publish with an offer like that of OBS. TestOBSStylePublisher in
// node/meshtest checks how a mesh treats such a publisher.
func TestLibdatachannelPublishes(t *testing.T) {
	mesh := e2e.StartNode(t)
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	room := ada.Room("From a studio")
	port := e2e.FreePorts(t, 1)
	shell(t, filepath.Join(e2e.Root(t), "tools", "interop"), fmt.Sprintf("node publish.mjs %s/v1/rooms/%s/whip %s %d", ada.URL, room, ada.Token, port), nil)
	sendTone(t, port)
	awaitPCM(e2e.Terminal(t, "listen", ada.URL+"/r/"+room, "--pcm", "16000"), "the listener receives the tone", hasTone(440))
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
