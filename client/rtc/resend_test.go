package rtc

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"time"

	"rotunda/node/media"
	"rotunda/node/media/ingest"
)

// lossyConn drops the second RTP packet that arrives.
type lossyConn struct {
	net.PacketConn
	packets int
}

func (c *lossyConn) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := c.PacketConn.ReadFrom(b)
		if err == nil && n > 1 && b[0]>>6 == 2 && b[1]&0x7f == 111 {
			if c.packets++; c.packets == 2 {
				continue
			}
		}
		return n, from, err
	}
}

func TestPublisherRetransmits(t *testing.T) {
	noLeaks(t)
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	s, stop := running(t, media.Config{Conn: &lossyConn{PacketConn: conn}, Addresses: []netip.AddrPort{conn.LocalAddr().(*net.UDPAddr).AddrPort()}})
	t.Cleanup(stop)
	got := make(chan ingest.Packet, 3)
	e := serve(t, func(ctx context.Context, offer string) (*media.Session, string, error) {
		return s.Publish(ctx, offer, ingest.PacketWriterFunc(func(p ingest.Packet) {
			p.Payload = append([]byte(nil), p.Payload...)
			got <- p
		}))

	})
	p, err := DialPublisher(t.Context(), ClientConfig{URL: e.URL})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close(t.Context())
	await(t, await(t, e.sessions, "session").Connected(), "handshake")
	payload := []byte{0xf8, 0}
	for i := range byte(3) {
		payload[1] = i
		if err := p.Write(payload, 20*time.Millisecond, 30+i, true); err != nil {
			t.Fatal(err)
		}
	}
	await(t, got, "first packet")
	await(t, got, "third packet")
	if q := await(t, got, "retransmission"); q.Repaired != ingest.ByRetransmission || q.Payload[1] != 1 || q.Level != 31 {
		t.Errorf("got %+v, want the second packet with its level", q)
	}
}
