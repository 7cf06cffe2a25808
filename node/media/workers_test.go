package media

import (
	"errors"
	"net"
	"slices"
	"testing"
	"time"
)

func TestSpeakersAreDividedAmongTheWorkers(t *testing.T) {
	s, _ := still(t, nil, 8)
	var sessions []*Session
	for range 300 {
		n := &Session{mic: new(microphone), server: s}
		if err := s.admit(n, true); err != nil {
			t.Fatal(err)
		}
		sessions = append(sessions, n)
	}
	for _, w := range s.workers {
		if w.speakers < 36 || w.speakers > 37 {
			t.Errorf("a worker has %d of 300 speakers", w.speakers)
		}
	}
	for _, n := range sessions {
		s.remove(n)
	}
	if slices.ContainsFunc(s.workers, func(w *worker) bool { return w.speakers != 0 }) {
		t.Error("a worker still counts speakers who have left")
	}
}

func TestWorkerKeepsTheOrderAndDropsWhatDoesNotFit(t *testing.T) {
	s, _ := still(t, nil, 2)
	w, now, b := s.workers[0], time.Now(), make([]byte, 1)
	for i := range workerQueueLen + 1 {
		b[0] = byte(i) // the reader reuses its buffer too
		s.dispatch(w, now, b, origin{})
	}
	close(w.queue)
	got := 0
	for err := error(nil); !errors.Is(err, net.ErrClosed); {
		_, err = w.receive(func(b []byte, _ origin) {
			if b[0] != byte(got) {
				t.Fatalf("packet %d is %d", got, b[0])
			}
			got++
		})
	}
	if got != workerQueueLen || !s.losesItself(now) {
		t.Errorf("got %d packets, want %d and a recorded loss", got, workerQueueLen)
	}
}
