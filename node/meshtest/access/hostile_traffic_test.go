package access_test

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha1"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"net"
	"regexp"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/whip"
	"rotunda/internal/network"
	"rotunda/node/meshtest"
)

// recordingNetwork keeps a client's latest connectivity check and its first ClientHello.
type recordingNetwork struct {
	network.Network
	check, hello atomic.Pointer[[]byte]
}

func (r *recordingNetwork) ListenPacket(address string) (net.PacketConn, error) {
	conn, err := r.Network.ListenPacket(address)
	return recordingConn{conn, r}, err
}

type recordingConn struct {
	net.PacketConn
	to *recordingNetwork
}

func (c recordingConn) WriteTo(b []byte, to net.Addr) (int, error) {
	switch kept := bytes.Clone(b); {
	case b[0] == 0 && b[1] == 1:
		time.AfterFunc(time.Millisecond, func() { c.to.check.Store(&kept) }) // a replay follows the original
	case b[0] == 22:
		c.to.hello.CompareAndSwap(nil, &kept)
	}
	return c.PacketConn.WriteTo(b, to)
}

// connectivityCheck returns a STUN binding request that nominates its address (RFC 8445 §7.1).
func connectivityCheck(username, password string) []byte {
	be := binary.BigEndian
	b := append([]byte{0, 1, 0, 0, 0x21, 0x12, 0xa4, 0x42}, rand.Text()[:12]...)
	add := func(kind uint16, size int, value func() []byte) {
		padding := -size & 3
		be.PutUint16(b[2:], uint16(len(b)-20+4+size+padding)) // the checksums cover the new length
		v := append(value(), make([]byte, padding)...)
		b = append(be.AppendUint16(be.AppendUint16(b, kind), uint16(size)), v...)
	}
	add(0x0006, len(username), func() []byte { return []byte(username) })
	add(0x0025, 0, func() []byte { return nil })
	add(0x0008, sha1.Size, func() []byte { mac := hmac.New(sha1.New, []byte(password)); mac.Write(b); return mac.Sum(nil) })
	add(0x8028, 4, func() []byte { return be.AppendUint32(nil, crc32.ChecksumIEEE(b)^0x5354554e) })
	return b
}

// floodMediaPort sends 2,000 datagrams a second from 32 ports, in the background. The result waits for the end and checks
// that the node did not amplify them.
func floodMediaPort(t *testing.T, name string, from network.Network, n *meshtest.Node, length time.Duration, next func(i int) []byte) (wait func()) {
	var traffic udpTraffic
	var ports []func([]byte)
	for range 32 {
		ports = append(ports, traffic.open(t, from, n, udpMedia))
	}
	done := meshtest.WhenDone(func() {
		for i := range int(2000 * length.Seconds()) {
			if ports[i%len(ports)](next(i)); i%100 == 99 {
				time.Sleep(50 * time.Millisecond)
			}
		}
	})
	return func() { <-done; traffic.wantNoAmplification(t, name) }
}

// leaveHalfOpen opens 100 sessions a second. Each proves its address and starts a handshake that it never completes.
func leaveHalfOpen(t *testing.T, u *meshtest.User, n *meshtest.Node, id rotunda.RoomID, hello []byte, sessions int) {
	offer := "v=0\r\no=- 1 1 IN IP4 0.0.0.0\r\ns=-\r\nt=0 0\r\na=group:BUNDLE 0\r\nm=audio 9 UDP/TLS/RTP/SAVPF 111\r\nc=IN IP4 0.0.0.0\r\n" +
		"a=mid:0\r\na=recvonly\r\na=rtcp-mux\r\na=rtpmap:111 opus/48000/2\r\na=setup:actpass\r\na=ice-ufrag:half\r\n" +
		"a=ice-pwd:" + rand.Text() + "\r\na=fingerprint:sha-256 00" + strings.Repeat(":00", 31) + "\r\n"
	ufrag, pwd := regexp.MustCompile(`ice-ufrag:(\S+)`), regexp.MustCompile(`ice-pwd:(\S+)`)
	client := whip.NewOn(u.Network, u.URL(api.RoomPath(id, "/whep?pin")), u.Token(), nil, 1)
	defer client.Close()
	pace := time.Tick(10 * time.Millisecond)
	traffic := make([]udpTraffic, sessions)
	for i := range traffic {
		opened, err := client.Open(t.Context(), offer)
		noError(t, err)
		send := traffic[i].open(t, u.Network, n, udpMedia)
		send(connectivityCheck(ufrag.FindStringSubmatch(opened.Answer)[1]+":half", pwd.FindStringSubmatch(opened.Answer)[1]))
		send(hello)
		<-pace
	}
	for i := range traffic {
		if traffic[i].received.Load() == 0 {
			t.Fatalf("the node did not answer the check of session %d", i)
		}
	}
}

// liveMemory returns the bytes of reachable objects and of stacks.
func liveMemory() int64 {
	var s runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&s)
	return int64(s.HeapAlloc + s.StackInuse)
}

// A node's media port receives checks with a wrong password, replayed checks, DTLS from unverified addresses, and
// handshakes that never end. No listener loses a frame, nothing is amplified, and the node frees the sessions.
//
// The test is not parallel, because it measures the memory and the goroutines of the process.
func TestHostileMediaTraffic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const length, halfOpen, halfOpenBytesMax = 4 * time.Second, 400, 512 << 10
		m := meshtest.Start(t, "us-east", "eu-west")
		ada, edge := m.Node("us-east").Guest("ada"), m.Node("eu-west")
		room := ada.CreateRoom()
		ada.Speak(room, 440)
		bob, eve := edge.Guest("bob"), edge.Guest("eve")
		recorded := &recordingNetwork{Network: bob.Network}
		bob.Network = recorded
		listeners := []*meshtest.Listener{bob.Listen(room)}
		for i := range 20 {
			listeners = append(listeners, edge.Guest(fmt.Sprint("listener-", i)).Listen(room))
		}
		check, hello := *recorded.check.Load(), *recorded.hello.Load()
		username := string(check[24:][:check[23]]) // the first attribute
		goroutines, memory := runtime.NumGoroutine(), liveMemory()

		floods := []func(){
			floodMediaPort(t, "wrong password", eve.Network, edge, length, func(int) []byte { return connectivityCheck(username, "wrong") }),
			floodMediaPort(t, "replay", eve.Network, edge, length, func(int) []byte { return *recorded.check.Load() }),
			floodMediaPort(t, "unverified DTLS", eve.Network, edge, length, func(i int) []byte {
				b := bytes.Clone(hello)
				b[0] = byte(20 + i%6)                        // record type
				binary.BigEndian.PutUint32(b[7:], uint32(i)) // sequence number
				return b
			}),
		}
		leaveHalfOpen(t, eve, edge, room, hello, halfOpen)
		for _, wait := range floods {
			wait()
		}
		if grown := liveMemory() - memory; grown > halfOpen*halfOpenBytesMax {
			t.Errorf("%d half-open sessions use %d MiB", halfOpen, grown>>20)
		}
		readers := halfOpen + 32*len(floods) // of the test's own sockets
		m.Await("the node has freed the sessions", func() bool { return runtime.NumGoroutine()-readers < goroutines+50 })
		for _, l := range listeners {
			l.WantNoLoss()
		}
	})
}
