//go:build pocketsphinx

package recognize

import (
	"os"
	"strings"
	"testing"
	"time"

	"rotunda/node/audio/pcm"
)

// librivox returns a sentence from the Debian package pocketsphinx-testdata.
func librivox(t *testing.T, number string) []float32 {
	t.Helper()
	f, err := os.Open("/usr/share/pocketsphinx/test/data/librivox/sense_and_sensibility_01_austen_64kb-" + number + ".wav")
	if err != nil {
		t.Fatalf("%v: install pocketsphinx, pocketsphinx-en-us and pocketsphinx-testdata", err)
	}
	defer f.Close()
	wav, err := pcm.ReadWAV(f, 60*Rate)
	if err != nil {
		t.Fatal(err)
	}
	return wav.Samples
}

func TestPocketSphinx(t *testing.T) {
	r := run(t, Options{Recognizer: mustNew(t, Config{Command: []string{"pocketsphinx_continuous", "-infile", "/dev/stdin"}})})
	for i, c := range []struct{ number, words string }{{"0880", "young man"}, {"0930", "might even"}} {
		at, audio := epoch.Add(time.Duration(i)*time.Minute), librivox(t, c.number)
		r.Write("ada", at, append(audio, silence(time.Second)...))
		l := next(t, r.finals)
		t.Logf("%v to %v: %s", l.Start.Sub(at), l.End.Sub(at), l.Text)
		if !strings.Contains(l.Text, c.words) || l.Start.Sub(at).Abs() > time.Second || l.End.Sub(at.Add(duration(len(audio)))).Abs() > time.Second {
			t.Errorf("line %+v, want %q from %v for %v", l, c.words, at, duration(len(audio)))
		}
	}
}
