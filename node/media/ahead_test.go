package media

import (
	"slices"
	"testing"

	"rotunda/internal/prefetch"
	"rotunda/node/media/srtp"
)

// A path ends at its first zero value. Sessions of the profile CM80 name no keys, and must not end it early.
func TestPathsHaveNoHoles(t *testing.T) {
	s, w := still(t, nil, 1)
	r := s.Room()
	listeners := []*ear{join(t, s, w, r, offered(), srtp.CM80), join(t, s, w, r, offered(), srtp.CM80)}
	s.work()
	r.Program(listeners[0].n.asked, speech(0))
	s.work()

	audio, err := srtp.NewStream(srtp.CM80, make([]byte, srtp.KeyLen), make([]byte, srtp.CM80.SaltLen()))
	if err != nil {
		t.Fatal(err)
	}
	speaker := &Session{mic: &microphone{audio: audio}}
	speaker.SetPath(r.AppendPath(nil))
	p := speaker.path.Load()
	fetched := p[:slices.Index(p[:], prefetch.Memory{})]
	for i, e := range listeners {
		if !slices.Contains(fetched, prefetch.Of(e.n.sender)) {
			t.Errorf("listener %d is not among the %d objects that are prefetched", i, len(fetched))
		}
	}
}
