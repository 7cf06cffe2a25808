package egress

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rotunda"
)

func TestHandover(t *testing.T) {
	// A frame is written as its epoch and a letter for its audio, with "-" for silence. A comma stands for 20 ms.
	// Sequence numbers follow the alphabet, and silence has the lowest. The letter p is a pause between words.
	for name, c := range map[string]struct{ in, want string }{
		"shorter path":           {"1a, 1b 2d, 1c 2e, 1d 2f, 1e 2g", "1a, 1b, 1c, 1d 2e 2f, 2g"},
		"longer path":            {"1a, 1b, 1c 2b, 1d 2c, 2d, 2e", "1a, 1b, 1c, 1d,, 2e"},
		"longer path, pause":     {"1n, 1o 2n, 1p 2o, 1q 2p, 1r 2q", "1n, 1o, 1p,, 2q"},
		"much longer, pause":     {"1k, 1l, 1m, 1n, 1o 2k, 1p 2l, 1q 2m, 2n, 2o, 2p, 2q", "1k, 1l, 1m, 1n, 1o, 1p,,,,, 2q"},
		"much longer, no pause":  {"1a, 1b, 1c, 1d, 1e 2a, 2b, 2c, 2d", "1a, 1b, 1c, 1d, 1e,, 2c, 2d"},
		"the joint is overtaken": {"1a, 1b 2b, 2d 2c", "1a, 1b, 2c 2d"},
		"different mixes":        {"1a 2w, 1b 2x, 2y, 2z", "1a, 1b,, 2w 2x 2y 2z"},
		"failed home":            {"1a,,, 2x", "1a,,, 2x"},
		"silent room":            {"1- 2-", "1- 2-"},
		"new home starts silent": {"1a 2-, 1b 2c, 1c 2d", "1a, 1b, 1c 2d"},
		"silence is overtaken":   {"1a 2b, 1b 2-, 2c", "1a, 1b, 2c"},
		"silence is late":        {"1a 2c 2-, 1b, 1c 2d", "1a, 1b, 1c 2d"},
		"speech is overtaken":    {"1a 2c 2b,, 2d", "1a,, 2b 2c 2d"},
		"a repeat is overtaken":  {"1a, 1b 2c, 1c 2b, 2d", "1a, 1b, 1c, 2d"},
		"two moves":              {"1a 2b 3d, 1b 2c 3e, 2d 3f", "1a, 1b 2c, 2d 3e 3f"},
		"both homes continue":    {strings.Repeat("1a 2x, ", 21) + "1a 2y", strings.Repeat("1a, ", 20) + "1a 2x 2x, 2y"},
	} {
		var h Handover[byte]
		var got []string
		sent := map[string]int{}
		for i, tick := range strings.Split(c.in, ",") {
			now, passed := time.Unix(1, 0).Add(time.Duration(i)*rotunda.FrameDuration), ""
			for text := range strings.FieldsSeq(tick) {
				f := rotunda.Frame{Payload: fmt.Appendf(nil, "%8c", text[1])}
				if text[1] == 'p' {
					f.Level = pauseLevel
				}
				if text[1] != '-' {
					f.Seq, f.Timestamp = rotunda.Seq(text[1]), uint32(text[1])*rotunda.FrameTicks+uint32(text[0])
					f.Sources.Add(1)
				}
				if sent[text]++; sent[text] > 1 { // a steady sound
					f.Seq, f.Timestamp = f.Seq+rotunda.Seq(i), f.Timestamp+uint32(i)*rotunda.FrameTicks
				}
				h.Frame(now, text[0], rotunda.Epoch(text[0]-'0'), &f, func(_ time.Time, from byte, f *rotunda.Frame) {
					passed += fmt.Sprintf(" %c%c", from, f.Payload[7])
				})
			}
			got = append(got, passed)
		}
		if got := strings.TrimSpace(strings.Join(got, ",")); got != c.want {
			t.Errorf("%s: passed %q, want %q", name, got, c.want)
		}
	}
}

// The new path is 100 ms longer. Every frame is played once and on time, because the pause at frame 15 grows.
func TestHandoverLengthensPause(t *testing.T) {
	var h Handover[rotunda.Epoch]
	program, want := NewProgram(0, 0), rotunda.Seq(0)
	for tick := range 30 {
		now := start.Add(time.Duration(tick) * rotunda.FrameDuration)
		for home, n := range []int{tick, tick - 5}[:min(2, 1+tick/10)] {
			f := rotunda.Frame{Seq: rotunda.Seq(n), Timestamp: uint32(n * rotunda.FrameTicks), Sources: rotunda.SourcesOf(1), Payload: fmt.Appendf(nil, "%8d", n)}
			if n == 15 {
				f.Level = pauseLevel
			}
			h.Frame(now, rotunda.Epoch(home+1), rotunda.Epoch(home+1), &f, func(due time.Time, epoch rotunda.Epoch, f *rotunda.Frame) {
				if p, _ := program.Frame(due, epoch, f); f.Seq != want || p.Timestamp != uint32(tick*rotunda.FrameTicks) {
					t.Errorf("got frame %d at %d, want frame %d at %d", f.Seq, p.Timestamp, want, tick*rotunda.FrameTicks)
				}
				want++
			})
		}
	}
	if want != 25 {
		t.Errorf("got %d frames, want 25", want)
	}
}
