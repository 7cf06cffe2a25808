package egress

import (
	"slices"
	"testing"
	"time"

	"rotunda"
)

// A player discards a packet whose timestamp it already has, so a keepalive must not be sent before the frame whose timestamp it repeats.
func TestKeepaliveThatOvertakesItsFrame(t *testing.T) {
	speech, empty := []byte{0xf8, 1, 2}, []byte{0xf8}
	program := NewProgram(100, 0)
	var got [][2]int
	for _, f := range []rotunda.Frame{
		{Seq: 1, Timestamp: 0, Payload: speech}, {Seq: 3, Timestamp: 960, Payload: empty}, {Seq: 4, Timestamp: 960, Payload: empty},
		{Seq: 2, Timestamp: 960, Payload: speech}, {Seq: 5, Timestamp: 1920, Payload: speech},
	} {
		if p, drop := program.Frame(time.Unix(1, 0), 1, &f); drop == None {
			got = append(got, [2]int{int(p.Sequence), int(p.Timestamp)})
		}
	}
	if want := [][2]int{{100, 0}, {101, 960}, {102, 1920}}; !slices.Equal(got, want) {
		t.Errorf("sent the sequence numbers and timestamps %v, want %v", got, want)
	}
}

// The same holds for a keepalive that is itself late.
func TestLateKeepaliveThatOvertakesItsFrame(t *testing.T) {
	speech, empty := []byte{0xf8, 1, 2}, []byte{0xf8}
	program := NewProgram(100, 0)
	var got []int
	for _, f := range []rotunda.Frame{
		{Seq: 1, Timestamp: 0, Payload: speech}, {Seq: 4, Timestamp: 1920, Payload: speech},
		{Seq: 3, Timestamp: 960, Payload: empty}, {Seq: 2, Timestamp: 960, Payload: speech},
	} {
		if p, drop := program.Frame(time.Unix(1, 0), 1, &f); drop == None {
			got = append(got, int(p.Sequence))
		}
	}
	if want := []int{100, 103, 101}; !slices.Equal(got, want) {
		t.Errorf("sent the sequence numbers %v, want %v", got, want)
	}
}
