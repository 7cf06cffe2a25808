package probe

import (
	"context"
	"fmt"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
)

// speaker is a WHIP session that sends the tone.
type speaker struct {
	at      api.Edge
	room    rotunda.RoomID
	session *rtc.Publisher
	sent    sendTimes
	stopped chan struct{} // closed when play returns
}

// speakAt makes sure that the tone is being sent to the probe's room through the given node.
func (p *Probe) speakAt(ctx context.Context, at api.Edge) error {
	if err := p.prepareRoom(ctx, at.URL); err != nil {
		return err
	}
	if s := p.speaker; s != nil && s.at.URL == at.URL && s.room == p.room.id && s.connected(ctx, p.cfg.requestTimeout()) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Timeout)
	defer cancel()
	session, err := rtc.DialPublisher(ctx, rtc.ClientConfig{URL: at.URL + api.RoomPath(p.room.id, "/whip?pin&probe"), Token: p.host.Token(), Guard: p.host.Guard})
	if err != nil {
		return fmt.Errorf("connect the speaker: %w", err)
	}
	previous := p.speaker
	p.speaker = &speaker{at: at, room: p.room.id, session: session, stopped: make(chan struct{})}
	go p.speaker.play(p.scale)
	if err = checkPin(at, session.NodeURL()); err == nil {
		err = p.unmute(ctx, at.URL)
	}
	previous.close(ctx) // only now, because a host without a session is muted
	if err != nil {
		p.disconnect(ctx)
	}
	return err
}

func (p *Probe) disconnect(ctx context.Context) {
	p.speaker.close(ctx)
	p.speaker = nil
}

// close ends the session and waits for play to return. It does nothing if s is nil.
func (s *speaker) close(ctx context.Context) {
	if s != nil {
		_ = s.session.Close(ctx) // on failure, the node times the session out
		<-s.stopped
	}
}

// burstMax is how many overdue frames play sends at once. If the process was suspended for longer, it skips frames.
const burstMax = 10

// play sends the scale in real time until the session ends.
func (s *speaker) play(scale [][]byte) {
	defer close(s.stopped)
	began := time.Now()
	tick := time.NewTicker(rotunda.FrameDuration)
	defer tick.Stop()
	for next := int64(0); ; <-tick.C {
		due := frameAt(time.Since(began))
		if due-next > burstMax {
			s.session.Skip(time.Duration(due-next) * rotunda.FrameDuration)
			next = due
		}
		for ; next <= due; next++ {
			i := int(next % int64(len(scale)))
			if i%framesPerStep == 0 {
				s.sent[i/framesPerStep].Store(new(time.Now()))
			}
			if s.session.Write(scale[i], rotunda.FrameDuration, toneLevel, true) == rtc.ErrDone {
				return
			}
		}
	}
}

// connected reports whether the speaker's node is still sending. Nodes send a speaker at least one report per second.
func (s *speaker) connected(ctx context.Context, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	tick := time.NewTicker(rotunda.FrameDuration)
	defer tick.Stop()
	for before := s.session.Came(); ; {
		select {
		case <-ctx.Done():
			return false
		case <-s.session.Done():
			return false
		case <-tick.C:
			if s.session.Came() > before {
				return true
			}
		}
	}
}
