package cascade_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"net"
	"sync"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/cascade/gossip"
	"rotunda/cascade/peerauth/certtest"
)

// A node in one region publishes a stream, and a node in another region subscribes to it.
func Example() {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	ca := certtest.NewCA()
	start := func(region rotunda.Region, id rotunda.NodeID, seeds ...string) *cascade.Mesh {
		conn, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			log.Fatal(err)
		}
		mesh, err := cascade.New(cascade.Config{
			Self:        rotunda.Member{ID: id, Region: region, Capability: rotunda.CapabilityCurrent},
			Certificate: ca.Node(region, id),
			Roots:       ca.Roots(),
			Conn:        conn,
			Gossip:      gossip.Config{Listen: "127.0.0.1:0", Seeds: seeds},
			Logger:      slog.New(slog.DiscardHandler),
		})
		if err != nil {
			log.Fatal(err)
		}
		running.Go(func() {
			if err := mesh.Run(ctx); err != nil {
				log.Fatal(err)
			}
		})
		return mesh
	}
	origin := start("us", "us-1")
	edge := start("eu", "eu-1", origin.Members()[0].Addresses.Gossip)

	stream := rotunda.StreamID{Room: "k3v9", Track: rotunda.Program, Epoch: 1}
	publication, err := origin.Publish(stream)
	if err != nil {
		log.Fatal(err)
	}
	defer publication.Close()

	received := make(chan string, 1)
	subscription, err := edge.Subscribe(stream, "us-1", func(f *rotunda.Frame) {
		select { // the callback must not block or keep the frame
		case received <- string(f.Payload):
		default:
		}
	})
	if err != nil {
		log.Fatal(err)
	}
	defer subscription.Close()

	// Frames may be lost, and a publisher never waits for its subscribers.
	ticks := time.Tick(20 * time.Millisecond)
	for seq := rotunda.Seq(1); ; seq++ {
		select {
		case <-ticks:
			publication.Write(&rotunda.Frame{Seq: seq, Payload: []byte("an Opus packet")})
		case payload := <-received:
			fmt.Println("eu-1 received", payload)
			return
		}
	}
	// Output: eu-1 received an Opus packet
}
