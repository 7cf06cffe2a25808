package media

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"net"
	"net/netip"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/dtls/v4"
	"github.com/pion/dtls/v4/pkg/protocol"

	"rotunda/internal/network/memnet"
	"rotunda/node/media/stun"
)

// dtlsOnly passes only DTLS records to the library. It loses the first datagram with encrypted records if lose is set.
type dtlsOnly struct {
	net.PacketConn
	lose *atomic.Bool
}

func (c dtlsOnly) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := c.PacketConn.ReadFrom(b)
		if err != nil || b[0] >= 20 && b[0] < 64 && !(record(b).unified() && c.lose.Swap(false)) {
			return n, from, err
		}
	}
}

// A peer that offers a=setup:passive gets our ClientHello with the answer to its first check.
func TestHandshakeAsTheClient(t *testing.T) {
	for name, c := range map[string]clientCase{
		"1.3, and the peer closes":         {version: protocol.Version1_3, trips: 1.5, peerCloses: true},
		"1.3, and we close":                {version: protocol.Version1_3, trips: 1.5},
		"1.3, and our last flight is lost": {version: protocol.Version1_3, trips: 1.5, lose: true},
		"1.3 with a wrong certificate":     {version: protocol.Version1_3, impostor: true},
		"1.2, and the peer closes":         {version: protocol.Version1_2, trips: 2.5, peerCloses: true},
		"1.2, and we close":                {version: protocol.Version1_2, trips: 2.5},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, c.run) })
	}
}

type clientCase struct {
	version                    protocol.Version
	trips                      float64 // from the peer's first check until the session is connected
	peerCloses, lose, impostor bool
}

func (c clientCase) run(t *testing.T) {
	const rtt = 200 * time.Millisecond
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	world := memnet.New(memnet.Config{Delay: func(_, _ netip.Addr) time.Duration { return rtt / 2 }})
	defer world.Close()
	at := netip.MustParseAddrPort("192.0.2.1:8081")
	ours, err := world.AddHost("node", at.Addr()).ListenPacket(at.String())
	check(err)
	theirs, err := world.AddHost("peer", netip.MustParseAddr("192.0.2.2")).ListenPacket(":0")
	check(err)
	s, err := New(Config{Conn: ours, Addresses: []netip.AddrPort{at}})
	check(err)
	go func() { _ = s.Run(t.Context()) }() // it ends with the test
	cert, err := newCertificate(time.Now())
	check(err)
	offer := strings.ReplaceAll(offered(), "actpass", "passive")
	if !c.impostor {
		offer = regexp.MustCompile(`sha-256 \S+`).ReplaceAllString(offer, "sha-256 "+fingerprintText(sha256.Sum256(cert.tls.Certificate[0])))
	}
	n, _, err := s.Play(t.Context(), s.Room(), offer)
	check(err)

	var lose atomic.Bool
	lose.Store(c.lose)
	peer, err := dtls.Server(dtlsOnly{theirs, &lose}, net.UDPAddrFromAddrPort(at), dtls.WithCertificates(cert.tls), dtls.WithMaxVersion(c.version),
		dtls.WithSRTPProtectionProfiles(dtls.SRTP_AEAD_AES_128_GCM), dtls.WithClientAuth(dtls.RequireAnyClientCert), dtls.WithInsecureSkipVerifyHello(true))
	check(err)
	defer peer.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	shaken, began := make(chan error, 1), time.Now()
	go func() { shaken <- peer.HandshakeContext(ctx) }()
	_, err = theirs.WriteTo(stun.AppendRequest(nil, stun.TransactionID{7}, n.fragment+":Xo3f", n.password, true), net.UDPAddrFromAddrPort(at))
	check(err)
	select {
	case <-n.Connected():
	case <-n.Done():
		if !c.impostor {
			t.Errorf("the handshake has failed: %v", <-shaken)
		}
		return
	}
	if trips := float64(time.Since(began)) / float64(rtt); trips < c.trips || trips > c.trips+.1 {
		t.Errorf("connected after %.2f round trips, want %v", trips, c.trips)
	}
	check(<-shaken)
	if state, _ := peer.ConnectionState(); state.NegotiatedVersion() != c.version || lose.Load() {
		t.Errorf("the version is %v, and a flight is still to be lost: %t", state.NegotiatedVersion(), lose.Load())
	}
	if c.peerCloses {
		check(peer.Close())
		select {
		case <-n.Done():
		case <-time.After(rtt):
			t.Error("the peer's alert has not ended the session")
		}
		return
	}
	n.Close()
	check(peer.SetReadDeadline(time.Now().Add(rtt)))
	if _, err := peer.Read(make([]byte, 100)); !errors.Is(err, io.EOF) {
		t.Errorf("the peer reads %v, want the end", err)
	}
}
