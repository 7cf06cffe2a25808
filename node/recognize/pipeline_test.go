package recognize

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"rotunda"
	"rotunda/control/caption"
	"rotunda/internal/wait"
	"rotunda/node/audio/pcm"
)

var epoch = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// syllables returns audio that the detector takes for speech without a pause: a pitched tone with a brief dip every 200 ms.
func syllables(d time.Duration) []float32 {
	x := make([]float32, d*Rate/time.Second)
	for i := range x {
		x[i] = float32(i%80)/160 - 0.25
		if i%(Rate/5) < 3*frameSamples {
			x[i] /= 100
		}
	}
	return x
}

func silence(d time.Duration) []float32 { return make([]float32, d*Rate/time.Second) }

// utterance is a second of speech and the pause that ends it.
func utterance() []float32 { return append(syllables(time.Second), silence(time.Second)...) }

func near(a, b time.Time) bool { return a.Sub(b).Abs() <= 300*time.Millisecond }

func TestDetector(t *testing.T) {
	noise, seed := silence(5*time.Second), uint32(1)
	for i := range noise {
		seed = seed*1664525 + 1013904223
		noise[i] = float32(int32(seed)) / (1 << 35)
	}
	for _, c := range []struct {
		name       string
		audio      []float32
		utterances int
	}{
		{"silence", silence(5 * time.Second), 0},
		{"noise", noise, 0},
		{"two utterances", slices.Concat(utterance(), silence(3*time.Second), utterance()), 2},
		{"short pause", slices.Concat(syllables(time.Second), silence(300*time.Millisecond), utterance()), 1},
		{"short pause in a long utterance", slices.Concat(syllables(8*time.Second), silence(300*time.Millisecond), utterance()), 2},
		{"no pause", syllables(32 * time.Second), 3},
		{"synthetic speech", pcm.Resample(pcm.Speech(1, pcm.Rate), pcm.Rate, Rate), 1},
	} {
		d, at := newDetector(), epoch
		var chunks []Chunk
		for piece := range slices.Chunk(c.audio, 777) {
			chunks, at = append(chunks, d.add(at, piece)...), at.Add(duration(len(piece)))
		}
		utterances, length := 0, 0
		for _, chunk := range append(chunks, d.flush()...) {
			if i := chunk.At.Sub(epoch) * Rate / time.Second; !slices.Equal(chunk.Samples, c.audio[i:][:len(chunk.Samples)]) {
				t.Fatalf("%s: the chunk at %v has other audio", c.name, chunk.At.Sub(epoch))
			}
			if length += len(chunk.Samples); duration(length) > 15*time.Second {
				t.Fatalf("%s: an utterance exceeds 15 s", c.name)
			}
			if chunk.Last {
				utterances, length = utterances+1, 0
			}
		}
		if utterances != c.utterances {
			t.Errorf("%s: %d utterances, want %d", c.name, utterances, c.utterances)
		}
	}
}

// fake is a recognizer that calls a function at the end of each utterance.
type fake struct {
	running   atomic.Int32
	utterance func(ctx context.Context) error
}

func (f *fake) Recognize(ctx context.Context, _ string, audio <-chan Chunk, emit func(Result)) error {
	f.running.Add(1)
	defer f.running.Add(-1)
	var speech span
	for c, ok := receive(ctx, audio); ok; c, ok = receive(ctx, audio) {
		if speech.add(c); !c.Last {
			continue
		}
		emit(Result{Text: "hel", Start: speech.start, End: speech.end})
		if f.utterance != nil {
			if err := f.utterance(ctx); err != nil {
				return err
			}
		}
		emit(Result{Text: "hello", Final: true, Start: speech.start, End: speech.end})
		speech = span{}
	}
	return nil
}

// running is a pipeline and its output.
type running struct {
	*Pipeline
	finals  chan Line
	errs    chan error
	dropped atomic.Int64
	stop    func()
}

func run(t *testing.T, o Options) *running {
	r := &running{finals: make(chan Line, 1000), errs: make(chan error, 1000)}
	o.OnLine = func(l Line) {
		if _, err := l.Post(time.Now(), "en").Clean(); err != nil {
			t.Errorf("line %+v: %v", l, err)
		}
		if l.Final {
			r.finals <- l
		}
	}
	o.OnError = func(_ rotunda.UserID, err error) { r.errs <- err }
	o.OnDrop = func(_ rotunda.UserID, d time.Duration) { r.dropped.Add(int64(d)) }
	r.Pipeline = NewPipeline(o)
	ctx, cancel := context.WithCancel(t.Context())
	var done sync.WaitGroup
	done.Go(func() { r.Run(ctx) })
	r.stop = func() { cancel(); done.Wait() }
	t.Cleanup(r.stop)
	return r
}

func next[T any](t *testing.T, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(3 * time.Minute):
		t.Fatalf("no %T arrived", v)
	}
	return v
}

func TestPipelineSeparatesSpeakers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fake{}
		r := run(t, Options{Recognizer: f})
		starts := map[rotunda.UserID]time.Time{"ada": epoch, "bob": epoch.Add(500 * time.Millisecond)}
		for user, at := range starts {
			r.Write(user, at, syllables(2*time.Second)) // the audio stops without a pause
		}
		a, b := next(t, r.finals), next(t, r.finals)
		for _, l := range []Line{a, b} {
			if at := starts[l.Speaker]; l.Text != "hello" || !near(l.Start, at) || !near(l.End, at.Add(2*time.Second)) {
				t.Errorf("line %+v, want 2 s from %v", l, at)
			}
		}
		if a.ID == b.ID || a.Speaker == b.Speaker {
			t.Errorf("lines %+v and %+v, want different IDs and speakers", a, b)
		}
		time.Sleep(2 * idleTimeout)
		synctest.Wait()
		r.mu.Lock()
		left := len(r.speakers)
		r.mu.Unlock()
		if f.running.Load() != 0 || left != 0 {
			t.Errorf("%d sessions and %d speakers remain after a long silence", f.running.Load(), left)
		}
		r.Write("ada", epoch.Add(time.Hour), utterance())
		if l := next(t, r.finals); !near(l.Start, epoch.Add(time.Hour)) {
			t.Errorf("line %+v after the silence", l)
		}
	})
}

func TestPipelineBoundsSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fake{}
		f.utterance = func(context.Context) error {
			if n := f.running.Load(); n > 2 {
				t.Errorf("%d sessions, want at most 2", n)
			}
			return nil
		}
		r, start := run(t, Options{Recognizer: f, SpeakersMax: 2}), time.Now()
		for _, user := range []rotunda.UserID{"a", "b", "c", "d", "e"} {
			r.Write(user, epoch, utterance())
		}
		speakers := map[rotunda.UserID]bool{}
		for range 5 {
			speakers[next(t, r.finals).Speaker] = true
		}
		if len(speakers) != 5 || time.Since(start) > 3*time.Second {
			t.Errorf("lines of %v after %v, want all five speakers within 3 s", speakers, time.Since(start))
		}
	})
}

// A speaker who finished while waiting gets the session of the next speaker who pauses.
func TestPipelineServesWaitingSpeaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := run(t, Options{Recognizer: &fake{}, SpeakersMax: 1})
		for i := range 10 {
			r.Write("ada", epoch.Add(time.Duration(i)*400*time.Millisecond), syllables(400*time.Millisecond))
			if time.Sleep(400 * time.Millisecond); i == 0 {
				r.Write("bob", epoch, utterance())
			}
		}
		start := time.Now()
		if a, b := next(t, r.finals), next(t, r.finals); a.Speaker != "ada" || b.Speaker != "bob" || time.Since(start) > 3*time.Second {
			t.Errorf("lines of %s and %s after %v, want ada and bob within 3 s", a.Speaker, b.Speaker, time.Since(start))
		}
	})
}

func TestPipelineSkipsOldSpeech(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const utterances = 30
		r := run(t, Options{Recognizer: &fake{utterance: func(ctx context.Context) error { wait.Sleep(ctx, 10*time.Second); return nil }}})
		var last time.Time
		for i := range utterances {
			last = epoch.Add(time.Duration(i) * 2 * time.Second)
			r.Write("ada", last, utterance())
			time.Sleep(2 * time.Second)
		}
		lines := 1
		for l := next(t, r.finals); !near(l.Start, last); l = next(t, r.finals) {
			if lines++; !near(l.End, l.Start.Add(time.Second)) {
				t.Errorf("line %+v is not one whole utterance", l)
			}
		}
		if lines >= utterances || r.dropped.Load() == 0 {
			t.Errorf("%d lines and %v dropped, want some speech to be skipped", lines, time.Duration(r.dropped.Load()))
		}
	})
}

func TestPipelineRestartsRecognizer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		crash := errors.New("crash")
		fault := crash
		r := run(t, Options{Recognizer: &fake{utterance: func(context.Context) (err error) { err, fault = fault, nil; return err }}})
		r.Write("ada", epoch, append(utterance(), utterance()...))
		if a, err, b := next(t, r.finals), next(t, r.errs), next(t, r.finals); a.Text != "hel" || err != crash || b.Text != "hello" {
			t.Errorf("got %q, %v and %q, want the partial text, the error and the next utterance", a.Text, err, b.Text)
		}
	})
}

func TestLineWriter(t *testing.T) {
	var lines []Line
	ids := ""
	w := lineWriter{textMax: 20, send: func(l Line) { lines = append(lines, l) }, newID: func() string { ids += "i"; return ids }}
	w.write(epoch, Result{Text: " [BLANK_AUDIO]\n", Final: true})
	w.write(epoch, Result{Text: "Good"})
	w.write(epoch.Add(partialInterval/2), Result{Text: "Good eve"})
	w.write(epoch.Add(partialInterval), Result{Text: "Good evening"})
	w.write(epoch.Add(partialInterval), Result{Text: "Good evening. It is\r\nlate.\xff", Final: true, Start: epoch, End: epoch.Add(24 * time.Second)})
	middle := epoch.Add(13 * time.Second)
	want := []Line{
		{ID: "i", Text: "Good"},
		{ID: "i", Text: "Good evening"},
		{ID: "i", Text: "Good evening.", Final: true, Start: epoch, End: middle},
		{ID: "ii", Text: "It is late.", Final: true, Start: middle, End: epoch.Add(24 * time.Second)},
	}
	if !slices.Equal(lines, want) {
		t.Errorf("lines %+v, want %+v", lines, want)
	}
}

func TestAligner(t *testing.T) {
	var a aligner
	say := func(second, bytes int) time.Time {
		at := epoch.Add(time.Duration(second) * time.Second)
		a.add(at, Chunk{At: at, Speech: true, Last: true}, bytes)
		return at
	}
	want := func(what string, start time.Time) {
		t.Helper()
		if got := a.match(true).start; !near(got, start) {
			t.Errorf("%s starts at %v, want %v", what, got, start)
		}
	}
	want("a banner", time.Time{})
	first, second := say(0, 100), say(2, 100)
	want("a late line", first)
	want("the next line", second)
	want("a further line", second)
	say(10, 100)
	want("a line long after a cough", say(20, 100))
	say(30, 100)
	want("a long utterance after a cough", say(31, alignBytes+1))
}

// FuzzOutput checks that any output of a recognizer becomes valid lines without losing text.
func FuzzOutput(f *testing.F) {
	for _, s := range []string{`{"text": "a b"}`, `{"partial": "<b>"}`, `{"error": {"message": 1}}`, strings.Repeat("你好。", 30), strings.Repeat("مرحبا ", 30), strings.Repeat("x\u0301", 30)} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		parseResult([]byte(s))
		_, _ = parseTranscription("", []byte(s))
		text := cleanText(s)
		parts := split(text, 20)
		for _, part := range parts {
			if _, err := (caption.Post{ID: "a", Text: part}).Clean(); err != nil || utf8.RuneCountInString(part) > 20 {
				t.Errorf("part %q: %v", part, err)
			}
		}
		if got := strings.Join(parts, ""); strings.Join(strings.Fields(got), "") != strings.Join(strings.Fields(text), "") {
			t.Errorf("split(%q) = %q", text, parts)
		}
	})
}
