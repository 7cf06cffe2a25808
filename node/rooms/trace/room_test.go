package trace

import (
	"testing"

	"rotunda"
)

func TestProgramIsNotTheCaptionStream(t *testing.T) {
	p := Part{Node: "home", Streams: []Stream{{Track: rotunda.Program, Epoch: 2}, {Track: rotunda.Captions, Epoch: 3}}}
	if s, ok := (Room{Home: "home"}).Program(p); !ok || s.Epoch != 2 {
		t.Errorf("Program = epoch %d, %v; want 2, true", s.Epoch, ok)
	}
}
