package participant

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"rotunda/internal/timing"
	"rotunda/node/client/api"
	"rotunda/node/client/liveness"
	"rotunda/node/client/rtc"
	"rotunda/node/client/sink"
)

// answering starts a node that answers every request with a status, or never answers if that is 0.
func answering(t *testing.T, status int) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status == 0 {
			<-r.Context().Done()
			return
		}
		w.WriteHeader(status)
		fmt.Fprint(w, `{}`)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// A client goes to the first node that has the room. A node that does not answer holds up nobody.
func TestAnotherNode(t *testing.T) {
	t.Parallel()
	c := api.New("", &http.Client{})
	silent, without, has := answering(t, 0), answering(t, http.StatusNotFound), answering(t, http.StatusOK)
	nodes := func(bases ...string) (all []liveness.Node) {
		for _, b := range bases {
			all = append(all, liveness.Node{Base: b})
		}
		return all
	}
	found := false
	for range 10 { // findNode queries the nodes in random order
		began := time.Now()
		got := findNode(t.Context(), c, "r", nodes("http://here", silent, without, has), "http://here")
		took := time.Since(began)
		found = found || got == has
		if timedOut := got == "" && took >= queryTimeout; got != has && !timedOut {
			t.Fatalf("findNode = %q, want %q", got, has)
		}
		if took >= queryTimeout {
			timing.Errorf(t, "findNode took %v, want less than %v: it must not wait for the silent node", took, queryTimeout)
		}
	}
	if !found {
		t.Errorf("findNode never returned %q", has)
	}
	if got := findNode(t.Context(), c, "r", nodes(has, silent, without), has); got != "" {
		t.Errorf("gone to %q, want to nobody: only the node that is left has the room", got)
	}
}

// counted is a session that has received as many bytes as the test says.
type counted struct {
	bytes uint64
	done  chan struct{}
}

func (c *counted) Came() uint64          { return c.bytes }
func (c *counted) Done() <-chan struct{} { return c.done }

// A monitor distinguishes a node that sends keepalives from an older one, which sends a speaker one report per second.
func TestMonitor(t *testing.T) {
	for _, c := range []struct {
		name  string
		every time.Duration // what comes
		shows bool
		says  liveness.Verdict // after half a second of nothing
	}{
		{"signs of life", 140 * time.Millisecond, true, liveness.Silent},
		{"audio", 20 * time.Millisecond, true, liveness.Silent},
		{"a report a second", time.Second, false, ""},
	} {
		session, now := &counted{}, time.Unix(1000, 0)
		s := newMonitor(session)
		pass := func(d time.Duration, comes bool) (said liveness.Verdict) {
			for at := checkEvery; at <= d; at += checkEvery {
				if now = now.Add(checkEvery); comes && at/c.every != (at-checkEvery)/c.every || comes && c.every < checkEvery {
					session.bytes++
				}
				if v := s.poll(now); v != "" {
					said = v
				}
			}
			return said
		}
		pass(3*time.Second, true)
		if s.keepalives != c.shows {
			t.Errorf("%s: shows that it lives: %v", c.name, s.keepalives)
		}
		if !c.shows {
			continue
		}
		if said := pass(500*time.Millisecond, false); said != c.says {
			t.Errorf("%s, then nothing: says %q, want %q", c.name, said, c.says)
		}
		if said := pass(300*time.Millisecond, true); said != liveness.Back {
			t.Errorf("%s: heard again: says %q", c.name, said)
		}
	}
}

// A reason worse than silence stays. Only a silent node is forgiven.
func TestRequestReason(t *testing.T) {
	c := &reconnector{}
	for _, step := range []struct {
		do   func()
		want reason
	}{
		{func() { c.request(silent) }, silent},
		{c.stay, healthy},
		{func() { c.request(silent) }, silent},
		{func() { c.request(lost) }, lost},
		{c.stay, lost},
		{func() { c.request(silent) }, lost},
	} {
		if step.do(); c.reason != step.want {
			t.Errorf("wanted: %q, want %q", c.reason, step.want)
		}
	}
}

// A client waits as long as a node asks for. After a failure it tries other nodes at once, and the only node after a pause.
func TestFailed(t *testing.T) {
	now := time.Unix(1000, 0)
	ear, err := sink.New(sink.Options{})
	if err != nil {
		t.Fatal(err)
	}
	c := &reconnector{l: &listener{sink: ear}, cur: &playback{at: api.New("http://here", nil), since: now.Add(-time.Minute)}, bad: map[string]time.Time{}}
	c.failed("http://b", now, &rtc.HTTPError{Status: http.StatusServiceUnavailable, RetryAfter: 5 * time.Second})
	if wait := c.bad["http://b"].Sub(now); wait < 5*time.Second || !c.retryAt.Equal(now) {
		t.Errorf("it is left alone for %v, others are tried after %v", wait, c.retryAt.Sub(now))
	}
	c.failed("http://here", now, errors.New("nobody there"))
	if wait := c.retryAt.Sub(now); wait < time.Minute/64 || wait > time.Minute/32 {
		t.Errorf("the only node, away for a minute, is waited for %v", wait)
	}
	c.failed("", now, errNoNode)
	if wait := c.retryAt.Sub(now); wait < 800*time.Millisecond {
		t.Errorf("the third is waited for %v", wait)
	}
}
