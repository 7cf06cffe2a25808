package source

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"rotunda"
	"rotunda/node/audio/pcm"
)

// scripted is a source of 20 ms packets that alternate between 600 ms of speech and 400 ms of silence. Packet i
// becomes available at the time ready(i).
type scripted struct {
	start    time.Time
	ready    func(i int) time.Duration
	n, count int
}

func isSpeech(i int) bool { return i%50 < 30 }

func (s *scripted) next() (chunk, error) {
	i := s.n
	if s.n++; i == s.count {
		return chunk{}, io.EOF
	}
	time.Sleep(s.ready(i) - time.Since(s.start))
	u := chunk{payload: []byte{byte(i >> 8), byte(i)}, duration: rotunda.FrameDuration, level: pcm.Silence}
	if isSpeech(i) {
		u.level = 20
	}
	return u, nil
}

// sendTimes is a Publisher that records when each scripted packet is sent.
type sendTimes struct {
	start time.Time
	at    map[int]time.Duration
}

func (s sendTimes) Write(b []byte, _ time.Duration, _ uint8, _ bool) error {
	s.at[int(b[0])<<8|int(b[1])] = time.Since(s.start)
	return nil
}

func (sendTimes) Skip(time.Duration) {}

// playScript plays a scripted pipe in virtual time, and checks that all speech and the start of every pause are sent.
func playScript(t *testing.T, count int, ready func(i int) time.Duration) (sent map[int]time.Duration) {
	sent = map[int]time.Duration{}
	synctest.Test(t, func(t *testing.T) {
		if _, err := Play(t.Context(), piped{&scripted{start: time.Now(), ready: ready, count: count}}, sendTimes{time.Now(), sent}); err != nil {
			t.Fatal(err)
		}
	})
	for i := range count {
		if _, ok := sent[i]; !ok && i%50 < 35 {
			t.Fatalf("packet %d was dropped, but is speech or in the first 100 ms of a pause", i)
		}
	}
	return sent
}

func frames(n int) time.Duration { return time.Duration(n) * rotunda.FrameDuration }

func TestLiveInputCatchesUp(t *testing.T) {
	const count = 1500
	for name, c := range map[string]struct {
		block       int // packets per write
		from, until time.Duration
		early       time.Duration // how long the writer ran before Play
		by          int           // the first packet that must be on time again
	}{
		"a stall of 1 s":         {block: 1, from: 3 * time.Second, until: 4 * time.Second, by: 500},
		"a stall of 5 s":         {block: 1, from: 3 * time.Second, until: 8 * time.Second, by: 1400},
		"blocks of 260 ms":       {block: 13, from: 3 * time.Second, until: 4 * time.Second, by: 600},
		"blocks of 1 s":          {block: 50, from: 3 * time.Second, until: 5 * time.Second, by: 700},
		"a backlog at the start": {block: 1, early: 2 * time.Second, by: 600},
	} {
		t.Run(name, func(t *testing.T) {
			onTime := func(i int) time.Duration { return frames(i/c.block*c.block) - c.early }
			sent := playScript(t, count, func(i int) time.Duration {
				if at := onTime(i); at < c.from || at >= c.until {
					return at
				}
				return c.until
			})
			for i := c.by; i < count; i++ {
				if delay := sent[i] - (frames(i) - c.early); isSpeech(i) && delay > delayTarget+rotunda.FrameDuration {
					t.Fatalf("packet %d is %v late, want at most 80 ms", i, delay)
				}
			}
		})
	}
}

func TestOtherInputKeepsItsPauses(t *testing.T) {
	const count = 2000
	for name, ready := range map[string]func(i int) time.Duration{
		"a file at full speed":         func(int) time.Duration { return 0 },
		"a file that starts late":      func(int) time.Duration { return 3 * time.Second },
		"a download at double speed":   func(i int) time.Duration { return frames(i) / 2 },
		"a download that stalls":       func(i int) time.Duration { return time.Duration(min(i/100, 1)) * 5 * time.Second },
		"sentences with long pauses":   func(i int) time.Duration { return time.Duration(i/250) * 9 * time.Second },
		"sentences that queue up":      func(i int) time.Duration { return time.Duration(i/250) * 3 * time.Second },
		"live audio that never stalls": frames,
		"a writer that stops and continues": func(i int) time.Duration {
			return frames(i) + time.Duration(i/500)*time.Second
		},
	} {
		t.Run(name, func(t *testing.T) {
			if sent := playScript(t, count, ready); len(sent) != count {
				t.Errorf("sent %d of %d packets", len(sent), count)
			}
		})
	}
}

// Whatever the timing of live input, catching up never drops so much that the next packet is missing when it is due.
func TestCatchUpRemovesOnlyStandingDelay(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		block := rapid.IntRange(1, 50).Draw(t, "block")
		backlog := frames(rapid.IntRange(0, 200).Draw(t, "backlog"))
		start := time.Unix(1000, 0)
		var c catchUp
		due := start.Add(backlog)
		for i := range 2500 {
			u := result{payload: []byte{0}, duration: rotunda.FrameDuration, level: pcm.Silence, arrived: start.Add(frames(i / block * block))}
			if isSpeech(i) {
				u.level = 20
			}
			if due.Before(u.arrived) {
				t.Fatalf("packet %d is due %v before it arrives", i, u.arrived.Sub(due))
			}
			if !c.drop(due, u) {
				due = due.Add(u.duration)
			}
		}
		if left := due.Sub(start) - frames(2500); left > delayTarget {
			t.Fatalf("%v of %v remain, want at most %v", left, backlog, delayTarget)
		}
	})
}
