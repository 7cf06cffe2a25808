package systemtest_test

import (
	"flag"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/control/caption"
	"rotunda/internal/timing"
	"rotunda/node/feature/captions"
	"rotunda/node/meshtest"
)

var captionReaders = flag.Int("caption-readers", 50, "the number of readers in TestCaptionDelay")

// TestCaptionDelay runs in virtual time. The timing suite runs it in real time, which includes the processing.
func TestCaptionDelay(t *testing.T) {
	if timing.Enforced() {
		measureCaptionDelay(t, startRealNodes(t, 3, nil, captions.Feature()))
		return
	}
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // one region, because the bound does not include distance
		measureCaptionDelay(t, meshtest.Start(t, "us-east", "us-east", "us-east"))
	})
}

// measureCaptionDelay posts at one node, to a home at a second, and measures the delay to the readers at a third while a
// listener there receives audio.
func measureCaptionDelay(t *testing.T, m *meshtest.Mesh) {
	ada := m.Nth(1).Guest("Ada")
	room := ada.CreateTitledRoom("Many readers")
	ear := m.Nth(2).Guest("Bob").ReceiveHere(room, 1)
	ada.SayTone(room, 440)
	ada.Do("DELETE", "/rooms/"+room+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
	m.Await("Ada is audible", func() bool { return ear.HasTone(440) })
	ada.PostLines(room, http.StatusNoContent, caption.Post{ID: "ready", Text: "Ready"})
	streams := make([]*meshtest.CaptionStream, *captionReaders)
	for i := range streams {
		streams[i] = m.Nth(2).Bearer("").OpenCaptionStream(room, "")
	}
	for _, s := range streams {
		s.Await("Ready")
	}
	posted := make([]time.Time, 10+*captionReaders/100)
	pace := time.NewTicker(250 * time.Millisecond)
	defer pace.Stop()
	text := func(i int) string { return fmt.Sprint("This is a caption of ordinary length, with the number ", i) }
	for i := range posted {
		<-pace.C
		posted[i] = time.Now()
		ada.AtNth(0).PostLines(room, http.StatusNoContent, caption.Post{ID: fmt.Sprint(i), Text: text(i)})
	}
	for _, s := range streams {
		m.Await("every line arrives once", func() bool { return len(s.Arrivals()) == 1+len(posted) })
	}
	m.CheckNoLoss(ear)
	var delays []time.Duration
	for _, s := range streams {
		for i, at := range s.Arrivals()[1:] {
			delays = append(delays, at.Sub(posted[i]))
		}
	}
	slices.Sort(delays)
	p95 := delays[len(delays)*95/100]
	t.Logf("%d readers, %d lines: median %v, p95 %v; %d audio packets, %d lost", len(streams), len(posted), delays[len(delays)/2], p95, ear.Count(), ear.Gaps())
	if p95 > 300*time.Millisecond {
		t.Errorf("p95 is %v, want at most 300 ms", p95)
	}
}
