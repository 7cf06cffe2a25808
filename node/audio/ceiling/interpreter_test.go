package ceiling_test

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/ceiling"
	"rotunda/node/audio/ceiling/ceilingtest"
)

// The floor plays at full volume in an interpretation channel until the interpreter starts.
func TestInterpreterSharesTheCeilingWithTheFloor(t *testing.T) {
	loud := func(i int) [][]byte { return encode(celt, tone(float64(300+110*i), .45, 1)) }
	floor, interpreter := interpret(8, loud(3), loud(0)[:8], loud(1)[:8], loud(2)[:8])
	if got := ceilingtest.Loudest(slices.Concat(decode(floor...), decode(interpreter))); !got.Within(ceilingtest.Together) {
		t.Errorf("the channel reaches %v, want at most %v", got, ceilingtest.Together)
	}
	if got := ceilingtest.Loudest(decode(interpreter)); got.Momentary < -24 {
		t.Errorf("the interpreter reaches %v, want them to be audible", got)
	}
}

func TestDuckedFloorDoesNotLimitTheInterpreter(t *testing.T) {
	words := encode(celt, ceilingtest.Speech(0, -20))
	sent, floor := words[:450], [][][]byte{words[450:], words[600:], encode(celt, tone(300, .19, 9))}
	if _, got := interpret(0, sent, floor...); !slices.EqualFunc(got, sent, bytes.Equal) {
		t.Error("the interpreter was limited")
	}
}

// interpret limits the packets of some speakers on the floor, and of an interpreter who starts after a delay in frames.
func interpret(delay int, interpreter [][]byte, floor ...[][]byte) (limitedFloor [][][]byte, limitedInterpreter [][]byte) {
	var group ceiling.Group
	var limiters []*ceiling.Limiter
	var sent [][]*rotunda.Frame
	for i, packets := range floor {
		limiters, sent = append(limiters, group.NewLimiter(rotunda.SSRC(i+2), "")), append(sent, measured(packets))
	}
	limiters, sent = append(limiters, group.NewLimiter(1, "es")), append(sent, append(make([]*rotunda.Frame, delay), measured(interpreter)...))
	received := make([][][]byte, len(sent))
	for n := range delay + len(interpreter) {
		for i, frames := range sent {
			if n < len(frames) && frames[n] != nil {
				received[i] = append(received[i], bytes.Clone(limiters[i].Limit(start.Add(time.Duration(n)*rotunda.FrameDuration), frames[n]).Payload))
			}
		}
	}
	return received[:len(floor)], received[len(floor)]
}
