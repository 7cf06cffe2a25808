package page

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/pion/turn/v5"

	"rotunda/tools/e2e"
)

// relayOnly is a network that lets media out to a relay and to nothing else, as far as a page can tell, until its walls fall. It keeps how many
// relays the page tried last.
const relayOnly = `const Direct = RTCPeerConnection
window.testWalls = true
RTCPeerConnection = class extends Direct {
	constructor(config) { super({ ...config, iceTransportPolicy: window.testWalls ? "relay" : "all" }); window.testRelays = 0 }
	setConfiguration(config) { super.setConfiguration(config); window.testRelays = config.iceServers.length }
}`

// relay is a TURN server as an operator runs one (coturn with use-auth-secret), and counts what it carries.
type relay struct {
	url   string
	bytes atomic.Int64
}

type relayConn struct {
	net.PacketConn
	*relay
}

func (c relayConn) WriteTo(b []byte, to net.Addr) (int, error) {
	c.bytes.Add(int64(len(b)))
	return c.PacketConn.WriteTo(b, to)
}

func startRelay(t *testing.T, secret string) *relay {
	t.Helper()
	conn, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := &relay{url: "turn:" + conn.LocalAddr().String() + "?transport=udp"}
	s, err := turn.NewServer(turn.ServerConfig{
		Realm: "rotunda", AuthHandler: turn.LongTermTURNRESTAuthHandler(secret, nil),
		PacketConnConfigs: []turn.PacketConnConfig{{
			PacketConn:            relayConn{conn, r},
			RelayAddressGenerator: &turn.RelayAddressGeneratorStatic{RelayAddress: net.IPv4(127, 0, 0, 1), Address: "127.0.0.1"},
		}},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return r
}

// TestListeningThroughTURN: behind a network that lets media out to a relay only, a browser that is told of one listens by it, with the password
// that the node has made for it; who hears without is not taken round by the relay, nor who does again.
func TestListeningThroughTURN(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "turn.secret")
	if err := os.WriteFile(secret, []byte("north of everywhere\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	r := startRelay(t, "north of everywhere")
	mesh := e2e.StartMeshOf(t, e2e.BuiltBinary(t), e2e.Regions[:2])
	for i, id := range mesh.IDs {
		mesh.Terminate(t, i)
		file := filepath.Join(mesh.Data, id, "node.yaml")
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, fmt.Appendf(b, "turn: {urls: [%q], secret_file: %q}\n", r.url, secret), 0o600); err != nil {
			t.Fatal(err)
		}
		mesh.Restart(t, i)
	}
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.first(relayOnly)
	ada.opensRoom(mesh.URLs[0], "Behind walls")
	ada.speaksUp()
	if carried := r.bytes.Load(); carried > 0 {
		t.Errorf("the relay has carried %d bytes for somebody who needs none", carried)
	}

	bob.open(mesh.URLs[1] + "/?raw")
	bob.press("Behind walls")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(adasVoice, true)
	e2e.Until(t, "what he hears comes by the relay", func() bool { return r.bytes.Load() > 10_000 })

	// In another network he finds a way without, and from then on tries no relay.
	bob.run(`(window.testWalls = false, true)`)
	for range 2 {
		bob.press("Leave")
		bob.press("Start listening")
		bob.hears(adasVoice, true)
	}
	bob.run(`window.testRelays === 0`)
}
