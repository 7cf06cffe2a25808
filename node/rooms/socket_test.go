package rooms

import (
	"errors"
	"fmt"
	"testing"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/live"
	"rotunda/node/media/audiosocket"
)

func TestSocketQuotas(t *testing.T) {
	rs := New(Config{Players: func() int { return 1000 }, SocketLimits: func() SocketLimits { return SocketLimits{Transcoded: 100, Address: 40} }})
	for _, c := range []struct {
		name                string
		user, room, address string // a trailing "*" gives each socket its own value
		encoding            audiosocket.Encoding
		want                int // of 60
	}{
		{"one guest", "g_a", "room*", "address*", audiosocket.PCM16, userSocketsMax},
		{"guests at one address", "g_*", "room", "address", audiosocket.PCM16, 25},
		{"guests at one address with Opus", "g_*", "room", "address", audiosocket.Opus, 40},
		{"guests at many addresses", "g_*", "room", "address*", audiosocket.PCM16, 60},
		{"a bot in one room", "bot", "room", "address", audiosocket.PCM16, userSocketsMax},
		{"a bot in many rooms", "bot", "room*", "address", audiosocket.PCM16, 60},
	} {
		var open []*Socket
		for i := range 60 {
			value := func(s string) string {
				if s[len(s)-1] == '*' {
					return fmt.Sprint(s, i)
				}
				return s
			}
			s := &Socket{request: SocketRequest{
				Room: rotunda.RoomID(value(c.room)), Claims: token.Claims{User: rotunda.UserID(value(c.user))}, Address: value(c.address),
				Options: audiosocket.Options{Format: audiosocket.Format{Encoding: c.encoding}, Receive: audiosocket.ReceiveMix},
			}}
			if err := rs.reserveSocket(s, rs.cfg.Players()); err == nil {
				open = append(open, s)
			} else if !errors.Is(err, live.ErrSocketQuota) {
				t.Fatalf("%s: error %v, want %v", c.name, err, live.ErrSocketQuota)
			}
		}
		for _, s := range open {
			rs.releaseSocket(s)
		}
		if len(open) != c.want || len(rs.sockets.byQuota) != 0 {
			t.Errorf("%s: %d sockets were admitted, want %d; counts after release: %v", c.name, len(open), c.want, rs.sockets.byQuota)
		}
	}
}
