package link_test

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"rotunda"
	"rotunda/cascade/link"
	"rotunda/cascade/peerauth"
	"rotunda/cascade/peerauth/certtest"
	"rotunda/cascade/wire"
)

// mtuNetwork is a simulated network that drops packets larger than its MTU.
type mtuNetwork struct {
	simnet.PerfectRouter
	mtu int
}

func (n *mtuNetwork) SendPacket(p simnet.Packet) error {
	if len(p.Data) > n.mtu {
		return nil
	}
	return n.PerfectRouter.SendPacket(p)
}

// Links work through WireGuard, Tailscale and other tunnels with an MTU of 1,280 bytes, which leaves 1,232 bytes after
// the IPv6 and UDP headers. The largest frames must get through too.
func TestLinksGoThroughTunnels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := &simnet.Simnet{Router: &mtuNetwork{mtu: 1232}}
		ca := certtest.NewCA()
		end := func(id rotunda.NodeID, ip string) *link.Endpoint {
			conn := network.NewEndpoint(&net.UDPAddr{IP: net.ParseIP(ip).To4(), Port: 1}, simnet.NodeBiDiLinkSettings{Latency: 10 * time.Millisecond})
			e, err := link.New(link.Config{Conn: conn, Self: peerauth.Identity{Region: "eu", ID: id}, Certificate: ca.Node("eu", id), Roots: ca.Roots()})
			if err != nil {
				t.Fatal(err)
			}
			return e
		}
		a, b := end("a", "1.0.0.1"), end("b", "1.0.0.2")
		ctx, stop := context.WithCancel(t.Context())
		accepted, done := make(chan *link.Link, 1), make(chan error, 3)
		go func() { done <- b.Run(ctx, func(l *link.Link) { accepted <- l }) }()
		la, err := a.Dial(ctx, "1.0.0.2:1", peerauth.Identity{Region: "eu", ID: "b"})
		if err != nil {
			t.Fatal(err)
		}
		lb := <-accepted
		const frames = 50
		c := trial{streams: 1, frames: frames, settle: frameEvery}
		ear := c.tally()
		go func() { done <- la.Run(ctx, &tally{}) }()
		go func() { done <- lb.Run(ctx, ear) }()
		for i := range frames + c.before() {
			f := &rotunda.Frame{Seq: rotunda.Seq(i), Origin: time.Now().UnixNano(), Payload: make([]byte, rotunda.PayloadMax)}
			la.Send(1, wire.RankMax, f)
			time.Sleep(frameEvery)
		}
		time.Sleep(time.Second)
		synctest.Wait()
		var r result
		if ear.summarize(&r); r.missing > 0 {
			t.Errorf("%.0f %% of the longest frames are missing", r.missing*100)
		}
		stop()
		for range 3 {
			<-done
		}
		a.Close()
		b.Close()
		network.Close()
	})
}
