package participant

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/client/api"
	"rotunda/client/liveness"
	"rotunda/client/rtc"
	"rotunda/client/sink"
)

// statusByHost answers each request with the status of its host, or never if that is 0.
type statusByHost map[string]int

func (s statusByHost) RoundTrip(q *http.Request) (*http.Response, error) {
	if s[q.URL.Host] == 0 {
		<-q.Context().Done()
		return nil, q.Context().Err()
	}
	return &http.Response{StatusCode: s[q.URL.Host], Body: io.NopCloser(strings.NewReader("{}"))}, nil
}

// A client goes to the first node that has the room, and does not wait for one that is silent.
func TestAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const here, has = "http://here", "http://has"
		c := api.New("", &http.Client{Transport: statusByHost{"without": http.StatusNotFound, "has": http.StatusOK}})
		nodes := []liveness.Node{{Base: here}, {Base: "http://silent"}, {Base: "http://without"}, {Base: has}}
		for range 10 { // findNode queries the nodes in random order
			began := time.Now()
			if got := findNode(t.Context(), c, "r", nodes, here); got != has || time.Since(began) > 0 {
				t.Fatalf("findNode = %q after %v, want %q immediately", got, time.Since(began), has)
			}
		}
		if got := findNode(t.Context(), c, "r", nodes[1:], has); got != "" {
			t.Errorf("findNode = %q, want none: only the current node has the room", got)
		}
	})
}

// counted is a session that has received as many bytes as the test says.
type counted struct {
	bytes uint64
	done  chan struct{}
}

func (c *counted) Came() uint64          { return c.bytes }
func (c *counted) Done() <-chan struct{} { return c.done }

// A monitor distinguishes keepalives from reports, which arrive once per second.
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

func TestShortSessionsBackOff(t *testing.T) {
	var c churn
	now, sessions := time.Unix(2e9, 0), 0
	for end := now.Add(20 * time.Second); now.Before(end); sessions++ {
		now = now.Add(c.lost(now) + 40*time.Millisecond)
	}
	if sessions > 10 {
		t.Errorf("%d sessions in 20 s, want at most 10", sessions)
	}
	if delay := c.lost(now.Add(stableAfter)); delay != 0 {
		t.Errorf("the delay after a stable session is %v, want 0", delay)
	}
}
