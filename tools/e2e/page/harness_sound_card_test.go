package page

import (
	"encoding/binary"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"rotunda/node/audio/pcm"
	"rotunda/tools/e2e"
)

// soundCard is a PulseAudio server that records what its clients play.
type soundCard struct {
	env string // the variable that makes a program use it

	mu     sync.Mutex // guards played
	played []byte     // mono samples of type float32
}

func startSoundCard(t *testing.T) *soundCard {
	t.Helper()
	dir := t.TempDir()
	socket := filepath.Join(dir, "s")
	card := &soundCard{env: "PULSE_SERVER=unix:" + socket}
	start := func(c *exec.Cmd) {
		c.Env = append(os.Environ(), "HOME="+dir, "XDG_RUNTIME_DIR="+dir, card.env)
		if err := c.Start(); err != nil {
			t.Fatalf("start %s (`make packages` installs it): %v", c.Path, err)
		}
		t.Cleanup(func() { _ = c.Wait() })
	}
	start(exec.CommandContext(t.Context(), "pulseaudio", "-n", "--exit-idle-time=-1", "--disable-shm",
		"-L", "module-null-sink sink_name=card rate=48000 norewinds=1", "-L", "module-native-protocol-unix auth-anonymous=1 socket="+socket))
	e2e.Until(t, "PulseAudio listens", func() bool { _, err := os.Stat(socket); return err == nil })
	record := exec.CommandContext(t.Context(), "parec", "-d", "card.monitor", "--format=float32le", "--channels=1", "--rate=48000", "--latency-msec=100")
	record.Stdout = card
	start(record)
	return card
}

func (c *soundCard) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.played = append(c.played, b...)
	return len(b), nil
}

// take returns the samples that were played since the last call, once there are at least that many.
func (c *soundCard) take(least int) []float32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.played) < 4*least {
		return nil
	}
	samples := make([]float32, len(c.played)/4)
	n, _ := binary.Decode(c.played, binary.LittleEndian, samples) // the buffer is long enough
	c.played = c.played[n:]
	return samples
}

// plays waits until the card plays a tone of 440 Hz, or until it no longer does.
func (c *soundCard) plays(t *testing.T, what string, tone bool) {
	t.Helper()
	e2e.Until(t, what, func() bool {
		samples := c.take(pcm.Rate / 10)
		return samples != nil && (pcm.ToneAmplitude(samples[len(samples)-pcm.Rate/10:], 440) > loud) == tone
	})
}
