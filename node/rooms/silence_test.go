package rooms

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/cascade/plan"
	"rotunda/control/room"
	"rotunda/node/rooms/desired"
)

func TestSilenceIsCountedWhileItLasts(t *testing.T) {
	// Each character is one second: a frame arrives (f), nothing arrives (.), or nobody listens (-). want marks the
	// seconds in which listeners count as silent.
	for _, c := range []struct {
		name, seconds, want string
		total               time.Duration
	}{
		{"the program flows", "ffffffffff", "          ", 0},
		{"a failover", "ff....ff..", "          ", 0},
		{"an outage", "ff.......f", "      sss ", 7 * time.Second},
		{"no frame ever", "........", "     sss", 7 * time.Second},
		{"reconnecting clients", "f..-..-..-.", "       ss s", 7 * time.Second},
		{"the first listener for a while", "f--------.f", "           ", 0},
	} {
		var s silence
		var lastFrame time.Time
		var total time.Duration
		got := ""
		for i, event := range c.seconds {
			now, listeners := time.Unix(int64(1000+i), 0), 3
			switch event {
			case 'f':
				lastFrame = now.Add(-400 * time.Millisecond)
			case '-':
				listeners = 0
			}
			total += s.measure(now, lastFrame, listeners)
			got += map[int]string{0: " ", 3: "s"}[s.listeners]
		}
		if got != c.want || total != c.total {
			t.Errorf("%s: %q and %v, want %q and %v", c.name, got, total, c.want, c.total)
		}
	}
}

func TestSilenceWithoutAHome(t *testing.T) {
	p := plan.Partition{Unreachable: map[rotunda.NodeID]plan.Probe{"far": plan.Silent}}
	far, near := desired.Speaker{User: "ada", Node: "far"}, desired.Speaker{User: "cyd", Node: "near"}
	muted := func(s desired.Speaker) desired.Speaker { s.Muted = true; return s }
	for _, c := range []struct {
		speakers []desired.Speaker
		want     int
	}{
		{[]desired.Speaker{far}, 3},
		{[]desired.Speaker{far, muted(near)}, 2},
		{[]desired.Speaker{far, near}, 0},
		{[]desired.Speaker{muted(far)}, 0},
	} {
		if got := strandedListeners(desired.Room{Speakers: c.speakers}, p, []rotunda.UserID{"bob", "cyd", ""}); got != c.want {
			t.Errorf("speakers %+v: %d silent listeners, want %d", c.speakers, got, c.want)
		}
	}
}

// A room without a speaker still sends frames, so its listeners are not silent.
func TestQuietRoomIsNoOutage(t *testing.T) {
	a := startNode(t)
	r := a.open("Quiet")
	a.listen(r, "bob")
	for range 3 {
		measured := time.Now()
		if silent, _ := a.MeasureSilence(measured); silent != 0 {
			t.Fatalf("%d silent listeners", silent)
		}
		a.eventually("another frame arrives", func() bool { return r.receivers.floor.lastFrame().After(measured) })
	}
}

// The room's home does not exist, so a listener joins successfully and never receives a frame.
func TestJoinWithoutAudioIsCounted(t *testing.T) {
	a := startNode(t)
	id, _, err := a.cfg.Control.Create(t.Context(), room.Actor{User: "ada", Name: "Ada"}, room.Create{Title: "Unreachable", Node: "gone-1"})
	must(t, err)
	r := a.hold(id)
	defer a.release(r)
	_, err = r.current(t.Context())
	must(t, err)
	a.listen(r, "bob")
	began := time.Now()
	for i := range 11 {
		a.MeasureSilence(began.Add(time.Duration(i) * time.Second))
	}
	w := httptest.NewRecorder()
	a.cfg.Metrics.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	for _, want := range []string{"rotunda_listeners_silent 1", "rotunda_listener_silence_seconds_total 10", "rotunda_joins_silent_total 1"} {
		if !strings.Contains(w.Body.String(), "\n"+want+"\n") {
			t.Errorf("the metrics lack %q", want)
		}
	}
	if p := r.localTrace(); p.Silent != 1 || p.SilentFor != 10 {
		t.Errorf("trace %+v", p)
	}
}

func TestWorkingFloorDoesNotHideSilentChannel(t *testing.T) {
	measured := time.Unix(1e9, 0)
	a := newReceivers(&delivery{listeners: 5, arrived: measured.Add(time.Second)})
	a.deliveries.Store(with(a.deliveries.Load(), &delivery{language: "es", listeners: 2, arrived: measured.Add(-time.Second)}))
	if listeners, last := a.waiting(measured); listeners != 2 || last.After(measured) {
		t.Errorf("waiting = %d, %v; want the channel's 2 listeners and no new frame", listeners, last)
	}
}
