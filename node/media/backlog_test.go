package media

import (
	"errors"
	"net"
	"slices"
	"testing"
	"time"
)

// batches is a socket that delivers batches of the given sizes and then closes.
type batches struct {
	socket
	sizes []int
}

func (s *batches) receiver() receiver { return s }

func (s *batches) receive(take func([]byte, origin)) (waited bool, err error) {
	for range s.sizes[0] {
		take(nil, origin{at: there})
	}
	if s.sizes = s.sizes[1:]; len(s.sizes) == 0 {
		return false, net.ErrClosed
	}
	return false, nil
}

func TestListenersAreRefusedWhileTheReaderIsBehind(t *testing.T) {
	s, _ := still(t, nil, 1)
	socket := &batches{socket: s.socket}
	s.socket = socket
	full := slices.Repeat([]int{receiveLen}, 1000)
	for _, second := range []struct {
		name  string
		sizes []int
		want  error
	}{
		{"one burst", full[:2], nil},
		{"the socket is never empty", full, ErrBusy},
		{"the reader catches up once", slices.Concat(full, []int{3}, full), nil},
		{"the reader falls behind again", full, ErrBusy},
		{"the load ends", []int{1}, nil},
	} {
		socket.sizes = second.sizes
		if err := s.readSocket(); err != nil {
			t.Fatal(err)
		}
		s.backlog.evaluate(time.Now())
		if _, _, err := s.Play(t.Context(), s.Room(), offered()); !errors.Is(err, second.want) {
			t.Errorf("%s: Play returned %v, want %v", second.name, err, second.want)
		}
	}
}
