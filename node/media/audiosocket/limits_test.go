package audiosocket

import (
	"testing"
	"testing/synctest"

	"github.com/coder/websocket"

	"rotunda"
	"rotunda/node/media/audiosocket/pacer"
)

func TestUnreadEventsAreBounded(t *testing.T) {
	for name, query := range map[string]string{"listener": "", "off stage": "speak"} {
		bubble(t, name, func(t *testing.T) {
			s := dial(t, query, State{})
			for range outboxEventsMax + 10 {
				s.text(`{"event":"ping"}`)
			}
			synctest.Wait()
			s.startReading()
			s.wantClosed(TooSlow, 4005, "does not read")
		})
	}
	bubble(t, "a mute returns all marks", func(t *testing.T) {
		s := connect(t, "speak", State{rotunda.Speaker, MicPending})
		s.binary(make([]byte, 960))
		for range pacer.MarksMax {
			s.mark("m")
		}
		synctest.Wait()
		s.SetState(State{rotunda.Speaker, MicMuted})
		if n := len(s.take()); n != pacer.MarksMax+1 || s.ended() {
			t.Errorf("got %d messages, ended: %t; want the state and %d marks", n, s.ended(), pacer.MarksMax)
		}
	})
}

func TestOpusMessagesAreSmall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := connect(t, "speak&encoding=opus", onStage)
		_ = s.conn.Write(t.Context(), websocket.MessageBinary, make([]byte, smallMessageMax+1))
		s.wantClosed(TooLarge, 1009, "64 KiB")
	})
}
