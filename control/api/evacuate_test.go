package api

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/control/live"
)

// recordedStream is a fake event stream that records what is written to it.
type recordedStream struct{ events []string }

func (r *recordedStream) write(b []byte) error {
	r.events = append(r.events, string(b))
	return nil
}

func TestEvacuator(t *testing.T) {
	self, lost := member("self", "ap-south", rotunda.Alive, 0, 0), member("lost", "us-east", rotunda.Dead, 0.09, 0)
	n := newNode(t, "self", new(eventlog.Memory), func(c *Config) { c.Mesh, c.Self = members{lost, self}, self })
	feeds := map[rotunda.UserID]*recordedStream{}
	for user, id := range map[rotunda.UserID]rotunda.RoomID{"host": "cut", "listener": "cut", "other": "local"} {
		s, err := n.api.seats.take(string(user), token.Claims{User: user}, nil, func() {})
		if err != nil {
			t.Fatal(err)
		}
		feeds[user] = &recordedStream{}
		n.api.seats.seatAt(s, feeds[user], id)
	}
	e, began := n.api.NewEvacuator(), time.Unix(2e9, 0)
	for _, step := range []struct {
		at              time.Duration
		host, listeners bool   // whether they are asked to move
		want            string // user>node for each event
	}{
		{0, true, false, "host>lost"},
		{time.Second, false, true, "listener>lost"},
		{5 * time.Second, false, true, ""},
		{6 * time.Second, false, true, "listener>lost"},
		{10 * time.Second, false, false, "host>self"},
		{16 * time.Second, false, false, "listener>self"},
		{time.Minute, false, false, ""},
	} {
		d := live.Departure{To: []rotunda.Member{lost}, Listeners: step.listeners, Stage: map[rotunda.UserID]bool{"host": step.host}}
		e.Due(began.Add(step.at), map[rotunda.RoomID]live.Departure{"cut": d}).Send(t.Context(), 0)
		var got []string
		for user, feed := range feeds {
			for _, event := range feed.events {
				_, node, _ := strings.Cut(event, `"node":"`)
				node, _, _ = strings.Cut(node, `"`)
				got = append(got, string(user)+">"+node)
			}
			feed.events = nil
		}
		if strings.Join(got, " ") != step.want {
			t.Errorf("after %v: %v, want %q", step.at, got, step.want)
		}
	}
}

func TestRedirectElsewhere(t *testing.T) {
	for _, c := range []struct{ path, header, location string }{
		{"/v1/rooms/r/whep?pass=p", "", "https://lost.example/v1/rooms/r/whep?pass=p&sent-on="},
		{"/v1/rooms/r/listen.opus", "Sec-Fetch-Mode", "https://lost.example/v1/rooms/r/listen.opus?sent-on="},
		{"/v1/rooms/r", "", "https://lost.example/v1/rooms/r"},
		{"/v1/rooms/r/whep?sent-on", "", ""},
		{"/v1/rooms/r/whep", "Origin", ""},
		{"/v1/rooms/r/events", "Sec-Fetch-Mode", ""},
	} {
		w, q := httptest.NewRecorder(), httptest.NewRequest("GET", c.path, nil)
		if c.header != "" {
			q.Header.Set(c.header, "x")
		}
		redirectElsewhere(w, q, []edgeEntry{{URL: "https://lost.example"}}, strings.Contains(c.path, "/whep") || strings.HasSuffix(c.path, ".opus"))
		if got := w.Header().Get("Location"); got != c.location {
			t.Errorf("%s with %q: Location %q, want %q", c.path, c.header, got, c.location)
		}
		if body := w.Body.String(); c.location == "" && (w.Code != http.StatusServiceUnavailable || !strings.Contains(body, "problem:elsewhere") || !strings.Contains(body, "lost.example")) {
			t.Errorf("%s with %q: %d %s, want the problem elsewhere with edges", c.path, c.header, w.Code, body)
		}
	}
}
