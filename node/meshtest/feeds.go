package meshtest

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rotunda/control/caption"
)

// CaptionStream is an open caption stream.
type CaptionStream struct {
	m *Mesh

	mu       sync.Mutex
	data     []string    // of each caption event
	received []time.Time // for each element of data
	end      string      // the data of the end event
}

// OpenCaptionStream reads a room's captions until the test ends.
func (u *User) OpenCaptionStream(room, query string) *CaptionStream {
	t := u.T()
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), "GET", u.Base+"/v1/rooms/"+room+"/captions?token="+u.Token()+"&"+query, nil)
	noError(t, err)
	res, err := u.HTTP.Do(q)
	noError(t, err)
	if res.StatusCode != http.StatusOK {
		t.Fatalf("opening the caption stream: status %d", res.StatusCode)
	}
	s := &CaptionStream{m: u.mesh}
	go func() {
		defer res.Body.Close()
		for lines := bufio.NewScanner(res.Body); lines.Scan(); {
			if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok {
				s.mu.Lock()
				if strings.HasPrefix(data, `{"reason"`) {
					s.end = data
				} else {
					s.data, s.received = append(s.data, data), append(s.received, time.Now())
				}
				s.mu.Unlock()
			}
		}
	}()
	return s
}

func (s *CaptionStream) lines() []caption.Line {
	s.mu.Lock()
	defer s.mu.Unlock()
	lines := make([]caption.Line, len(s.data))
	for i, data := range s.data {
		noError(s.m.t, json.Unmarshal([]byte(data), &lines[i]))
	}
	return lines
}

// Await waits for a line with this text.
func (s *CaptionStream) Await(text string) (line caption.Line) {
	s.m.t.Helper()
	s.m.Await(fmt.Sprintf("the line %.30q arrives", text), func() bool {
		return slices.ContainsFunc(s.lines(), func(l caption.Line) bool { line = l; return l.Text == text })
	})
	return line
}

// Expect waits for the last text, and checks that the stream has had exactly these lines.
func (s *CaptionStream) Expect(texts ...string) {
	s.m.t.Helper()
	s.Await(texts[len(texts)-1])
	if got := s.lines(); !slices.EqualFunc(got, texts, func(l caption.Line, text string) bool { return l.Text == text }) {
		s.m.t.Errorf("the stream had %+v, want %q", got, texts)
	}
}

// AwaitEnd waits until the stream ends for the given reason.
func (s *CaptionStream) AwaitEnd(reason string) {
	s.m.t.Helper()
	s.m.Await("the stream ends with the reason "+reason, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return strings.Contains(s.end, reason)
	})
}

// PostLines posts captions, and checks the status of the response.
func (u *User) PostLines(room string, status int, lines ...caption.Post) {
	u.T().Helper()
	u.Do("POST", "/rooms/"+room+"/captions", map[string]any{"lines": lines}, nil, status)
}

// Feed is an open event feed.
type Feed struct {
	T     *testing.T
	Lines chan string
}

// FollowEvents opens the room's event feed for the rest of the test.
func (u *User) FollowEvents(room string) Feed {
	u.T().Helper()
	q, err := http.NewRequestWithContext(u.T().Context(), "GET", u.Base+"/v1/rooms/"+room+"/events", nil)
	noError(u.T(), err)
	q.Header.Set("Authorization", "Bearer "+u.Token())
	a, err := u.HTTP.Do(q)
	noError(u.T(), err)
	if a.StatusCode != http.StatusOK {
		u.T().Fatalf("opening the event feed: status %d", a.StatusCode)
	}
	r := Feed{u.T(), make(chan string, 4096)}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for s := bufio.NewScanner(a.Body); s.Scan(); {
			r.Lines <- s.Text()
		}
	}()
	u.T().Cleanup(func() { a.Body.Close(); <-done })
	return r
}

// Until reads events until one matches, and returns its data. It fails the test after WaitMax.
func (r Feed) Until(what string, is func(event, data string) bool) string {
	r.T.Helper()
	late, event := time.After(WaitMax), ""
	for {
		select {
		case <-late:
			r.T.Fatalf("the event feed does not say: %s", what)
		case line := <-r.Lines:
			if name, ok := strings.CutPrefix(line, "event: "); ok {
				event = name
			}
			if data, ok := strings.CutPrefix(line, "data: "); ok && is(event, data) {
				return data
			}
		}
	}
}

// Arrivals returns the time at which each caption arrived.
func (s *CaptionStream) Arrivals() []time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.received
}
