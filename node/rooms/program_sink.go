package rooms

import (
	"context"
	"time"

	"rotunda/control/access"
	"rotunda/control/auth/token"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/internal/instant"
	"rotunda/node/media/egress"
)

// A ProgramSink receives a room's program for the node itself, and does not count as a listener. It continues across a change of
// the room's home. It ends when it is closed, when the room ends, or when the node is cut off from the room.
type ProgramSink struct {
	ending
	receiver ProgramReceiver
}

// A ProgramReceiver gets a program's packets. Its methods run on the media path, so they must not block.
type ProgramReceiver interface {
	// Begin is called first, with the buffered packets that contain speech. The node has been receiving the program since the given time.
	Begin(now, since time.Time, earlier []egress.Kept)
	// Receive is called with each later packet. It must copy what it keeps.
	Receive(now time.Time, p *egress.Packet)
}

// sinkOutput makes a ProgramSink the output of a player and of a delivery.
type sinkOutput struct{ *ProgramSink }

func (sinkOutput) Tracks() int                               { return 1 }
func (sinkOutput) Send(int, *egress.Packet)                  {}
func (o sinkOutput) Program(now time.Time, p *egress.Packet) { o.receiver.Receive(now, p) }

// ReceiveProgram passes the floor of a live room that is not locked to a receiver. It begins with as much of the last period as this node
// has buffered and an anonymous listener may hear. ctx bounds only the call. The caller must close the sink.
func (rs *Rooms) ReceiveProgram(ctx context.Context, s *room.State, last time.Duration, receiver ProgramReceiver) (*ProgramSink, error) {
	r, sink := rs.hold(s.ID), &ProgramSink{receiver: receiver}
	sink.begin()
	p := newPlayer("", "", sinkOutput{sink}, r.receivers.floor)
	p.silentJoin = true
	err := r.checkListenable(ctx)
	if err == nil {
		err = r.join(p, access.Request{Transport: access.Internal, Claims: token.Claims{Bot: true}})
	}
	if err != nil {
		sink.Close()
		rs.release(r)
		return nil, err
	}
	p.delivery.addSink(sink, instant.Later(time.Now().Add(-last), r.audioHorizon(s, live.Reader{})))
	sink.AfterDone(func() {
		p.delivery.removeOutput(sinkOutput{sink})
		r.leave(p)
		rs.release(r)
	})
	return sink, nil
}

// addSink registers a sink, and passes it the packets since a time. The lock keeps a packet from being lost or repeated in between.
func (d *delivery) addSink(sink *ProgramSink, since time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	if d.since.IsZero() || !d.rewind.keeps() {
		since = now
	}
	since = instant.Earlier(now, instant.Later(since, d.since))
	sink.receiver.Begin(now, since, d.rewind.replay(now, live.RewindQuery{Last: now.Sub(since)}))
	d.outputs = append(d.outputs, sinkOutput{sink})
}
